//! The value of one series of a metric. Any number of threads may update it concurrently.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

/// Histogram bucket bounds for durations in seconds, for ratios and for all other values.
const SECONDS: &[f64] = &[
    0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5,
    5.0, 10.0,
];
const RATIOS: &[f64] = &[0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1.0];
const NUMBERS: &[f64] = &[
    1.0, 2.0, 5.0, 1e1, 2e1, 5e1, 1e2, 2e2, 5e2, 1e3, 2e3, 5e3, 1e4, 2e4, 5e4, 1e5, 2e5, 5e5, 1e6,
    1e7, 1e8, 1e9,
];

/// The type of a metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A value that only increases.
    Counter,
    /// A value that can rise and fall.
    Gauge,
    /// A distribution of values.
    Histogram,
}

impl fmt::Display for Kind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
        })
    }
}

/// An update to a metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Change {
    /// Increments a counter.
    Count(u64),
    /// Adds to or subtracts from a gauge.
    Add(i64),
    /// Sets a gauge.
    Set(f64),
    /// Adds an observation to a histogram.
    Observe(f64),
}

impl Change {
    /// Returns the metric type that this update applies to.
    #[must_use]
    pub fn kind(self) -> Kind {
        match self {
            Self::Count(_) => Kind::Counter,
            Self::Add(_) | Self::Set(_) => Kind::Gauge,
            Self::Observe(_) => Kind::Histogram,
        }
    }

    /// Returns whether the value is valid for recording.
    #[must_use]
    pub fn is_number(self) -> bool {
        match self {
            Self::Count(_) | Self::Add(_) => true,
            Self::Set(value) => value.is_finite(),
            // A histogram's sum is a counter, so it must not decrease.
            Self::Observe(value) => value.is_finite() && value >= 0.0,
        }
    }
}

/// A snapshot of a series.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// A counter's value.
    Count(u64),
    /// A gauge's value.
    Number(f64),
    /// A histogram's buckets and sum.
    Distribution {
        /// Upper bounds, ascending.
        bounds: &'static [f64],
        /// Non-cumulative count per bucket. The last one counts values above all bounds.
        counts: Vec<u64>,
        /// The sum of all values.
        sum: f64,
    },
}

/// The value for one label combination.
pub(super) enum Series {
    Counter(AtomicU64),
    /// The bits of an `f64`.
    Gauge(AtomicU64),
    Histogram {
        bounds: &'static [f64],
        counts: Box<[AtomicU64]>,
        /// The bits of an `f64`.
        sum: AtomicU64,
    },
}

impl Series {
    /// Creates an empty series. The unit suffix of `name` selects a histogram's buckets.
    pub(super) fn new(kind: Kind, name: &str) -> Self {
        match kind {
            Kind::Counter => Self::Counter(AtomicU64::new(0)),
            // The bit pattern of 0.0 is 0.
            Kind::Gauge => Self::Gauge(AtomicU64::new(0)),
            Kind::Histogram => {
                let bounds = match name {
                    _ if name.ends_with("_seconds") => SECONDS,
                    _ if name.ends_with("_ratio") => RATIOS,
                    _ => NUMBERS,
                };
                Self::Histogram {
                    bounds,
                    counts: (0..=bounds.len()).map(|_| AtomicU64::new(0)).collect(),
                    sum: AtomicU64::new(0),
                }
            }
        }
    }

    /// Applies `change`, or ignores it if it is for another metric type.
    pub(super) fn change(&self, change: Change) {
        match (self, change) {
            (Self::Counter(count), Change::Count(by)) => {
                count.fetch_add(by, Ordering::Relaxed);
            }
            // A float loses precision above 2^53, which is negligible at that scale.
            (Self::Gauge(value), Change::Add(by)) => add(value, by as f64),
            (Self::Gauge(value), Change::Set(to)) => value.store(to.to_bits(), Ordering::Relaxed),
            (
                Self::Histogram {
                    bounds,
                    counts,
                    sum,
                },
                Change::Observe(value),
            ) => {
                let place = bounds.partition_point(|bound| *bound < value);
                counts[place].fetch_add(1, Ordering::Relaxed);
                add(sum, value);
            }
            (Self::Counter(_) | Self::Gauge(_) | Self::Histogram { .. }, _) => {}
        }
    }

    /// Returns the current value.
    pub(super) fn value(&self) -> Value {
        let number = |bits: &AtomicU64| f64::from_bits(bits.load(Ordering::Relaxed));
        match self {
            Self::Counter(count) => Value::Count(count.load(Ordering::Relaxed)),
            Self::Gauge(value) => Value::Number(number(value)),
            Self::Histogram {
                bounds,
                counts,
                sum,
            } => Value::Distribution {
                bounds,
                counts: counts.iter().map(|it| it.load(Ordering::Relaxed)).collect(),
                sum: number(sum),
            },
        }
    }
}

/// Atomically adds to an `f64` stored as bits.
fn add(to: &AtomicU64, by: f64) {
    let sum = |bits| Some((f64::from_bits(bits) + by).to_bits());
    // The closure always returns `Some`, so this cannot fail.
    let _ = to.fetch_update(Ordering::Relaxed, Ordering::Relaxed, sum);
}
