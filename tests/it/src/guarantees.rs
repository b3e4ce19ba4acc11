//! Tests for the statements of docs/guarantees.md and docs/stores.md that no other module covers.
//!
//! tests/guarantees.txt maps every statement to its tests.

mod bounds;
mod clocks;
mod overload;

use crate::support::paths::guest;
use crate::support::test_host::service;

/// Returns the section of the replicated service `bounds`. `more` holds extra keys.
fn replicated_bounds(replicas: usize, more: &str) -> String {
    let queries = ["query-time", "time-left", "kept"];
    let queries = queries.map(|name| format!("fixture:bounds/bounds.{name}"));
    let keys = format!("replicated = {{ replicas = {replicas}, queries = {queries:?} }}\n{more}");
    service("bounds", &guest("fixture-bounds"), &keys)
}
