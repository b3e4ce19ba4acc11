//! `POST /v1/hosts/NAME/restart`: restarts a host in place. Any host accepts the request and
//! forwards it.

use crate::{Admin, AdminError, MessageResponse, client};
use serde_json::{Value, json};
use std::time::Duration;

/// Timeout for a peer to acknowledge the request.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);

/// Requests that host `name` drain and restart in place. Returns before the restart happens.
///
/// # Errors
/// - [`AdminError::NotFound`]: the host is unknown.
/// - [`AdminError::Refused`]: the host does not respond or cannot restart in place.
pub(crate) async fn host(admin: &Admin, name: &str) -> Result<Value, AdminError> {
    let Some(host) = admin.config.host(name) else {
        let known: Vec<&str> = admin
            .config
            .hosts
            .iter()
            .map(|host| host.name.as_str())
            .collect();
        let known = known.join(", ");
        return Err(AdminError::NotFound(format!(
            "unknown host {name}; hosts of this cluster: {known}"
        )));
    };
    if host.name == admin.host {
        admin
            .restart
            .ask()
            .map_err(|error| AdminError::Refused(error.to_string()))?;
        let message = format!("host {name} is draining and will restart in place");
        return Ok(MessageResponse::json(message));
    }
    let path = format!("/v1/hosts/{name}/restart");
    match client::request(
        &admin.os,
        admin.place(host),
        &path,
        Some(&json!({})),
        PEER_TIMEOUT,
    )
    .await
    {
        Ok((status, answer)) if status.is_success() => Ok(answer),
        Ok((_, answer)) => Err(AdminError::Refused(client::reason(&answer))),
        Err(error) => Err(AdminError::Refused(error.to_string())),
    }
}
