//! Cluster-wide view of replica groups: `groups` in the status, `GET /v1/groups/SERVICE` and
//! `POST /v1/groups/SERVICE/transfer`. [`changes`] handles membership changes, and [`snapshots`]
//! handles checkpoints and backups.

use crate::{Admin, AdminError, MessageResponse, client, status};
use bookshop_config::{GroupName, HostName, ServiceConfig};
use bookshop_services::Slot;
use bookshop_services::group::fetch_progress::FetchProgress;
use bookshop_services::group::{GroupHandle, GroupStatus};
use bookshop_services::group::{MemberStatus, Membership};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

pub(crate) mod changes;
mod copies;
mod slices;

pub use slices::{Slices, unsettled};
pub mod snapshots;

/// Timeout for fetching the membership from a peer.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for a leadership transfer, long enough for several elections.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(10);

/// A replica's status as reported by its own host.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ReplicaStatus {
    pub(super) service: String,
    host: String,
    pub(super) role: String,
    pub(super) term: u64,
    pub(super) leader: Option<String>,
    #[serde(flatten)]
    pub(super) status: GroupStatus,
}

impl ReplicaStatus {
    /// Returns whether the replica's disk is full.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        self.status.is_disk_full
    }
}

/// A group's entry in the status.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct GroupSummary {
    /// The service name, including the partition if it is partitioned: `orders:3`.
    pub service: String,
    /// Partition number, starting at 1. 0 if the service is not partitioned.
    pub partition: u32,
    /// The leader's host, if any replica knows it.
    pub leader: Option<String>,
    /// The latest term known to any replica.
    pub term: u64,
    /// One entry for each host that the service is placed on and for each member on another host.
    pub replicas: Vec<Replica>,
    /// Hosts that an operator removed. They stay out until they are added again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept_out: Vec<String>,
    /// Number of voting replicas that have the state.
    #[serde(default)]
    pub copies: usize,
    /// Number of replicas required by the cluster file.
    #[serde(default)]
    pub copies_wanted: usize,
    /// Slice counts, if the group is a partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slices: Option<Slices>,
}

/// A replica's entry in the status.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Replica {
    /// The replica's host.
    pub host: String,
    /// Replica ID within the group. This and the next four fields are set only when the membership
    /// is requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<u64>,
    /// `voter`, `learner` or `leaving`. `None` if the replica is not a member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// The replica's last log index, as known to the leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matched: Option<u64>,
    /// Number of entries by which the replica trails the leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<u64>,
    /// Whether the leader has recently received a message from the replica.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub active: Option<bool>,
    /// Description of a detected divergence from the other replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diverged: Option<String>,
    /// Progress of a full state transfer from another replica, if one is needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fetching: Option<FetchProgress>,
    /// `leader`, `follower`, `candidate`, `learner` or `removed`. `unreachable` if the host does
    /// not respond or has not recovered the replica yet.
    pub role: String,
    /// Total number of applied entries.
    pub applied: Option<u64>,
    /// Hash of the whole state at `state_hash_at`. Consistent replicas have the same hash.
    pub state_hash: Option<String>,
    /// The log position at which `state_hash` was computed.
    pub state_hash_at: Option<u64>,
    /// Size of the service's data in bytes.
    pub data_bytes: Option<u64>,
    /// Size of the results stored for idempotency keys.
    pub session_bytes: Option<u64>,
    /// Number of pending timers.
    pub timers: Option<u64>,
    /// Number of pending outbox messages.
    pub messages: Option<u64>,
    /// Zero-based index of the `state` thread that runs the replica's commands. Groups on the same
    /// thread block each other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<usize>,
}

impl GroupSummary {
    /// Returns the highest applied position of any replica.
    #[must_use]
    pub fn newest(&self) -> u64 {
        let applied = self.replicas.iter().filter_map(|replica| replica.applied);
        applied.max().unwrap_or(0)
    }

    /// Returns the replica on `host`.
    #[must_use]
    pub fn replica(&self, host: &str) -> Option<&Replica> {
        self.replicas.iter().find(|replica| replica.host == host)
    }
}

