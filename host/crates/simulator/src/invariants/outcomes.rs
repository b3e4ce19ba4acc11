//! A client receives only a result that its call produced, and an attempt that was reported as
//! having no effect has none.

use crate::history::Caller;
use serde_json::Value;
use std::collections::BTreeMap;

/// The outcomes of client calls. An attempt is identified by its client and its number.
#[derive(Default)]
pub(crate) struct Outcomes {
    /// Results of calls that committed or read, which their clients have not received yet.
    results: BTreeMap<Caller, Vec<Value>>,
    /// Whether each attempt took effect, or was reported as having none.
    took_effect: BTreeMap<(usize, u64), bool>,
}

impl Outcomes {
    /// Records a result that the client may receive.
    pub(crate) fn produced(&mut self, caller: Caller, result: Value) {
        self.results.entry(caller).or_default().push(result);
    }

    /// Removes and returns the results of a call.
    pub(crate) fn take_results(&mut self, caller: Caller) -> Vec<Value> {
        self.results.remove(&caller).unwrap_or_default()
    }

    /// Records whether an attempt took effect. Returns `false` if the opposite is recorded.
    #[must_use]
    pub(crate) fn agrees(&mut self, client: usize, attempt: u64, took_effect: bool) -> bool {
        let known = self.took_effect.entry((client, attempt));
        *known.or_insert(took_effect) == took_effect
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_effect_and_its_denial_conflict_in_either_order() {
        for first in [false, true] {
            let mut outcomes = Outcomes::default();
            assert!(outcomes.agrees(0, 1, first));
            assert!(outcomes.agrees(0, 1, first));
            assert!(!outcomes.agrees(0, 1, !first));
            assert!(outcomes.agrees(0, 2, !first));
        }
    }
}
