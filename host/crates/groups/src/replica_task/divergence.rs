//! Divergence detection. Replicas that apply the same entries must have the same state.
//!
//! A replica whose state hash differs from the majority's at the same entry has diverged. It logs
//! that, discards its data and rejoins as a new replica. Each replica decides this for itself, so a
//! single other replica cannot declare it wrong.

use super::ReplicaTask;
use crate::bootstrap::note_conflict;
use bookshop_config::HostName;
use bookshop_replica::discovery::ReplicaReport;
use std::collections::BTreeMap;
use std::time::Duration;

/// Number of entries whose hashes are kept. Replicas report hashes within a second, which under
/// load is on the order of ten hashes later.
const ENTRIES_MAX: usize = 64;

/// Time needed to collect the hashes of all running replicas.
const UNCLEAR_TIME: Duration = Duration::from_secs(5);

/// The known state hashes of all replicas.
#[derive(Default)]
pub(super) struct DivergenceDetector {
    /// Keyed by entry index, then by replica ID.
    hashes: BTreeMap<u64, BTreeMap<u64, String>>,
    /// The last entry for which a divergence was logged.
    said: u64,
    /// An entry whose hashes differ without a known majority, and when that was first seen.
    unclear: Option<(u64, Duration)>,
}

/// The result of comparing the hashes of one entry.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    /// All known hashes are equal.
    Equal,
    /// This replica differs from a majority.
    OwnDiffers,
    /// These other replicas differ from a majority.
    OthersDiffer(Vec<u64>),
    /// The hashes differ, and none has a majority.
    Unclear,
}

fn judge(hashes: &BTreeMap<u64, String>, own: u64, members: &[u64], voters: &[u64]) -> Verdict {
    let of_members = hashes.iter().filter(|(id, _)| members.contains(id));
    let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
    for (id, hash) in of_members.clone() {
        *votes.entry(hash).or_default() += usize::from(voters.contains(id));
    }
    if votes.len() < 2 {
        return Verdict::Equal;
    }
    let majority = votes.iter().find(|(_, count)| **count * 2 > voters.len());
    let Some((right, _)) = majority else {
        return Verdict::Unclear;
    };
    let wrong: Vec<u64> = of_members
        .filter(|(_, hash)| hash.as_str() != *right)
        .map(|(id, _)| *id)
        .collect();
    if wrong.contains(&own) {
        Verdict::OwnDiffers
    } else {
        Verdict::OthersDiffer(wrong)
    }
}

impl ReplicaTask {
    /// Handles another host's report about its replica.
    pub(super) fn heard(&mut self, host: &HostName, told: ReplicaReport) {
        let (own, _) = self.parts.discovery.describe(&self.parts.name);
        let is_removed = self
            .parts
            .discovery
            .control(&self.parts.name)
            .has_removed(&told);
        let is_foreign = !is_removed && own.conflicts_with(&told);
        if is_foreign && !self.parts.origin.foreign.contains(host) {
            let line = format!(
                "CONFLICT: {host} has a replica of {} from another founding ({}, not {}); the two are never merged, and `bookshop-host status` shows how to choose one",
                self.parts.name,
                told.founding(),
                own.founding()
            );
            self.parts.group_log().with("peer", host).error(None, &line);
        }
        note_conflict(&mut self.parts, host, is_foreign);
        if !is_removed && told.has_lost(&own) {
            self.leaves(&format!(
                "{host} reports that it is no longer a member of the group"
            ));
            // Its followers may no longer be members either.
            self.was_asked_to_hand_over = true;
            return;
        }
        if !told.founding().fits(own.founding()) {
            return;
        }
        for (index, hash) in told.hashes {
            self.compare(index, told.id, hash);
        }
    }

    /// Records the hash of this replica's state as of entry `index`.
    pub(super) fn hashed(&mut self, index: u64, hash: [u8; 32]) {
        let hash = hex::encode(hash);
        let short = hash[..hash.len() / 2].to_owned();
        self.parts
            .discovery
            .has_hash(&self.parts.name, index, &short);
        self.parts.compared.send_if_modified(|compared| {
            let is_newer = compared
                .hash
                .as_ref()
                .is_none_or(|(known, _)| *known <= index);
            if is_newer {
                compared.hash = Some((index, hash));
            }
            is_newer
        });
        self.compare(index, self.member.id(), short);
    }

