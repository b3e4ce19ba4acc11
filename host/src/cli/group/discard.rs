//! `bookshop-host group discard`: deletes the replica of a service on one stopped host.

use super::recover::lock;
use crate::cli::failure::Failure;
use crate::cli::output;
use crate::cli::storage::{self, Place};
use bookshop_config::builtin::CONTROL;
use bookshop_config::{GroupName, HostName};
use bookshop_control::host_revision;
use bookshop_groups::offline;
use bookshop_os::Os;
use clap::Args;
use serde_json::json;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The service, or one of its partitions as shown by `status`
    #[arg(value_name = "SERVICE", value_parser = str::parse::<GroupName>)]
    service: GroupName,
    #[command(flatten)]
    place: Place,
    /// The host whose replica to delete
    #[arg(long, value_name = "NAME", value_parser = str::parse::<HostName>)]
    host: HostName,
    /// Accept losing data that exists only on this replica
    #[arg(long)]
    accept_data_loss: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Deletes the replica.
///
/// # Errors
/// The flag is missing, the host is running, or it has no such replica.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let config = arguments.place.config(os)?;
    let (host, service) = (storage::host(&config, &arguments.host)?, &arguments.service);
    if !arguments.accept_data_loss {
        return Err(Failure::usage(format!(
            "this deletes everything that {host} stores of {service}; copy its data directory if in doubt, then pass --accept-data-loss"
        )));
    }
    let folder = config.cluster.data.join(host.as_str());
    let _lock = lock(&folder, host, os)?;
    let groups = offline::discard(&folder, host, service, os)?;
    if groups.is_empty() {
        return Err(Failure::failed(format!(
            "{host} has no replica of {service}; `bookshop-host storage check` lists its replicas"
        )));
    }
    if config.cluster.control && service.service.as_str() == CONTROL {
        // The host's revision belongs to the history that was just deleted.
        host_revision::forget(&folder, os).map_err(|error| Failure::operation(&error))?;
    }
    if arguments.json {
        return Ok(output::json(
            &json!({ "host": host.as_str(), "groups": groups }),
        )?);
    }
    Ok(output::line(&format!(
        "deleted {} on {host}",
        groups.join(", ")
    ))?)
}
