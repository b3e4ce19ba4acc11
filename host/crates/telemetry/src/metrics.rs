//! Custom service metrics, with names and labels chosen by the guest.
//!
//! Guests record them through `bookshop:platform/telemetry`, and `admin::metrics` exports them. The
//! numbers of names and series are bounded regardless of guest behaviour. Updates to existing
//! series do not block each other.

use super::masking::masked;
use bookshop_os::console;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError, RwLock};

mod name;
mod series;

pub use name::MetricError;
use name::{check_labels, check_name, shown};
use series::Series;
pub use series::{Change, Kind, Value};

/// Maximum number of metrics per service on one host.
pub(crate) const METRICS_MAX: usize = 64;
/// Maximum number of label combinations across a service's metrics. Beyond it, each metric gets one
/// overflow series with the value `others` in every label.
pub const SERIES_MAX: usize = 512;
/// The label value of the overflow series.
const OTHERS: &str = "others";
/// Longer label values are truncated.
const VALUE_BYTES_MAX: usize = 128;
/// Maximum number of distinct errors logged per service.
const ERRORS_MAX: usize = 32;

/// Label names and values.
pub type Labels = Vec<(String, String)>;

/// All metrics of one service on one host. Allocates nothing while empty.
#[derive(Default)]
pub struct Metrics {
    known: RwLock<MetricTable>,
    told: Mutex<BTreeSet<MetricError>>,
}

#[derive(Default)]
struct MetricTable {
    metrics: BTreeMap<String, Metric>,
    series: usize,
}

struct Metric {
    kind: Kind,
    /// Label names, sorted.
    labels: Vec<String>,
    /// Keyed by label values.
    series: BTreeMap<Vec<String>, Series>,
}

/// A snapshot of one metric.
#[derive(Debug, Clone, PartialEq)]
pub struct MetricSnapshot {
    /// The guest's name for the metric, plus `_total` for a counter.
    pub name: String,
    /// The metric type.
    pub kind: Kind,
    /// The label names.
    pub labels: Vec<String>,
    /// The label values and value of each series.
    pub series: Vec<(Vec<String>, Value)>,
}

impl Metrics {
    /// Records a change to a metric.
    ///
    /// # Errors
    /// The change was dropped or not recorded as requested. Log the error if [`Metrics::is_new`]
    /// returns true for it.
    pub fn record(
        &self,
        name: &str,
        mut labels: Labels,
        change: Change,
    ) -> Result<(), MetricError> {
        let name = match change.kind() {
            Kind::Counter => name.strip_suffix("_total").unwrap_or(name),
            Kind::Gauge | Kind::Histogram => name,
        };
        if !change.is_number() {
            return Err(MetricError::Value(shown(name)));
        }
        labels.sort_unstable();
        let (labels, values): (Vec<String>, Vec<String>) = labels.into_iter().unzip();
        {
            let known = self.known.read().unwrap_or_else(PoisonError::into_inner);
            if known.change(name, &labels, &values, change) {
                return Ok(());
            }
        }
        let values = values.iter().map(|value| clean(value, VALUE_BYTES_MAX));
        let values = values.collect();
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        known.add(name, labels, values, change)
    }

    /// Returns whether this error has not been reported yet, and marks it as reported.
    #[must_use]
    pub fn is_new(&self, error: &MetricError) -> bool {
        let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
        told.len() < ERRORS_MAX && told.insert(error.clone())
    }

    /// Returns a snapshot of all metrics, sorted by name.
    #[must_use]
    pub fn snapshot(&self) -> Vec<MetricSnapshot> {
        let known = self.known.read().unwrap_or_else(PoisonError::into_inner);
        let snapshot = |(name, metric): (&String, &Metric)| MetricSnapshot {
            name: match metric.kind {
                Kind::Counter => format!("{name}_total"),
                Kind::Gauge | Kind::Histogram => name.clone(),
            },
            kind: metric.kind,
            labels: metric.labels.clone(),
            series: metric
                .series
                .iter()
                .map(|(values, series)| (values.clone(), series.value()))
                .collect(),
        };
        known.metrics.iter().map(snapshot).collect()
    }
}

impl MetricTable {
    /// Updates the series if it exists, and returns whether it does.
    fn change(&self, name: &str, labels: &[String], values: &[String], change: Change) -> bool {
        let metric = self.metrics.get(name);
        let metric = metric.filter(|it| it.kind == change.kind() && it.labels == labels);
        let series = metric.and_then(|metric| metric.series.get(values));
        series.is_some_and(|series| {
            series.change(change);
            true
        })
    }

    fn add(
        &mut self,
        name: &str,
        labels: Vec<String>,
        values: Vec<String>,
        change: Change,
    ) -> Result<(), MetricError> {
        let (kind, has_room) = (change.kind(), self.metrics.len() < METRICS_MAX);
        let metric = match self.metrics.entry(name.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => {
                check_name(name, kind)?;
                check_labels(name, &labels)?;
                if !has_room {
                    return Err(MetricError::TooMany);
                }
                free.insert(Metric {
                    kind,
                    labels: labels.clone(),
                    series: BTreeMap::new(),
                })
            }
        };
        if metric.kind != kind {
            return Err(MetricError::Kind(name.to_owned(), metric.kind));
        }
        if metric.labels != labels {
            let expected = metric.labels.join(", ");
            return Err(MetricError::OtherLabels(name.to_owned(), expected));
        }
        let is_beyond =
            self.series >= SERIES_MAX && !labels.is_empty() && !metric.series.contains_key(&values);
        let values = match is_beyond {
            true => vec![OTHERS.to_owned(); labels.len()],
            false => values,
        };
        let series = metric.series.entry(values).or_insert_with(|| {
            self.series += 1;
            Series::new(kind, name)
        });
        series.change(change);
        match is_beyond {
            true => Err(MetricError::TooManySeries),
            false => Ok(()),
        }
    }
}

/// Sanitizes a guest's string for operators: [`masked`], free of control characters and truncated.
pub(super) fn clean(text: &str, bytes_max: usize) -> String {
    // Mask before truncating, because a partial card number is not recognized.
    let shown = masked(text);
    let shown = &shown[..shown.floor_char_boundary(bytes_max)];
    console::visible(shown, &[]).into_owned()
}

#[cfg(test)]
mod tests;
