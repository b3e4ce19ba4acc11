//! Cluster time: the median of the hosts' wall clocks, which replicated services use in place of
//! this host's clock.
//!
//! Probes (`transport/probe`, and the simulator) record readings of the peers' clocks. A reading is
//! stored as an offset from this host's monotonic clock, so it stays usable while the peer is down
//! and when this host's wall clock jumps.

use super::{Clock, Sleep};
use arc_swap::ArcSwap;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How long a forward jump must last before cluster time follows it. Group time cannot go back, so
/// a brief error must not reach it.
const JUMP_PATIENCE: Duration = Duration::from_secs(60);
/// Smaller forward steps are followed immediately.
const STEP_MS_MAX: i64 = 1_000;
/// Older readings count only if fewer than two peers have a fresh one, so that a host that is down
/// cannot outvote running hosts.
const FRESH_MS: i64 = 10_000;
/// Marks an atomic that has no value.
const UNSET: i64 = i64::MIN;

/// The extent to which peers have confirmed cluster time since this host started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Confirmation {
    /// The first probes are in flight.
    Pending,
    /// No peer has responded, or the cluster has one host.
    Alone,
    /// Two peers have responded, or the only reachable one has.
    Confirmed,
}

impl Confirmation {
    /// Returns whether a group may use the time. A group with several replicas cannot work without
    /// a peer, so it waits for that peer's clock.
    #[must_use]
    pub fn suffices(self, has_other_replicas: bool) -> bool {
        match self {
            Self::Pending => false,
            Self::Alone => !has_other_replicas,
            Self::Confirmed => true,
        }
    }
}

/// Cluster time at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClusterNow {
    /// Milliseconds since the Unix epoch.
    pub wall_ms: u64,
    /// Whether the time can be relied on.
    pub confirmation: Confirmation,
}

/// Returns cluster time according to `clock`, or plain wall time if the clock belongs to no
/// cluster.
#[must_use]
pub fn now(clock: &dyn Clock) -> ClusterNow {
    match clock.cluster() {
        Some(cluster) => cluster.at(clock.monotonic(), clock.wall()),
        None => ClusterNow {
            wall_ms: millis(clock.wall()).unsigned_abs(),
            confirmation: Confirmation::Alone,
        },
    }
}

/// The range of a wall clock's offset from this host's monotonic clock, in milliseconds.
#[derive(Debug, Clone, Copy)]
struct Offset {
    low: i64,
    high: i64,
}

/// An unbounded range. It is the vote of this host's own clock, which is read later.
const ANY: Offset = Offset {
    low: i64::MIN,
    high: i64::MAX,
};

#[derive(Default)]
struct Readings {
    peer_count: usize,
    /// Peers whose first probe has ended.
    probed: BTreeSet<usize>,
    /// The newest reading of each peer, and when it arrived.
    newest: BTreeMap<usize, (i64, Offset)>,
    /// Cluster time at the first reading. While only one peer has responded, this shows which of
    /// the two clocks has jumped since.
    first: Option<Offset>,
}

impl Readings {
    /// Returns the range to which the local clock is clamped to give the median of all clocks. With
    /// an even number of clocks, the earlier of the middle two wins, because a late timer does less
    /// harm than an early one.
    fn median(&self) -> Offset {
        let mut newest: Vec<_> = self.newest.values().copied().collect();
        newest.sort_by_key(|(at_ms, _)| Reverse(*at_ms));
        let last_ms = newest.first().map_or(0, |(at_ms, _)| *at_ms);
        let fresh = newest.partition_point(|(at_ms, _)| last_ms - at_ms <= FRESH_MS);
        let peers = newest.iter().map(|(_, offset)| *offset).chain(self.first);
        let votes: Vec<Offset> = peers.take(fresh.max(2)).chain([ANY]).collect();
        let middle = |end: fn(&Offset) -> i64| {
            let mut ends: Vec<i64> = votes.iter().map(end).collect();
            ends.sort_unstable();
            ends[(ends.len() - 1) / 2]
        };
        Offset {
            low: middle(|offset| offset.low),
            high: middle(|offset| offset.high),
        }
    }

    fn confirmation(&self) -> Confirmation {
        match self.newest.len() {
            0 | 1 if self.probed.len() < self.peer_count => Confirmation::Pending,
            0 => Confirmation::Alone,
            _ => Confirmation::Confirmed,
        }
    }
}

/// One host's readings of the clocks in its cluster.
pub struct ClusterTime {
    readings: Mutex<Readings>,
    /// Derived from the readings, so that reading the time takes no lock.
    median: ArcSwap<(Offset, Confirmation)>,
    jump_patience_ms: i64,
    /// The highest offset that cluster time has had.
    accepted: AtomicI64,
    /// When the median first became too far ahead of `accepted`.
    jumped_at_ms: AtomicI64,
}

