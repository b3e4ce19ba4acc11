//! Tests of databases and the services that use them.

use super::*;

const SHOP: &str = "[database.shop]\nreplicas = 1\n";
const WEB: &str = "[service.web]\nwasm = \"w.wasm\"\ndatabases = { default = \"shop\" }\n";

#[test]
fn a_database_is_a_replicated_service_for_the_services_that_list_it() {
    let config = good(&format!("{BASE}{WEB}{SHOP}"));
    let web = config.service("web").expect("the service exists");
    assert_eq!(web.capabilities.sql.databases["default"].as_str(), "shop");
    let shop = config.service("shop").expect("the database exists");
    assert!(config.is_builtin(shop));
    let limits = &shop.limits;
    assert_eq!(
        (shop.noun(), limits.storage_bytes, limits.writes_bytes),
        ("database", 1 << 30, 64 << 20)
    );
    assert_eq!(shop.callers.refusal("shop", "web"), None);
    expect!["api may not use it: a database is available only to services that list it in databases, and to operators through `bookshop-host sql`"]
        .assert_eq(&shop.callers.refusal("shop", "api").expect("a refusal"));
    let is_command = |function: &str| {
        shop.is_command(&bookshop_types::interface::FunctionName {
            interface: builtin::DATABASE_INTERFACE.into(),
            function: function.into(),
        })
    };
    assert!(is_command("write") && !is_command("read"));
}

#[test]
fn a_database_with_migrations_has_its_own_component() {
    let mut config = good(&format!("{BASE}{SHOP}migrations = \"../migrations\"\n"));
    config.keep_in(Path::new("/elsewhere"));
    let shop = config.own_services().next().expect("it is not built in");
    assert_eq!(shop.migrations(), Some(Path::new("config/../migrations")));
    let file = format!("/elsewhere/builtin/shop.{}", builtin::DATABASE.file());
    assert_eq!(shop.wasm_path(Path::new("target")), Path::new(&file));
}

#[test]
fn an_unknown_database_is_reported_with_the_fix() {
    let missing = || {
        expect![[
            r#"c:11:25: service.web.databases.default: there is no database "shop"; add a section [database.shop] with replicas = 1"#
        ]]
    };
    check(WEB, missing());
    check(&format!("{WEB}[store.shop]\nreplicas = 1\n"), missing());
    check(
        &format!("{WEB}[database.shops]\nreplicas = 1\n"),
        expect![[
            r#"c:11:25: service.web.databases.default: there is no database "shop"; did you mean "shops"? databases of this file: shops"#
        ]],
    );
}

#[test]
fn mistakes_in_a_database_are_reported_at_their_key() {
    check(
        "[database.shop]\n",
        expect!["c:9:11: database.shop.replicas: is missing; add replicas = 3"],
    );
    check(
        &format!("{SHOP}migration = \"m\"\n"),
        expect![
            "c:11:1: database.shop.migration: unknown key; did you mean `migrations`? valid keys: replicas, hosts, migrations, read-lease, limits"
        ],
    );
    check(
        &format!("{SHOP}limits.transaction = \"1h\"\n"),
        expect![[
            r#"c:11:22: database.shop.limits.transaction: "1h" is out of range; write a value from "100ms" to "10min""#
        ]],
    );
    check(
        &format!("{SHOP}[service.shop]\nwasm = \"s.wasm\"\n"),
        expect!["c:9:11: database.shop: a service has the same name; rename the database"],
    );
    check(
        &format!("{SHOP}[store.shop]\nreplicas = 1\n"),
        expect!["c:9:11: database.shop: a store has the same name; rename the database"],
    );
    check(
        &format!("{SHOP}{WEB}replicated = {{ replicas = 1 }}\n"),
        expect![
            "c:13:1: service.web.databases: a replicated service stores its SQL data in its own state; remove either this key or replicated"
        ],
    );
}
