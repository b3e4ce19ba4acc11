//! Rewrites a cluster file for packing. Comments and formatting are preserved, and paths point to
//! the packed files.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use toml_edit::{Array, DocumentMut, Item, Table, TableLike, TomlError, Value};

/// Paths of a service's files within the application.
#[derive(Debug, Default)]
pub(crate) struct PackedPaths {
    /// The component.
    pub wasm: String,
    /// The directory that the service reads.
    pub files: Option<String>,
    /// The service's standard input.
    pub stdin: Option<String>,
}

/// Rewrites the text to use these per-service paths. All data, including certificates, goes in the
/// directory into which the application is unpacked.
///
/// # Errors
/// The text is not valid TOML.
pub(crate) fn packed(
    text: &str,
    parts: &BTreeMap<String, PackedPaths>,
) -> Result<String, TomlError> {
    let mut document: DocumentMut = text.parse()?;
    if let Some(cluster) = table(document.get_mut("cluster")) {
        put(cluster, "data", ".");
        let certificates = cluster.get("certificates").and_then(Item::as_str);
        if certificates.is_some_and(|path| !path.starts_with(['/', '~'])) {
            cluster.remove("certificates");
        }
    }
    if let Some(services) = table(document.get_mut("service")) {
        for (name, service) in services.iter_mut() {
            let (Some(parts), Some(service)) = (parts.get(name.get()), table(Some(service))) else {
                continue;
            };
            // The component is already built, perhaps with tools that other machines lack.
            service.remove("build");
            put(service, "wasm", &parts.wasm);
            for (key, path) in [("files", &parts.files), ("stdin", &parts.stdin)] {
                if let Some(path) = path {
                    put(service, key, path);
                }
            }
        }
    }
    if let Some(databases) = table(document.get_mut("database")) {
        for (name, database) in databases.iter_mut() {
            if let (Some(parts), Some(database)) = (parts.get(name.get()), table(Some(database))) {
                // The component contains the migrations. Its path never changes, so a new
                // migration needs no restart.
                put(database, "migrations", &parts.wasm);
            }
        }
    }
    Ok(document.to_string())
}

/// Rewrites the hosts' addresses. `address` receives a host's index in the file and one of `keys`,
/// and returns the new address.
///
/// # Errors
/// The text is not valid TOML.
pub(crate) fn addressed(
    text: &str,
    keys: &[&str],
    mut address: impl FnMut(u16, &str) -> Option<SocketAddr>,
) -> Result<String, TomlError> {
    let mut document: DocumentMut = text.parse()?;
    let hosts = document.get_mut("host").and_then(|hosts| {
        // The hosts may be written as a list of inline tables.
        *hosts = std::mem::take(hosts)
            .into_array_of_tables()
            .map_or_else(|it| it, Item::ArrayOfTables);
        hosts.as_array_of_tables_mut()
    });
    let sections = hosts.into_iter().flat_map(|hosts| hosts.iter_mut());
    for (host, section) in (0..).zip(sections) {
        for key in keys {
            if let Some(address) = address(host, key) {
                put(section, key, &address.to_string());
            }
        }
    }
    Ok(document.to_string())
}

/// Rewrites the text for a temporary cluster that listens on `addresses` and creates its own
/// certificates.
///
/// # Errors
/// The text is not valid TOML.
pub(crate) fn isolated(
    text: &str,
    mut addresses: impl Iterator<Item = SocketAddr>,
) -> Result<String, TomlError> {
    let keys = ["http", "peer", "api", "admin"];
    let mut document: DocumentMut = addressed(text, &keys, |_, _| addresses.next())?.parse()?;
    if let Some(cluster) = table(document.get_mut("cluster")) {
        cluster.remove("certificates");
    }
    Ok(document.to_string())
}

/// Rewrites the text to place one host on each machine. A host is named after the first label of
/// its machine's name, and peers reach it at that name. It listens on all addresses, using the
/// first host's ports. Additional machines get new hosts, and replicas stay on the original ones.
///
/// # Errors
/// The text is not valid TOML.
pub(crate) fn placed(text: &str, machines: &[String]) -> Result<String, TomlError> {
    let mut document: DocumentMut = text.parse()?;
    add_hosts(&mut document, machines.len());
    let mut names: BTreeMap<String, &str> = BTreeMap::new();
    let mut ports: BTreeMap<&str, String> = BTreeMap::new();
    let hosts = document
        .get_mut("host")
        .and_then(Item::as_array_of_tables_mut);
    let sections = hosts.into_iter().flat_map(|hosts| hosts.iter_mut());
    for (machine, section) in machines.iter().zip(sections) {
        let name = machine.split('.').next().unwrap_or(machine);
        if let Some(before) = section.get("name").and_then(Item::as_str) {
            names.insert(before.to_owned(), name);
        }
        put(section, "name", name);
        let at = [("http", "0.0.0.0"), ("peer", machine), ("api", "0.0.0.0")];
        for (key, at) in at {
            let before = section.get(key).and_then(Item::as_str).unwrap_or_default();
            let port = before.rsplit(':').next().unwrap_or_default().to_owned();
            let port = ports.entry(key).or_insert(port);
            put(section, key, &format!("{at}:{port}"));
        }
    }
    for kind in ["service", "store", "database"] {
        let Some(sections) = table(document.get_mut(kind)) else {
            continue;
        };
        for (_, section) in sections.iter_mut() {
            let hosts = section
                .as_table_like_mut()
                .and_then(|it| it.get_mut("hosts"));
            for host in hosts
                .and_then(Item::as_array_mut)
                .into_iter()
                .flat_map(Array::iter_mut)
            {
                if let Some(name) = host.as_str().and_then(|host| names.get(host)) {
                    let decor = host.decor().clone();
                    *host = Value::from(*name);
                    *host.decor_mut() = decor;
                }
            }
        }
    }
    Ok(document.to_string())
}

