//! Decides from call statistics whether one version of a service is worse than another. This module
//! has no clock: the caller polls and passes in the statistics.
//!
//! Latencies are compared in windows, by their 25th and 50th percentiles. The mean would be
//! dominated by the few slowest calls, which are waiting for a CPU. The median alone is unstable on
//! a busy machine, where it jumps between fast and slow calls when they are equally common.

use bookshop_config::Swap;
use bookshop_telemetry::CallStatsSnapshot;
use bookshop_telemetry::histogram::Snapshot;
use std::time::Duration;

/// Completed calls per version in a window: enough that the median does not reflect a single
/// client.
pub(super) const CALLS_MIN: u64 = 20;
/// Consecutive windows in which a version must be slower. Anything shorter is machine noise.
const SLOW_MIN: u32 = 3;
/// Multiplier for the latency limit when the other version only ran earlier, because the machine's
/// load may have changed since.
const CLEARLY: u32 = 2;
/// Minimum failures for the failure rate to be meaningful. A single failure may have any cause.
const FAILURES_MIN: u64 = 3;

/// The verdict on a version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The version meets the thresholds, based on the calls so far.
    Good,
    /// The version looks worse for the given reason, but the evidence is insufficient.
    Doubtful(String),
    /// The version is worse, for the given reason.
    Worse(String),
}

/// The latency of one version in a window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct WindowLatency {
    /// The 25th percentile.
    quarter: Duration,
    /// The median.
    half: Duration,
}

impl WindowLatency {
    /// Returns `None` if there were too few calls.
    fn of(latency: &Snapshot) -> Option<Self> {
        let is_known = latency.count() >= CALLS_MIN;
        let pace = || {
            Some(Self {
                quarter: latency.percentile(25.0)?,
                half: latency.percentile(50.0)?,
            })
        };
        is_known.then(pace).flatten()
    }

    /// Returns whether both percentiles exceed `percent` percent of those of `other`.
    fn exceeds(self, other: Self, percent: u32) -> bool {
        let is_more = |this: Duration, other: Duration| this * 100 > other * percent;
        is_more(self.quarter, other.quarter) && is_more(self.half, other.half)
    }
}

/// The comparison of a new version with another, from when the new one started receiving calls.
#[derive(Debug, Default)]
pub(super) struct Comparison {
    /// The other version's statistics before that point.
    before: CallStatsSnapshot,
    /// Statistics of both versions since then. The other version has some only if it still receives
    /// calls.
    new: CallStatsSnapshot,
    beside: Option<CallStatsSnapshot>,
    /// Statistics of both versions at the start of the current window.
    window: (CallStatsSnapshot, CallStatsSnapshot),
    /// Number of completed windows.
    windows: u32,
    /// Number of most recent consecutive windows in which the new version was slower.
    slow: u32,
    /// Latencies of the new and the other version in the last window.
    last: Option<(WindowLatency, WindowLatency)>,
}

impl Comparison {
    /// Starts a comparison against a version with the earlier statistics `before`.
    pub(super) fn with(before: CallStatsSnapshot) -> Self {
        Self {
            before,
            ..Self::default()
        }
    }

    /// Updates the comparison with the new version's cumulative statistics, and with the other
    /// version's if both are running.
    pub(super) fn look(
        &mut self,
        new: CallStatsSnapshot,
        beside: Option<CallStatsSnapshot>,
        rules: &Swap,
    ) {
        let pace = WindowLatency::of(&new.since(&self.window.0).latency);
        let other = match &beside {
            Some(beside) => WindowLatency::of(&beside.since(&self.window.1).latency),
            None => WindowLatency::of(&self.before.latency),
        };
        if let (Some(pace), Some(other)) = (pace, other) {
            let allowed = match &beside {
                Some(_) => rules.latency_max_percent,
                None => rules.latency_max_percent.saturating_mul(CLEARLY),
            };
            self.add(pace, other, allowed);
            self.window = (new.clone(), beside.clone().unwrap_or_default());
        }
        (self.new, self.beside) = (new, beside);
    }

    /// Returns whether too few calls have completed to estimate latency.
    #[must_use]
    pub(super) fn is_unknown(&self) -> bool {
        self.windows == 0
    }

    /// Ends a window.
    fn add(&mut self, pace: WindowLatency, other: WindowLatency, allowed_percent: u32) {
        self.windows += 1;
        self.slow = match pace.exceeds(other, allowed_percent) {
            true => self.slow + 1,
            false => 0,
        };
        self.last = Some((pace, other));
    }

    /// Returns the current verdict. `is_over` means that the extended watch period has ended.
    #[must_use]
    pub(super) fn verdict(&self, rules: &Swap, is_over: bool) -> Verdict {
        match self.failures(rules) {
            Verdict::Good => self.slowness(is_over),
            failing => failing,
        }
    }

    fn failures(&self, rules: &Swap) -> Verdict {
        // In basis points, so that rates below one percent count too.
        let share = |figures: &CallStatsSnapshot| {
            let calls = figures.latency.count() + figures.faults;
            (figures.faults.saturating_mul(10_000))
                .checked_div(calls)
                .unwrap_or(0)
        };
        let (before, beside) = (share(&self.before), self.beside.as_ref().map(share));
        let (known, when) = match beside {
            Some(beside) if beside > before || self.before.calls == 0 => (beside, "other version"),
            Some(_) | None => (before, "before"),
        };
        let allowed = known.saturating_add(u64::from(rules.errors_max_permille) * 10);
        if share(&self.new) <= allowed {
            return Verdict::Good;
        }
        let (failed, answered) = (self.new.faults, self.new.latency.count());
        let reason = format!(
            "{failed} of {} calls failed since the swap ({when}: {}.{:02} %)",
            answered + failed,
            known / 100,
            known % 100,
        );
        match failed >= FAILURES_MIN || answered == 0 {
            true => Verdict::Worse(reason),
            false => Verdict::Doubtful(reason),
        }
    }

    fn slowness(&self, is_over: bool) -> Verdict {
        let Some((pace, other)) = self.last.filter(|_| self.slow > 0) else {
            return Verdict::Good;
        };
        let (is, was) = (pace.half.as_micros(), other.half.as_micros());
        if self.beside.is_some() {
            let reason = format!(
                "median latency is {is} µs, versus {was} µs for the other version at the same time"
            );
            return match self.slow >= SLOW_MIN {
                true => Verdict::Worse(reason),
                false => Verdict::Doubtful(reason),
            };
        }
        // Without a concurrent baseline, the new version must be slower in every window.
        let reason = format!("median latency rose from {was} µs to {is} µs");
        match (self.slow == self.windows, is_over) {
            (true, true) if self.slow >= SLOW_MIN => Verdict::Worse(reason),
            (true, _) => Verdict::Doubtful(reason),
            (false, _) => Verdict::Good,
        }
    }
}

#[cfg(test)]
mod tests;
