//! Leaders that an operator chose with `group transfer`. Balancing leaves such a leader alone until
//! its term ends.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// For each group, the term whose leader an operator chose.
#[derive(Default)]
pub struct ChosenTerms(Mutex<BTreeMap<String, u64>>);

impl ChosenTerms {
    /// Records that an operator chose the leader of `term`.
    pub fn record(&self, group: &str, term: u64) {
        self.lock().insert(group.to_owned(), term);
    }

    /// Whether an operator chose the leader of `term`.
    #[must_use]
    pub fn contains(&self, group: &str, term: u64) -> bool {
        self.lock().get(group) == Some(&term)
    }

    /// Returns all records. Probes carry them to the leaders, because any host may receive the
    /// operator's request.
    #[must_use]
    pub fn all(&self) -> BTreeMap<String, u64> {
        self.lock().clone()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, u64>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl super::Services {
    /// Adopts another host's records that concern the current term of a replica on this host.
    pub fn learn_chosen(&self, heard: &BTreeMap<String, u64>) {
        for (name, term) in heard {
            let group = name.parse::<bookshop_config::GroupName>().ok();
            let group = group.and_then(|it| self.find(it.service.as_str())?.group(it.place()));
            if group.is_some_and(|group| group.standing().borrow().term == *term) {
                self.chosen.record(name, *term);
            }
        }
    }
}
