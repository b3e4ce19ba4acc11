//! Decides which replica campaigns when the leader is gone. A broken connection triggers an
//! election without waiting for a timeout, and campaigns are staggered.
//!
//! The live voter with the lowest ID campaigns immediately. The others follow in turn, unless there
//! is a leader by then. A replica that would vote for a candidate waits for it. One that would not,
//! because the candidate lacks entries, campaigns immediately. A replica that has not yet noticed
//! the failure refuses to vote against its leader, but stores the request and responds once it
//! notices. Two candidates in the same term retry in the same order instead of waiting for a
//! timeout.
//!
//! If no leader has been seen since startup, there most likely is none, so a replica campaigns soon
//! after it has found a quorum.

use crate::Message;
use std::collections::BTreeSet;

/// Delay before the next voter campaigns. It covers the previous candidate's two round trips and an
/// fsync, on CPUs busy with the calls that lost their leader. Two simultaneous candidates would
/// split the vote, which costs more.
const STAGGER_MS: u64 = 30;

/// Window in which replicas that never had a leader start campaigning. Two rarely do so within the
/// round trip and fsync that a campaign takes.
const FIRST_MS: u64 = 3 * STAGGER_MS;

/// Failover state, based on lost connections.
#[derive(Default)]
pub struct Failover {
    /// Replicas whose connection broke and that are not known to be back. Followers exchange no
    /// messages while they have a leader.
    lost: BTreeSet<u64>,
    /// Replicas found before the first leader was known.
    found: BTreeSet<u64>,
    /// The last known leader. A replica that has since voted in a failed election has no current
    /// leader.
    last_leader: u64,
    /// The scheduled campaign time, and the term in which it was scheduled.
    campaign: Option<(u64, u64)>,
    /// A vote request received while there was a leader, with its arrival time.
    ignored: Option<(u64, Message)>,
}

impl Failover {
    /// Records the current leader.
    pub fn leads(&mut self, leader: u64) {
        if leader != 0 {
            self.last_leader = leader;
            self.campaign = None;
            self.found.clear();
        }
    }

    /// Records that a replica sent a message or became reachable.
    pub fn heard(&mut self, id: u64) {
        self.lost.remove(&id);
        if self.last_leader == 0 {
            self.found.insert(id);
        }
    }

    /// Returns the replicas found so far, if there has never been a leader and no campaign is
    /// scheduled.
    pub fn first_voters(&self) -> Option<&BTreeSet<u64>> {
        (self.last_leader == 0 && self.campaign.is_none()).then_some(&self.found)
    }

    /// Records a broken connection and returns whether it was to the leader. `leader` is 0 if there
    /// is none.
    pub fn lose(&mut self, id: u64, leader: u64) -> bool {
        self.lost.insert(id);
        self.found.remove(&id);
        id == leader || (leader == 0 && id == self.last_leader)
    }

    /// Returns the extra ticks to wait for a silent leader if `rank` other replicas campaign first.
    /// At least one, because the others' ticks are not aligned, and they must have timed out on
    /// that leader too.
    pub fn stagger_ticks(rank: u64, tick_ms: u64) -> u64 {
        1 + rank.saturating_mul(STAGGER_MS.div_ceil(tick_ms.max(1)))
    }

    /// Returns the number of live voters ordered before `me`.
    pub fn rank(&self, me: u64, voters: impl Iterator<Item = u64>) -> u64 {
        voters
            .filter(|id| *id < me && !self.lost.contains(id))
            .count() as u64
    }

    /// Schedules the first campaign since startup. The delay gives an existing leader time to make
    /// contact, and `drawn` randomizes the order, so that no host leads every group.
    pub fn campaign_first(&mut self, now_ms: u64, drawn: u64, term: u64) {
        self.campaign = Some((now_ms + STAGGER_MS + drawn % FIRST_MS, term));
    }

    /// Schedules a campaign for after `rank` other replicas have had their turn.
    pub fn campaign_later(&mut self, now_ms: u64, rank: u64, term: u64) {
        self.campaign = Some((now_ms + STAGGER_MS * rank, term));
    }

