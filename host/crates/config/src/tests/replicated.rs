//! Tests of valid and invalid `replicated` sections.

use expect_test::expect;

use super::*;

#[test]
fn a_replicated_service_is_read() {
    let text = format!(
        r#"{}
        [service.order-queue]
        wasm = "order_queue.wasm"
        [service.order-queue.replicated]
        replicas = 1
        queries = ["bookshop:shop/order-queue.depth", "bookshop:shop/database@0.1.3"]
        session-age = "1h"
        sessions = "1MiB"
        [service.echo]
        wasm = "echo.wasm"
        replicated = {{ replicas = 1 }}
        "#,
        BASE.replace(
            "[[host]]",
            "checkpoint-interval = \"5s\"\ncheckpoint-log = \"1MiB\"\n[[host]]"
        ),
    );
    let config = good(&text);
    assert_eq!(config.cluster.checkpoint_interval, Duration::from_secs(5));
    assert_eq!(config.cluster.checkpoint_log_bytes, 1 << 20);
    let replicated = |name| {
        config
            .service(name)
            .expect("the service exists")
            .replicated
            .clone()
    };
    expect![[r#"
        Some(
            Replicated {
                replicas: 1,
                queries: [
                    Query {
                        interface: "bookshop:shop/order-queue",
                        function: Some(
                            "depth",
                        ),
                    },
                    Query {
                        interface: "bookshop:shop/database@0.1",
                        function: None,
                    },
                ],
                partitions: None,
                session_age: 3600s,
                sessions_bytes: 1048576,
            },
        )
    "#]]
    .assert_debug_eq(&replicated("order-queue"));
    expect![[r#"
        Some(
            Replicated {
                replicas: 1,
                queries: [],
                partitions: None,
                session_age: 86400s,
                sessions_bytes: 16777216,
            },
        )
    "#]]
    .assert_debug_eq(&replicated("echo"));
}

#[test]
fn replicas_are_an_odd_number() {
    let replicated =
        |replicas: &str| format!("[service.a]\nwasm = \"a.wasm\"\nreplicated = {{ {replicas} }}");
    check(
        &replicated(""),
        expect!["c:11:1: service.a.replicated.replicas: is missing; add replicas = 1"],
    );
    check(
        &replicated("replicas = 2"),
        expect![
            "c:11:27: service.a.replicated.replicas: 2 replicas survive no more failures than 1; write 1, 3, 5 or 7"
        ],
    );
    check(
        &replicated("replicas = 8"),
        expect![
            "c:11:27: service.a.replicated.replicas: a service has at most 7 replicas, not 8; write 1, 3, 5 or 7"
        ],
    );
    check(
        &replicated("replicas = 0"),
        expect![
            "c:11:27: service.a.replicated.replicas: a service has at least one replica, not 0; write 1, 3, 5 or 7"
        ],
    );
    check(
        &replicated("replicas = -1"),
        expect![
            "c:11:27: service.a.replicated.replicas: a service has at least one replica, not -1; write 1, 3, 5 or 7"
        ],
    );
    check(
        &replicated("replicas = \"1\""),
        expect![[
            r#"c:11:27: service.a.replicated.replicas: "1" is not an integer; write digits without quotes, for example 128"#
        ]],
    );
    check(
        &replicated("replicas = 1, copies = 2"),
        expect![
            "c:11:30: service.a.replicated.copies: unknown key; valid keys: replicas, queries, partitions, by, across, session-age, sessions"
        ],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nreplicated = 1",
        expect![
            "c:11:14: service.a.replicated: 1 is not a table; write keys in braces or under a table header, for example { replicas = 1 }"
        ],
    );
}

#[test]
fn bounds_of_sessions_are_checked() {
    check(
        "[service.a]\nwasm = \"a.wasm\"\nreplicated = { replicas = 1, session-age = \"1d\", sessions = \"8TB\" }",
        expect![[r#"
            c:11:44: service.a.replicated.session-age: "1d" is not a duration; write a number with us, ms, s, min or h, for example "250ms"
            c:11:61: service.a.replicated.sessions: "8TB" is not a size; write a number with B, KiB, MiB or GiB, for example "64MiB""#]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nreplicated = { replicas = 1, session-age = \"721h\", sessions = \"1KiB\" }",
        expect![[r#"
            c:11:44: service.a.replicated.session-age: "721h" is out of range; write a value from "1s" to "720h"
            c:11:63: service.a.replicated.sessions: "1KiB" is out of range; write a value from "64KiB" to "4GiB""#]],
    );
}

#[test]
fn a_replicated_service_reaches_nothing_outside() {
    check(
        "[service.a]\nwasm = \"a.wasm\"\nreplicated = { replicas = 1 }\nstorage = \"volatile\"\nhttp = {}\ngrants = [\"env:HOME\"]",
        expect![[r#"
            c:12:1: service.a.storage: a replicated service stores its state on disk, so it cannot be volatile; remove either this key or replicated
            c:13:1: service.a.http: a replicated service cannot serve HTTP, because a response could be sent before its writes are safely on disk; remove this key, and serve HTTP from another service that calls this one
            c:14:1: service.a.grants: a replicated service has no external access, because external effects cannot be rolled back with the call; remove this key, and notify other services through bookshop:platform/outbox"#]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nreplicated = { replicas = 1 }\ngrants = []\ninstance = \"pooled\"",
        expect![""],
    );
}

#[test]
fn the_state_of_one_replica_is_on_one_host() {
    let service = |hosts: &str| {
        format!("{BETA}[service.a]\nwasm = \"a.wasm\"\nreplicated = {{ replicas = 1 }}\n{hosts}")
    };
    check(
        &service(""),
        expect![[
            r#"c:17:1: service.a.replicated: one replica needs exactly one host, but this service has several; add hosts = ["alpha"]"#
        ]],
    );
    check(
        &service("hosts = \"all\""),
        expect![[
            r#"c:18:1: service.a.hosts: one replica needs exactly one host, but this service has several; write hosts = ["alpha"]"#
        ]],
    );
    check(
        &service("hosts = [\"beta\", \"alpha\"]"),
        expect![[
            r#"c:18:1: service.a.hosts: one replica needs exactly one host, but this service has several; write hosts = ["alpha"]"#
        ]],
    );
    check(&service("hosts = [\"beta\"]"), expect![""]);
    // With a single host, the placement is unambiguous.
    check(
        "[service.a]\nwasm = \"a.wasm\"\nreplicated = { replicas = 1 }",
        expect![""],
    );
}

#[test]
fn each_replica_has_a_host() {
    let hosts = |count: usize| {
        let more = |index: usize| {
            let name = ["beta", "gamma", "delta", "epsilon"][index];
            let port = 2000 + index * 10;
            format!(
                "[[host]]\nname = \"{name}\"\nhttp = \"127.0.0.1:{port}\"\npeer = \"127.0.0.1:{}\"\napi = \"127.0.0.1:{}\"\nadmin = \"127.0.0.1:{}\"\n",
                port + 1,
                port + 2,
                port + 3
            )
        };
        (0..count - 1).map(more).collect::<String>()
    };
    let service = |count, replicas: u32, placed: &str| {
        format!(
            "{}[service.a]\nwasm = \"a.wasm\"\nreplicated = {{ replicas = {replicas} }}\n{placed}",
            hosts(count)
        )
    };
    for good in [
        service(3, 3, ""),
        service(3, 3, "hosts = \"all\""),
        service(5, 3, "hosts = [\"gamma\", \"alpha\", \"delta\"]"),
        service(5, 5, ""),
    ] {
        check(&good, expect![""]);
    }
    check(
        &service(5, 3, ""),
        expect![[
            r#"c:35:1: service.a.replicated: 3 replicas need exactly 3 hosts, but this service has 5; add hosts = ["alpha", "beta", "gamma"]"#
        ]],
    );
    check(
        &service(5, 3, "hosts = [\"delta\", \"beta\"]"),
        expect![[
            r#"c:36:1: service.a.hosts: 3 replicas need exactly 3 hosts, but this service has 2; write hosts = ["beta", "delta", "alpha"]"#
        ]],
    );
    check(
        &service(3, 1, "hosts = [\"beta\", \"alpha\"]"),
        expect![[
            r#"c:24:1: service.a.hosts: one replica needs exactly one host, but this service has several; write hosts = ["alpha"]"#
        ]],
    );
    check(
        &service(2, 3, ""),
        expect![
            "c:17:1: service.a.replicated: 3 replicas need 3 hosts, but this file has 2; add hosts, or write replicas = 1"
        ],
    );
    check(
        &service(4, 5, "hosts = [\"alpha\"]"),
        expect![
            "c:29:1: service.a.replicated: 5 replicas need 5 hosts, but this file has 4; add hosts, or write replicas = 3"
        ],
    );
}

#[test]
fn an_election_waits_for_several_heartbeats() {
    let cluster = |lines: &str| BASE.replace("[[host]]", &format!("{lines}\n[[host]]"));
    check_text(&cluster("heartbeat-interval = \"40ms\""), expect![""]);
    check_text(
        &cluster("heartbeat-interval = \"41ms\""),
        expect![[
            r#"c:3:1: cluster.heartbeat-interval: election-timeout (200ms) is less than 5 times heartbeat-interval (41ms), so one late heartbeat would trigger an election; write election-timeout = "205ms" or more, or a shorter heartbeat-interval"#
        ]],
    );
    check_text(
        &cluster("heartbeat-interval = \"5ms\"\nelection-timeout = \"24ms\""),
        expect![[
            r#"c:4:1: cluster.election-timeout: election-timeout (24ms) is less than 5 times heartbeat-interval (5ms), so one late heartbeat would trigger an election; write election-timeout = "25ms" or more, or a shorter heartbeat-interval"#
        ]],
    );
}

#[test]
fn queries_are_named_once_and_whole() {
    let queries = |queries: &str| {
        format!(
            "[service.a]\nwasm = \"a.wasm\"\nreplicated = {{ replicas = 1, queries = {queries} }}"
        )
    };
    check(
        &queries("[\"a:b/c.d\", \"a:b/c.e\", \"a:b/e\"]"),
        expect![""],
    );
    check(
        &queries("[\"a:b/c.d\", \"a:b/c.d\"]"),
        expect![[
            r#"c:11:52: service.a.replicated.queries: "a:b/c.d" is listed twice; remove one"#
        ]],
    );
    check(
        &queries("[\"a:b/c@0.1.2\", \"a:b/c@0.1.3\"]"),
        expect![[
            r#"c:11:56: service.a.replicated.queries: "a:b/c@0.1" is listed twice; remove one"#
        ]],
    );
    check(
        &queries("[\"a:b/c\", \"a:b/c.d\"]"),
        expect![[
            r#"c:11:50: service.a.replicated.queries: "a:b/c.d" is already covered by "a:b/c"; remove one"#
        ]],
    );
    check(
        &queries("[\"a:b/c@0.1.2.d\", \"a:b/c\"]"),
        expect![[
            r#"c:11:58: service.a.replicated.queries: "a:b/c@0.1.d" is already covered by "a:b/c"; remove one"#
        ]],
    );
    check(
        &queries("\"a:b/c.d\""),
        expect![[
            r#"c:11:40: service.a.replicated.queries: "a:b/c.d" is not a list; write ["a:b/c.d"]"#
        ]],
    );
    check(
        &queries("[\"depth\", 5]"),
        expect![[r#"
            c:11:41: service.a.replicated.queries: "depth" is not an interface or function name; write namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version, for example "bookshop:shop/order-queue.depth"
            c:11:50: service.a.replicated.queries: 5 is not an interface or function name; write namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version, for example "bookshop:shop/order-queue.depth""#]],
    );
}

#[test]
fn checkpoints_have_bounds() {
    check_text(
        &BASE.replace(
            "[[host]]",
            "checkpoint-interval = \"500ms\"\ncheckpoint-log = \"64KiB\"\n[[host]]",
        ),
        expect![[r#"
            c:3:23: cluster.checkpoint-interval: "500ms" is out of range; write a value from "1s" to "1h"
            c:4:18: cluster.checkpoint-log: "64KiB" is out of range; write a value from "1MiB" to "16GiB""#]],
    );
}

#[test]
fn a_service_is_divided_by_an_argument() {
    let with = |rest: &str| {
        format!(
            "[service.a]\nwasm = \"a.wasm\"\nreplicated = {{ replicas = 1, queries = [\"a:b/c.d\", \"a:b/e\"], {rest} }}"
        )
    };
    check(&with("partitions = 8, by = \"order-id\""), expect![""]);
    check(
        &with("partitions = 64, by = \"id\", across = [\"a:b/c.d\", \"a:b/e.f\"]"),
        expect![""],
    );
    // A single partition is valid.
    check(&with("partitions = 1, by = \"id\""), expect![""]);
    check(
        &with("partitions = 8"),
        expect![[
            r#"c:11:62: service.a.replicated.partitions: by is missing: it names the argument that selects a call's partition; add by = "order-id", for example"#
        ]],
    );
    check(
        &with("by = \"id\""),
        expect![
            "c:11:62: service.a.replicated.by: the service is not partitioned; write partitions = 8, for example, or remove this key"
        ],
    );
    check(
        &with("partitions = 0, by = \"id\""),
        expect![
            "c:11:75: service.a.replicated.partitions: 0 is out of range; write a value from 1 to 64"
        ],
    );
    check(
        &with("partitions = 65, by = \"id\""),
        expect![
            "c:11:75: service.a.replicated.partitions: 65 is out of range; write a value from 1 to 64"
        ],
    );
    check(
        &with("partitions = 2, by = \"Order Id\""),
        expect![[
            r#"c:11:83: service.a.replicated.by: "Order Id" is not a name; write lower-case letters, digits and single hyphens, starting with a letter, at most 63 characters, for example "fraud-detection""#
        ]],
    );
    check(
        &with("partitions = 2, by = \"id\", across = [\"a:b/c.g\"]"),
        expect![[
            r#"c:11:99: service.a.replicated.across: "a:b/c.g" is not in queries; only read-only functions can be sent to all partitions, so add it to queries or remove it here"#
        ]],
    );
}

#[test]
fn a_database_lowers_only_the_default_of_checkpoint_log() {
    let mebibytes = |text: &str| good(text).cluster.checkpoint_log_bytes >> 20;
    let with_database = format!("{BASE}\n[database.books]\nreplicas = 1\nhosts = [\"alpha\"]");
    let with_key = with_database.replacen("[[host]]", "checkpoint-log = \"64MiB\"\n[[host]]", 1);
    assert_eq!(
        [BASE, &with_database, &with_key].map(mebibytes),
        [64, 24, 64]
    );
}
