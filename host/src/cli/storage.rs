//! `bookshop-host storage`: read-only inspection of a stopped host's on-disk data.

use crate::cli::check;
use crate::cli::failure::Failure;
use bookshop_config::{Config, HostName};
use bookshop_os::Os;
use clap::{Args, Subcommand};
use data_directory::DataDirectory;
use std::path::PathBuf;

mod audit;
mod data_directory;
mod display;
mod dump;

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Read all data of the hosts, verify every checksum, and report the contents and any problems
    #[command(
        after_help = "Stop the hosts first (`bookshop-host stop-host NAME`). Nothing is changed.\nThe exit code is 0 if there are no problems, and 1 if data is corrupt or missing.\n\nExamples:\n  bookshop-host storage check config/cluster.toml\n  bookshop-host storage check config/cluster.toml --host beta --json"
    )]
    Check(audit::Arguments),
    /// Print the service data on a host: keys and values, timers, messages, sessions
    #[command(
        after_help = "Stop the host first (`bookshop-host stop-host NAME`). Nothing is changed.\nText is printed as text, and other bytes in hexadecimal with a 0x prefix.\n\nExamples:\n  bookshop-host storage dump config/cluster.toml --host beta --service order-queue\n  bookshop-host storage dump config/cluster.toml --host beta --entries --limit 20 --json"
    )]
    Dump(dump::Arguments),
}

/// Selects the data directory.
#[derive(Debug, Args)]
pub(in crate::cli) struct Place {
    /// The cluster file
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Use this data directory instead of the one in the cluster file, as with `run`
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
}

impl Place {
    /// Reads the cluster file.
    ///
    /// # Errors
    /// The file is invalid.
    pub(super) fn config(&self, os: &Os) -> Result<Config, Failure> {
        let mut config = check::read(&self.file, os)?;
        if let Some(data) = &self.data {
            config.keep_in(data);
        }
        Ok(config)
    }
}

/// Runs a `storage` subcommand.
///
/// # Errors
/// The cluster file is invalid, a host is running, or its data is unreadable or corrupt.
pub(super) fn run(command: &Command, os: &Os) -> Result<(), Failure> {
    match command {
        Command::Check(arguments) => audit::run(arguments, os),
        Command::Dump(arguments) => dump::run(arguments, os),
    }
}

/// Locks a host's data directory. Returns `None` if the host has no data.
pub(in crate::cli) fn data_directory(
    config: &Config,
    host: &HostName,
    os: &Os,
) -> Result<Option<DataDirectory>, Failure> {
    DataDirectory::lock(&config.cluster.data.join(host.as_str()), host, os)
}

/// Looks up a host by name.
pub(in crate::cli) fn host<'a>(
    config: &'a Config,
    name: &HostName,
) -> Result<&'a HostName, Failure> {
    let found = config.host(name.as_str()).map(|host| &host.name);
    found.ok_or_else(|| {
        let known: Vec<&str> = config.hosts.iter().map(|host| host.name.as_str()).collect();
        Failure::usage(format!(
            "{} has no host {name}; it has {}",
            config.path.display(),
            known.join(", ")
        ))
    })
}
