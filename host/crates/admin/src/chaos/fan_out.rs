//! Cluster-wide fault injection: sends each host its own links and merges the responses.
//!
//! Requests go concurrently to the hosts' admin addresses, which injected faults never affect.

use super::{
    FaultChanges, Faults, HealRequest, Injection, Link, MissingHost, Plan, TargetHost, plan,
};
use crate::client::{self, ClientError};
use crate::lifecycle::{self, Change};
use crate::{Admin, AdminError, MessageResponse};
use bookshop_os::task;
use bookshop_services::supervisor::SupervisorError;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::time::Duration;

/// Timeout for a request to a peer. The peer only accesses memory, so a longer delay means that the
/// peer or its machine is paused.
const PEER_TIMEOUT: Duration = Duration::from_secs(2);

/// The reason why a request to a peer failed.
#[derive(Debug, thiserror::Error)]
enum PeerRequestError {
    /// Nothing listens on the host's admin address, so the host has no faults either.
    #[error("it is not running")]
    Absent,
    /// The host refused the request or did not respond.
    #[error("{0}")]
    Failed(String),
}

/// A host index and an optional request body. A request with a body is a POST.
type PeerRequest = (usize, Option<Value>);

/// Returns the faults on the links of all hosts that respond.
///
/// # Errors
/// [`AdminError::Refused`]: chaos is not enabled.
pub(crate) async fn faults(admin: &Admin) -> Result<Faults, AdminError> {
    let mut all = super::faults(admin)?;
    let questions = others(admin).map(|host| (host, None)).collect();
    for (host, answer) in ask(admin, "/v1/chaos?scope=host", questions).await {
        match answer {
            Ok(Faults { links, .. }) => all.links.extend(links),
            Err(failure) => all.missing.push(MissingHost {
                host: name(admin, host).to_owned(),
                reason: failure.to_string(),
            }),
        }
    }
    // Sort in configuration order, regardless of which host handles the request.
    let place = |name: &str| admin.config.host_index(name).ok();
    all.links
        .sort_by_key(|link| (place(&link.from), place(&link.to)));
    Ok(all)
}

/// Injects faults into links of the cluster.
///
/// # Errors
/// - [`AdminError::Invalid`]: a link or the fault is invalid. Nothing was injected.
/// - [`AdminError::Refused`]: chaos is not enabled, or a host failed. The message lists the changes
///   that succeeded.
pub(crate) async fn inject(admin: &Admin, injection: &Injection) -> Result<Value, AdminError> {
    admin.chaos.check_enabled()?;
    injection.fault()?;
    let plan = plan(&admin.config, &injection.links)?;
    if plan.is_empty() {
        let example = json!({ "from": "alpha", "to": "beta" });
        return Err(AdminError::Invalid(format!(
            "no links specified; specify at least one, for example {example}"
        )));
    }
    let part = |links| Injection {
        links,
        ..injection.clone()
    };
    let (mut lines, mut failed) = (Vec::new(), Vec::new());
    let (own, others) = divided(admin, plan);
    if !own.is_empty() {
        lines.extend(super::inject(admin, &part(own))?.lines);
    }
    let questions = others
        .into_iter()
        .map(|(host, links)| (host, Some(json!(part(links)))))
        .collect();
    for (host, answer) in ask(admin, "/v1/chaos?scope=host", questions).await {
        match answer {
            Ok(FaultChanges { lines: more }) => lines.extend(more),
            Err(failure) => failed.push(format!("failed on {}: {failure}", name(admin, host))),
        }
    }
    outcome(lines, failed)
}

/// Removes all faults from links of the cluster. A host that is down has no faults and does not
/// count as a failure.
///
/// # Errors
/// See [`inject`].
pub(crate) async fn heal(admin: &Admin, healing: &HealRequest) -> Result<Value, AdminError> {
    admin.chaos.check_enabled()?;
    let (mut lines, mut failed) = (Vec::new(), Vec::new());
    let questions = match &healing.links {
        None => {
            lines.extend(super::heal(admin, healing)?.lines);
            others(admin)
                .map(|host| (host, Some(json!(healing))))
                .collect()
        }
        Some(links) => {
            let (own, others) = divided(admin, plan(&admin.config, links)?);
            let part = |links| HealRequest { links: Some(links) };
            lines.extend(super::heal(admin, &part(own))?.lines);
            others
                .into_iter()
                .map(|(host, links)| (host, Some(json!(part(links)))))
                .collect()
        }
    };
    for (host, answer) in ask(admin, "/v1/chaos/heal?scope=host", questions).await {
        match answer {
            Ok(FaultChanges { lines: more }) => lines.extend(more),
            Err(PeerRequestError::Absent) => {}
            Err(failure @ PeerRequestError::Failed(_)) => {
                failed.push(format!("failed on {}: {failure}", name(admin, host)));
            }
        }
    }
    if lines.is_empty() && failed.is_empty() {
        lines.push("no faults to heal".to_owned());
    }
    outcome(lines, failed)
}

