//! The two phases of a run: clients call during faults, and then the faults end and the system
//! settles.

use std::time::Duration;

/// The minimum time allowed for self-healing after the last fault.
const SETTLING_MIN: Duration = Duration::from_secs(5);
/// How long the faults continue after the last call has started, if clients are still waiting.
const PATIENCE: Duration = Duration::from_secs(10);
/// The faults end early if no client can start a call for this long.
const STANDSTILL: Duration = Duration::from_secs(120);

/// The progress of a run.
#[derive(Default)]
pub(super) struct Phase {
    calls_max: u64,
    /// The number of calls started.
    calls: u64,
    last_call_at: Duration,
    faults_ended_at: Option<Duration>,
}

impl Phase {
    pub(super) fn new(calls_max: u64) -> Self {
        Self {
            calls_max,
            ..Self::default()
        }
    }

    pub(super) fn calls(&self) -> u64 {
        self.calls
    }

    pub(super) fn has_calls_left(&self) -> bool {
        self.calls < self.calls_max
    }

    /// Counts a call that a client starts, and returns its number.
    pub(super) fn count_call(&mut self, now: Duration) -> u64 {
        self.calls += 1;
        self.last_call_at = now;
        self.calls
    }

    /// Starts settling if that is due. Returns `true` once, when the caller must end the faults.
    pub(super) fn advance(&mut self, now: Duration, clients_are_idle: bool) -> bool {
        let idle = now.saturating_sub(self.last_call_at);
        let is_over = !self.has_calls_left() && (idle >= PATIENCE || clients_are_idle);
        // Constant faults may prevent an election or a snapshot fetch. Progress must resume once
        // they end.
        let is_due = !self.is_settling() && (is_over || idle >= STANDSTILL);
        if is_due {
            self.faults_ended_at = Some(now);
        }
        is_due
    }

    pub(super) fn is_settling(&self) -> bool {
        self.faults_ended_at.is_some()
    }

    /// Whether the faults ended long enough ago for the run to finish.
    pub(super) fn may_finish(&self, now: Duration) -> bool {
        self.faults_ended_at
            .is_some_and(|at| now >= at + SETTLING_MIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_end_once_after_the_last_call() {
        let mut phase = Phase::new(1);
        assert!(!phase.advance(Duration::ZERO, true));
        assert_eq!(phase.count_call(Duration::ZERO), 1);
        assert!(!phase.advance(PATIENCE / 2, false));
        assert!(phase.advance(PATIENCE, false));
        assert!(!phase.advance(PATIENCE, true));
        assert!(!phase.may_finish(PATIENCE));
        assert!(phase.may_finish(PATIENCE + SETTLING_MIN));
    }

    #[test]
    fn a_standstill_ends_the_faults_although_calls_remain() {
        let mut phase = Phase::new(1);
        assert!(!phase.advance(PATIENCE, false));
        assert!(phase.advance(STANDSTILL, false));
    }
}
