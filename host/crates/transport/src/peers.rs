//! This host's view of its peers: their addresses, health and running services.
//!
//! Every outgoing call reads this state, and probes and failed calls update it. It owns no
//! connections, but signals when they must be closed.

use bookshop_call::dispatch::ServiceId;
use bookshop_call::envelope::mix;
use bookshop_config::{Config, HostName};
use bookshop_os::Os;
use bookshop_telemetry::Log;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::watch;

pub(crate) mod leaders;
mod location;
mod peer;
mod view;

use leaders::{KnownLeader, LeaderReport, LeaderTable};
pub use peer::Peer;
pub use view::{Health, View};

/// A peer that fails again within this time is flapping, and must pass more consecutive probes
/// before it is used again.
const FLAPPING: Duration = Duration::from_secs(10);
/// Maximum consecutive probes required of a flapping peer.
const PROOFS_MAX: u32 = 5;
/// How long calls may wait for a restarting host to drain and reload its services.
const RESTART_MAX: Duration = Duration::from_secs(5);
/// Hosts that start together take a moment to find each other. Failures are logged only after this
/// time.
const START_PATIENCE: Duration = Duration::from_secs(2);

/// A leader that has been silent for this many election timeouts without a successor may be alive,
/// and only cut off from this host.
const SILENCE_ELECTIONS: u32 = 3;

/// A peer's response to a probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeReport {
    /// The state of each service, by name.
    pub services: BTreeMap<String, String>,
    /// The probe's round-trip time.
    pub round_trip: Duration,
    /// How far the peer's wall clock is ahead of this host's, in milliseconds.
    pub skew_ms: i64,
    /// The leaders of the groups that the peer has replicas of, by group name.
    pub leads: BTreeMap<String, LeaderReport>,
}

/// All peers, indexed by their position in the configuration.
pub struct Peers {
    peers: Vec<Peer>,
    own: usize,
    /// For each service, the other hosts that it is placed on.
    placements: Vec<Vec<usize>>,
    names: BTreeMap<String, ServiceId>,
    /// The service and partition of each group, by group name.
    groups: BTreeMap<String, (ServiceId, u32)>,
    leads: LeaderTable,
    /// `cluster.election-timeout`.
    election: Duration,
    started: Duration,
    log: Log,
    os: Os,
}

impl Peers {
    /// Creates the table with every peer's health unknown.
    #[must_use]
    pub fn new(config: &Config, own: &HostName, log: Log, os: Os) -> Self {
        let place = |name: &HostName| config.hosts.iter().position(|host| host.name == *name);
        let own = place(own).unwrap_or(usize::MAX);
        let services = config.services.iter().enumerate();
        Self {
            peers: config.hosts.iter().map(Peer::new).collect(),
            placements: config
                .services
                .iter()
                .map(|service| {
                    let places = service.hosts.iter().filter_map(place);
                    places.filter(|index| *index != own).collect()
                })
                .collect(),
            names: services
                .map(|(index, service)| {
                    let id = u32::try_from(index).expect("fewer than 2^32 services");
                    (service.name.to_string(), ServiceId(id))
                })
                .collect(),
            groups: (0..)
                .map(ServiceId)
                .zip(&config.services)
                .flat_map(|(id, service)| service.groups().map(move |group| (id, group)))
                .map(|(id, group)| (group.to_string(), (id, group.place())))
                .collect(),
            leads: LeaderTable::new(
                config
                    .services
                    .iter()
                    .map(|service| service.groups().count()),
            ),
            election: config.cluster.election_timeout,
            own,
            started: os.clock.monotonic(),
            log,
            os,
        }
    }

    /// Returns the peer at an index of the configuration. This host has an unused entry too.
    #[must_use]
    pub fn get(&self, index: usize) -> &Peer {
        &self.peers[index]
    }

    /// Returns whether `host` is a peer that fails its probes.
    #[must_use]
    pub fn is_down(&self, host: &HostName) -> bool {
        let view = self.find(host.as_str()).map(|index| self.get(index).view());
        view.is_some_and(|view| matches!(view.health, Health::Down { .. }))
    }

