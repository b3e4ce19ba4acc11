//! Tests of the error messages for components that do not match their configuration.

use std::path::Path;

use expect_test::{Expect, expect};
use wasmtime::component::Component;

use super::*;
use crate::engine;
use bookshop_config::Config;

/// Imports the timers interface.
const TIMERS: &str = r#"
(import "bookshop:platform/timers@0.1.0" (instance
    (export "cancel" (func (param "key" string) (result bool)))))"#;

/// Exports a function `depth` in the interface `NAME`.
const QUEUE: &str = r#"
(core module $module (func (export "depth") (result i32) i32.const 1))
(core instance $instance (instantiate $module))
(func $depth (result u32) (canon lift (core func $instance "depth")))
(instance $queue (export "depth" (func $depth)))
(export "NAME" (instance $queue))"#;

fn queue(name: &str) -> String {
    QUEUE.replace("NAME", name)
}

/// Parses a service called `a` with `lines` in its section.
fn service(lines: &str) -> ServiceConfig {
    let text = format!(
        r#"
        [cluster]
        name = "test"
        [[host]]
        name = "alpha"
        http = "127.0.0.1:0"
        peer = "127.0.0.1:0"
        api = "127.0.0.1:0"
        admin = "127.0.0.1:0"
        [service.a]
        wasm = "a.wasm"
        {lines}"#
    );
    let config = Config::parse(Path::new("test.toml"), &text).expect("a valid cluster file");
    config.service("a").expect("the service exists").clone()
}

fn loaded(engine: &Engine, component: &str) -> LoadedComponent {
    let text = format!("(component {component})");
    let bytes = wat::parse_str(text).expect("valid component text");
    LoadedComponent {
        digest: String::new(),
        bytes: bytes.len(),
        embedded: Default::default(),
        component: Component::new(engine, bytes).expect("a component"),
    }
}

#[track_caller]
fn check(lines: &str, component: &str, expected: Expect) {
    let engine = engine::compiler().expect("an engine");
    let linker = ServiceLinker::new(&engine).expect("a linker");
    let linked = linker.link(
        &service(lines),
        &loaded(&engine, component),
        &Exporters::new(),
    );
    let message = linked.err().map(|error| error.to_string());
    expected.assert_eq(&message.unwrap_or_default());
}

const REPLICATED: &str = "replicated = { replicas = 1 }";

#[test]
fn timers_need_a_replicated_service_that_hears_them() {
    check(
        "",
        TIMERS,
        expect![[
            r#"a imports bookshop:platform/timers@0.1.0, which it is not granted; add to [service.a]: replicated = { replicas = 1 } # with several hosts, add hosts = ["HOST"], or use replicas = 3 and three hosts: each holds the state"#
        ]],
    );
    check(
        "storage = \"volatile\"",
        TIMERS,
        expect![[
            r#"a imports bookshop:platform/timers@0.1.0, which it is not granted; add to [service.a]: replicated = { replicas = 1 } # with several hosts, add hosts = ["HOST"], or use replicas = 3 and three hosts: each holds the state"#
        ]],
    );
    check(
        REPLICATED,
        TIMERS,
        expect![
            "a imports bookshop:platform/timers@0.1.0, for which the host calls back bookshop:platform/timer-handler; export that interface from the same component"
        ],
    );
}

#[test]
fn a_handler_is_called_by_the_host_alone() {
    let import = r#"
        (import "bookshop:platform/timer-handler@0.1.0" (instance
            (export "on-timer" (func (param "key" string)))))"#;
    check(
        REPLICATED,
        import,
        expect!["a imports bookshop:platform/timer-handler@0.1.0, which this host does not offer"],
    );
}

#[test]
fn queries_are_among_the_exports() {
    let queries = |queries: &str| format!("replicated = {{ replicas = 1, queries = [{queries}] }}");
    let queue = queue("bookshop:shop/order-queue@0.1.0");
    for query in [
        "bookshop:shop/order-queue",
        "bookshop:shop/order-queue.depth",
        "bookshop:shop/order-queue@0.1.7.depth",
    ] {
        check(&queries(&format!("{query:?}")), &queue, expect![""]);
    }
    check(
        &queries("\"bookshop:shop/order-queue.deph\""),
        &queue,
        expect![
            "a lists bookshop:shop/order-queue.deph in queries but does not export it; it exports bookshop:shop/order-queue.depth"
        ],
    );
    check(
        &queries("\"bookshop:shop/order-queue@0.2.0.depth\""),
        &queue,
        expect![
            "a lists bookshop:shop/order-queue@0.2.depth in queries but does not export it; it exports bookshop:shop/order-queue.depth"
        ],
    );
    check(
        &queries("\"bookshop:shop/orders\""),
        "",
        expect![
            "a lists bookshop:shop/orders in queries but does not export it; it exports no functions that services can call"
        ],
    );
}