    /// Postpones the scheduled campaign, because another candidate may win.
    pub fn give_way(&mut self, now_ms: u64) {
        if let Some((at_ms, _)) = &mut self.campaign {
            *at_ms = (*at_ms).max(now_ms + STAGGER_MS);
        }
    }

    /// Brings the scheduled campaign forward, because the earlier candidate cannot win.
    pub fn hurry(&mut self, now_ms: u64) {
        if let Some((at_ms, _)) = &mut self.campaign {
            *at_ms = (*at_ms).min(now_ms);
        }
    }

    /// Returns the scheduled campaign time.
    pub fn campaign_at_ms(&self) -> Option<u64> {
        self.campaign.map(|(at_ms, _)| at_ms)
    }

    /// Returns whether to campaign now. A term change cancels the campaign, because another replica
    /// has campaigned.
    pub fn is_due(&mut self, now_ms: u64, term: u64) -> bool {
        let Some((at_ms, decided)) = self.campaign else {
            return false;
        };
        if decided != term {
            self.campaign = None;
            return false;
        }
        let is_due = at_ms <= now_ms;
        if is_due {
            self.campaign = None;
        }
        is_due
    }

    /// Stores a vote request that was ignored because the leader appears to be alive.
    pub fn ignore(&mut self, now_ms: u64, message: Message) {
        self.ignored = Some((now_ms, message));
    }

    /// Takes the ignored request, if it arrived within the last `patience_ms`.
    pub fn take_ignored(&mut self, now_ms: u64, patience_ms: u64) -> Option<Message> {
        let (at_ms, message) = self.ignored.take()?;
        (now_ms.saturating_sub(at_ms) <= patience_ms).then_some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn living_voters_campaign_one_after_the_other() {
        let mut failover = Failover::default();
        failover.leads(1);
        assert!(failover.lose(1, 1));
        let rank = |failover: &Failover, me| failover.rank(me, [1, 2, 3].into_iter());
        assert_eq!((rank(&failover, 2), rank(&failover, 3)), (0, 1));
        assert!(!failover.lose(2, 0));
        assert_eq!(rank(&failover, 3), 0);
        failover.heard(1);
        assert_eq!(rank(&failover, 3), 1);
    }

    #[test]
    fn who_was_found_counts_until_there_is_a_leader() {
        let mut failover = Failover::default();
        failover.heard(2);
        failover.heard(3);
        failover.lose(3, 0);
        assert_eq!(failover.first_voters(), Some(&BTreeSet::from([2])));
        failover.campaign_first(100, 3 * FIRST_MS + 5, 1);
        assert_eq!(failover.campaign_at_ms(), Some(105 + STAGGER_MS));
        assert_eq!(failover.first_voters(), None);
        failover.leads(2);
        failover.leads(0);
        assert_eq!(failover.first_voters(), None);
    }

    #[test]
    fn the_last_leader_counts_while_there_is_none() {
        let mut failover = Failover::default();
        failover.leads(1);
        failover.leads(0);
        assert!(failover.lose(1, 0));
        assert!(!failover.lose(1, 2));
    }

    #[test]
    fn nobody_campaigns_late_after_somebody_else() {
        let mut failover = Failover::default();
        failover.campaign_later(100, 2, 7);
        assert!(!failover.is_due(159, 7));
        assert!(failover.is_due(160, 7));
        assert!(!failover.is_due(161, 7), "once");
        failover.campaign_later(100, 2, 7);
        assert!(!failover.is_due(160, 8));
        failover.campaign_later(100, 2, 7);
        failover.leads(3);
        assert!(!failover.is_due(160, 7));
    }

    #[test]
    fn who_can_be_elected_gets_its_chance_and_who_cannot_is_not_waited_for() {
        let mut failover = Failover::default();
        failover.give_way(100);
        failover.hurry(100);
        assert_eq!(failover.campaign_at_ms(), None, "no campaign to postpone");
        failover.campaign_later(100, 1, 7);
        failover.give_way(120);
        assert_eq!(failover.campaign_at_ms(), Some(150));
        failover.give_way(110);
        assert_eq!(failover.campaign_at_ms(), Some(150), "never earlier");
        failover.hurry(130);
        assert!(failover.is_due(130, 7));
    }
}
