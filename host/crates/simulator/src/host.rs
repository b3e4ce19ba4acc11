//! A simulated host: the parts that survive its crashes, and the node that runs while it is up.

use super::engine::EngineFaults;
use super::guests::{Guests, NoCalls};
use super::node::{Node, Replica};
use super::sim_os;
use super::swarm::Swarm;
use bookshop_config::HostName;
use bookshop_groups::replica_task;
use bookshop_os::Os;
use bookshop_os::fake::SimClock;
use bookshop_os::fake::disk::SimDisk;
use bookshop_os::fake::random::Random;
use bookshop_replica::time::ClockReading;
use bookshop_services::Services;
use bookshop_storage::state::GroupId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

/// Host names, which also limit the number of hosts.
const NAMES: [&str; 7] = ["alpha", "beta", "gamma", "delta", "epsilon", "zeta", "eta"];

/// The maximum number of simulated hosts.
pub const HOSTS_MAX: usize = NAMES.len();

/// One host.
pub(crate) struct SimHost {
    pub name: HostName,
    pub clock: Arc<SimClock>,
    pub disk: SimDisk,
    pub os: Os,
    pub services: Arc<Services>,
    pub dispatch: Arc<NoCalls>,
    pub node: Option<Node>,
    /// The incarnation number. Work started in one incarnation is discarded in the next.
    pub life: u64,
    /// The host is paused until this time, and its events wait.
    pub paused_until: Duration,
    /// The IDs that its replicas had before a disk loss or a removal.
    pub former: BTreeMap<GroupId, u64>,
    /// The IDs of its replicas that are to be removed.
    pub removed: BTreeMap<GroupId, u64>,
    /// The faults injected into its Raft instances until `is_calm` is set.
    pub engine_faults: EngineFaults,
    pub is_calm: Arc<AtomicBool>,
    /// Services whose new version is ready to run when it is this host's turn. Cleared on restart.
    pub ready: BTreeSet<&'static str>,
    /// Services whose new version this host runs, also after restarts.
    pub upgraded: BTreeSet<&'static str>,
    /// Each group's log position before the last batch, until something proves that the batch was
    /// durable.
    pub unproven: BTreeMap<GroupId, u64>,
    /// Whether the host has ever fetched a snapshot.
    pub has_fetched: bool,
}

impl SimHost {
    /// Creates a host that has never started.
    pub(crate) fn new(
        number: usize,
        guests: &Guests,
        services: &[&str],
        true_us: &Arc<AtomicU64>,
        swarm: &Swarm,
        random: &mut Random,
    ) -> Self {
        let drift_ppm = swarm.drift_ppm;
        let drift = i64::try_from(random.below(2 * drift_ppm + 1)).unwrap_or(0);
        let drift = drift - i64::try_from(drift_ppm).unwrap_or(0);
        let clock = Arc::new(SimClock::new(true_us, drift));
        let disk = SimDisk::new(random.next());
        let os = sim_os::os(&clock, random.next(), Arc::new(disk.clone()));
        let services = guests.services(&os, services);
        Self {
            name: name(number),
            clock,
            disk,
            dispatch: Arc::new(NoCalls(Arc::clone(&services))),
            services,
            os,
            node: None,
            life: 0,
            paused_until: Duration::ZERO,
            former: BTreeMap::new(),
            removed: BTreeMap::new(),
            engine_faults: swarm.engines,
            is_calm: Arc::new(AtomicBool::new(false)),
            ready: BTreeSet::new(),
            upgraded: BTreeSet::new(),
            unproven: BTreeMap::new(),
            has_fetched: false,
        }
    }

    /// Reads the host's clocks.
    pub(crate) fn now(&self) -> ClockReading {
        replica_task::now(self.clock.as_ref())
    }

    /// Returns the host's replica of a group, if it is running.
    pub(crate) fn replica(&self, group: GroupId) -> Option<&Replica> {
        self.node.as_ref()?.replicas.get(&group)
    }

    /// Returns that replica mutably.
    pub(crate) fn replica_mut(&mut self, group: GroupId) -> Option<&mut Replica> {
        self.node.as_mut()?.replicas.get_mut(&group)
    }

    /// Whether the disk has silently corrupted any data.
    pub(crate) fn is_damaged(&self) -> bool {
        let injected = self.disk.injected();
        injected.bit_flips + injected.lost_writes + injected.misdirected_writes > 0
    }

    /// Publishes the newest state to queries.
    pub(crate) fn publish(&self, group: GroupId) {
        if let Some(replica) = self.replica(group) {
            replica.published.publish(replica.member.group().snapshot());
        }
    }
}

/// Returns the name of host `number`.
#[allow(clippy::expect_used, reason = "the names are valid constants")]
pub(crate) fn name(number: usize) -> HostName {
    NAMES[number % NAMES.len()].parse().expect("a host's name")
}
