//! Writes metrics in the Prometheus text exposition format (version 0.0.4).
//!
//! This module defines no metrics. Callers supply the names and bound the label cardinality.

use super::histogram::Snapshot;
use std::fmt::{Display, Write};
use std::time::Duration;

/// The content type that the format requires.
pub const MEDIA: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Upper bounds of the latency buckets, as label value and duration. They range from a local call
/// to one that runs into its deadline.
const BOUNDS: [(&str, Duration); 16] = [
    ("0.0001", Duration::from_micros(100)),
    ("0.00025", Duration::from_micros(250)),
    ("0.0005", Duration::from_micros(500)),
    ("0.001", Duration::from_millis(1)),
    ("0.0025", Duration::from_micros(2_500)),
    ("0.005", Duration::from_millis(5)),
    ("0.01", Duration::from_millis(10)),
    ("0.025", Duration::from_millis(25)),
    ("0.05", Duration::from_millis(50)),
    ("0.1", Duration::from_millis(100)),
    ("0.25", Duration::from_millis(250)),
    ("0.5", Duration::from_millis(500)),
    ("1", Duration::from_secs(1)),
    ("2.5", Duration::from_millis(2_500)),
    ("5", Duration::from_secs(5)),
    ("10", Duration::from_secs(10)),
];

/// The label names and values that identify a series within a family.
pub type Labels<'a> = &'a [(&'a str, &'a str)];

/// The output of one scrape.
#[derive(Debug, Default)]
pub struct Page(String);

/// All series of one metric name. An empty family is omitted.
pub struct Family<'a> {
    page: &'a mut String,
    name: &'a str,
    /// The `HELP` and `TYPE` lines, written before the first sample.
    head: Option<String>,
}

impl Page {
    /// Starts a counter, which only increases from host start. Its name ends with `_total`.
    pub fn counter<'a>(&'a mut self, name: &'a str, help: &str) -> Family<'a> {
        self.family(name, "counter", help)
    }

    /// Starts a gauge, which can rise and fall.
    pub fn gauge<'a>(&'a mut self, name: &'a str, help: &str) -> Family<'a> {
        self.family(name, "gauge", help)
    }

    /// Starts a histogram. The name of a duration histogram ends with `_seconds`.
    pub fn histogram<'a>(&'a mut self, name: &'a str, help: &str) -> Family<'a> {
        self.family(name, "histogram", help)
    }

    fn family<'a>(&'a mut self, name: &'a str, kind: &str, help: &str) -> Family<'a> {
        let head = format!("# HELP {name} {help}\n# TYPE {name} {kind}\n");
        Family {
            page: &mut self.0,
            name,
            head: Some(head),
        }
    }

    /// Returns the rendered text.
    #[must_use]
    pub fn into_text(self) -> String {
        self.0
    }
}

