//! Metrics for the shop's services: `bookshop:platform/telemetry` plus convenience helpers.
//!
//! Only exported functions use this module, because code that tests run natively has no host to
//! record metrics.

pub use crate::bindings::bookshop::platform::telemetry::{add, begin, count, observe, set};

/// Builds labels from name-value pairs.
pub fn labels<const N: usize>(labels: [(&str, &str); N]) -> [(String, String); N] {
    labels.map(|(name, value)| (name.into(), value.into()))
}

/// Guard that counts one in-flight operation until it is dropped.
#[derive(Debug)]
pub struct Running(&'static str);

impl Running {
    /// Increments the metric with this name.
    #[must_use]
    pub fn begin(name: &'static str) -> Self {
        add(name, 1, &[]);
        Self(name)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        add(self.0, -1, &[]);
    }
}
