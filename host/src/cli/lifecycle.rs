//! `bookshop-host stop`, `start`, `stop-host`, `start-host` and `restart-host`.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_admin::MessageResponse;
use bookshop_config::{HostName, ServiceName};
use bookshop_os::Os;
use clap::Args;
use serde_json::json;
use std::time::Duration;

/// Request timeout: the maximum `cluster.drain-timeout` of one hour, plus a margin for the
/// response.
pub(crate) const DRAIN_WAIT: Duration = Duration::from_secs(3660);

#[derive(Debug, Args)]
pub(super) struct Service {
    /// The service
    #[arg(value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    name: ServiceName,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct Host {
    /// The host
    #[arg(value_name = "NAME", value_parser = str::parse::<HostName>)]
    name: HostName,
    #[command(flatten)]
    admin: Admin,
}

impl Service {
    /// Drains and stops the service.
    ///
    /// # Errors
    /// The host does not respond, or refuses.
    pub(super) async fn stop(self, os: &Os) -> Result<(), Failure> {
        post(&self.admin, &format!("/v1/services/{}/stop", self.name), os).await
    }

    /// Loads the service again.
    ///
    /// # Errors
    /// The host does not respond, or refuses.
    pub(super) async fn start(self, os: &Os) -> Result<(), Failure> {
        post(
            &self.admin,
            &format!("/v1/services/{}/start", self.name),
            os,
        )
        .await
    }
}

impl Host {
    /// Drains and stops the host.
    ///
    /// # Errors
    /// The contacted host does not respond, or refuses.
    pub(super) async fn stop(self, os: &Os) -> Result<(), Failure> {
        post(&self.admin, &format!("/v1/hosts/{}/stop", self.name), os).await
    }

    /// Starts the host.
    ///
    /// # Errors
    /// The contacted host does not respond, or refuses.
    pub(super) async fn start(self, os: &Os) -> Result<(), Failure> {
        post(&self.admin, &format!("/v1/hosts/{}/start", self.name), os).await
    }

    /// Drains the host and restarts it in place.
    ///
    /// # Errors
    /// The contacted host does not respond, or refuses.
    pub(super) async fn restart(self, os: &Os) -> Result<(), Failure> {
        post(&self.admin, &format!("/v1/hosts/{}/restart", self.name), os).await
    }
}

async fn post(admin: &Admin, path: &str, os: &Os) -> Result<(), Failure> {
    let done: MessageResponse = admin.post(os, path, &json!({}), DRAIN_WAIT).await?;
    Ok(output::line(&done.message)?)
}