/// Stops or starts a service on one host only.
///
/// # Errors
/// - [`AdminError::Refused`]: chaos is not enabled, or the operation failed on the host.
/// - [`AdminError::Invalid`]: the host is unknown.
/// - [`AdminError::NotFound`]: the service is unknown.
pub(crate) async fn service(
    admin: &Admin,
    service: &str,
    change: Change,
    place: &TargetHost,
) -> Result<Value, AdminError> {
    admin.chaos.check_enabled()?;
    let index = admin
        .config
        .host_index(&place.host)
        .map_err(|error| AdminError::Invalid(error.to_string()))?;
    if admin.config.service(service).is_none() {
        let unknown = SupervisorError::Unknown(service.to_owned());
        return Err(AdminError::NotFound(unknown.to_string()));
    }
    let host = &admin.config.hosts[index];
    if host.name == admin.host {
        return lifecycle::own(admin, service, change).await;
    }
    lifecycle::on_peer(admin, host, service, change)
        .await
        .map_err(|reason| AdminError::Refused(format!("failed on {}: {reason}", host.name)))?;
    let message = format!("service {service} {} on {}", change.done(), host.name);
    Ok(MessageResponse::json(message))
}

fn outcome(mut lines: Vec<String>, failed: Vec<String>) -> Result<Value, AdminError> {
    if failed.is_empty() {
        return Ok(MessageResponse::json(lines.join("\n")));
    }
    lines.extend(failed);
    Err(AdminError::Refused(lines.join("; ")))
}

/// Sends the requests concurrently and returns the responses in request order.
async fn ask<T: DeserializeOwned>(
    admin: &Admin,
    path: &'static str,
    questions: Vec<PeerRequest>,
) -> Vec<(usize, Result<T, PeerRequestError>)> {
    let asked = questions.into_iter().map(|(host, body)| {
        let (os, place) = (admin.os.clone(), admin.place(&admin.config.hosts[host]));
        let answer = task::spawn(async move {
            client::request(&os, place, path, body.as_ref(), PEER_TIMEOUT).await
        });
        (host, answer)
    });
    // Collect first so that all requests start before any is awaited.
    let asked: Vec<_> = asked.collect();
    let mut answers = Vec::new();
    for (host, answer) in asked {
        let answer = match answer.await {
            Ok(Ok((status, value))) if status.is_success() => serde_json::from_value(value)
                .map_err(|error| PeerRequestError::Failed(error.to_string())),
            Ok(Ok((status, value))) => Err(PeerRequestError::Failed(
                value["error"]["message"]
                    .as_str()
                    .map_or_else(|| format!("it responded with {status}"), ToOwned::to_owned),
            )),
            Ok(Err(ClientError::Connect { .. })) => Err(PeerRequestError::Absent),
            Ok(Err(error @ (ClientError::Timeout { .. } | ClientError::Protocol { .. }))) => {
                Err(PeerRequestError::Failed(error.to_string()))
            }
            Err(error) => Err(PeerRequestError::Failed(error.to_string())),
        };
        answers.push((host, answer));
    }
    answers
}

/// Splits a plan into this host's outgoing links and those of each other host.
fn divided(admin: &Admin, plan: Plan) -> (Vec<Link>, Vec<(usize, Vec<Link>)>) {
    let (mut own, mut others) = (Vec::new(), Vec::new());
    for (from, to) in plan {
        let link = |to| Link {
            from: name(admin, from).to_owned(),
            to: name(admin, to).to_owned(),
        };
        let links: Vec<Link> = to.into_iter().map(link).collect();
        if admin.config.hosts[from].name == admin.host {
            own = links;
        } else {
            others.push((from, links));
        }
    }
    (own, others)
}

fn others(admin: &Admin) -> impl Iterator<Item = usize> {
    let hosts = admin.config.hosts.iter().enumerate();
    hosts
        .filter(|(_, host)| host.name != admin.host)
        .map(|(index, _)| index)
}

pub(super) fn name(admin: &Admin, host: usize) -> &str {
    admin.config.hosts[host].name.as_str()
}
