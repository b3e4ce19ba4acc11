//! The requirements of host interfaces, and the invariants of the table.

use super::*;
use crate::imports::keyvalue::STORES_LINE;
use crate::imports::storage::VOLATILE_LINE;
use crate::imports::{http, postgres};
use bookshop_config::Config;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const STORAGE: &str = "bookshop:platform/storage";
const FREE: Option<&str> = Some("free");
const UNKNOWN: Option<&str> = None;

/// Checks the line that a service without settings needs.
#[track_caller]
fn check(interface: &str, expected: Option<&str>) {
    let line = grant_line(interface).or_else(|| setting_line(interface, false));
    assert_eq!(requirement(interface).and(line.or(FREE)), expected);
}

fn service(settings: &str) -> ServiceConfig {
    let file = format!(
        r#"
        [cluster]
        name = "test"
        [[host]]
        name = "alpha"
        http = "127.0.0.1:8080"
        peer = "127.0.0.1:7101"
        api = "127.0.0.1:7201"
        admin = "127.0.0.1:9101"
        [store.sessions]
        replicas = 1
        [service.a]
        wasm = "a.wasm"
        {settings}
        "#
    );
    let config = Config::parse(Path::new("test.toml"), &file).expect("a valid cluster file");
    config.service("a").expect("defined above").clone()
}

#[test]
fn computation_is_free_and_external_access_needs_a_grant() {
    check("wasi:clocks/wall-clock@0.2.6", FREE);
    check("wasi:http/types@0.2.6", FREE);
    check("bookshop:platform/telemetry@0.1.0", FREE);
    check("bookshop:platform/passwords@0.1.0", FREE);
    check("wasi:http/outgoing-handler@0.2.6", Some(http::GRANT_LINE));
    check("wasi:http/client@0.3.0", Some(http::GRANT_LINE));
    check(
        "bookshop:platform/postgres@0.1.0",
        Some(postgres::GRANT_LINE),
    );
    check("wasi:nn/tensor@0.2.0", UNKNOWN);
}

#[test]
fn watching_is_free_and_storing_needs_state() {
    check("bookshop:platform/changes@0.1.0", FREE);
    check("bookshop:platform/lifecycle@0.1.0", FREE);
    check("bookshop:platform/storage@0.1.0", Some(REPLICATED_LINE));
    for name in ["store", "atomics", "batch"] {
        let interface = format!("wasi:keyvalue/{name}@0.2.0-draft");
        check(&interface, Some(STORES_LINE));
    }
    check("wasi:keyvalue/watcher@0.2.0-draft", UNKNOWN);
    check("bookshop:platform/timers@0.1.0", Some(REPLICATED_LINE));
    check("bookshop:platform/outbox@0.1.0", Some(REPLICATED_LINE));
}

/// Only the host may call handlers, even if a component imports their interface.
#[test]
fn handlers_cannot_be_imported() {
    check("bookshop:platform/timer-handler@0.1.0", UNKNOWN);
    check("bookshop:platform/outbox-handler@0.1.0", UNKNOWN);
    for handler in CAPABILITIES.iter().filter_map(|it| it.handler) {
        check(handler, UNKNOWN);
    }
}

#[track_caller]
fn check_line(interface: &str, settings: &str, expected: Option<&str>) {
    assert_eq!(missing_setting(interface, &service(settings)), expected);
}

#[test]
fn the_suggested_line_is_valid_for_the_service() {
    let nothing = "";
    let volatile = "storage = \"volatile\"";
    let replicated = "replicated = { replicas = 1 }";
    let outside = "grants = [\"env:REGION\"]";
    let stores = "stores = { default = \"sessions\" }";
    check_line(STORAGE, nothing, Some(REPLICATED_LINE));
    check_line(STORAGE, outside, Some(VOLATILE_LINE));
    check_line(STORAGE, stores, Some(REPLICATED_LINE));
    check_line("wasi:keyvalue/store", nothing, Some(STORES_LINE));
    check_line("wasi:keyvalue/store", outside, Some(STORES_LINE));
    check_line("wasi:keyvalue/store", stores, None);
    for storage in [STORAGE, "wasi:keyvalue/store"] {
        check_line(storage, volatile, None);
        check_line(storage, replicated, None);
    }
    for durable in ["bookshop:platform/timers", "bookshop:platform/outbox"] {
        check_line(durable, nothing, Some(REPLICATED_LINE));
        check_line(durable, volatile, Some(REPLICATED_LINE));
        check_line(durable, replicated, None);
    }
    check_line("wasi:http/outgoing-handler", nothing, None);
    check_line("bookshop:platform/changes", nothing, None);
}

#[test]
fn each_interface_belongs_to_one_capability() {
    let names: Vec<&str> = CAPABILITIES
        .iter()
        .flat_map(|it| it.interfaces)
        .copied()
        .collect();
    for name in &names {
        let covers = |other: &&&str| **other == *name || **other == package(name);
        assert_eq!(names.iter().filter(covers).count(), 1, "{name}");
        assert_eq!(without_version(name), *name);
    }
}

#[test]
fn capabilities_of_one_package_have_the_same_versions() {
    let mut versions = BTreeMap::new();
    for capability in CAPABILITIES {
        for name in capability.interfaces {
            let first = versions.entry(package(name)).or_insert(capability.versions);
            assert_eq!(*first, capability.versions, "{name}");
            assert_eq!(
                name.starts_with("wasi:"),
                *first != Capability::DEFAULT.versions,
                "{name}"
            );
        }
    }
}

#[test]
fn each_state_has_a_distinct_type() {
    let states = States::new(&service(""));
    let types: BTreeSet<TypeId> = states.0.iter().map(|state| state.0).collect();
    assert_eq!(types.len(), states.0.len());
    let _ = states.get::<bookshop_storage::scratch::Scratch>();
}
