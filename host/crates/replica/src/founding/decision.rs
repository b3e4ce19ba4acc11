//! Decides the next step for a replica that is not running: run, found its group, join it, delete
//! its state, or wait.
//!
//! A group must be founded only once. The founders first prepare, after every host has confirmed
//! that it has no replica. They start when all of them are prepared. A host that has no replica of
//! an existing group requests a new ID from the leader, because it may have lost its votes.

use super::{Founding, Lineage};
use crate::discovery::{HostFacts, Layout, ReplicaReport, ReportedBirth, Survey};
use bookshop_config::HostName;

/// The state of the group according to the `control` service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Control {
    /// The cluster has no `control` service, or this is that service's group.
    Off,
    /// `control` has not responded since the host started.
    Unknown,
    /// The latest response from `control`.
    Known {
        /// The active revision, or 0 if there is none.
        revision: u64,
        /// The group's layout in that revision.
        layout: Option<Layout>,
        /// The revision that last removed the service.
        removed_in: Option<u64>,
    },
}

impl Control {
    /// Whether a replica belongs to a founding that was removed.
    #[must_use]
    pub fn has_removed(&self, replica: &ReplicaReport) -> bool {
        let (Some(removed_in), Some(_)) = (self.removed_in(), replica.birth) else {
            return false;
        };
        match &replica.lineage {
            Some(lineage) => lineage.revision < removed_in,
            // Hosts of earlier versions store no lineage. Deleting a newer founding on a guess
            // could lose data.
            None => replica.founding().is_legacy(),
        }
    }

    fn removed_in(&self) -> Option<u64> {
        match self {
            Self::Known { removed_in, .. } => *removed_in,
            Self::Off | Self::Unknown => None,
        }
    }
}

/// Another host in the cluster file.
#[derive(Debug, Clone)]
pub struct Peer {
    /// The peer's name.
    pub host: HostName,
    /// The peer's response, if any.
    pub survey: Option<Survey>,
    /// Whether replicas can exchange messages with the peer.
    pub is_connected: bool,
}

/// Everything that the decision depends on.
#[derive(Debug, Clone)]
pub struct Situation {
    /// This host.
    pub host: HostName,
    /// This host's replica.
    pub own: ReplicaReport,
    /// This host's cluster file and revision.
    pub facts: HostFacts,
    /// The state according to `control`.
    pub control: Control,
    /// All other hosts.
    pub peers: Vec<Peer>,
    /// The identity to use if this host is the first founder.
    pub drawn: Founding,
}

/// The next step of a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// Participate in the group.
    Run,
    /// Stop participating, and keep the state until the group adds the host again.
    Retire,
    /// Delete the replica, for this reason.
    Delete(&'static str),
    /// Persist a founder's replica, which must not participate yet.
    Prepare(Founding, Option<Lineage>),
    /// Persist that the prepared replica now participates.
    Start,
    /// Request a new ID in this founding from this leader.
    Join(HostName, Founding, Option<Lineage>),
    /// The given host has a replica of another founding. Only an operator can choose between the
    /// two.
    Conflict(HostName),
    /// Retry later, for this reason.
    Wait(String),
    /// The host is not meant to have a replica.
    Idle,
}

impl Situation {
    /// Returns the next step.
    #[must_use]
    pub fn decide(&self) -> Decision {
        if self.control.has_removed(&self.own) {
            return Decision::Delete("its service was removed from the cluster");
        }
        match self.own.birth {
            Some(ReportedBirth::Started) => self.resume(),
            Some(ReportedBirth::Prepared) => self.start(),
            Some(ReportedBirth::Removed) if self.placement().is_none() => self.clean_up(),
            Some(ReportedBirth::Removed) => self.join(),
            None if self.placement().is_none() => Decision::Idle,
            None if self.replicas().next().is_some() => self.join(),
            None => self.found().unwrap_or_else(Decision::Wait),
        }
    }

    /// Returns the group's layout if this host's cluster file places a replica here.
    fn placement(&self) -> Option<&Layout> {
        let layout = self.facts.layout.as_ref();
        layout.filter(|layout| layout.has(&self.host))
    }

    fn answers(&self) -> impl Iterator<Item = (&HostName, &Survey)> + Clone {
        let peers = self.peers.iter();
        peers.filter_map(|peer| Some((&peer.host, peer.survey.as_ref()?)))
    }

    /// Returns the current and former replicas on other hosts.
    fn replicas(&self) -> impl Iterator<Item = (&HostName, &ReplicaReport)> + Clone {
        let reports = self.answers().map(|(host, it)| (host, &it.replica));
        reports.filter(|(_, it)| {
            matches!(
                it.birth,
                Some(ReportedBirth::Started | ReportedBirth::Removed)
            )
        })
    }

    /// Returns the replicas on other hosts that are active in a founding that was neither removed
    /// nor replaced.
    fn members(&self) -> impl Iterator<Item = (&HostName, &ReplicaReport)> + Clone {
        self.replicas().filter(|(_, replica)| {
            let replaces = |other: &ReplicaReport| other.replaces(replica.founding());
            replica.birth == Some(ReportedBirth::Started)
                && !self.control.has_removed(replica)
                && !replaces(&self.own)
                && !self.replicas().any(|(_, other)| replaces(other))
        })
    }

