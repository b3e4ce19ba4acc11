//! Derives ticks from the host's time, and computes election timeouts.
//!
//! `raft` draws its timeout from the operating system's randomness on every state change. Before
//! each tick, that value is replaced with one that depends only on the seed, the term and this
//! replica's campaign count. Runs are therefore deterministic, in native builds too.

use crate::failover::Failover;

/// A save of this many bytes is bulk load: one step can then take longer than a heartbeat interval,
/// on every replica of the group.
const BULK_BYTES: usize = 128 << 10;
/// Factor by which the election timeout grows under bulk load. An election would only add to the
/// load.
const BULK_SLOWDOWN: u64 = 5;
/// Bulk load ends this many election timeouts after the last large save.
const BULK_TIMEOUTS: u64 = 10;

/// A replica's clock.
pub struct Time {
    seed: u64,
    tick_ms: u64,
    election_ticks: u64,
    /// The time up to which ticks have been counted, or `None` before the first step.
    counted_ms: Option<u64>,
    /// The time of this step.
    now_ms: u64,
    /// Number of campaigns that this replica started after an election timeout.
    campaigns: u64,
    /// The end of the current bulk load period.
    bulk_until_ms: u64,
    /// Ticks under bulk load.
    bulk_ticks: u64,
}

/// The time elapsed since the previous step.
#[derive(Debug, PartialEq, Eq)]
pub enum Passed {
    /// This many ticks.
    Ticks(u64),
    /// A gap so long that the process must have been paused. Messages sent during it may still be
    /// unread.
    ///
    /// Holds the number of ticks.
    Pause(u64),
}

impl Time {
    /// Creates the clock of a replica with `seed`.
    pub fn new(seed: u64, tick_ms: u64, election_ticks: u64) -> Self {
        Self {
            seed,
            tick_ms: tick_ms.max(1),
            election_ticks: election_ticks.max(1),
            counted_ms: None,
            now_ms: 0,
            campaigns: 0,
            bulk_until_ms: 0,
            bulk_ticks: 0,
        }
    }

    /// Returns the time of this step.
    pub fn now_ms(&self) -> u64 {
        self.now_ms
    }

    /// Returns the minimum election timeout.
    pub fn election_ms(&self) -> u64 {
        self.election_ticks.saturating_mul(self.tick_ms)
    }

    /// Advances to `now_ms`. The time never moves backwards.
    pub fn advance(&mut self, now_ms: u64) -> Passed {
        self.now_ms = self.now_ms.max(now_ms);
        let counted_ms = *self.counted_ms.get_or_insert(self.now_ms);
        let ticks = (self.now_ms - counted_ms) / self.tick_ms;
        self.counted_ms = Some(counted_ms + ticks * self.tick_ms);
        if ticks > self.election_ticks {
            Passed::Pause(ticks)
        } else {
            Passed::Ticks(ticks)
        }
    }

    /// Returns the time until the tick that is `ticks` ahead.
    pub fn until_tick(&self, ticks: u64) -> u64 {
        let counted_ms = self.counted_ms.unwrap_or(self.now_ms);
        counted_ms
            .saturating_add(ticks.saturating_mul(self.tick_ms))
            .saturating_sub(self.now_ms)
    }

    /// Returns the maximum interval between steps for a replica waiting for a leader, so that a
    /// longer gap can be recognised as a pause.
    pub fn longest_wait_ticks(&self) -> u64 {
        (self.election_ticks / 2).max(1)
    }

    /// Records a save with `bytes` of entries.
    pub fn saved(&mut self, bytes: usize) {
        if bytes >= BULK_BYTES {
            let length_ms = self.election_ms().saturating_mul(BULK_TIMEOUTS);
            self.bulk_until_ms = self.now_ms.saturating_add(length_ms);
        }
    }

    /// Returns whether the next tick is excluded from the election timeout because of bulk load.
    pub fn skips_tick(&mut self) -> bool {
        let is_bulk = self.now_ms < self.bulk_until_ms;
        self.bulk_ticks += u64::from(is_bulk);
        is_bulk && !self.bulk_ticks.is_multiple_of(BULK_SLOWDOWN)
    }

    /// Records a campaign started by an election timeout.
    pub fn campaigned(&mut self) {
        self.campaigns += 1;
    }

    /// Returns the ticks to wait for a known leader if `rank` other replicas campaign first.
    pub fn staggered_ticks(&self, rank: u64) -> u64 {
        let later = Failover::stagger_ticks(rank, self.tick_ms);
        // `raft` requires less than twice the timeout.
        self.election_ticks + later.min(self.election_ticks - 1)
    }

    /// Returns the ticks to wait in `term` when no leader is known: at least one election timeout
    /// and less than two.
    pub fn patience_ticks(&self, term: u64) -> u64 {
        self.election_ticks + self.drawn(term) % self.election_ticks
    }

    /// Returns a pseudo-random number that differs between replicas, terms and campaigns.
    pub fn drawn(&self, term: u64) -> u64 {
        mix(self.seed ^ mix(term ^ mix(self.campaigns)))
    }
}

/// SplitMix64 (Steele, Lea, Flood, 2014): every input bit affects the result.
pub fn mix(number: u64) -> u64 {
    let mut mixed = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_caught_up_and_no_part_of_one_is_lost() {
        let mut time = Time::new(1, 10, 10);
        let passed: Vec<Passed> = [5, 14, 15, 38, 38, 30, 65]
            .map(|now_ms| time.advance(now_ms))
            .into();
        let expected = [0, 0, 1, 2, 0, 0, 3].map(Passed::Ticks);
        assert_eq!(passed, expected);
        assert_eq!(time.until_tick(1), 10);
        assert_eq!(time.until_tick(0), 0);
    }

    #[test]
    fn a_long_gap_is_a_pause() {
        let mut time = Time::new(1, 10, 10);
        time.advance(0);
        assert_eq!(time.advance(100), Passed::Ticks(10));
        assert_eq!(time.advance(210), Passed::Pause(11));
        assert_eq!(time.advance(220), Passed::Ticks(1));
    }

    #[test]
    fn replicas_that_lose_a_leader_give_it_up_in_their_order_and_before_twice_the_timeout() {
        let staggered = |tick_ms| {
            let time = Time::new(1, tick_ms, 10);
            [0, 1, 2, 9].map(|rank| time.staggered_ticks(rank))
        };
        assert_eq!(staggered(10), [11, 14, 17, 19]);
        assert_eq!(staggered(100), [11, 12, 13, 19]);
    }

    #[test]
    fn patience_is_between_one_timeout_and_two_and_differs_between_replicas_and_terms() {
        let patience = |seed, term| Time::new(seed, 10, 10).patience_ticks(term);
        let all: Vec<u64> = (0..1000).map(|seed| patience(seed, seed / 10)).collect();
        assert!(all.iter().all(|ticks| (10..20).contains(ticks)));
        for ticks in 10..20 {
            assert!(all.contains(&ticks), "{ticks} never occurs");
        }
        assert_eq!(patience(7, 3), patience(7, 3));
    }
}
