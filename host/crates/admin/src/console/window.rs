//! Sliding-window rates and percentiles, computed from the hosts' cumulative counters.

use bookshop_telemetry::CallStatsSnapshot;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// Window length: long enough for a percentile, short enough to show the effect of a change
/// quickly.
const WITHIN: Duration = Duration::from_secs(10);

/// Identifies a set of counters.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CounterKey {
    /// Calls to a service on a host.
    Service { host: String, service: String },
    /// Calls for one caller and callee pair that originated on a host.
    Calls {
        host: String,
        from: String,
        to: String,
    },
    /// Log entries of a replicated service, counted as calls.
    Writes { service: String },
}

type CounterSample = BTreeMap<CounterKey, CallStatsSnapshot>;

/// Recent counter samples, oldest first.
#[derive(Default)]
pub(super) struct Window(VecDeque<(Duration, CounterSample)>);

/// Call statistics over the window.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct WindowStats {
    /// Calls per second, including failed calls.
    pub calls_per_s: f64,
    /// Percentage of calls that failed.
    pub errors_percent: f64,
    /// Median latency, or 0 if there were no calls.
    pub p50_us: u64,
    /// 99th percentile latency.
    pub p99_us: u64,
}

impl Window {
    /// Returns `true` if the window has no samples.
    #[must_use]
    pub(super) fn is_new(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds a sample and drops those that have left the window.
    pub(super) fn add(&mut self, now: Duration, figures: CounterSample) {
        self.0.push_back((now, figures));
        let is_enough = |(at, _): &(Duration, CounterSample)| now.saturating_sub(*at) >= WITHIN;
        while self.0.get(1).is_some_and(is_enough) {
            self.0.pop_front();
        }
    }

    /// Returns statistics across all hosts for the counters that match `is_meant`.
    pub(crate) fn lately(&self, is_meant: impl Fn(&CounterKey) -> bool) -> WindowStats {
        let Some((now, newest)) = self.0.back() else {
            return WindowStats::default();
        };
        let (mut sum, mut within) = (CallStatsSnapshot::default(), Duration::ZERO);
        for (counted, figures) in newest.iter().filter(|(counted, _)| is_meant(counted)) {
            // Use the counter's first sample as the baseline. A newly seen host's totals include
            // old calls.
            let earlier = self
                .0
                .iter()
                .find_map(|(at, all)| Some((at, all.get(counted)?)));
            let Some((at, earlier)) = earlier else {
                continue;
            };
            within = within.max(now.saturating_sub(*at));
            // A restarted host counts from zero again.
            match earlier.calls > figures.calls {
                true => sum.merge(figures),
                false => sum.merge(&figures.since(earlier)),
            }
        }
        let of = |percent| {
            let latency = sum.latency.percentile(percent).unwrap_or_default();
            u64::try_from(latency.as_micros()).unwrap_or(u64::MAX)
        };
        if sum.calls == 0 || within.is_zero() {
            return WindowStats::default();
        }
        WindowStats {
            calls_per_s: rounded(sum.calls as f64 / within.as_secs_f64()),
            errors_percent: rounded(100.0 * sum.errors as f64 / sum.calls as f64),
            p50_us: of(50.0),
            p99_us: of(99.0),
        }
    }
}

/// Rounds to two decimal places.
#[must_use]
pub(crate) fn rounded(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_telemetry::call_stats;

    fn on(host: &str) -> CounterKey {
        CounterKey::Service {
            host: host.into(),
            service: "orders".into(),
        }
    }

    /// Adds one sample per second and checks the resulting rates.
    #[track_caller]
    fn check(seconds: &[&[(&str, u64, u64)]], calls_per_s: f64, errors_percent: f64) {
        let mut window = Window::default();
        for (second, hosts) in (0..).zip(seconds) {
            let figures = |(host, calls, errors): &(&str, u64, u64)| {
                let counted = call_stats::CallStats::default();
                (0..calls - errors).for_each(|_| counted.completed(Duration::from_millis(2)));
                (0..*errors).for_each(|_| counted.refused_or_failed());
                (on(host), counted.snapshot())
            };
            let hosts = hosts.iter().map(figures).collect();
            window.add(Duration::from_secs(second), hosts);
        }
        let lately = window.lately(|_| true);
        assert_eq!(
            (lately.calls_per_s, lately.errors_percent),
            (calls_per_s, errors_percent)
        );
    }

    #[test]
    fn rates_are_those_of_all_hosts_together() {
        check(
            &[&[("a", 10, 0), ("b", 5, 0)], &[("a", 14, 1), ("b", 11, 0)]],
            10.0,
            10.0,
        );
    }

    #[test]
    fn what_was_before_anybody_looked_does_not_count() {
        check(&[&[("a", 1_000, 0)]], 0.0, 0.0);
        check(
            &[&[("a", 10, 0)], &[("a", 12, 0), ("b", 1_000, 0)]],
            2.0,
            0.0,
        );
    }

    #[test]
    fn a_host_that_starts_again_counts_from_nothing() {
        check(&[&[("a", 1_000, 0)], &[("a", 3, 0)]], 3.0, 0.0);
    }

    #[test]
    fn only_the_last_ten_seconds_count() {
        let hosts: Vec<[(&str, u64, u64); 1]> = (0..60_u64)
            .map(|second| {
                [(
                    "a",
                    if second < 45 {
                        100 * second + 1
                    } else {
                        4_501 + second
                    },
                    0,
                )]
            })
            .collect();
        let seconds: Vec<&[(&str, u64, u64)]> = hosts.iter().map(<[_; 1]>::as_slice).collect();
        check(&seconds, 1.0, 0.0);
    }
}
