//! Generates `docs/configuration.md` from the `config-keys` reference, with one section per table
//! of a cluster file.

use bookshop_config::{Config, KeyDoc, Kind, WhenOmitted, reference};
use expect_test::expect_file;
use std::path::Path;

/// A minimal file with two hosts and one service.
const SMALLEST: &str = r#"[cluster]
name = "greetings"

[[host]]
name = "alpha"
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

[service.greeter]
wasm = "greeter.wasm"
"#;

/// Rules that apply to all keys.
const RULES: &str = "\
- Relative paths are resolved against the directory of the cluster file.
- Sizes are strings with `B`, `KiB`, `MiB` or `GiB` (`\"32MiB\"`). Durations use `us`, `ms`, `s`, `min` or `h` (`\"250ms\"`).
- Names consist of lower-case letters, digits and single hyphens, start with a letter, and have at most 63 characters.
- Limits apply to a service on each host separately, and are always enforced.
- Each error is reported with its line, column, key and a suggested fix. `bookshop-host check FILE` finds all errors without starting anything.";

fn page() -> String {
    let mut page = format!(
        "# Configuration\n\n\
         One file describes a cluster: its hosts and the services that run on them. `bookshop-host config-keys` prints this reference, and \
         `bookshop-host config-keys limits` prints only the limits. [config/cluster.toml](../config/cluster.toml) is a complete example.\n\n\
         ```toml\n{SMALLEST}```\n\n{RULES}\n"
    );
    let tables = reference()
        .iter()
        .filter(|key| matches!(key.kind, Kind::Table | Kind::Tables));
    for table in tables {
        page += &section(table);
    }
    page
}

fn section(table: &KeyDoc) -> String {
    let heading = match table.kind {
        Kind::Tables => format!("[[{}]]", table.key),
        _ => format!("[{}]", table.key),
    };
    let keys = reference()
        .iter()
        .filter(|key| !matches!(key.kind, Kind::Table | Kind::Tables))
        .filter(|key| key.key.rsplit_once('.').map(|(above, _)| above) == Some(table.key));
    let rows: String = keys.map(row).collect();
    let rows = if rows.is_empty() {
        rows
    } else {
        format!("\n| key | default | range or form | meaning |\n|---|---|---|---|\n{rows}")
    };
    format!("\n## `{heading}`\n{}\n{rows}", table.meaning)
}

fn row(key: &KeyDoc) -> String {
    let literal = |value| format!("`{}`", key.kind.literal(value));
    let default = match key.absent {
        WhenOmitted::Refused(_) => "required".to_owned(),
        WhenOmitted::Default(default) => literal(default),
        WhenOmitted::Unused => "none".to_owned(),
    };
    let form = match key.range {
        Some((least, greatest)) => format!("{} to {}", literal(least), literal(greatest)),
        None => key.kind.describe().to_owned(),
    };
    format!(
        "| `{}` | {default} | {form} | {} |\n",
        key.name(),
        key.meaning
    )
}

/// `UPDATE_EXPECT=1 cargo test --release -p bookshop-host --lib configuration_page` regenerates the
/// page.
#[test]
fn the_configuration_page_has_every_key() {
    expect_file!["../../../../docs/configuration.md"].assert_eq(&page());
}

#[test]
fn the_example_of_the_configuration_page_is_a_good_file() {
    Config::parse(Path::new("cluster.toml"), SMALLEST).expect("a valid cluster file");
}
