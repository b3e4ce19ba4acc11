//! Decides whether a version of a service is worse than another one, by what came of the calls of both. Has no clock: whoever watches looks again and again,
//! and brings the figures.
//!
//! Latencies are compared in windows, by the quarter and the half of the calls that were fastest. The mean is that of the slowest few, and those wait for a
//! processor; a busy machine has fast calls and slow ones, and a median alone jumps from one kind to the other when there are as many of both.

use crate::config::Swap;
use crate::telemetry::FiguresSnapshot;
use crate::telemetry::histogram::Snapshot;
use std::time::Duration;

/// Answered calls of each version in a window: enough that its median is not that of one customer.
pub const CALLS_MIN: u64 = 20;
/// Windows one after the other that a version has to be slower in. What lasts shorter is a moment of the machine.
const SLOW_MIN: u32 = 3;
/// How many times as slow as allowed a version has to be where the other one ran only before it: the machine may have been another one then.
const CLEARLY: u32 = 2;
/// Failures after which their share says something: one may be anybody's.
const FAILURES_MIN: u64 = 3;

/// What calls say of a version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// It is as good as the rules ask for, as far as it was called.
    Good,
    /// It looks worse, in this respect, and what was seen is too little to say so.
    Doubtful(String),
    /// It is worse.
    Worse(String),
}

/// How long calls of one version took in a window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Pace {
    /// What the fastest quarter did not exceed.
    quarter: Duration,
    /// What the faster half did not exceed.
    half: Duration,
}

impl Pace {
    /// None of too few calls.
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

    /// Whether this takes more than so many percent of what `other` does.
    fn exceeds(self, other: Self, percent: u32) -> bool {
        let is_more = |this: Duration, other: Duration| this * 100 > other * percent;
        is_more(self.quarter, other.quarter) && is_more(self.half, other.half)
    }
}

/// A version that is compared with another one, from when it began to get calls.
#[derive(Debug, Default)]
pub struct Comparison {
    /// What the other one did before that.
    before: FiguresSnapshot,
    /// What came of the calls of both since then; the other one's only where it still has some.
    new: FiguresSnapshot,
    beside: Option<FiguresSnapshot>,
    /// What came of them until the window began.
    window: (FiguresSnapshot, FiguresSnapshot),
    /// Windows until now.
    windows: u32,
    /// How many of the last ones it was slower in.
    slow: u32,
    /// The last window: the new one, and the other one.
    last: Option<(Pace, Pace)>,
}

impl Comparison {
    /// With another version of which this was known before.
    pub fn with(before: FiguresSnapshot) -> Self {
        Self {
            before,
            ..Self::default()
        }
    }

    /// Takes in what came of the calls until now: of the new version, and of the other one if that runs beside it.
    pub fn look(&mut self, new: FiguresSnapshot, beside: Option<FiguresSnapshot>, rules: &Swap) {
        let pace = Pace::of(&new.since(&self.window.0).latency);
        let other = match &beside {
            Some(beside) => Pace::of(&beside.since(&self.window.1).latency),
            None => Pace::of(&self.before.latency),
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

    /// Whether too few calls have come back to say how long they take.
    #[must_use]
    pub fn is_unknown(&self) -> bool {
        self.windows == 0
    }

    /// Ends a window.
    fn add(&mut self, pace: Pace, other: Pace, allowed_percent: u32) {
        self.windows += 1;
        self.slow = match pace.exceeds(other, allowed_percent) {
            true => self.slow + 1,
            false => 0,
        };
        self.last = Some((pace, other));
    }

    /// What is known now. `is_over`: it was watched for as long as there may be doubt.
    #[must_use]
    pub fn verdict(&self, rules: &Swap, is_over: bool) -> Verdict {
        match self.failures(rules) {
            Verdict::Good => self.slowness(is_over),
            failing => failing,
        }
    }

    fn failures(&self, rules: &Swap) -> Verdict {
        // In parts of ten thousand, so that a share below one percent counts too.
        let share = |figures: &FiguresSnapshot| {
            let calls = figures.latency.count() + figures.faults;
            (figures.faults.saturating_mul(10_000))
                .checked_div(calls)
                .unwrap_or(0)
        };
        let (before, beside) = (share(&self.before), self.beside.as_ref().map(share));
        let (known, when) = match beside {
            Some(beside) if beside > before || self.before.calls == 0 => (beside, "beside it"),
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
                "median latency is {is} µs, and {was} µs with the other version at the same time"
            );
            return match self.slow >= SLOW_MIN {
                true => Verdict::Worse(reason),
                false => Verdict::Doubtful(reason),
            };
        }
        // Nothing shows how fast the other one would be now, so it has to be slower all the time.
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