/// Adds unnamed hosts until there are `count`.
fn add_hosts(document: &mut DocumentMut, count: usize) {
    let hosts = document
        .get_mut("host")
        .and_then(Item::as_array_of_tables_mut);
    let Some(hosts) = hosts.filter(|hosts| hosts.len() < count) else {
        return;
    };
    let texts = |key| hosts.iter().filter_map(move |host| host.get(key)?.as_str());
    let names: Array = texts("name").collect();
    let admins = texts("admin").filter_map(|admin| admin.parse::<SocketAddr>().ok());
    let mut port = admins.map(|admin| admin.port()).max().unwrap_or_default();
    while hosts.len() < count {
        port = port.saturating_add(1);
        let mut host = Table::new();
        put(&mut host, "admin", &format!("127.0.0.1:{port}"));
        hosts.push(host);
    }
    // Pin replicated services to the original hosts. Otherwise they would exceed their replica
    // count.
    for kind in ["service", "store", "database"] {
        let sections = table(document.get_mut(kind))
            .into_iter()
            .flat_map(TableLike::iter_mut);
        for section in sections.filter_map(|(_, section)| section.as_table_like_mut()) {
            let has_replicas = kind != "service" || section.contains_key("replicated");
            if has_replicas && !section.get("hosts").is_some_and(Item::is_array) {
                section.insert("hosts", Item::Value(names.clone().into()));
            }
        }
    }
}

/// Returns the item as a table, if it is one.
pub(crate) fn table(item: Option<&mut Item>) -> Option<&mut dyn TableLike> {
    item.and_then(Item::as_table_like_mut)
}

/// Sets a string value, preserving its comment.
fn put(table: &mut dyn TableLike, key: &str, text: &str) {
    let mut value = Value::from(text);
    match table.get_mut(key) {
        Some(item) => {
            if let Some(before) = item.as_value() {
                *value.decor_mut() = before.decor().clone();
            }
            *item = Item::Value(value);
        }
        None => drop(table.insert(key, Item::Value(value))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    #[test]
    fn further_machines_serve_and_replicas_stay_where_they_are() {
        let machines: Vec<String> = (0..5).map(|pod| format!("shop-{pod}.shop")).collect();
        let text = placed(include_str!("../../../../config/cluster.toml"), &machines);
        let config =
            bookshop_config::Config::parse("shop.toml".as_ref(), &text.expect("valid TOML"));
        let config = config.expect("a valid cluster file");
        let hosts = |service| config.service(service).expect(service).hosts.len();
        assert_eq!(["frontend", "orders", "suggestions"].map(hosts), [5, 3, 2]);
    }

    #[test]
    fn hosts_are_placed_on_machines_and_services_follow_their_names() {
        let text = r#"
[[host]]
name = "alpha"            # the first
http = "127.0.0.1:8080"
peer = "127.0.0.1:7101"
api = "127.0.0.1:7201"
admin = "127.0.0.1:9101"
[[host]]
name = "beta"
http = "127.0.0.1:8081"
peer = "127.0.0.1:7102"
api = "127.0.0.1:7202"
admin = "127.0.0.1:9102"
[service.a]
hosts = ["beta", "alpha"]
[service.b]
hosts = "all"
"#;
        let machines = ["shop-0.shop", "shop-1.shop"].map(str::to_owned);
        let placed = placed(text, &machines).expect("valid TOML");
        expect![[r#"

            [[host]]
            name = "shop-0"            # the first
            http = "0.0.0.0:8080"
            peer = "shop-0.shop:7101"
            api = "0.0.0.0:7201"
            admin = "127.0.0.1:9101"
            [[host]]
            name = "shop-1"
            http = "0.0.0.0:8080"
            peer = "shop-1.shop:7101"
            api = "0.0.0.0:7201"
            admin = "127.0.0.1:9102"
            [service.a]
            hosts = ["shop-1", "shop-0"]
            [service.b]
            hosts = "all"
        "#]]
        .assert_eq(&placed);
    }

    #[test]
    fn paths_lead_to_what_is_packed_and_all_else_stays() {
        let text = r#"# A shop.
[cluster]
name = "shop"             # its name
data = "../target/shop"   # kept here
certificates = "certs"

# Greets.
[service.greeter]
wasm = "greeter.wasm"     # by cargo
build = { cargo = "greeter" }
files = "assets"
config = { greeting = "Tere" }

[service.page]
http = {}
[service.page.build]
command = "make"
output = "page.wasm"

[service]
inline = { wasm = "inline.wasm", hosts = ["alpha"] }

[store.sessions]
replicas = 1
"#;
        let part = |name: &str| {
            let parts = PackedPaths {
                wasm: format!("cluster.d/{name}.wasm"),
                files: (name == "greeter").then(|| "cluster.d/greeter-0a".to_owned()),
                stdin: None,
            };
            (name.to_owned(), parts)
        };
        let parts = ["greeter", "page", "inline"].map(part);
        let packed = packed(text, &parts.into()).expect("valid TOML");
        expect![[r##"
            # A shop.
            [cluster]
            name = "shop"             # its name
            data = "."   # kept here

            # Greets.
            [service.greeter]
            wasm = "cluster.d/greeter.wasm"     # by cargo
            files = "cluster.d/greeter-0a"
            config = { greeting = "Tere" }

            [service.page]
            http = {}
            wasm = "cluster.d/page.wasm"

            [service]
            inline = { wasm = "cluster.d/inline.wasm", hosts = ["alpha"] }

            [store.sessions]
            replicas = 1
        "##]]
        .assert_eq(&packed);
    }
}
