//! The groups of replicated services, over all hosts: `groups` of the status, `GET /v1/groups/SERVICE`, `POST /v1/groups/SERVICE/transfer`. [`changes`] has
//! what changes their members, [`snapshots`] what becomes of their states.

use crate::admin::{Admin, AdminError, client, status};
use crate::config::{GroupName, HostName, ServiceConfig};
use crate::services::Slot;
use crate::services::group::fetching::Fetching;
use crate::services::group::{GroupHandle, GroupStatus};
use crate::services::group::{MemberPart, Membership};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

pub mod changes;
mod copies;
mod slices;

pub use slices::{Slices, unsettled};
pub mod snapshots;

/// How long another host may take to say who the members are.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a leader may take to hand over: several elections.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(10);

/// The replica of a service on one host, as that host shows it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ReplicaPart {
    pub(super) service: String,
    host: String,
    pub(super) role: String,
    pub(super) term: u64,
    pub(super) leader: Option<String>,
    #[serde(flatten)]
    pub(super) status: GroupStatus,
}

impl ReplicaPart {
    /// Whether the disk has no room for what it is to keep.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        self.status.is_disk_full
    }
}

/// A group as the status shows it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct GroupPart {
    /// The service, with its partition if it is divided: `orders:3`.
    pub service: String,
    /// The partition, from 1; 0 if the service is not divided.
    pub partition: u32,
    /// The host that leads, if any replica knows it.
    pub leader: Option<String>,
    /// The newest term that any replica knows.
    pub term: u64,
    /// One for each host that the service is placed on, and for each member elsewhere.
    pub replicas: Vec<Replica>,
    /// Hosts that were removed by an operator, and stay away until they are added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept_out: Vec<String>,
    /// Replicas that have the state and a vote.
    #[serde(default)]
    pub copies: usize,
    /// How many there are to be, by the cluster file.
    #[serde(default)]
    pub copies_wanted: usize,
    /// Of a partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slices: Option<Slices>,
}

/// A replica as the status shows it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Replica {
    /// Where it is.
    pub host: String,
    /// Its number in the group; only where the members are asked for, so below.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<u64>,
    /// `voter`, `learner`, or `leaving`; none if it is no member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// The last entry that it has, as far as the leader knows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matched: Option<u64>,
    /// Entries of the leader that it has not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<u64>,
    /// Whether the leader has heard of it lately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub active: Option<bool>,
    /// How its state was found to differ from that of others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diverged: Option<String>,
    /// How far it is with getting the whole state from another replica, if it has to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fetching: Option<Fetching>,
    /// `leader`, `follower`, `candidate`, `learner`, `removed`, or `unreachable` if its host does not answer or has not recovered it yet.
    pub role: String,
    /// Entries that it has ever applied.
    pub applied: Option<u64>,
    /// Hash of all that it keeps, as of `state_hash_at`: replicas that agree have the same.
    pub state_hash: Option<String>,
    /// The position that `state_hash` is of.
    pub state_hash_at: Option<u64>,
    /// What the service stores, in bytes.
    pub data_bytes: Option<u64>,
    /// What the answers to idempotency keys take.
    pub session_bytes: Option<u64>,
    /// Timers that are set.
    pub timers: Option<u64>,
    /// Messages on their way.
    pub messages: Option<u64>,
    /// Which of its host's `state` threads runs its commands, from 0: groups on the same one wait for each other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<usize>,
}

impl GroupPart {
    /// The last entry that any replica has.
    #[must_use]
    pub fn newest(&self) -> u64 {
        let applied = self.replicas.iter().filter_map(|replica| replica.applied);
        applied.max().unwrap_or(0)
    }

    /// The replica on a host.
    #[must_use]
    pub fn replica(&self, host: &str) -> Option<&Replica> {
        self.replicas.iter().find(|replica| replica.host == host)
    }
}

