//! `POST /v1/services/NAME/stop|start`: on this host only (`?scope=host`), or on every host that
//! runs the service.

use crate::{Admin, AdminError, MessageResponse, client};
use bookshop_config::Host;
use bookshop_services::supervisor::SupervisorError;
use serde_json::{Value, json};
use std::time::Duration;

/// Time added to the drain timeout before a peer counts as unresponsive.
const PEER_MARGIN: Duration = Duration::from_secs(2);

/// A lifecycle operation on a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    /// Finish in-flight calls and accept no new ones.
    Stop,
    /// Load the service and accept calls.
    Start,
}

impl Change {
    fn verb(self) -> &'static str {
        match self {
            Self::Stop => "stop",
            Self::Start => "start",
        }
    }

    /// Describes the service's state after the change.
    pub(super) fn done(self) -> &'static str {
        match self {
            Self::Stop => "is stopped",
            Self::Start => "runs",
        }
    }
}

/// Applies the change on this host.
///
/// # Errors
/// Returns the supervisor's error.
pub(crate) async fn own(admin: &Admin, service: &str, change: Change) -> Result<Value, AdminError> {
    let changed = match change {
        Change::Stop => admin.supervisor.stop(service).await,
        Change::Start => admin.supervisor.start(service).await,
    };
    changed.map_err(supervisor_error)?;
    let message = format!("service {service} {} on {}", change.done(), admin.host);
    Ok(MessageResponse::json(message))
}

/// Applies the change on every host that the service is placed on.
///
/// # Errors
/// - [`AdminError::NotFound`]: the service is unknown.
/// - [`AdminError::Refused`]: at least one host failed. The message also lists the hosts that
///   succeeded.
pub(crate) async fn everywhere(
    admin: &Admin,
    service: &str,
    change: Change,
) -> Result<Value, AdminError> {
    let Some(config) = admin.config.service(service) else {
        return Err(supervisor_error(SupervisorError::Unknown(
            service.to_owned(),
        )));
    };
    let (mut done, mut failed) = (Vec::new(), Vec::new());
    for host in admin
        .config
        .hosts
        .iter()
        .filter(|host| config.is_placed_on(&host.name))
    {
        let changed = if host.name == admin.host {
            own(admin, service, change)
                .await
                .map(drop)
                .map_err(|error| error.to_string())
        } else {
            on_peer(admin, host, service, change).await
        };
        match changed {
            Ok(()) => done.push(host.name.to_string()),
            Err(reason) => failed.push(format!("failed on {}: {reason}", host.name)),
        }
    }
    let mut message = format!("service {service} {} on {}", change.done(), done.join(", "));
    match (done.is_empty(), failed.is_empty()) {
        (_, true) => return Ok(MessageResponse::json(message)),
        (true, false) => message = failed.join("; "),
        (false, false) => message = format!("{message}; {}", failed.join("; ")),
    }
    Err(AdminError::Refused(message))
}

/// Applies the change on a peer.
///
/// # Errors
/// Returns a description of the failure.
pub(super) async fn on_peer(
    admin: &Admin,
    host: &Host,
    service: &str,
    change: Change,
) -> Result<(), String> {
    let path = format!("/v1/services/{service}/{}?scope=host", change.verb());
    let within = admin.config.cluster.drain_timeout + PEER_MARGIN;
    match client::request(
        &admin.os,
        admin.place(host),
        &path,
        Some(&json!({})),
        within,
    )
    .await
    {
        Ok((status, _)) if status.is_success() => Ok(()),
        Ok((_, value)) => Err(client::reason(&value)),
        Err(error) => Err(error.to_string()),
    }
}

fn supervisor_error(error: SupervisorError) -> AdminError {
    match error {
        SupervisorError::Unknown(_) => AdminError::NotFound(error.to_string()),
        SupervisorError::Elsewhere(_)
        | SupervisorError::Failed { .. }
        | SupervisorError::Unread { .. }
        | SupervisorError::NotSwapped { .. }
        | SupervisorError::DrainTimeout(_)
        | SupervisorError::Stopping => AdminError::Refused(error.to_string()),
    }
}
