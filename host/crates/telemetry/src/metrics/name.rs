//! Validation of metric and label names, and the errors of recording a metric.

use super::{Kind, METRICS_MAX, SERIES_MAX, clean};

const NAME_BYTES_MAX: usize = 64;
/// Maximum number of labels per metric.
const LABELS_MAX: usize = 8;
/// Name suffixes that the format reserves for counters and histogram series.
const ENDS: [&str; 4] = ["_total", "_bucket", "_sum", "_count"];
/// Reserved labels: the one that every metric gets, and the histogram bucket bound.
const TAKEN: [&str; 2] = ["service", "le"];

/// A change was dropped or not recorded as requested.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum MetricError {
    /// The metric name is invalid.
    #[error(
        "metric {0:?} not recorded: a name may have up to 64 letters, digits and _, must not start with a digit, and may end with _total, _bucket, _sum or _count only for a counter"
    )]
    Name(String),
    /// A label name is invalid.
    #[error(
        "metric {0} not recorded: invalid label name {1:?}; a label name may have up to 64 letters, digits and _, must not start with a digit or __, must be unique, and must not be service or le"
    )]
    Label(String, String),
    /// The metric has too many labels.
    #[error("metric {0} not recorded: it has more than 8 labels")]
    Labels(String),
    /// The metric was first recorded with different labels.
    #[error("metric {0} not recorded with these labels: it already has the labels [{1}]")]
    OtherLabels(String, String),
    /// The metric was first recorded with a different type.
    #[error("metric {0} not recorded with this type: it is already a {1}")]
    Kind(String, Kind),
    /// An earlier service has a metric with the same name and a different type.
    #[error("metric {0} not exported: another service has a {1} with the same name")]
    OtherService(String, Kind),
    /// The value is NaN, infinite, or negative in a histogram.
    #[error("value of metric {0} not recorded: it is negative or not finite")]
    Value(String),
    /// The service has reached its metric limit.
    #[error(
        "further metrics are not recorded: the service has reached the limit of {}",
        METRICS_MAX
    )]
    TooMany,
    /// The service has reached its limit of label combinations.
    #[error(
        "the service's metrics have more than {} label combinations: further ones are recorded as others",
        SERIES_MAX
    )]
    TooManySeries,
}

/// Sanitizes a possibly invalid name for display.
pub(super) fn shown(name: &str) -> String {
    clean(name, NAME_BYTES_MAX)
}

fn is_name(name: &str) -> bool {
    let is_part = |it: u8| it.is_ascii_alphanumeric() || it == b'_';
    (1..=NAME_BYTES_MAX).contains(&name.len())
        && name.bytes().all(is_part)
        && !name.starts_with(|it: char| it.is_ascii_digit())
}

pub(super) fn check_name(name: &str, kind: Kind) -> Result<(), MetricError> {
    let is_taken = kind != Kind::Counter && ENDS.iter().any(|end| name.ends_with(end));
    match is_name(name) && !is_taken {
        true => Ok(()),
        false => Err(MetricError::Name(shown(name))),
    }
}

/// Validates a metric's labels, which must be sorted.
pub(super) fn check_labels(name: &str, labels: &[String]) -> Result<(), MetricError> {
    if labels.len() > LABELS_MAX {
        return Err(MetricError::Labels(name.to_owned()));
    }
    let is_wrong = |(place, label): &(usize, &String)| {
        let is_double = *place > 0 && labels[place - 1] == **label;
        !is_name(label) || label.starts_with("__") || TAKEN.contains(&label.as_str()) || is_double
    };
    match labels.iter().enumerate().find(is_wrong) {
        Some((_, label)) => Err(MetricError::Label(name.to_owned(), shown(label))),
        None => Ok(()),
    }
}
