//! What this host knows of the others: where they are, whether they answer, which services run there.
//!
//! Read on every call that leaves the host, changed by probes and by calls that failed. Knows nothing of connections, except that it tells
//! them when to break.

use crate::call::dispatch::ServiceId;
use crate::call::envelope::mix;
use crate::config::{Config, HostName};
use crate::os::Os;
use crate::telemetry::Log;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::watch;

pub mod leads;
mod peer;
mod place;
mod view;

use leads::{Lead, Leads, Led};
pub use peer::Peer;
pub use view::{Health, View};

/// A peer that fails again within this time of its last failure has to answer more probes in a row before it is used again.
const FLAPPING: Duration = Duration::from_secs(10);
/// The most probes in a row that are asked of a flapping peer.
const PROOFS_MAX: u32 = 5;
/// How long calls may wait for a host that restarts: it finishes what it has, and its services have to load.
const RESTART_MAX: Duration = Duration::from_secs(5);
/// Hosts that start together do not find each other at once; only after this time is it worth a line in the log.
const START_PATIENCE: Duration = Duration::from_secs(2);

/// A leader that was silent for so many election timeouts, and has no successor, may be there all the same, and only not heard here.
const SILENCE_ELECTIONS: u32 = 3;

/// What a peer says of itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Said {
    /// State of each service by its name.
    pub services: BTreeMap<String, String>,
    /// How long it took to say so.
    pub round_trip: Duration,
    /// How far its wall clock is ahead of ours, in milliseconds.
    pub skew_ms: i64,
    /// Who leads the groups that it has replicas of, by their names.
    pub leads: BTreeMap<String, Led>,
}

/// All other hosts, by their place in the configuration.
pub struct Peers {
    peers: Vec<Peer>,
    own: usize,
    /// For each service the hosts it is placed on, this one left out.
    placements: Vec<Vec<usize>>,
    names: BTreeMap<String, ServiceId>,
    /// Service and partition of each group, by its name.
    groups: BTreeMap<String, (ServiceId, u32)>,
    leads: Leads,
    /// `cluster.election-timeout`.
    election: Duration,
    started: Duration,
    log: Log,
    os: Os,
}

impl Peers {
    /// Nothing is known yet of anybody.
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
            leads: Leads::new(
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

    /// The peer at a place of the configuration. This host has one too, which nobody asks.
    #[must_use]
    pub fn get(&self, index: usize) -> &Peer {
        &self.peers[index]
    }

    /// Whether `host` is a peer that does not answer probes.
    #[must_use]
    pub fn is_down(&self, host: &HostName) -> bool {
        let view = self.find(host.as_str()).map(|index| self.get(index).view());
        view.is_some_and(|view| matches!(view.health, Health::Down { .. }))
    }

    /// The place of a peer by its name; none for this host and for strangers.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<usize> {
        let index = self
            .peers
            .iter()
            .position(|peer| peer.name.as_str() == name)?;
        (index != self.own).then_some(index)
    }

    /// Places of all other hosts.
    pub fn indexes(&self) -> impl Iterator<Item = usize> + use<> {
        let own = self.own;
        (0..self.peers.len()).filter(move |index| *index != own)
    }

    /// Whether one of the other hosts listens at an address, on any port.
    #[must_use]
    pub fn have_address(&self, address: IpAddr) -> bool {
        self.indexes()
            .any(|index| self.peers[index].place.address().ip() == address)
    }

    /// This host's own place.
    #[must_use]
    pub fn own(&self) -> usize {
        self.own
    }

    /// Who leads a partition of a replicated service, as far as it is known, and waiting for news of that.
    #[must_use]
    pub fn lead(&self, service: ServiceId, partition: u32) -> watch::Receiver<Lead> {
        self.leads.watch(service, partition)
    }

    /// Somebody says who leads a partition of a replicated service. A host that is not in the configuration leads nothing.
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

    /// A peer says who leads the groups that it has replicas of.
    pub fn heard(&self, leads: &BTreeMap<String, Led>) {
        for (name, led) in leads {
            if let Some((service, partition)) = self.groups.get(name) {
                self.learn(*service, *partition, led.term, led.leader.as_deref());
            }
        }
    }

    /// Whether a peer that was elected at `since` may be asked. One that failed before that has come back; one that failed later may be why
    /// another is elected now.
    #[must_use]
    pub fn may_lead(&self, index: usize, elected: Duration) -> bool {
        let view = self.peers[index].view.load();
        match &view.health {
            Health::Unknown | Health::Up => true,
            Health::Down { since, .. } => elected > *since || view.is_on_probation,
        }
    }

    /// A replica on a peer said something.
    pub fn heard_replica(&self, index: usize) {
        let now = micros(self.os.clock.monotonic());
        self.peers[index].heard_us.store(now, Ordering::Relaxed);
    }