    fn compare(&mut self, index: u64, id: u64, hash: String) {
        if self.is_leaving {
            return;
        }
        let known = self.comparing.hashes.entry(index).or_default();
        if known.get(&id) == Some(&hash) {
            return;
        }
        known.insert(id, hash);
        let roster = self.member.roster();
        let members: Vec<u64> = roster.hosts.keys().copied().collect();
        let own = self.member.id();
        let verdict = judge(known, own, &members, &roster.members.voters);
        let is_own_known = known.contains_key(&own);
        while self.comparing.hashes.len() > ENTRIES_MAX {
            self.comparing.hashes.pop_first();
        }
        if verdict != Verdict::Unclear {
            self.comparing.unclear = self.comparing.unclear.filter(|(other, _)| *other != index);
        }
        let name = &self.parts.name;
        match verdict {
            Verdict::Equal => {
                if is_own_known && index > self.comparing.said {
                    self.alarm(None);
                }
            }
            Verdict::OwnDiffers => {
                let what = format!("its state as of entry {index} differs from the majority's");
                self.alarm(Some(&what));
                let line = format!(
                    "DIVERGED: the state of {name} on this host as of entry {index} differs from that of a majority of its replicas; it is being discarded and fetched again. Check for a faulty disk or memory, and see `bookshop-host logs host` for the preceding period"
                );
                self.parts.group_log().error(None, &line);
                self.leaves(&what);
            }
            Verdict::OthersDiffer(wrong) if index > self.comparing.said => {
                self.comparing.said = index;
                self.alarm(None);
                let hosts: Vec<&str> = wrong
                    .iter()
                    .filter_map(|id| Some(self.member.roster().hosts.get(id)?.as_str()))
                    .collect();
                let line = format!(
                    "DIVERGED: the state of {name} on {} as of entry {index} differs from that of a majority of its replicas",
                    hosts.join(", ")
                );
                self.parts.group_log().error(None, &line);
            }
            Verdict::Unclear => {
                let now = self.parts.os.clock.monotonic();
                self.comparing.unclear.get_or_insert((index, now));
            }
            Verdict::OthersDiffer(_) => {}
        }
    }

    /// Reports a divergence if the replicas that could form a majority have not reported in time.
    pub(super) fn look_at_unclear(&mut self, now: Duration) {
        let Some((index, since)) = self.comparing.unclear else {
            return;
        };
        if now.saturating_sub(since) < UNCLEAR_TIME {
            return;
        }
        self.comparing.unclear = None;
        if index <= self.comparing.said {
            return;
        }
        self.comparing.said = index;
        let what = format!("replicas differ as of entry {index}, and no majority of them agrees");
        let line = format!(
            "DIVERGED: in {}, {what}; no action is taken",
            self.parts.name
        );
        self.parts.group_log().error(None, &line);
        self.alarm(Some(&what));
    }

    /// Sets the divergence shown by `status`.
    pub(super) fn alarm(&self, what: Option<&str>) {
        self.parts.compared.send_if_modified(|compared| {
            let what = what.map(ToOwned::to_owned);
            let is_news = compared.diverged != what;
            compared.diverged = what;
            is_news
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(hashes: &[(u64, &str)], expected: Verdict) {
        let hashes = hashes.iter().map(|(id, hash)| (*id, (*hash).to_owned()));
        let found = judge(&hashes.collect(), 1, &[1, 2, 3, 4], &[1, 2, 3]);
        assert_eq!(found, expected);
    }

    #[test]
    fn only_a_majority_of_all_voters_shows_who_is_wrong() {
        check(&[(1, "a")], Verdict::Equal);
        check(&[(1, "a"), (2, "a"), (3, "a")], Verdict::Equal);
        check(&[(1, "b"), (2, "a"), (3, "a")], Verdict::OwnDiffers);
        check(
            &[(1, "a"), (2, "b"), (3, "a")],
            Verdict::OthersDiffer(vec![2]),
        );
        check(&[(1, "a"), (2, "b")], Verdict::Unclear);
        check(&[(1, "a"), (2, "b"), (3, "c")], Verdict::Unclear);
    }

    #[test]
    fn a_learner_can_be_wrong_and_cannot_show_that_others_are() {
        check(
            &[(1, "a"), (2, "a"), (4, "b")],
            Verdict::OthersDiffer(vec![4]),
        );
        check(&[(1, "a"), (4, "b")], Verdict::Unclear);
        check(&[(1, "a"), (4, "b"), (2, "b")], Verdict::Unclear);
    }

    #[test]
    fn a_replica_that_is_no_member_does_not_count() {
        check(&[(1, "a"), (7, "b"), (8, "b")], Verdict::Equal);
    }
}
