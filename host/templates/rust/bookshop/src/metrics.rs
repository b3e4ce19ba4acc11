//! Custom metrics, which appear at the host's `/metrics` as `bookshop_guest_NAME`.
//!
//! A metric must always use the same label names, and a label must have few values.

use crate::platform::telemetry;

/// Increments a counter. The host appends `_total` to its name.
pub fn count(name: &str, by: u64, labels: &[(&str, &str)]) {
    telemetry::count(name, by, &owned(labels));
}

/// Adds to a gauge.
pub fn add(name: &str, by: i64, labels: &[(&str, &str)]) {
    telemetry::add(name, by, &owned(labels));
}

/// Sets a gauge.
pub fn set(name: &str, value: f64, labels: &[(&str, &str)]) {
    telemetry::set(name, value, &owned(labels));
}

/// Records a value in a histogram.
pub fn observe(name: &str, value: f64, labels: &[(&str, &str)]) {
    telemetry::observe(name, value, &owned(labels));
}

/// Starts a span in the request's trace. The span ends when the result is dropped.
#[must_use = "the span ends when it is dropped"]
pub fn span(name: &str) -> impl Send + Sync + use<> {
    telemetry::begin(name)
}

pub(crate) fn owned(labels: &[(&str, &str)]) -> Vec<(String, String)> {
    let own = |&(name, value): &(&str, &str)| (name.to_owned(), value.to_owned());
    labels.iter().map(own).collect()
}
