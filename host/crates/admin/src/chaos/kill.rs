//! `POST /v1/chaos/hosts/NAME/kill`: simulates a host crash. The process supervisor restarts the
//! host.

use super::fan_out::name;
use crate::{Admin, AdminError, MessageResponse, client};
use bookshop_os::clock::{Clock, sleep};
use bookshop_os::{process, task};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

/// Grace period for sending the response before the process dies.
const ANSWER: Duration = Duration::from_millis(50);
/// Timeout for a peer to acknowledge the kill request.
const WITHIN: Duration = Duration::from_secs(2);

/// Kills the named host, forwarding the request if it is a peer.
///
/// # Errors
/// - [`AdminError::NotFound`]: the host is unknown.
/// - [`AdminError::Refused`]: chaos is not enabled, or the host does not respond.
pub(crate) async fn host(admin: &Admin, host: &str) -> Result<Value, AdminError> {
    admin.chaos.check_enabled()?;
    let place = admin.config.host_index(host);
    let place = place.map_err(|error| AdminError::NotFound(error.to_string()))?;
    if host == admin.host.as_str() {
        admin
            .log
            .warn(None, "killed by an operator to simulate a crash");
        let clock = Arc::clone(&admin.os.clock);
        task::spawn(async move { end(clock.as_ref()).await }).release();
        return Ok(MessageResponse::json(format!(
            "killing {host} without a graceful shutdown"
        )));
    }
    let path = format!("/v1/chaos/hosts/{host}/kill");
    let asked = admin.place(&admin.config.hosts[place]);
    match client::request(&admin.os, asked, &path, Some(&json!({})), WITHIN).await {
        Ok((status, value)) if status.is_success() => Ok(value),
        Ok((_, value)) => Err(AdminError::Refused(client::reason(&value))),
        Err(error) => Err(AdminError::Refused(format!(
            "{}: {error}",
            name(admin, place)
        ))),
    }
}

async fn end(clock: &dyn Clock) {
    sleep(clock, ANSWER).await;
    process::kill();
}
