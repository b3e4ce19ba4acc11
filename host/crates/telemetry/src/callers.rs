//! Per-caller call statistics for one service. The console draws them as edges between services.
//!
//! Calls are counted at their origin, from the caller's perspective, so they include network time
//! and retries on other hosts.

use super::{CallStats, CallStatsSnapshot};
use arc_swap::ArcSwap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of distinct callers. Services and entry points are few, but there may be many
/// clients with individual certificates. Callers beyond the limit share one entry.
const CALLERS_MAX: usize = 32;
/// The name of the shared overflow entry.
const OTHERS: &str = "others";

type StatsByCaller = BTreeMap<Arc<str>, Arc<CallStats>>;

/// Statistics per caller. Every call is counted, so lookups use no lock and no counter shared by
/// all threads.
#[derive(Default)]
pub struct Callers(ArcSwap<StatsByCaller>);

impl Callers {
    /// Records a call from `caller`.
    pub fn count(&self, caller: &Arc<str>, count: impl FnOnce(&CallStats)) {
        if !self.0.load().contains_key(caller) {
            self.add(caller);
        }
        let known = self.0.load();
        if let Some(figures) = known.get(caller).or_else(|| known.get(OTHERS)) {
            count(figures);
        }
    }

    fn add(&self, caller: &Arc<str>) {
        if self.0.load().len() == CALLERS_MAX {
            return;
        }
        self.0.rcu(|known| {
            let mut known = StatsByCaller::clone(known);
            let name = match known.len() < CALLERS_MAX - 1 {
                true => Arc::clone(caller),
                false => OTHERS.into(),
            };
            known.entry(name).or_default();
            known
        });
    }

    /// Returns the current statistics of all callers.
    #[must_use]
    pub fn snapshot(&self) -> Vec<(Arc<str>, CallStatsSnapshot)> {
        let known = self.0.load();
        let snapshot =
            |(name, figures): (&Arc<str>, &Arc<CallStats>)| (Arc::clone(name), figures.snapshot());
        known.iter().map(snapshot).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_caller_has_its_own_and_those_beyond_the_bound_share_one() {
        let callers = Callers::default();
        for number in 0..100 {
            for _ in 0..2 {
                let name: Arc<str> = format!("caller-{number:02}").into();
                callers.count(&name, CallStats::refused_or_failed);
            }
        }
        let counted = callers.snapshot();
        assert_eq!(counted.len(), CALLERS_MAX);
        let of = |name: &str| {
            let found = counted.iter().find(|(caller, _)| &**caller == name);
            found.map(|(_, figures)| figures.calls)
        };
        let beyond = 2 * (100 - CALLERS_MAX as u64 + 1);
        assert_eq!(
            [
                of("caller-00"),
                of("caller-30"),
                of("caller-31"),
                of(OTHERS)
            ],
            [Some(2), Some(2), None, Some(beyond)]
        );
    }
}
