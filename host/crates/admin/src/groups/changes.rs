//! `POST /v1/groups/SERVICE/add` and `…/remove`: membership changes. Any host accepts them and
//! forwards them to the leader.

use super::{Transfer, ask, group_here, leader_of, members, replicated, transfer};
use crate::{Admin, AdminError};
use bookshop_config::HostName;
use bookshop_os::clock::sleep;
use bookshop_replica::member::Change;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

/// Timeout for a change: the group's own retry period plus transit time.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(12);
/// Polling interval and attempt limit while waiting for a leader to step down before its removal.
const LOOK: Duration = Duration::from_millis(50);
const LOOKS_MAX: u32 = 100;

/// A membership operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MembershipOperation {
    /// Add a replica on a host.
    Add,
    /// Remove a host's replica.
    Remove,
}

/// The host to add or remove.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Target {
    host: HostName,
}

/// Changes a service's membership through its leader.
///
/// # Errors
/// - [`AdminError::NotFound`]: the service is unknown.
/// - [`AdminError::Refused`]: the change failed.
pub(crate) async fn anywhere(
    admin: &Admin,
    service: &str,
    verb: MembershipOperation,
    target: Target,
) -> Result<Value, AdminError> {
    let mut group = members(admin, service).await?;
    let mut leader = leader_of(&group)?;
    let (name, host) = match verb {
        MembershipOperation::Add => ("add", &target.host),
        MembershipOperation::Remove => ("remove", &target.host),
    };
    let others = group.replicas.iter().filter(|it| it.host != leader);
    let has_others = others
        .into_iter()
        .any(|it| it.member.as_deref() == Some("voter"));
    if verb == MembershipOperation::Remove && leader == host.as_str() && has_others {
        // Transfer leadership first, because removing the leader would force an election.
        transfer(admin, service, Transfer::default()).await?;
        let mut looks = 0;
        while leader == host.as_str() {
            if looks >= LOOKS_MAX {
                return Err(AdminError::Refused(format!("{host} still leads {service}")));
            }
            looks += 1;
            sleep(admin.os.clock.as_ref(), LOOK).await;
            group = members(admin, service).await?;
            leader = group.leader.clone().unwrap_or(leader);
        }
    }
    if leader == admin.host.as_str() {
        return here(admin, service, verb, target).await;
    }
    let path = format!("/v1/groups/{service}/{name}?scope=host");
    ask(admin, &leader, &path, Some(&json!(target)), CHANGE_TIMEOUT).await
}

/// Changes the membership of a group that this host leads.
///
/// # Errors
/// See [`anywhere`].
pub(crate) async fn here(
    admin: &Admin,
    service: &str,
    verb: MembershipOperation,
    target: Target,
) -> Result<Value, AdminError> {
    replicated(admin, service)?;
    let host = target.host;
    let group = group_here(admin, service)?;
    let (change, done) = match verb {
        MembershipOperation::Add => (
            Change::Add(host.clone()),
            format!(
                "adding a new replica of {service} on {host}; it becomes a voter once it has caught up"
            ),
        ),
        MembershipOperation::Remove => (
            Change::KeepOut(host.clone()),
            format!(
                "removed the replica of {service} on {host}; the host stays out of the group until `bookshop-host group add {service} {host}`, and its data remains on disk"
            ),
        ),
    };
    let changed = group.change(change).await;
    changed.map_err(|reason| {
        AdminError::Refused(format!(
            "cannot change the membership of {service}: {reason}"
        ))
    })?;
    Ok(json!({ "message": done, "service": service, "host": host.to_string() }))
}
