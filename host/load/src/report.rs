//! The load report, in human-readable and JSON form.

use crate::balance::{Balance, euros};
use crate::mix::Kind;
use crate::order_tracking::TrackedOrders;
use crate::tally::{Counts, Outcomes, Tally};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;

/// The result of a load run. `Display` is human-readable and `Serialize` is machine-readable.
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    seconds: f64,
    orders: Outcomes,
    kinds: BTreeMap<Kind, Outcomes>,
    latency_ms: Latency,
    reasons: Counts,
    failures: Counts,
    tried_again: Counts,
    balance: Balance,
    is_balanced: bool,
}

/// Latency percentiles in milliseconds, measured from each order's scheduled time.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
struct Latency {
    p50: f64,
    p90: f64,
    p99: f64,
    max: f64,
}

impl Latency {
    fn of(mut latencies_us: Vec<u64>) -> Self {
        latencies_us.sort_unstable();
        let at = |percent: usize| {
            // Nearest-rank method.
            let place = (latencies_us.len() * percent).div_ceil(100).max(1) - 1;
            latencies_us
                .get(place)
                .map_or(0.0, |us| *us as f64 / 1000.0)
        };
        Self {
            p50: at(50),
            p90: at(90),
            p99: at(99),
            max: at(100),
        }
    }
}

impl Report {
    pub(crate) fn of(tally: Tally, fates: &TrackedOrders, balance: Balance) -> Self {
        Self {
            seconds: tally.took.as_secs_f64(),
            orders: tally.total(),
            latency_ms: Latency::of(tally.latencies_us),
            kinds: tally.kinds,
            reasons: tally.reasons,
            failures: fates.failures.clone(),
            tried_again: tally.troubles,
            is_balanced: balance.is_even(),
            balance,
        }
    }

    /// Returns `true` if no order was lost or charged incorrectly and no copy was sold twice.
    #[must_use]
    pub fn is_balanced(&self) -> bool {
        self.is_balanced
    }
}

impl fmt::Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            seconds, orders, ..
        } = self;
        let rate = orders.sent as f64 / seconds.max(0.001);
        writeln!(
            out,
            "{} orders in {seconds:.1} s, {rate:.0} per second",
            orders.sent
        )?;
        let names = [
            "ORDERS",
            "SENT",
            "APPROVED",
            "REJECTED",
            "REFUSED",
            "UNANSWERED",
        ];
        let [name, sent, approved, rejected, refused, unanswered] = names;
        writeln!(
            out,
            "{name:<10}{sent:>9}{approved:>10}{rejected:>10}{refused:>9}{unanswered:>12}"
        )?;
        for (kind, of) in &self.kinds {
            let Outcomes {
                sent,
                approved,
                rejected,
                refused,
                unanswered,
            } = of;
            writeln!(
                out,
                "{:<10}{sent:>9}{approved:>10}{rejected:>10}{refused:>9}{unanswered:>12}",
                kind.name()
            )?;
        }
        let Latency { p50, p90, p99, max } = self.latency_ms;
        writeln!(
            out,
            "latency    p50 {p50:.1} ms, p90 {p90:.1} ms, p99 {p99:.1} ms, max {max:.1} ms"
        )?;
        list(out, "not approved", &self.reasons)?;
        list(out, "failed after approval", &self.failures)?;
        list(out, "retried after", &self.tried_again)?;
        self.balance.fmt(out)
    }
}

/// Writes the counts, most frequent first.
fn list(out: &mut fmt::Formatter<'_>, what: &str, counts: &Counts) -> fmt::Result {
    /// The JSON report includes the rest.
    const SHOWN_MAX: usize = 5;
    if counts.0.is_empty() {
        return Ok(());
    }
    let mut texts: Vec<(&String, &u64)> = counts.0.iter().collect();
    texts.sort_by_key(|(_, times)| std::cmp::Reverse(**times));
    writeln!(out, "{what}:")?;
    for (text, times) in texts.iter().take(SHOWN_MAX) {
        writeln!(out, "{times:>8}  {text}")?;
    }
    if texts.len() > SHOWN_MAX {
        let rest: u64 = texts[SHOWN_MAX..].iter().map(|(_, times)| **times).sum();
        writeln!(out, "{rest:>8}  others")?;
    }
    Ok(())
}

impl fmt::Display for Balance {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            approved,
            completed,
            failed,
            waiting,
            ..
        } = self;
        writeln!(
            out,
            "orders     {approved} approved: {completed} completed, {failed} failed, {waiting} waiting"
        )?;
        let (paid, due) = (euros(self.paid_cents), euros(self.due_cents as i64));
        writeln!(
            out,
            "money      {paid} paid, the completed orders cost {due}"
        )?;
        let (gone, sold) = (self.copies_gone, self.copies_sold);
        writeln!(out, "stock      {gone} copies gone, {sold} sold")?;
        if self.is_even() {
            return write!(out, "The books balance.");
        }
        write!(out, "The books do not balance:")?;
        self.differences
            .iter()
            .try_for_each(|difference| write!(out, "\n- {difference}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_of_what_was_measured() {
        let check = |latencies: Vec<u64>, expected: [f64; 4]| {
            let Latency { p50, p90, p99, max } = Latency::of(latencies);
            assert_eq!([p50, p90, p99, max], expected);
        };
        check(Vec::new(), [0.0; 4]);
        check(vec![2_000], [2.0; 4]);
        check(
            (1..=1000).rev().map(|ms| ms * 1000).collect(),
            [500.0, 900.0, 990.0, 1000.0],
        );
    }
}
