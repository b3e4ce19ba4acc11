//! Tests of remote references: hosts addressed by name, and components in registries.

use super::*;

/// Builds two hosts with the same ports, which is valid only on separate machines.
fn machines(alpha: &str, beta: &str) -> String {
    let named = |text: &str, machine: &str, port: &str| {
        text.replace(port, machine)
            .replace("8081", "8080")
            .replace("7202", "7201")
    };
    named(BASE, alpha, "127.0.0.1:7101") + &named(BETA, beta, "127.0.0.1:7102")
}

#[test]
fn hosts_on_machines_with_names_listen_on_all_addresses_and_may_have_the_same_ports() {
    let config = good(&machines("shop-0.shop:7101", "shop-1.shop:7101"));
    let reached: Vec<String> = config.hosts.iter().map(Host::reached_at).collect();
    assert_eq!(reached, ["shop-0.shop:7101", "shop-1.shop:7101"]);
    assert_eq!(config.hosts[0].peer.to_string(), "0.0.0.0:7101");
    let config = good(&machines("shop-0:7101\"\nlisten = \"::", "shop-1:7101"));
    assert_eq!(config.hosts[0].peer.to_string(), "[::]:7101");
}

#[test]
fn one_machine_has_each_port_once_and_an_address_is_where_a_host_listens() {
    check_text(
        &machines("shop:7101", "shop:7102"),
        expect![[r#"
            c:11:8: host.beta.http: 127.0.0.1:8080 is already used by host.alpha.http on line 5; use a different port for each
            c:13:7: host.beta.api: 127.0.0.1:7201 is already used by host.alpha.api on line 7; use a different port for each"#]],
    );
    check_text(
        &(BASE.to_owned() + "listen = \"127.0.0.1\"\n"),
        expect![
            "c:9:10: host.alpha.listen: peer is an IP address, which the host already listens on; remove this key, or use the machine's name in peer"
        ],
    );
    check_text(
        &BASE.replace("127.0.0.1:7101", "shop_0..x:7101"),
        expect![[
            r#"c:6:8: host.alpha.peer: "shop_0..x:7101" is not an address; write IP:PORT, for example "127.0.0.1:7101""#
        ]],
    );
}

#[test]
fn a_component_in_a_registry_has_a_place_below_the_data() {
    let section = "[service.echo]\nwasm = \"oci://ghcr.io/ann/echo:1.0\"\n";
    let mut config = good(&format!("{BASE}{section}"));
    let path = |config: &Config| {
        let echo = config.service("echo").expect("the service exists");
        echo.wasm_path(Path::new("target"))
    };
    let before = path(&config);
    assert!(
        before.starts_with("config/bookshop-data/pulled.d"),
        "{before:?}"
    );
    config.keep_in(Path::new("data"));
    assert!(path(&config).starts_with("data/pulled.d"));
    check_text(
        &format!("{BASE}[service.echo]\nwasm = \"oci://echo\"\n"),
        expect![[
            r#"c:10:8: service.echo.wasm: "oci://echo" does not begin with a registry; for example, write "ghcr.io/ann/greeter:1.0" or "ghcr.io/ann/greeter@sha256:…""#
        ]],
    );
}
