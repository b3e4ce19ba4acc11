use super::*;
use bookshop_telemetry::CallStats;

/// Builds statistics with `answered` calls of the given latency and `failed` failures.
fn figures(answered: u64, failed: u64, latency_us: u64) -> CallStatsSnapshot {
    let figures = CallStats::default();
    for _ in 0..answered {
        figures.completed(Duration::from_micros(latency_us));
    }
    for _ in 0..failed {
        figures.refused_or_failed();
        figures.faulted();
    }
    figures.snapshot()
}

#[track_caller]
fn check(before: CallStatsSnapshot, since: CallStatsSnapshot, expected: Verdict) {
    let rules = Swap::default();
    let mut comparison = Comparison::with(before);
    comparison.look(since, None, &rules);
    assert_eq!(comparison.verdict(&rules, false), expected);
}

fn worse(reason: &str) -> Verdict {
    Verdict::Worse(reason.into())
}

fn doubtful(reason: &str) -> Verdict {
    Verdict::Doubtful(reason.into())
}

#[test]
fn what_fails_no_more_than_before_is_good() {
    let good = |before, since| check(before, since, Verdict::Good);
    good(figures(1_000, 0, 100), figures(0, 0, 0));
    good(figures(0, 0, 0), figures(500, 1, 250));
    // An existing failure rate may continue.
    good(figures(900, 100, 100), figures(900, 104, 100));
    good(figures(0, 50, 0), figures(0, 50, 0));
    good(figures(1_000, 0, 100), figures(998, 2, 100));
}

#[test]
fn more_failures_than_before_are_worse_from_the_third_on() {
    check(
        figures(1_000, 0, 100),
        figures(95, 5, 100),
        worse("5 of 100 calls failed since the swap (before: 0.00 %)"),
    );
    check(
        figures(990, 10, 100),
        figures(60, 40, 100),
        worse("40 of 100 calls failed since the swap (before: 1.00 %)"),
    );
    // The very first call.
    check(
        figures(0, 0, 0),
        figures(0, 1, 0),
        worse("1 of 1 calls failed since the swap (before: 0.00 %)"),
    );
    check(
        figures(1_000, 0, 100),
        figures(58, 2, 100),
        doubtful("2 of 60 calls failed since the swap (before: 0.00 %)"),
    );
}

#[test]
fn what_the_other_version_fails_at_the_same_time_is_not_to_blame_on_the_new_one() {
    let rules = Swap::default();
    let mut comparison = Comparison::with(figures(1_000, 0, 100));
    comparison.look(figures(60, 6, 100), Some(figures(20, 2, 100)), &rules);
    assert_eq!(comparison.verdict(&rules, false), Verdict::Good);
    comparison.look(figures(60, 30, 100), Some(figures(20, 2, 100)), &rules);
    let expected = worse("30 of 90 calls failed since the swap (other version: 9.09 %)");
    assert_eq!(comparison.verdict(&rules, false), expected);
}

/// Feeds in windows of latencies and checks the verdict after each. A window holds the 25th and
/// 50th percentiles of the new version, then of the other, in microseconds.
#[track_caller]
fn watch(beside: bool, windows: &[[u64; 4]], expected: &str) {
    let rules = Swap::default();
    let allowed = rules.latency_max_percent * if beside { 1 } else { CLEARLY };
    let mut comparison = Comparison {
        beside: beside.then(CallStatsSnapshot::default),
        ..Comparison::default()
    };
    let pace = |quarter, half| WindowLatency {
        quarter: Duration::from_micros(quarter),
        half: Duration::from_micros(half),
    };
    let mut said = String::new();
    for [quarter, half, other_quarter, other_half] in windows {
        let other = pace(*other_quarter, *other_half);
        comparison.add(pace(*quarter, *half), other, allowed);
        said.push(match comparison.verdict(&rules, false) {
            Verdict::Good => '.',
            Verdict::Doubtful(_) => '?',
            Verdict::Worse(_) => '!',
        });
    }
    if let Verdict::Worse(_) = comparison.verdict(&rules, true) {
        said.push_str(" and in the end !");
    }
    assert_eq!(said, expected);
}

#[test]
fn slower_than_the_other_version_at_the_same_time_is_found_in_three_windows() {
    // Just over three times as slow, then ten times, on an idle machine.
    watch(true, &[[310, 330, 100, 105]; 3], "??! and in the end !");
    watch(true, &[[1_000, 1_200, 100, 105]; 3], "??! and in the end !");
    // Twice as slow is allowed.
    watch(true, &[[200, 220, 100, 105]; 5], ".....");
}

#[test]
fn a_busy_machine_is_no_reason() {
    // Compilers start, so both versions slow down.
    watch(
        true,
        &[
            [310, 426, 300, 420],
            [900, 2_200, 850, 2_400],
            [1_100, 4_000, 700, 2_100],
            [950, 3_000, 1_000, 2_500],
        ],
        "....",
    );
    // The host stalls for a second while one side has more calls in flight.
    watch(
        true,
        &[
            [300, 400, 300, 400],
            [1_000_000, 1_000_400, 320, 500],
            [310, 420, 300, 400],
        ],
        ".?.",
    );
    // On one core, half of the calls wait for a time slice, so either side's median may be a
    // waiting call.
    watch(
        true,
        &[
            [320, 4_100, 310, 450],
            [330, 4_300, 300, 430],
            [310, 4_200, 320, 440],
            [300, 410, 330, 4_000],
        ],
        "....",
    );
}

#[test]
fn slower_than_before_has_to_be_clear_and_to_last() {
    watch(
        false,
        &[[900, 1_000, 100, 120]; 9],
        "????????? and in the end !",
    );
    // Five times slower than before may be caused by the machine.
    watch(false, &[[500, 600, 100, 120]; 9], ".........");
    // One fast window shows that the version can be fast.
    let mut windows = [[900, 1_000, 100, 120]; 6];
    windows[2] = [110, 130, 100, 120];
    watch(false, &windows, "??....");
}

#[test]
fn few_calls_say_nothing_of_latency() {
    let rules = Swap::default();
    let mut comparison = Comparison::with(figures(1_000, 0, 100));
    for calls in 1..CALLS_MIN {
        comparison.look(figures(calls, 0, 9_000), Some(figures(500, 0, 100)), &rules);
    }
    assert_eq!(comparison.windows, 0);
    // A window ends once both versions have enough calls, however long that takes.
    comparison.look(figures(20, 0, 9_000), Some(figures(900, 0, 100)), &rules);
    comparison.look(figures(39, 0, 9_000), Some(figures(999, 0, 100)), &rules);
    assert_eq!((comparison.windows, comparison.slow), (1, 1));
    let verdict = comparison.verdict(&rules, true);
    assert!(matches!(verdict, Verdict::Doubtful(_)), "{verdict:?}");
}