    /// Returns a peer's index by name, or `None` for this host and unknown names.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<usize> {
        let index = self
            .peers
            .iter()
            .position(|peer| peer.name.as_str() == name)?;
        (index != self.own).then_some(index)
    }

    /// Returns the indexes of all other hosts.
    pub fn indexes(&self) -> impl Iterator<Item = usize> + use<> {
        let own = self.own;
        (0..self.peers.len()).filter(move |index| *index != own)
    }

    /// Returns whether any peer listens on this IP address.
    #[must_use]
    pub fn have_address(&self, address: IpAddr) -> bool {
        self.indexes()
            .any(|index| self.peers[index].place.address().ip() == address)
    }

    /// Returns this host's index.
    #[must_use]
    pub fn own(&self) -> usize {
        self.own
    }

    /// Subscribes to the known leader of a replicated service's partition.
    #[must_use]
    pub fn lead(&self, service: ServiceId, partition: u32) -> watch::Receiver<KnownLeader> {
        self.leads.watch(service, partition)
    }

    /// Records a report of a partition's leader. A host that is not in the configuration counts as
    /// no leader.
    pub fn learn(&self, service: ServiceId, partition: u32, term: u64, leader: Option<&str>) {
        let place = |name| {
            self.peers
                .iter()
                .position(|peer| peer.name.as_str() == name)
        };
        let leader = leader.and_then(place);
        let now = self.os.clock.monotonic();
        self.leads.learn(service, partition, term, leader, now);
    }

    /// Records the leaders that a peer reported for its groups.
    pub fn heard(&self, leads: &BTreeMap<String, LeaderReport>) {
        for (name, led) in leads {
            if let Some((service, partition)) = self.groups.get(name) {
                self.learn(*service, *partition, led.term, led.leader.as_deref());
            }
        }
    }

    /// Returns whether commands may be sent to a peer that became leader at `elected`. A peer that
    /// failed before then has recovered. One that failed later may have triggered a new election.
    #[must_use]
    pub(crate) fn may_lead(&self, index: usize, elected: Duration) -> bool {
        let view = self.peers[index].view.load();
        match &view.health {
            Health::Unknown | Health::Up => true,
            Health::Down { since, .. } => elected > *since || view.is_on_probation,
        }
    }

    /// Records that a replica message arrived from a peer.
    pub(crate) fn heard_replica(&self, index: usize) {
        let now = micros(self.os.clock.monotonic());
        self.peers[index].heard_us.store(now, Ordering::Relaxed);
    }

    /// Returns whether a leading peer has sent nothing to the local replica for half an election
    /// timeout. A command sent now might vanish with an unknown outcome. Returns `false` again once
    /// a successor would have been elected.
    #[must_use]
    pub(crate) fn is_silent(&self, index: usize) -> bool {
        let heard = self.peers[index].heard_us.load(Ordering::Relaxed);
        let heard = (heard > 0).then(|| Duration::from_micros(heard));
        let now = self.os.clock.monotonic();
        heard.is_some_and(|heard| is_silence(now.saturating_sub(heard), self.election))
    }

    /// Returns whether the configuration places a service on any other host.
    #[must_use]
    pub fn has_places(&self, service: ServiceId) -> bool {
        self.placements
            .get(service.0 as usize)
            .is_some_and(|places| !places.is_empty())
    }

    /// Returns the hosts that may serve a call, best first.
    ///
    /// All of a request's calls to one service prefer the same host, regardless of the caller, so
    /// the service finds the data that it stored for that request. Different requests spread evenly
    /// (highest random weight, Thaler and Ravishankar 1998), and a host failure moves only that
    /// host's share. Hosts on probation are the last resort, because a call that might fail is
    /// better than one that certainly does.
    #[must_use]
    pub fn candidates(&self, service: ServiceId, trace_id: u128) -> Vec<usize> {
        let Some(places) = self.placements.get(service.0 as usize) else {
            return Vec::new();
        };
        let of = |may_serve: fn(&Peer, ServiceId) -> bool| -> Vec<usize> {
            let places = places.iter().copied();
            places
                .filter(|index| may_serve(&self.peers[*index], service))
                .collect()
        };
        let mut candidates = of(Peer::may_serve);
        if candidates.is_empty() {
            candidates = of(Peer::may_serve_on_probation);
        }
        candidates.sort_by_key(|index| std::cmp::Reverse(weight(trace_id, *index)));
        candidates
    }

    /// Returns whether a reachable peer reports the service in the state with this name.
    pub(crate) fn is_in_state(&self, service: ServiceId, state: &str) -> bool {
        let places = self
            .placements
            .get(service.0 as usize)
            .into_iter()
            .flatten();
        places.map(|index| self.peers[*index].view()).any(|view| {
            !matches!(view.health, Health::Down { .. })
                && view
                    .service(service)
                    .is_some_and(|reported| reported == state)
        })
    }

    /// Explains why no peer can serve a call, with one clause per configured host. Empty if the
    /// service has no other hosts.
    #[must_use]
    pub(crate) fn why_not(&self, service: ServiceId) -> String {
        let now = self.os.clock.monotonic();
        let Some(places) = self.placements.get(service.0 as usize) else {
            return String::new();
        };
        let why = |index: &usize| {
            let (peer, view) = (&self.peers[*index], self.peers[*index].view());
            match (&view.health, view.service(service)) {
                (Health::Down { reason, since }, _) => {
                    let seconds = now.saturating_sub(*since).as_secs();
                    format!("{} {reason} (excluded for {seconds} s)", peer.name)
                }
                (Health::Up | Health::Unknown, Some(state)) => {
                    format!("on {} it is {state}", peer.name)
                }
                (Health::Up | Health::Unknown, None) => {
                    format!("{} has not been probed yet", peer.name)
                }
            }
        };
        places.iter().map(why).collect::<Vec<_>>().join("; ")
    }

    /// Records a successful probe.
    pub fn answered(&self, index: usize, said: ProbeReport) {
        self.heard(&said.leads);
        let peer = &self.peers[index];
        let mut record = peer.record();
        record.proofs = record.proofs.saturating_add(1);
        record.is_leaving = false;
        record.back_by = None;
        let view = peer.view();
        let was_down = match view.health {
            Health::Up => false,
            Health::Unknown => {
                self.log.info(None, &format!("{} is reachable", peer.name));
                false
            }
            Health::Down { .. } => true,
        };
        // The next probe follows the normal schedule: a flapping peer must stay healthy for a
        // while, not just pass many probes quickly.
        let is_on_probation = was_down && record.proofs < record.failures.min(PROOFS_MAX);
        if was_down && !is_on_probation {
            if record.is_reported {
                self.log
                    .info(None, &format!("{} is reachable again", peer.name));
            }
            record.is_reported = false;
        }
        let mut services = vec![None; self.placements.len()];
        for (name, state) in said.services {
            if let Some(id) = self.names.get(&name) {
                services[id.0 as usize] = Some(state);
            }
        }
        peer.view.store(Arc::new(View {
            health: if is_on_probation {
                view.health.clone()
            } else {
                Health::Up
            },
            services,
            round_trip: Some(said.round_trip),
            skew_ms: Some(said.skew_ms),
            is_on_probation,
        }));
    }

    /// Excludes a failed peer until its probes succeed, and immediately fails the requests on its
    /// open connections.
    ///
    /// A peer that is shutting down keeps its connections: it no longer responds to probes, but
    /// still completes its calls. If it dies, the connections close anyway.
    pub fn failed(&self, index: usize, reason: &str) {
        if !self.leave_out(index, reason) {
            self.peers[index].breaks.send_modify(|breaks| *breaks += 1);
        }
    }

    /// Records that a peer is shutting down. It gets no new calls and finishes those in flight. A
    /// restarting peer is expected back soon.
    pub fn leaves(&self, index: usize, is_restarting: bool) {
        let now = self.os.clock.monotonic();
        let mut record = self.peers[index].record();
        record.is_leaving = true;
        // The peer repeats this in every probe response while it drains.
        let back_by = record.back_by.unwrap_or(now + RESTART_MAX);
        record.back_by = is_restarting.then_some(back_by);
        drop(record);
        self.leave_out(index, "is shutting down");
    }

    /// Returns whether a peer is restarting and expected back soon.
    #[must_use]
    pub(crate) fn is_awaited(&self, index: usize) -> bool {
        let back_by = self.peers[index].record().back_by;
        back_by.is_some_and(|moment| self.os.clock.monotonic() < moment)
    }

    /// Returns whether any host of the service is restarting and expected back soon.
    #[must_use]
    pub(crate) fn has_awaited(&self, service: ServiceId) -> bool {
        let places = self.placements.get(service.0 as usize);
        let mut places = places.into_iter().flatten();
        places.any(|index| self.is_awaited(*index))
    }

    /// Excludes a peer and returns whether it is shutting down.
    fn leave_out(&self, index: usize, reason: &str) -> bool {
        let peer = &self.peers[index];
        let now = self.os.clock.monotonic();
        let mut record = peer.record();
        let view = peer.view();
        record.proofs = 0;
        let since = match view.health {
            Health::Up | Health::Unknown => {
                let is_flapping =
                    record.failures > 0 && now.saturating_sub(record.failed_at) < FLAPPING;
                record.failures = if is_flapping { record.failures + 1 } else { 1 };
                record.failed_at = now;
                now
            }
            Health::Down { since, .. } => since,
        };
        let is_news =
            view.health == Health::Up || now.saturating_sub(self.started) > START_PATIENCE;
        if is_news && !record.is_reported {
            record.is_reported = true;
            self.log
                .warn(None, &format!("{} is excluded: it {reason}", peer.name));
        }
        peer.view.store(Arc::new(View {
            health: Health::Down {
                reason: reason.to_owned(),
                since,
            },
            services: Vec::new(),
            round_trip: None,
            skew_ms: None,
            is_on_probation: false,
        }));
        record.is_leaving
    }

    /// Records the address that a peer reported, which may change when it restarts with a new
    /// configuration.
    pub fn moved(&self, index: usize, said: SocketAddr) {
        let peer = &self.peers[index];
        let Some((before, now)) = peer.place.moved(said) else {
            return;
        };
        let name = &peer.name;
        self.log
            .info(None, &format!("{name} moved to {now} from {before}"));
        peer.breaks.send_modify(|breaks| *breaks += 1);
        peer.wake.notify_one();
    }
}

/// Returns whether a leader that has been silent this long may be gone but not yet replaced.
fn is_silence(silent: Duration, election: Duration) -> bool {
    (election / 2..election * SILENCE_ELECTIONS).contains(&silent)
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

/// Returns a host's rendezvous hashing weight for a request.
fn weight(trace_id: u128, index: usize) -> u64 {
    #[expect(
        clippy::cast_possible_truncation,
        reason = "both halves of the trace ID are folded in"
    )]
    let folded = (trace_id as u64) ^ ((trace_id >> 64) as u64);
    mix(folded, u32::try_from(index).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests;
