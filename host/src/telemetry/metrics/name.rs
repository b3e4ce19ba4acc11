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
        "the metric {0:?} is not recorded: a name has up to 64 letters, digits and _, does not begin with a digit, and ends with _total, _bucket, _sum or _count only if it is that of a counter"
    )]
    Name(String),
    /// A label name is invalid.
    #[error(
        "the metric {0} is not recorded: {1:?} cannot be the name of a label, which has up to 64 letters, digits and _, begins with neither a digit nor __, is there once, and is not service or le"
    )]
    Label(String, String),
    /// The metric has too many labels.
    #[error("the metric {0} is not recorded: it has more than 8 labels")]
    Labels(String),
    /// The metric was first recorded with different labels.
    #[error("the metric {0} is not recorded with these labels: before, it had [{1}]")]
    OtherLabels(String, String),
    /// The metric was first recorded with a different type.
    #[error("the metric {0} is not recorded as something else: it is a {1}")]
    Kind(String, Kind),
    /// An earlier service has a metric with the same name and a different type.
    #[error("the metric {0} is not shown: another service has a {1} of this name")]
    OtherService(String, Kind),
    /// The value is NaN, infinite, or negative in a histogram.
    #[error("a value of the metric {0} is not recorded: it is not finite, or negative")]
    Value(String),
    /// The service has reached its metric limit.
    #[error("further metrics are not recorded: the service has {}", METRICS_MAX)]
    TooMany,
    /// The service has reached its limit of label combinations.
    #[error(
        "its metrics have more than {} combinations of labels: further ones are recorded as others",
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