    /// Whether a peer that leads a group, and has to show that to the replica on this host, has not done so for half the time after which another is
    /// elected. What is sent to it now may vanish, and nobody would ever know whether it was executed. Once another must have been elected this says nothing
    /// any more.
    #[must_use]
    pub fn is_silent(&self, index: usize) -> bool {
        let heard = self.peers[index].heard_us.load(Ordering::Relaxed);
        let heard = (heard > 0).then(|| Duration::from_micros(heard));
        let now = self.os.clock.monotonic();
        heard.is_some_and(|heard| is_silence(now.saturating_sub(heard), self.election))
    }

    /// Whether other hosts run a service at all, as the configuration has it.
    #[must_use]
    pub fn has_places(&self, service: ServiceId) -> bool {
        self.placements
            .get(service.0 as usize)
            .is_some_and(|places| !places.is_empty())
    }

    /// The hosts that may serve a call, the best first.
    ///
    /// All calls of one request that go to one service prefer the same host, whoever makes them, so that a service finds what it kept of
    /// that request; different requests spread evenly (highest random weight, Thaler and Ravishankar 1998). A host that fails moves
    /// only its own share. Where no other is left, those that are on probation may serve: a call that might fail is better than one that does.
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

    /// Why no other host can serve a call, one part for each host that should; empty if none should.
    #[must_use]
    pub fn why_not(&self, service: ServiceId) -> String {
        let now = self.os.clock.monotonic();
        let Some(places) = self.placements.get(service.0 as usize) else {
            return String::new();
        };
        let why = |index: &usize| {
            let (peer, view) = (&self.peers[*index], self.peers[*index].view());
            match (&view.health, view.service(service)) {
                (Health::Down { reason, since }, _) => {
                    let seconds = now.saturating_sub(*since).as_secs();
                    format!("{} {reason} (left out for {seconds} s)", peer.name)
                }
                (Health::Up | Health::Unknown, Some(state)) => {
                    format!("on {} it is {state}", peer.name)
                }
                (Health::Up | Health::Unknown, None) => format!("{} was not asked yet", peer.name),
            }
        };
        places.iter().map(why).collect::<Vec<_>>().join("; ")
    }

    /// A probe was answered.
    pub fn answered(&self, index: usize, said: Said) {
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
                self.log.info(None, &format!("{} answers", peer.name));
                false
            }
            Health::Down { .. } => true,
        };
        // Asked again at its turn: what flaps should be quiet for a while, not just answer often.
        let is_on_probation = was_down && record.proofs < record.failures.min(PROOFS_MAX);
        if was_down && !is_on_probation {
            if record.is_reported {
                self.log.info(None, &format!("{} answers again", peer.name));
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

    /// A peer failed: it is left out until its probes succeed, and whatever waits for it on open connections learns of it now.
    ///
    /// One that is shutting down does not answer probes any more, and still the calls that it has; if it dies, its connections end by themselves.
    pub fn failed(&self, index: usize, reason: &str) {
        if !self.leave_out(index, reason) {
            self.peers[index].breaks.send_modify(|breaks| *breaks += 1);
        }
    }

    /// A peer said that it is shutting down: it gets no more calls, and finishes those that it has. One that restarts is there again soon.
    pub fn leaves(&self, index: usize, is_restarting: bool) {
        let now = self.os.clock.monotonic();
        let mut record = self.peers[index].record();
        record.is_leaving = true;
        // It says so again in each probe that it answers while it finishes.
        let back_by = record.back_by.unwrap_or(now + RESTART_MAX);
        record.back_by = is_restarting.then_some(back_by);
        drop(record);
        self.leave_out(index, "is shutting down");
    }

    /// Whether a peer restarts, and may soon be there again.
    #[must_use]
    pub fn is_awaited(&self, index: usize) -> bool {
        let back_by = self.peers[index].record().back_by;
        back_by.is_some_and(|moment| self.os.clock.monotonic() < moment)
    }

    /// The same of any that should run a service.
    #[must_use]
    pub fn has_awaited(&self, service: ServiceId) -> bool {
        let places = self.placements.get(service.0 as usize);
        let mut places = places.into_iter().flatten();
        places.any(|index| self.is_awaited(*index))
    }

    /// Returns whether the peer is shutting down.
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
                .warn(None, &format!("{} is left out: it {reason}", peer.name));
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

    /// A peer said where it listens now: after it was started again with another configuration, for example.
    pub fn moved(&self, index: usize, said: SocketAddr) {
        let peer = &self.peers[index];
        let Some((before, now)) = peer.place.moved(said) else {
            return;
        };
        let name = &peer.name;
        self.log.info(
            None,
            &format!("{name} is at {now} now, no longer at {before}"),
        );
        peer.breaks.send_modify(|breaks| *breaks += 1);
        peer.wake.notify_one();
    }
}

/// Whether a leader that said nothing for so long may be gone without anybody having taken its place.
fn is_silence(silent: Duration, election: Duration) -> bool {
    (election / 2..election * SILENCE_ELECTIONS).contains(&silent)
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

/// How much a request prefers a host, compared with the others.
fn weight(trace_id: u128, index: usize) -> u64 {
    #[expect(
        clippy::cast_possible_truncation,
        reason = "both halves of the trace are folded in"
    )]
    let folded = (trace_id as u64) ^ ((trace_id >> 64) as u64);
    mix(folded, u32::try_from(index).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests;
