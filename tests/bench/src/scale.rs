//! Durations and repetition counts of the benchmarks.

use std::path::PathBuf;
use std::time::Duration;

/// The durations and counts used by all benchmarks.
#[derive(Debug, Clone)]
pub struct Scale {
    /// Duration of one HTTP load run.
    pub run: Duration,
    /// Connection counts for HTTP load, with one run for each.
    pub connections: Vec<usize>,
    /// Duration of one in-process load run, where only the calls have to settle.
    pub in_process_run: Duration,
    /// Duration of the unmeasured load before a run.
    pub warm_up: Duration,
    /// Number of load runs. The one with the median rate is shown.
    pub rounds: usize,
    /// Rounds per paired comparison, each with [`Scale::calls_per_round`] calls per side.
    pub paired_rounds: usize,
    /// Calls per side in one round of a paired comparison.
    pub calls_per_round: usize,
    /// Number of cold starts.
    pub starts: usize,
    /// Checkouts per host before its memory is read again.
    pub checkouts: usize,
    /// Number of idle services added to measure the cost of one.
    pub idle_services: usize,
    /// Number of leader kills, and of leader partitions.
    pub kills: usize,
    /// How long a link flaps.
    pub flapping: Duration,
    /// The divisor for otherwise fixed durations and amounts.
    pub divisor: u32,
    /// The host binary to measure.
    pub program: PathBuf,
}

impl Scale {
    /// Returns the scale used for published numbers.
    #[must_use]
    pub fn full(program: PathBuf) -> Self {
        Self {
            run: Duration::from_secs(10),
            connections: vec![1, 16, 64],
            in_process_run: Duration::from_secs(3),
            warm_up: Duration::from_secs(2),
            rounds: 3,
            paired_rounds: 100,
            calls_per_round: 200,
            starts: 15,
            checkouts: 10_000,
            idle_services: 50,
            kills: 10,
            flapping: Duration::from_secs(60),
            divisor: 1,
            program,
        }
    }

    /// Returns a scale that checks everything in about three minutes. Its numbers mean little.
    #[must_use]
    pub fn quick(program: PathBuf) -> Self {
        Self {
            run: Duration::from_secs(1),
            in_process_run: Duration::from_secs(1),
            warm_up: Duration::from_secs(1),
            rounds: 1,
            paired_rounds: 10,
            starts: 3,
            checkouts: 500,
            idle_services: 10,
            kills: 2,
            flapping: Duration::from_secs(5),
            ..Self::full(program)
        }
    }

    /// Returns a minimal scale that only checks that each benchmark still works, even on a busy
    /// machine.
    #[must_use]
    pub fn glance(program: PathBuf) -> Self {
        let moment = Duration::from_millis(50);
        Self {
            run: Duration::from_secs(1),
            connections: vec![64],
            in_process_run: moment,
            warm_up: moment,
            paired_rounds: 1,
            calls_per_round: 20,
            starts: 1,
            checkouts: 20,
            idle_services: 2,
            kills: 1,
            flapping: Duration::from_secs(1),
            divisor: 20,
            ..Self::quick(program)
        }
    }

    /// Returns the client counts to measure. With `--glance`, this is only the last one.
    #[must_use]
    pub fn clients<'a>(&self, all: &'a [usize]) -> &'a [usize] {
        match self.divisor {
            1 => all,
            _ => &all[all.len().saturating_sub(1)..],
        }
    }

    /// Scales down a fixed duration.
    #[must_use]
    pub fn time(&self, fixed: Duration) -> Duration {
        fixed / self.divisor
    }

    /// Scales down a fixed amount.
    #[must_use]
    pub fn amount(&self, fixed: u32) -> u32 {
        (fixed / self.divisor).max(1)
    }
}
