//! Maintains an order's history in a consistent order, regardless of which report arrives first,
//! and within a bounded size.

use crate::bindings::exports::bookshop::shop::orders::{Change, Status};

/// Maximum number of changes in a history. Each attempt adds one or two.
const CHANGES_MAX: usize = 40;

/// Records an attempt's report. Returns whether it is new. Reports from a finished or superseded
/// attempt are ignored.
///
/// - `latest`: the latest attempt seen so far, or 0 if there was none.
pub fn advance(history: &mut Vec<Change>, latest: u64, attempt: u64, change: Change) -> bool {
    let last = history.last();
    let is_over = last.is_some_and(|last| has_ended(last.status));
    // A paused worker can start a completed order again. Its attempt fails, and the order stays
    // completed.
    let is_completed = last.is_some_and(|last| last.status == Status::Completed);
    let repeats = last.is_some_and(|last| last.status == change.status);
    if is_completed || attempt < latest || (attempt == latest && (is_over || repeats)) {
        return false;
    }
    // The cleanup of a cancelled or completed order reports the outcome again.
    let is_known = is_over && last.is_some_and(|last| is_same(last, &change));
    if !is_known {
        make_room(history);
        history.push(change);
    }
    true
}

/// Records a report from the queue. If a worker's report arrived first, the queue's entry is still
/// placed before it.
pub fn add(history: &mut Vec<Change>, mut change: Change) {
    make_room(history);
    let waited = |change: &Change| change.status == Status::Approved;
    let handed_over = history
        .iter()
        .rposition(waited)
        .map_or(0, |place| place + 1);
    let is_early =
        |change: &Change| change.status == Status::Processing || has_ended(change.status);
    match history.get(handed_over) {
        Some(next) if change.status == Status::Queued && is_early(next) => {
            change.at_ms = change.at_ms.min(next.at_ms);
            history.insert(handed_over, change);
        }
        _ => history.push(change),
    }
}

/// Returns whether the order has reached a final status.
pub fn is_finished(history: &[Change]) -> bool {
    let last = history.last();
    last.is_none_or(|last| last.status == Status::Rejected || has_ended(last.status))
}

/// Drops the oldest change after the decision, or else half of the latest change's reason. Returns
/// whether anything was dropped.
pub fn shorten(history: &mut Vec<Change>) -> bool {
    if history.len() > 2 {
        history.remove(1);
        return true;
    }
    let reason = history.last_mut().and_then(|last| last.reason.as_mut());
    let Some(reason) = reason.filter(|reason| !reason.is_empty()) else {
        return false;
    };
    reason.truncate(reason.floor_char_boundary(reason.len() / 2));
    true
}

fn has_ended(status: Status) -> bool {
    matches!(status, Status::Completed | Status::Failed)
}

fn is_same(change: &Change, other: &Change) -> bool {
    (change.status, &change.reason) == (other.status, &other.reason)
}

/// Drops the oldest attempt if the history is full. The first change, the decision, is never
/// dropped.
fn make_room(history: &mut Vec<Change>) {
    if history.len() < CHANGES_MAX {
        return;
    }
    let begun = |change: &Change| change.status == Status::Processing;
    let oldest = history.iter().position(begun).unwrap_or(1);
    history.remove(oldest);
}

#[cfg(test)]
mod tests {
    use super::*;
    use checkout::bindings::bookshop::shop::types::VectorClock;

    /// Builds a change from a status name, an optional reason and a time.
    fn change(text: &str, at_ms: u64) -> Change {
        let (status, reason) = text
            .split_once(' ')
            .map_or((text, None), |(status, reason)| {
                (status, Some(reason.to_owned()))
            });
        Change {
            status: match status {
                "approved" => Status::Approved,
                "queued" => Status::Queued,
                "processing" => Status::Processing,
                "completed" => Status::Completed,
                "failed" => Status::Failed,
                other => panic!("{other}"),
            },
            at_ms,
            service: "test".into(),
            clock: VectorClock::from_counts([1, 1, 1, 1]),
            reason,
        }
    }

    fn shown(history: &[Change]) -> String {
        let one = |change: &Change| {
            let status = format!("{:?}", change.status);
            let name = status
                .rsplit("::")
                .next()
                .unwrap_or_default()
                .to_lowercase();
            format!("{name}@{}", change.at_ms)
        };
        history.iter().map(one).collect::<Vec<_>>().join(" ")
    }

    /// Each step is a report from the queue, or an attempt number and its report.
    #[track_caller]
    fn check(steps: &[&str], expected: &str) {
        let mut history = vec![change("approved", 0)];
        let mut latest = 0;
        for (time, step) in (1..).zip(steps) {
            match step.split_once(": ") {
                Some((attempt, text)) => {
                    let attempt = attempt.parse().expect("a number");
                    if advance(&mut history, latest, attempt, change(text, time)) {
                        latest = attempt;
                    }
                }
                None => add(&mut history, change(step, time)),
            }
        }
        assert_eq!(shown(&history), expected);
    }

    #[test]
    fn an_order_is_queued_before_anybody_processes_it() {
        check(
            &["queued", "7: processing", "7: completed"],
            "approved@0 queued@1 processing@2 completed@3",
        );
        check(
            &["7: processing", "queued", "7: completed"],
            "approved@0 queued@1 processing@1 completed@3",
        );
        check(
            &["7: processing", "7: completed", "queued"],
            "approved@0 queued@1 processing@1 completed@2",
        );
        // Abandoned by an earlier version, then offered again.
        check(
            &["failed full", "approved again", "queued"],
            "approved@0 failed@1 approved@2 queued@3",
        );
    }

    #[test]
    fn an_attempt_says_everything_once_and_nothing_after_its_end() {
        check(
            &[
                "queued",
                "7: processing",
                "7: processing",
                "7: completed",
                "7: completed",
                "7: failed no",
                "7: processing",
            ],
            "approved@0 queued@1 processing@2 completed@4",
        );
    }

    #[test]
    fn an_older_attempt_is_not_heard() {
        check(
            &[
                "queued",
                "8: processing",
                "7: processing",
                "7: failed no",
                "8: completed",
                "7: failed no",
            ],
            "approved@0 queued@1 processing@2 completed@5",
        );
        check(
            &[
                "queued",
                "7: processing",
                "7: failed no",
                "8: processing",
                "8: completed",
            ],
            "approved@0 queued@1 processing@2 failed@3 processing@4 completed@5",
        );
    }

    #[test]
    fn whoever_takes_over_a_finished_order_adds_nothing() {
        check(
            &[
                "queued",
                "0: failed cancelled",
                "7: failed cancelled",
                "8: failed cancelled",
            ],
            "approved@0 queued@1 failed@2",
        );
        check(
            &["queued", "7: processing", "7: completed", "8: completed"],
            "approved@0 queued@1 processing@2 completed@3",
        );
    }

    #[test]
    fn a_completed_order_stays_completed() {
        check(
            &["queued", "7: completed", "8: processing", "8: failed gone"],
            "approved@0 queued@1 completed@2",
        );
    }

    #[test]
    fn a_history_is_bounded_and_keeps_its_beginning_and_its_end() {
        let mut history = vec![change("approved", 0), change("queued", 1)];
        for attempt in 1..1_000 {
            assert!(advance(
                &mut history,
                attempt - 1,
                attempt,
                change("processing", attempt)
            ));
        }
        assert_eq!(history.len(), CHANGES_MAX);
        assert!(shown(&history).starts_with("approved@0 queued@1 processing@"));
        assert!(shown(&history).ends_with(" processing@999"));
    }
}