impl Family<'_> {
    /// Adds a sample.
    pub fn is(&mut self, labels: Labels, value: impl Display) {
        self.line("", labels, None, value);
    }

    /// Adds a sample if the value is known.
    pub fn may_be(&mut self, labels: Labels, value: Option<impl Display>) {
        if let Some(value) = value {
            self.is(labels, value);
        }
    }

    /// Adds a latency histogram whose sum is `total`. Bucket bounds are accurate to 1.6 %, like the
    /// latencies.
    pub fn took(&mut self, labels: Labels, latencies: &Snapshot, total: Duration) {
        let counts = latencies.up_to(&BOUNDS.map(|(_, bound)| bound));
        for ((bound, _), count) in BOUNDS.iter().zip(counts) {
            self.line("_bucket", labels, Some(bound), count);
        }
        let count = latencies.count();
        self.line("_bucket", labels, Some("+Inf"), count);
        self.line("_sum", labels, None, total.as_secs_f64());
        self.line("_count", labels, None, count);
    }

    /// Adds a histogram whose values total `sum`. `counts` holds one non-cumulative count for each
    /// of the ascending `bounds`, plus a final count for larger values.
    pub fn had(&mut self, labels: Labels, bounds: &[f64], counts: &[u64], sum: f64) {
        let mut count = 0u64;
        for (bound, more) in bounds.iter().zip(counts) {
            count += more;
            self.line("_bucket", labels, Some(&bound.to_string()), count);
        }
        let count: u64 = counts.iter().sum();
        self.line("_bucket", labels, Some("+Inf"), count);
        self.line("_sum", labels, None, sum);
        self.line("_count", labels, None, count);
    }

    fn line(&mut self, suffix: &str, labels: Labels, bound: Option<&str>, value: impl Display) {
        if let Some(head) = self.head.take() {
            self.page.push_str(&head);
        }
        self.page.push_str(self.name);
        self.page.push_str(suffix);
        let bound = bound.map(|bound| ("le", bound));
        let mut before = '{';
        for (name, value) in labels.iter().copied().chain(bound) {
            self.page.push(before);
            self.page.push_str(name);
            self.page.push_str("=\"");
            for character in value.chars() {
                match character {
                    '\\' => self.page.push_str("\\\\"),
                    '"' => self.page.push_str("\\\""),
                    '\n' => self.page.push_str("\\n"),
                    other => self.page.push(other),
                }
            }
            self.page.push('"');
            before = ',';
        }
        if before == ',' {
            self.page.push('}');
        }
        // Writing to a string cannot fail.
        let _ = writeln!(self.page, " {value}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::histogram::Histogram;
    use expect_test::expect;

    #[test]
    fn a_family_is_described_once_and_only_if_it_has_figures() {
        let mut page = Page::default();
        page.gauge("queue_entries", "Entries that wait.");
        let mut calls = page.counter("calls_total", "Calls.");
        calls.is(&[("service", "a")], 3);
        calls.is(&[("service", "say \"b\\c\"\n"), ("from", "ü")], 4);
        page.gauge("up", "Whether it is up.")
            .may_be(&[], Some(0.25));
        page.gauge("down", "Whether it is down.")
            .may_be(&[], None::<u8>);
        expect![[r#"
            # HELP calls_total Calls.
            # TYPE calls_total counter
            calls_total{service="a"} 3
            calls_total{service="say \"b\\c\"\n",from="ü"} 4
            # HELP up Whether it is up.
            # TYPE up gauge
            up 0.25
        "#]]
        .assert_eq(&page.into_text());
    }

    #[test]
    fn buckets_count_all_that_were_no_larger() {
        let mut page = Page::default();
        page.histogram("size", "Sizes.")
            .had(&[("a", "b")], &[0.5, 10.0], &[1, 2, 3], 99.5);
        expect![[r#"
            # HELP size Sizes.
            # TYPE size histogram
            size_bucket{a="b",le="0.5"} 1
            size_bucket{a="b",le="10"} 3
            size_bucket{a="b",le="+Inf"} 6
            size_sum{a="b"} 99.5
            size_count{a="b"} 6
        "#]]
        .assert_eq(&page.into_text());
    }

    #[test]
    fn buckets_count_all_that_took_no_longer() {
        let histogram = Histogram::default();
        for millisecond in [1, 3, 3, 40, 60_000] {
            histogram.record(Duration::from_millis(millisecond));
        }
        let mut page = Page::default();
        let total = Duration::from_millis(60_047);
        page.histogram("call_duration_seconds", "How long calls take.")
            .took(&[("service", "a")], &histogram.snapshot(), total);
        let text = page.into_text();
        let has = |line: &str| {
            let line = format!("call_duration_seconds{line}\n");
            assert!(text.contains(&line), "{line} is not in {text}");
        };
        has(r#"_bucket{service="a",le="0.0005"} 0"#);
        has(r#"_bucket{service="a",le="0.0025"} 1"#);
        has(r#"_bucket{service="a",le="0.005"} 3"#);
        has(r#"_bucket{service="a",le="0.05"} 4"#);
        has(r#"_bucket{service="a",le="10"} 4"#);
        has(r#"_bucket{service="a",le="+Inf"} 5"#);
        has(r#"_sum{service="a"} 60.047"#);
        has(r#"_count{service="a"} 5"#);
    }
}