/// The replicas of a service on this host.
#[must_use]
pub fn own(slot: &Slot, host: &HostName) -> Vec<ReplicaPart> {
    let groups = slot.service.config.groups().zip(&slot.groups);
    let part = |(name, group): (GroupName, &GroupHandle)| {
        let status = group.status()?;
        let standing = group.standing().borrow().clone();
        Some(ReplicaPart {
            service: name.to_string(),
            host: host.to_string(),
            role: standing.role.to_string(),
            term: standing.term,
            leader: standing.leader.map(|leader| leader.to_string()),
            status,
        })
    };
    groups.filter_map(part).collect()
}

/// The groups of all services, of what their hosts say.
#[must_use]
pub fn all<'a>(
    services: &[ServiceConfig],
    said: impl Iterator<Item = &'a ReplicaPart> + Clone,
) -> Vec<GroupPart> {
    let groups = services.iter().flat_map(|service| {
        let names = service.groups();
        names.map(move |name| (service, name))
    });
    groups
        .map(|(service, name)| {
            let text = name.to_string();
            let of_group = said.clone().filter(|part| part.service == text);
            group(service, &name, of_group)
        })
        .collect()
}

fn group<'a>(
    service: &ServiceConfig,
    name: &GroupName,
    said: impl Iterator<Item = &'a ReplicaPart> + Clone,
) -> GroupPart {
    let term = said.clone().map(|part| part.term).max().unwrap_or(0);
    // Who lags behind may name the leader of an older term.
    let leader = said
        .clone()
        .filter(|part| part.term == term)
        .find_map(|part| part.leader.clone());
    let replica = |host: &HostName| {
        let part = said.clone().find(|part| part.host == host.as_str());
        let hash = part.and_then(|part| part.status.state_hash.clone());
        let of = |number: fn(&GroupStatus) -> u64| part.map(|part| number(&part.status));
        Replica {
            host: host.to_string(),
            id: None,
            member: None,
            matched: None,
            lag: None,
            active: None,
            diverged: part.and_then(|part| part.status.diverged.clone()),
            fetching: part.and_then(|part| part.status.fetching.clone()),
            role: part.map_or_else(|| "unreachable".to_owned(), |part| part.role.clone()),
            applied: of(|status| status.position),
            state_hash_at: hash.as_ref().map(|(index, _)| *index),
            state_hash: hash.map(|(_, hash)| hash),
            data_bytes: of(|status| status.data_bytes),
            session_bytes: of(|status| status.session_bytes),
            timers: of(|status| status.timers),
            messages: of(|status| status.messages),
            thread: part.and_then(|part| part.status.thread),
        }
    };
    let mut group = GroupPart {
        service: name.to_string(),
        partition: name.partition.map_or(0, |partition| partition + 1),
        leader,
        term,
        replicas: service.hosts.iter().map(replica).collect(),
        kept_out: Vec::new(),
        copies: 0,
        copies_wanted: 0,
        slices: Slices::of(service, name, said.map(|part| &part.status)),
    };
    group.count_copies(service.hosts.len());
    group
}

impl GroupPart {
    /// Takes in who the members are.
    fn join(&mut self, membership: Membership) {
        // A host that gets a new replica has two until that one has caught up. What it says of itself is of the newer one.
        for part in membership.members.into_iter().rev() {
            let MemberPart {
                id,
                host,
                kind,
                matched,
                lag,
                active,
                is_fetching: _,
            } = part;
            let known = self.replicas.iter_mut().rev();
            let mut free = known.filter(|replica| replica.host == host && replica.id.is_none());
            if let Some(replica) = free.next() {
                replica.id = Some(id);
                replica.member = Some(kind);
                (replica.matched, replica.lag, replica.active) = (matched, lag, active);
            } else {
                let role = if kind == "learner" {
                    "learner"
                } else {
                    "unreachable"
                };
                self.replicas.push(Replica {
                    host,
                    id: Some(id),
                    member: Some(kind),
                    matched,
                    lag,
                    active,
                    diverged: None,
                    fetching: None,
                    role: role.into(),
                    applied: None,
                    state_hash: None,
                    state_hash_at: None,
                    data_bytes: None,
                    session_bytes: None,
                    timers: None,
                    messages: None,
                    thread: None,
                });
            }
        }
        self.kept_out = membership.kept_out;
    }
}

