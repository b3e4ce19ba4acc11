//! Counts the replicas that hold a service's state and reports the progress of the rest. A service
//! with one of three copies is one disk failure away from data loss.

use super::{GroupSummary, Replica};
use bookshop_groups::replica_task::BEHIND_MAX;

impl GroupSummary {
    /// Counts the up-to-date copies.
    pub(super) fn count_copies(&mut self, wanted: usize) {
        let newest = self.newest();
        let copies = self.replicas.iter().filter(|it| it.is_copy(newest));
        self.copies = copies.count();
        self.copies_wanted = wanted;
    }

    /// Returns whether the group has as many copies as the cluster file requires. Hosts of older
    /// versions do not report the required number.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.copies >= self.copies_wanted
    }

    /// Describes why each remaining replica is not a copy, without final punctuation. Empty if the
    /// group is complete.
    #[must_use]
    pub fn missing(&self) -> Vec<String> {
        if self.is_complete() {
            return Vec::new();
        }
        let newest = self.newest();
        // A host that lost its disk temporarily has two replicas, and the older one never returns.
        let is_replaced = |it: &Replica| {
            let mut others = self.replicas.iter();
            others.any(|other| other.host == it.host && other.id > it.id)
        };
        let others = self.replicas.iter();
        let others = others.filter(|it| !it.is_copy(newest) && !is_replaced(it));
        others.map(|it| it.lack(newest)).collect()
    }
}

impl Replica {
    /// Returns whether the replica is a voter and nearly up to date.
    fn is_copy(&self, newest: u64) -> bool {
        let votes = matches!(self.role.as_str(), "leader" | "follower" | "candidate");
        let is_near = |applied| applied > 0 && applied + BEHIND_MAX >= newest;
        votes
            && self.fetching.is_none()
            && self.diverged.is_none()
            && self.applied.is_some_and(is_near)
    }

    /// Describes why the replica is not a copy.
    fn lack(&self, newest: u64) -> String {
        let host = &self.host;
        if let Some(fetching) = &self.fetching {
            let from = &fetching.from;
            return match &fetching.problem {
                Some(problem) => format!("{host} cannot fetch the state from {from}: {problem}"),
                None => format!(
                    "{host} is fetching the state from {from}{}",
                    amount(fetching)
                ),
            };
        }
        match (self.role.as_str(), self.applied) {
            (_, _) if self.diverged.is_some() => {
                format!("{host} has diverged from the other replicas")
            }
            ("unreachable", _) => format!("{host} has no replica yet or is not responding"),
            ("removed", _) => format!("{host} has no replica because it was removed"),
            ("learner", Some(applied)) if applied > 0 && applied + BEHIND_MAX >= newest => {
                format!("{host} is about to become a voter")
            }
            (_, applied) => {
                let behind = newest.saturating_sub(applied.unwrap_or(0));
                format!("{host} is {behind} entries behind")
            }
        }
    }
}

/// Formats transfer progress, such as `: 43 % of 1000.0 MiB`.
fn amount(fetching: &bookshop_services::group::fetch_progress::FetchProgress) -> String {
    match (fetching.percent(), fetching.total_bytes) {
        (Some(percent), Some(total)) => format!(": {percent} % of {}", mebibytes(total)),
        (_, _) => format!(": {} so far", mebibytes(fetching.bytes)),
    }
}

fn mebibytes(bytes: u64) -> String {
    let tenths = bytes.saturating_mul(10) >> 20;
    format!("{}.{} MiB", tenths / 10, tenths % 10)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[track_caller]
    fn check(replicas: &Value, copies: usize, missing: &[&str]) {
        let group = json!({ "service": "orders", "partition": 0, "leader": "alpha", "term": 3, "replicas": replicas });
        let mut group: GroupSummary = serde_json::from_value(group).expect("a group");
        // A report from a host that does not count copies.
        assert!(group.is_complete() && group.missing().is_empty());
        group.count_copies(3);
        assert_eq!(group.copies, copies);
        assert_eq!(group.missing(), missing);
    }

    #[test]
    fn a_copy_has_a_vote_and_nearly_everything() {
        let part = |host: &str, role: &str, applied: Option<u64>| json!({ "host": host, "role": role, "applied": applied });
        let alpha = part("alpha", "leader", Some(7_000));
        let beta = part("beta", "follower", Some(6_900));
        check(
            &json!([alpha, beta, part("gamma", "follower", Some(7_000))]),
            3,
            &[],
        );
        let behind = [
            "beta is 5000 entries behind",
            "gamma is about to become a voter",
        ];
        check(
            &json!([
                alpha,
                part("beta", "follower", Some(2_000)),
                part("gamma", "learner", Some(7_000))
            ]),
            1,
            &behind,
        );
        check(
            &json!([alpha, beta, part("gamma", "unreachable", None)]),
            2,
            &["gamma has no replica yet or is not responding"],
        );
        let mut fetching = part("gamma", "learner", Some(0));
        fetching["fetching"] =
            json!({ "from": "alpha", "bytes": 450 << 20, "total_bytes": 1000 << 20 });
        check(
            &json!([alpha, beta, fetching]),
            2,
            &["gamma is fetching the state from alpha: 45 % of 1000.0 MiB"],
        );
        fetching["fetching"]["problem"] = json!("the disk is full");
        check(
            &json!([alpha, beta, fetching]),
            2,
            &["gamma cannot fetch the state from alpha: the disk is full"],
        );
    }
}