    fn is_own_group(&self, replica: &ReplicaReport) -> bool {
        replica.birth == Some(ReportedBirth::Started)
            && replica.founding().fits(self.own.founding())
    }

    /// Returns the newest revision that any host has seen.
    fn newest_revision(&self) -> u64 {
        let facts = self.answers().filter_map(|(_, it)| it.host.as_ref());
        let revisions = facts.map(|facts| facts.revision);
        revisions.fold(self.facts.revision, u64::max)
    }

    fn resume(&self) -> Decision {
        if self.replicas().any(|(_, it)| it.has_lost(&self.own)) {
            return Decision::Retire;
        }
        let newest = self.newest_revision();
        let confirms = |(_, it): (_, &Survey)| {
            self.is_own_group(&it.replica)
                && it.host.as_ref().is_none_or(|it| it.revision == newest)
        };
        // The service may have been removed while this host was down.
        let is_behind = self.control == Control::Unknown && newest > self.facts.revision;
        if is_behind && !self.answers().any(confirms) {
            return Decision::Wait(CONTROL_SILENT.into());
        }
        if self.replicas().any(|(_, it)| self.is_own_group(it)) {
            return Decision::Run;
        }
        match self.members().find(|(_, it)| it.leader.is_some()) {
            Some((host, _)) => Decision::Conflict(host.clone()),
            None => Decision::Run,
        }
    }

    /// Deletes the state of a group that has moved to other hosts.
    fn clean_up(&self) -> Decision {
        let has_moved =
            |(_, it): (_, &ReplicaReport)| it.leader.is_some() && it.has_lost(&self.own);
        if self.facts.layout.is_some() && self.members().any(has_moved) {
            return Decision::Delete("its group has moved to other hosts");
        }
        Decision::Idle
    }

    fn join(&self) -> Decision {
        match &self.control {
            // The other replicas may belong to a removed service, on hosts that were down.
            Control::Unknown if self.newest_revision() > 0 => {
                return Decision::Wait(CONTROL_SILENT.into());
            }
            Control::Known {
                layout: Some(active),
                ..
            } if self.placement().is_some_and(|own| own.kind != active.kind) => {
                return Decision::Wait(NOT_ACTIVE.into());
            }
            Control::Off | Control::Unknown | Control::Known { .. } => {}
        }
        let led = self.members().filter(|(_, it)| it.leader.is_some());
        // After `group recover` by an earlier version, the old and the new generation may both
        // briefly have a leader.
        let Some((host, newest)) = led.clone().max_by_key(|(_, it)| super::number(it.next_id))
        else {
            return Decision::Wait(self.without_leader());
        };
        let founding = newest.founding();
        if let Some((other, _)) = led.clone().find(|(_, it)| !it.founding().fits(founding)) {
            return Decision::Conflict(other.clone());
        }
        let own = self.own.founding();
        if self.own.birth.is_some() && !founding.fits(own) && !newest.replaces(own) {
            return Decision::Conflict(host.clone());
        }
        let is_leader = |peer: &&Peer| newest.leader.as_deref() == Some(peer.host.as_str());
        let Some(leader) = self.peers.iter().find(is_leader) else {
            return Decision::Wait(self.without_leader());
        };
        if !leader.is_connected && !self.placement().is_some_and(|it| it.has(&leader.host)) {
            return Decision::Wait(format!(
                "its state is on {0}, where the cluster file does not place it; add {0} to its hosts until the state is copied",
                leader.host
            ));
        }
        let mut same = self.members().filter(|(_, it)| it.founding() == founding);
        let lineage = same.find_map(|(_, it)| it.lineage.clone());
        Decision::Join(leader.host.clone(), founding, lineage)
    }

    fn without_leader(&self) -> String {
        let hosts = names(self.replicas().map(|(host, _)| host));
        match hosts.is_empty() {
            true => "no host with a replica is responding".into(),
            false => format!("the replicas on {hosts} have no leader"),
        }
    }

    /// Prepares a new group, or returns the reason that this is unsafe.
    fn found(&self) -> Result<Decision, String> {
        let Some(layout) = self.placement() else {
            return Ok(Decision::Idle);
        };
        let founders = self.founders(&layout.hosts)?;
        let revision = self.permission(layout)?;
        let differs = |it: &Survey| {
            it.host
                .as_ref()
                .is_some_and(|it| it.layout != self.facts.layout)
        };
        if let Some((host, _)) = founders.iter().find(|(_, it)| differs(it)) {
            return Err(other_file(host));
        }
        if let Some((host, _)) = founders.iter().find(|(_, it)| it.host.is_none()) {
            // That host numbers the founders from 1, and the removal would delete such a group.
            return match self.control.removed_in() {
                Some(_) => Err(format!("{host} runs an earlier version; upgrade it")),
                None => Ok(Decision::Prepare(Founding::default(), None)),
            };
        }
        let mut reports = founders.iter().map(|(_, it)| &it.replica);
        let is_prepared = |it: &&ReplicaReport| {
            it.birth.is_some() && it.hosts == layout.hosts && !self.control.has_removed(it)
        };
        if let Some(prepared) = reports.find(is_prepared) {
            return Ok(Decision::Prepare(
                prepared.founding(),
                prepared.lineage.clone(),
            ));
        }
        match layout.hosts.first() {
            Some(first) if first != self.host.as_str() => {
                Err(format!("{first} has not started founding it"))
            }
            Some(_) | None => {
                let lineage = Lineage {
                    revision,
                    predecessors: Vec::new(),
                };
                Ok(Decision::Prepare(self.drawn, Some(lineage)))
            }
        }
    }