/// Where to hand the lead over to.
#[derive(Debug, Default, Deserialize)]
pub struct Transfer {
    /// The host; none for the one that is furthest.
    #[serde(default)]
    to: Option<String>,
}

/// The group of a service, as all of its hosts show it.
///
/// # Errors
/// [`AdminError::NotFound`]: no such service, or it is not replicated.
pub async fn members(admin: &Admin, service: &str) -> Result<GroupPart, AdminError> {
    let (config, name) = replicated(admin, service)?;
    let parts = status::parts(admin).await;
    let said = parts.iter().flat_map(status::HostPart::groups);
    let said = said.filter(|part| part.service == service);
    let mut part = group(config, &name, said);
    let membership = match part.leader.clone() {
        Some(leader) if leader != admin.host.as_str() => {
            let path = format!("/v1/groups/{service}/members?scope=host");
            let asked = ask(admin, &leader, &path, None, MEMBERS_TIMEOUT).await;
            asked
                .ok()
                .and_then(|value| serde_json::from_value(value).ok())
        }
        Some(_) | None => match group_here(admin, service) {
            Ok(group) => group.members().await,
            Err(_) => None,
        },
    };
    if let Some(membership) = membership {
        part.join(membership);
    }
    Ok(part)
}

/// Who the members are, as this host's replica knows it.
///
/// # Errors
/// [`AdminError::Refused`]: it has none that takes part.
pub async fn members_own(admin: &Admin, service: &str) -> Result<Value, AdminError> {
    replicated(admin, service)?;
    let members = group_here(admin, service)?.members().await;
    let members = members.ok_or_else(|| AdminError::Refused(no_replica(admin, service)))?;
    Ok(json!(members))
}

/// Asks another host's admin interface.
async fn ask(
    admin: &Admin,
    host: &str,
    path: &str,
    body: Option<&Value>,
    within: Duration,
) -> Result<Value, AdminError> {
    let refused = |reason: String| AdminError::Refused(reason);
    let place = admin.config.host_index(host);
    let place = place.map_err(|error| refused(error.to_string()))?;
    let place = admin.place(&admin.config.hosts[place]);
    match client::request(&admin.os, place, path, body, within).await {
        Ok((status, value)) if status.is_success() => Ok(value),
        Ok((_, value)) => Err(refused(client::reason(&value))),
        Err(error) => Err(refused(format!("host {host}: {error}"))),
    }
}

fn group_here<'a>(admin: &'a Admin, service: &str) -> Result<&'a GroupHandle, AdminError> {
    let (config, name) = replicated(admin, service)?;
    let slot = admin.services.find(config.name.as_str());
    let group = slot.and_then(|slot| slot.group(name.place()));
    group.ok_or_else(|| AdminError::Refused(no_replica(admin, service)))
}

fn no_replica(admin: &Admin, service: &str) -> String {
    format!("{} has no replica of {service}", admin.host)
}

/// The host that leads, if it is known.
fn leader_of(group: &GroupPart) -> Result<String, AdminError> {
    let nobody = || {
        AdminError::Refused(format!(
            "{} has no leader now: a majority of its replicas has to be there",
            group.service
        ))
    };
    group.leader.clone().ok_or_else(nobody)
}

