//! `bookshop-host status --field PATH`: prints one value of the status, for scripts.
//!
//! The path navigates the JSON of `status --json`. List items are selected by name, and `*` selects
//! all of them.

use serde_json::Value;

/// Fields that name list items: `name` for hosts and services, `service` for groups, and `host` for
/// replicas.
const NAMES: [&str; 3] = ["name", "service", "host"];

/// Returns the values at `path`, one per line: strings unquoted, everything else as JSON.
///
/// # Errors
/// The path does not exist or its value is null. The message lists the alternatives.
pub(super) fn lines(status: &Value, path: &str) -> Result<String, String> {
    let mut found = vec![status];
    let mut way = "the status".to_owned();
    for part in path.split('.') {
        let next: Vec<&Value> = found.iter().flat_map(|value| below(value, part)).collect();
        if next.is_empty() {
            let known: Vec<&str> = found.iter().flat_map(|value| parts(value)).collect();
            return Err(match known.as_slice() {
                [] => format!("{way} has no fields"),
                _ => format!("{way} has no {part:?}; it has {}", known.join(", ")),
            });
        }
        (found, way) = (next, part.to_owned());
    }
    let lines = found.into_iter().map(|value| match value {
        Value::Null => Err(format!("{path} currently has no value")),
        Value::String(text) => Ok(text.clone()),
        Value::Bool(_) | Value::Number(_) | Value::Array(_) | Value::Object(_) => {
            Ok(value.to_string())
        }
    });
    Ok(lines.collect::<Result<Vec<String>, String>>()?.join("\n"))
}

/// Returns the values that one path segment selects.
fn below<'a>(value: &'a Value, part: &str) -> Vec<&'a Value> {
    match value {
        Value::Array(items) => items
            .iter()
            .filter(|item| part == "*" || name(item) == Some(part))
            .collect(),
        _ => value.get(part).into_iter().collect(),
    }
}

/// Returns the valid path segments below a value.
fn parts(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(items) => items.iter().filter_map(name).collect(),
        Value::Object(fields) => fields.keys().map(String::as_str).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => Vec::new(),
    }
}

fn name(item: &Value) -> Option<&str> {
    NAMES.iter().find_map(|key| item.get(key)?.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};
    use serde_json::json;

    #[track_caller]
    fn check(path: &str, expected: Expect) {
        let status = json!({
            "cluster": "bookshop",
            "hosts": [
                { "name": "alpha", "pid": 4711, "api": "127.0.0.1:7201" },
                { "name": "beta", "pid": null, "api": "127.0.0.1:7202" },
            ],
            "groups": [{ "service": "database", "leader": "beta", "replicas": [{ "host": "alpha", "applied": 7 }] }],
        });
        let found = lines(&status, path);
        expected.assert_eq(&found.unwrap_or_else(|error| format!("error: {error}")));
    }

    #[test]
    fn a_path_goes_by_keys_and_names() {
        check("cluster", expect!["bookshop"]);
        check("hosts.alpha.pid", expect!["4711"]);
        check("groups.database.leader", expect!["beta"]);
        check("groups.database.replicas.alpha.applied", expect!["7"]);
    }

    #[test]
    fn a_star_is_every_item() {
        check(
            "hosts.*.api",
            expect![[r#"
                127.0.0.1:7201
                127.0.0.1:7202"#]],
        );
    }

    /// Empty output would let a script continue with a missing value.
    #[test]
    fn what_is_not_there_is_an_error() {
        check(
            "hosts.beta.pid",
            expect!["error: hosts.beta.pid currently has no value"],
        );
        check(
            "hosts.gamma.pid",
            expect![[r#"error: hosts has no "gamma"; it has alpha, beta"#]],
        );
        check(
            "hosts.alpha.id",
            expect![[r#"error: alpha has no "id"; it has api, name, pid"#]],
        );
        check("cluster.name", expect!["error: cluster has no fields"]);
    }
}