    /// Returns the other founders' responses in order, or an error that lists the missing ones.
    fn founders(&self, hosts: &[String]) -> Result<Vec<(&HostName, &Survey)>, String> {
        let peers = hosts.iter().filter_map(|host| {
            let mut peers = self.peers.iter();
            peers.find(|peer| peer.host.as_str() == host)
        });
        let silent = names(
            peers
                .clone()
                .filter(|it| it.survey.is_none())
                .map(|it| &it.host),
        );
        if !silent.is_empty() {
            return Err(format!(
                "a new group needs all of its hosts, and there is no response from {silent}"
            ));
        }
        let answers = peers.filter_map(|peer| Some((&peer.host, peer.survey.as_ref()?)));
        Ok(answers.collect())
    }

    /// Returns the revision under which to found the group, or the reason that this host's cluster
    /// file is not sufficient.
    fn permission(&self, own: &Layout) -> Result<u64, String> {
        match &self.control {
            Control::Known {
                revision, layout, ..
            } if *revision > 0 => {
                let is_active = layout.as_ref() == Some(own);
                return is_active
                    .then_some(*revision)
                    .ok_or_else(|| NOT_ACTIVE.into());
            }
            Control::Unknown if self.newest_revision() > 0 => return Err(CONTROL_SILENT.into()),
            Control::Off | Control::Unknown | Control::Known { .. } => {}
        }
        let facts = self.answers().map(|(host, it)| (host, it.host.as_ref()));
        let differs = |it: &HostFacts| it.layout.as_ref().is_some_and(|other| other != own);
        if let Some((host, _)) = facts.clone().find(|(_, it)| it.is_some_and(differs)) {
            return Err(other_file(host));
        }
        // A majority of hosts starting for the first time indicates a new cluster.
        let new = facts
            .clone()
            .filter(|(_, it)| it.is_some_and(|it| it.is_new));
        let are_new = self.facts.is_new && new.count() == facts.clone().count();
        let is_new_cluster = are_new && 2 * (facts.count() + 1) > self.peers.len() + 1;
        let silent = self.peers.iter().filter(|peer| peer.survey.is_none());
        let silent = names(silent.map(|peer| &peer.host));
        if silent.is_empty() || is_new_cluster {
            return Ok(0);
        }
        Err(format!(
            "there is no response from {silent}, which may have its state"
        ))
    }

    /// Starts or deletes a prepared replica, which has no state and has cast no vote.
    fn start(&self) -> Decision {
        if self.replicas().any(|(_, it)| self.is_own_group(it)) {
            // That founder has seen all founders prepared.
            return Decision::Start;
        }
        let founders = match self.founders(&self.own.hosts) {
            Ok(founders) => founders,
            Err(reason) => return Decision::Wait(reason),
        };
        let is_same = |it: &ReplicaReport| it.birth.is_some() && it.hosts == self.own.hosts;
        let agrees = |it: &ReplicaReport| is_same(it) && it.founding() == self.own.founding();
        let is_overruled = founders.iter().any(|(host, it)| {
            let is_first = self.own.hosts.first().is_some_and(|it| it == host.as_str());
            is_first && is_same(&it.replica) && !agrees(&it.replica)
        });
        let is_placed_so = self
            .placement()
            .is_some_and(|it| it.hosts == self.own.hosts);
        if !is_placed_so || is_overruled || self.replicas().next().is_some() {
            return Decision::Delete("its founding was abandoned");
        }
        if let Some(Err(reason)) = self.placement().map(|layout| self.permission(layout)) {
            return Decision::Wait(reason);
        }
        let late = founders.iter().filter(|(_, it)| !agrees(&it.replica));
        match names(late.map(|(host, _)| *host)) {
            late if late.is_empty() => Decision::Start,
            late => Decision::Wait(format!("waiting for {late} to agree to found it")),
        }
    }
}

const CONTROL_SILENT: &str = "the control service has not confirmed this host's cluster file";
const NOT_ACTIVE: &str =
    "the active revision and this host's cluster file configure it differently";

fn other_file(host: &HostName) -> String {
    format!("the cluster file of {host} configures it differently")
}

fn names<'a>(hosts: impl Iterator<Item = &'a HostName>) -> String {
    hosts.map(HostName::as_str).collect::<Vec<_>>().join(", ")
}