/// Has the leader of a service hand over the lead, wherever it is.
///
/// # Errors
/// [`AdminError::NotFound`]: no such service or host. [`AdminError::Refused`]: why it was not handed over.
pub async fn transfer(
    admin: &Admin,
    service: &str,
    transfer: Transfer,
) -> Result<Value, AdminError> {
    let group = members(admin, service).await?;
    let leader = leader_of(&group)?;
    let to = successor(&group, &leader, transfer.to)?;
    if to == leader {
        admin.services.chosen.record(service, group.term);
        // No refusal: the caller cannot know who was elected, and goes on to the next partition.
        return Ok(json!({ "message": format!("{to} leads {service} already") }));
    }
    if leader == admin.host.as_str() {
        return hand_over(admin, service, &to).await;
    }
    let path = format!("/v1/groups/{service}/transfer?scope=host");
    let body = json!({ "to": to });
    ask(admin, &leader, &path, Some(&body), TRANSFER_TIMEOUT).await
}

/// Hands over the lead that this host has.
///
/// # Errors
/// As [`transfer`].
pub async fn transfer_own(
    admin: &Admin,
    service: &str,
    transfer: Transfer,
) -> Result<Value, AdminError> {
    replicated(admin, service)?;
    let to = transfer
        .to
        .ok_or_else(|| AdminError::Invalid("say to which host".into()))?;
    hand_over(admin, service, &to).await
}

async fn hand_over(admin: &Admin, service: &str, to: &str) -> Result<Value, AdminError> {
    let group = group_here(admin, service)?;
    let to: HostName = to
        .parse()
        .map_err(|error: crate::config::InvalidValue| AdminError::Invalid(error.to_string()))?;
    let handing = group.transfer(to.clone());
    let handed = crate::os::clock::timeout(admin.os.clock.as_ref(), TRANSFER_TIMEOUT, handing);
    let handed = handed.await.unwrap_or_else(|_elapsed| {
        Err(format!(
            "{to} did not take over within {} s",
            TRANSFER_TIMEOUT.as_secs()
        ))
    });
    handed.map_err(|reason| {
        AdminError::Refused(format!("{service} is not handed over to {to}: {reason}"))
    })?;
    let term = group.standing().borrow().term;
    admin.services.chosen.record(service, term);
    Ok(json!({ "message": format!("{to} leads {service}") }))
}

/// The host that is to lead: the one that is asked for, or the one that has the least to catch up with.
fn successor(group: &GroupPart, leader: &str, asked: Option<String>) -> Result<String, AdminError> {
    if let Some(to) = asked {
        if group.replica(&to).is_none() {
            let hosts: Vec<&str> = group.replicas.iter().map(|it| it.host.as_str()).collect();
            return Err(AdminError::NotFound(format!(
                "{} has no replica on {to}; it has some on {}",
                group.service,
                hosts.join(", ")
            )));
        }
        return Ok(to);
    }
    let others = group.replicas.iter().filter(|it| it.host != leader);
    let best = others.filter(|it| it.role == "follower").max_by(|a, b| {
        // Of several the first in the configuration.
        a.applied.cmp(&b.applied).then(std::cmp::Ordering::Greater)
    });
    best.map(|best| best.host.clone()).ok_or_else(|| {
        AdminError::Refused(format!(
            "{} has no other replica that could lead",
            group.service
        ))
    })
}

/// The service of a group, and which of its groups that is.
fn replicated<'a>(
    admin: &'a Admin,
    group: &str,
) -> Result<(&'a ServiceConfig, GroupName), AdminError> {
    let unknown = || AdminError::NotFound(format!("there is no service {group}"));
    let name: GroupName = group.parse().map_err(|_| unknown())?;
    let service = admin.config.service(name.service.as_str());
    let service = service.ok_or_else(unknown)?;
    let Some(first) = service.groups().next() else {
        return Err(AdminError::NotFound(format!(
            "{group} is not replicated, so it has no group"
        )));
    };
    if !service.groups().any(|it| it == name) {
        return Err(AdminError::NotFound(format!(
            "{} has {} partitions; name one of them, from {first} on",
            name.service,
            service.groups().count()
        )));
    }
    Ok((service, name))
}

#[cfg(test)]
mod tests;
