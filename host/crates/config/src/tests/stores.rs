//! Tests of stores and the services that use them.

use super::*;

const SESSIONS: &str = "[store.sessions]\nreplicas = 1\n";

#[test]
fn a_store_is_a_replicated_service_for_those_who_name_it() {
    let text = format!(
        "{BASE}[service.shop]\nwasm = \"s.wasm\"\nhttp = {{}}\nstores = {{ default = \"sessions\", cart = \"sessions\" }}\n[service.zoo]\nwasm = \"z.wasm\"\n{SESSIONS}ttl = \"24h\"\nlimits = {{ storage = \"1GiB\" }}\n"
    );
    let mut config = good(&text);
    let names: Vec<&str> = config.services.iter().map(|it| it.name.as_str()).collect();
    assert_eq!(names, ["sessions", "shop", "zoo"]);
    let own: Vec<&str> = config.own_services().map(|it| it.name.as_str()).collect();
    assert_eq!(own, ["shop", "zoo"]);
    let store = config.service("sessions").expect("the store exists");
    assert_eq!(
        (store.noun(), store.limits.storage_bytes),
        ("store", 1 << 30)
    );
    assert_eq!(store.config["ttl-ms"], "86400000");
    assert_eq!(store.callers.refusal("sessions", "shop"), None);
    assert!(store.callers.refusal("sessions", "zoo").is_some());
    let name = |function: &str| bookshop_types::interface::FunctionName {
        interface: builtin::STORE_INTERFACE.into(),
        function: function.into(),
    };
    let replicated = store.replicated.as_ref().expect("it is replicated");
    assert!(replicated.is_query(&name("get")) && !replicated.is_query(&name("set")));
    let folder = |config: &Config| {
        let store = config.service("sessions").expect("the store exists");
        let path = store.wasm_path(Path::new("target"));
        path.parent().map(Path::to_owned)
    };
    let builtin = Path::new("config/bookshop-data/builtin");
    assert_eq!(folder(&config).as_deref(), Some(builtin));
    config.keep_in(Path::new("/elsewhere"));
    assert_eq!(
        folder(&config).as_deref(),
        Some(Path::new("/elsewhere/builtin"))
    );
}

#[test]
fn a_store_that_is_not_there_comes_with_what_to_add() {
    let shop = "[service.shop]\nwasm = \"s.wasm\"\nstores = { default = \"session\" }\n";
    check(
        shop,
        expect![[
            r#"c:11:22: service.shop.stores.default: there is no store "session"; add a section [store.session] with replicas = 1"#
        ]],
    );
    check(
        &format!("{shop}{SESSIONS}"),
        expect![[
            r#"c:11:22: service.shop.stores.default: there is no store "session"; did you mean "sessions"? stores of this file: sessions"#
        ]],
    );
}

#[test]
fn what_makes_no_sense_is_refused_where_it_stands() {
    check(
        "[store.sessions]\n",
        expect!["c:9:8: store.sessions.replicas: is missing; add replicas = 3"],
    );
    check(
        &format!("{SESSIONS}wasm = \"s.wasm\"\n"),
        expect![
            "c:11:1: store.sessions.wasm: unknown key; valid keys: replicas, hosts, ttl, limits"
        ],
    );
    check(
        &format!("{SESSIONS}ttl = \"10ms\"\n"),
        expect![[
            r#"c:11:7: store.sessions.ttl: "10ms" is out of range; write a value from "1s" to "87600h""#
        ]],
    );
    check(
        &format!("{BETA}{SESSIONS}"),
        expect![[
            r#"c:15:8: store.sessions: one replica needs exactly one host, but this store has several; add hosts = ["alpha"]"#
        ]],
    );
    check(
        &format!("{SESSIONS}[service.sessions]\nwasm = \"s.wasm\"\n"),
        expect!["c:9:8: store.sessions: a service has the same name; rename the store"],
    );
    check(
        &format!(
            "{SESSIONS}[service.a]\nwasm = \"a.wasm\"\nstores = {{ default = \"sessions\" }}\nreplicated = {{ replicas = 1 }}\n"
        ),
        expect![
            "c:13:1: service.a.stores: a replicated service stores its wasi:keyvalue data in its own state; remove either this key or replicated"
        ],
    );
    check(
        &format!(
            "{SESSIONS}[service.a]\nwasm = \"a.wasm\"\nstores = \"sessions\"\ncallers = [\"sessions\"]\n"
        ),
        expect![[r#"
            c:13:10: service.a.stores: "sessions" is not a table of stores; write each bucket name that the component opens, with the store it maps to, for example { default = "sessions" }
            c:14:12: service.a.callers: there is no service "sessions"; services of this file: a, api"#]],
    );
}
