//! Assembles the OpenAPI document. [`ROUTES`] supplies the paths, methods and roles, and
//! `operations.json` supplies everything else.

use super::ROUTES;
use crate::health::Probe;
use serde_json::{Map, Value, json};

/// An OpenAPI document with `operations`, keyed by handler name, in place of `paths`.
pub(super) const SOURCE: &str = include_str!("operations.json");

/// Returns the document served at `/openapi.json`.
pub(super) fn document() -> Value {
    let mut document: Map<String, Value> =
        serde_json::from_str(SOURCE).expect("operations.json is a JSON object");
    let mut operations = document.remove("operations").unwrap_or_default();
    let mut paths = json!({});
    for probe in Probe::ALL {
        let mut operation = operations[probe.name()].take();
        operation["security"] = json!([]);
        paths[format!("/{}", probe.name())]["get"] = operation;
    }
    for route in ROUTES {
        let mut operation = operations[route.operation].take();
        operation["x-role"] = json!(route.role().name());
        operation["responses"]["default"] = json!({ "$ref": "#/components/responses/Error" });
        paths[route.path][route.method.to_lowercase()] = operation;
    }
    document.insert("paths".to_owned(), paths);
    Value::Object(document)
}