impl ClusterTime {
    /// Creates the state for a host without peers. [`restart`](Self::restart) sets the peer count.
    #[must_use]
    pub fn new(jump_patience: Duration) -> Self {
        Self {
            readings: Mutex::default(),
            median: ArcSwap::from_pointee((ANY, Confirmation::Alone)),
            jump_patience_ms: millis(jump_patience),
            accepted: AtomicI64::new(UNSET),
            jumped_at_ms: AtomicI64::new(UNSET),
        }
    }

    /// Forgets all readings and waits for the first probes of `peer_count` peers.
    pub fn restart(&self, peer_count: usize) {
        let mut readings = self.readings();
        *readings = Readings {
            peer_count,
            ..Readings::default()
        };
        self.publish(&readings);
        self.accepted.store(UNSET, Ordering::Relaxed);
    }

    /// Records that `peer` read `wall_ms` between the monotonic moment `sent` and now.
    pub fn heard(&self, clock: &dyn Clock, peer: usize, wall_ms: i64, sent: Duration) {
        let now_ms = millis(clock.monotonic());
        // The margins cover rounding. A host whose clock is inside the range uses it unchanged, so
        // network delay adds no jitter.
        let offset = Offset {
            low: wall_ms.saturating_sub(now_ms + 2),
            high: wall_ms.saturating_sub(millis(sent) - 2),
        };
        let own = millis(clock.wall()) - now_ms;
        let mut readings = self.readings();
        readings.first.get_or_insert(Offset {
            low: offset.low.min(own - 2),
            high: offset.high.min(own + 2),
        });
        readings.probed.insert(peer);
        let is_new = readings.newest.insert(peer, (now_ms, offset)).is_none();
        self.publish(&readings);
        if is_new {
            // An additional clock corrects the median, which does not count as a jump.
            self.accepted.store(UNSET, Ordering::Relaxed);
        }
    }

    /// Records that a probe of `peer` failed. Its last reading stays.
    pub fn missed(&self, peer: usize) {
        let mut readings = self.readings();
        if readings.probed.insert(peer) {
            self.publish(&readings);
        }
    }

    fn at(&self, monotonic: Duration, wall: Duration) -> ClusterNow {
        let (median, confirmation) = **self.median.load();
        let now_ms = millis(monotonic);
        let offset = (millis(wall) - now_ms).clamp(median.low, median.high);
        let wall_ms = now_ms.saturating_add(self.without_jump(offset, now_ms));
        ClusterNow {
            wall_ms: u64::try_from(wall_ms).unwrap_or(0),
            confirmation,
        }
    }

    /// Returns `offset`, or the previous offset if a forward jump has not lasted long enough.
    fn without_jump(&self, offset: i64, now_ms: i64) -> i64 {
        let accepted = self.accepted.load(Ordering::Relaxed);
        let jumped_at_ms = self.jumped_at_ms.load(Ordering::Relaxed);
        if accepted != UNSET && offset > accepted.saturating_add(STEP_MS_MAX) {
            if jumped_at_ms == UNSET {
                self.jumped_at_ms.store(now_ms, Ordering::Relaxed);
                return accepted;
            }
            if now_ms - jumped_at_ms < self.jump_patience_ms {
                return accepted;
            }
        }
        // Every thread reads the time, so these are written only when they change.
        if offset > accepted {
            self.accepted.fetch_max(offset, Ordering::Relaxed);
        }
        if jumped_at_ms != UNSET {
            self.jumped_at_ms.store(UNSET, Ordering::Relaxed);
        }
        offset
    }

    fn publish(&self, readings: &Readings) {
        let median = (readings.median(), readings.confirmation());
        self.median.store(Arc::new(median));
    }

    fn readings(&self) -> MutexGuard<'_, Readings> {
        self.readings.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The clock of a host in a cluster: the machine's clock with a [`ClusterTime`].
pub struct HostClock {
    clock: Arc<dyn Clock>,
    cluster: ClusterTime,
}

impl HostClock {
    /// Wraps `clock` for a host with `peer_count` peers.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>, peer_count: usize) -> Self {
        let cluster = ClusterTime::new(JUMP_PATIENCE);
        cluster.restart(peer_count);
        Self { clock, cluster }
    }
}

impl Clock for HostClock {
    fn monotonic(&self) -> Duration {
        self.clock.monotonic()
    }

    fn wall(&self) -> Duration {
        self.clock.wall()
    }

    fn sleep_until(&self, moment: Duration) -> Sleep {
        self.clock.sleep_until(moment)
    }

    fn cluster(&self) -> Option<&ClusterTime> {
        Some(&self.cluster)
    }
}

fn millis(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX / 2)
}

#[cfg(test)]
mod tests;