/// Exports `find`, which takes an `id`, and `depth`, which does not.
const DIVIDED: &str = r#"
(core module $module
    (func (export "depth") (result i32) i32.const 1)
    (func (export "find") (param i32) (result i32) i32.const 1))
(core instance $instance (instantiate $module))
(func $depth (result u32) (canon lift (core func $instance "depth")))
(func $find (param "id" u32) (result u32) (canon lift (core func $instance "find")))
(instance $queue (export "depth" (func $depth)) (export "find" (func $find)))
(export "a:b/queue" (instance $queue))"#;

#[test]
fn every_function_of_a_divided_service_finds_its_partition() {
    let with = |rest: &str| {
        format!(
            "replicated = {{ replicas = 1, queries = [\"a:b/queue.depth\"], partitions = 8, {rest} }}"
        )
    };
    check(
        &with("by = \"id\""),
        DIVIDED,
        expect![[
            r#"a is partitioned by "id", but a:b/queue.depth has no argument or record field of that name: calls to it cannot be routed to a partition; add that argument, or, if it is a query that returns a list, add it to across"#
        ]],
    );
    check(
        &with("by = \"no\""),
        DIVIDED,
        expect![[
            r#"a is partitioned by "no", but a:b/queue.depth has no argument or record field of that name: calls to it cannot be routed to a partition; add that argument, or, if it is a query that returns a list, add it to across"#
        ]],
    );
    check(
        &with("by = \"id\", across = [\"a:b/queue.depth\"]"),
        DIVIDED,
        expect![
            "a lists a:b/queue.depth in across, but results from several partitions can only be merged if they are lists; make it return a list, or add the argument that `by` names"
        ],
    );
    let without = DIVIDED.replace(" (export \"depth\" (func $depth))", "");
    check(
        "replicated = { replicas = 1, partitions = 8, by = \"id\" }",
        &without,
        expect![""],
    );
}

/// A handler writes, so it cannot be configured as a query.
#[test]
fn a_handler_is_no_query() {
    check(
        "replicated = { replicas = 1, queries = [\"bookshop:platform/timer-handler\"] }",
        &queue("bookshop:platform/timer-handler@0.1.0"),
        expect![
            "a lists bookshop:platform/timer-handler in queries but does not export it; it exports no functions that services can call"
        ],
    );
}

#[test]
fn requests_go_to_handlers_only() {
    let http = "http = { path = \"/\" }";
    check(
        http,
        &queue("bookshop:shop/order-queue@0.1.0"),
        expect![
            "a has http but exports no HTTP handler; remove http, or build the component for wasi:http/incoming-handler@0.2 or wasi:http/handler@0.3"
        ],
    );
    for lines in [http, ""] {
        check(
            lines,
            &queue("wasi:http/handler@0.3.0-rc-2026-03-15"),
            expect![
                "a exports wasi:http/handler@0.3.0-rc-2026-03-15, a draft that this host does not support; rebuild it with tools for WASI 0.2 or 0.3.0"
            ],
        );
    }
}

#[test]
fn another_version_is_answered_with_those_that_link() {
    let config = |version: &str| {
        format!(
            r#"(import "wasi:config/store@{version}" (instance
                (type $variant (variant (case "upstream" string) (case "io" string)))
                (export "error" (type $error (eq $variant)))
                (export "get-all" (func (result (result (list (tuple string string)) (error $error)))))))"#
        )
    };
    check("", &config("0.2.0-draft"), expect![""]);
    check("", &config("0.2.0-rc.1"), expect![""]);
    check(
        "",
        &config("0.3.0"),
        expect![
            "a imports wasi:config/store@0.3.0, but the host has wasi:config in version 0.2.0-draft and 0.2.0-rc.1; build it against an available version"
        ],
    );
    check(
        "",
        &TIMERS.replace("0.1.0", "0.2.0"),
        expect![
            "a imports bookshop:platform/timers@0.2.0, but the host has bookshop:platform in version 0.1.x; build it against an available version"
        ],
    );
}