/// Returns the service's replicas on this host.
#[must_use]
pub fn own(slot: &Slot, host: &HostName) -> Vec<ReplicaStatus> {
    let groups = slot.service.config.groups().zip(&slot.groups);
    let part = |(name, group): (GroupName, &GroupHandle)| {
        let status = group.status()?;
        let standing = group.standing().borrow().clone();
        Some(ReplicaStatus {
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

/// Builds the groups of all services from the hosts' reports.
#[must_use]
pub fn all<'a>(
    services: &[ServiceConfig],
    said: impl Iterator<Item = &'a ReplicaStatus> + Clone,
) -> Vec<GroupSummary> {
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
    said: impl Iterator<Item = &'a ReplicaStatus> + Clone,
) -> GroupSummary {
    let term = said.clone().map(|part| part.term).max().unwrap_or(0);
    // A lagging replica may report the leader of an older term.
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
    let mut group = GroupSummary {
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

impl GroupSummary {
    /// Merges the membership into the replica list.
    fn join(&mut self, membership: Membership) {
        // A host with a replacement replica has two members until the new one catches up. The
        // host's own report describes the newer one.
        for part in membership.members.into_iter().rev() {
            let MemberStatus {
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

/// Target of a leadership transfer.
#[derive(Debug, Default, Deserialize)]
pub struct Transfer {
    /// The target host. `None` selects the most up-to-date follower.
    #[serde(default)]
    to: Option<String>,
}

/// Returns a service's group, merged from the reports of all hosts.
///
/// # Errors
/// [`AdminError::NotFound`]: the service is unknown or not replicated.
pub async fn members(admin: &Admin, service: &str) -> Result<GroupSummary, AdminError> {
    let (config, name) = replicated(admin, service)?;
    let parts = status::parts(admin).await;
    let said = parts.iter().flat_map(status::HostStatusReport::groups);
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

/// Returns the membership as known to this host's replica.
///
/// # Errors
/// [`AdminError::Refused`]: this host has no participating replica.
pub(crate) async fn members_own(admin: &Admin, service: &str) -> Result<Value, AdminError> {
    replicated(admin, service)?;
    let members = group_here(admin, service)?.members().await;
    let members = members.ok_or_else(|| AdminError::Refused(no_replica(admin, service)))?;
    Ok(json!(members))
}

/// Sends a request to a peer's admin interface.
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

/// Returns the leader's host, or an error if no leader is known.
fn leader_of(group: &GroupSummary) -> Result<String, AdminError> {
    let nobody = || {
        AdminError::Refused(format!(
            "{} currently has no leader: a majority of its replicas must be up",
            group.service
        ))
    };
    group.leader.clone().ok_or_else(nobody)
}

/// Transfers a service's leadership, forwarding the request to the leader's host.
///
/// # Errors
/// - [`AdminError::NotFound`]: the service or host is unknown.
/// - [`AdminError::Refused`]: the transfer failed.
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
        // Not an error: the caller cannot know who was elected and must continue with the next
        // partition.
        return Ok(MessageResponse::json(format!(
            "{to} already leads {service}"
        )));
    }
    if leader == admin.host.as_str() {
        return hand_over(admin, service, &to).await;
    }
    let path = format!("/v1/groups/{service}/transfer?scope=host");
    let body = json!({ "to": to });
    ask(admin, &leader, &path, Some(&body), TRANSFER_TIMEOUT).await
}

/// Transfers leadership away from this host.
///
/// # Errors
/// See [`transfer`].
pub(crate) async fn transfer_own(
    admin: &Admin,
    service: &str,
    transfer: Transfer,
) -> Result<Value, AdminError> {
    replicated(admin, service)?;
    let to = transfer
        .to
        .ok_or_else(|| AdminError::Invalid("specify the target host".into()))?;
    hand_over(admin, service, &to).await
}

async fn hand_over(admin: &Admin, service: &str, to: &str) -> Result<Value, AdminError> {
    let group = group_here(admin, service)?;
    let to: HostName = to
        .parse()
        .map_err(|error: bookshop_config::InvalidValue| AdminError::Invalid(error.to_string()))?;
    let handing = group.transfer(to.clone());
    let handed = bookshop_os::clock::timeout(admin.os.clock.as_ref(), TRANSFER_TIMEOUT, handing);
    let handed = handed.await.unwrap_or_else(|_elapsed| {
        Err(format!(
            "{to} did not take over within {} s",
            TRANSFER_TIMEOUT.as_secs()
        ))
    });
    handed.map_err(|reason| {
        AdminError::Refused(format!(
            "cannot transfer leadership of {service} to {to}: {reason}"
        ))
    })?;
    let term = group.standing().borrow().term;
    admin.services.chosen.record(service, term);
    Ok(MessageResponse::json(format!("{to} leads {service}")))
}

/// Returns the next leader: the requested host, or else the most up-to-date follower.
fn successor(
    group: &GroupSummary,
    leader: &str,
    asked: Option<String>,
) -> Result<String, AdminError> {
    if let Some(to) = asked {
        if group.replica(&to).is_none() {
            let hosts: Vec<&str> = group.replicas.iter().map(|it| it.host.as_str()).collect();
            return Err(AdminError::NotFound(format!(
                "{} has no replica on {to}; its replicas are on {}",
                group.service,
                hosts.join(", ")
            )));
        }
        return Ok(to);
    }
    let others = group.replicas.iter().filter(|it| it.host != leader);
    let best = others.filter(|it| it.role == "follower").max_by(|a, b| {
        // Break ties in configuration order.
        a.applied.cmp(&b.applied).then(std::cmp::Ordering::Greater)
    });
    best.map(|best| best.host.clone()).ok_or_else(|| {
        AdminError::Refused(format!(
            "{} has no other replica that could lead",
            group.service
        ))
    })
}

/// Resolves a group name to its service and parsed name.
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
            "{} has {} partitions; specify one (the first is {first})",
            name.service,
            service.groups().count()
        )));
    }
    Ok((service, name))
}

#[cfg(test)]
mod tests;
