//! `bookshop-host run`: the launcher's command-line options.

use crate::cli::failure::Failure;
use crate::cli::launcher::{self, RunError};
use crate::cli::oci::fetch;
use bookshop_config::duration;
use bookshop_node::StartError;
use bookshop_os::clock::SkewedClock;
use bookshop_os::{Os, json_stderr};
use clap::{Args, ValueEnum};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// A cluster file, a packed application, or an application's oci://REFERENCE in a registry
    #[arg(default_value = "config/cluster.toml")]
    pub config: PathBuf,
    /// Run only this host, in this process
    #[arg(long, value_name = "NAME")]
    pub host: Option<String>,
    /// Use this data directory instead of the one in the cluster file
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// For testing: set this host's wall clock ahead by this amount, for example 2h
    #[arg(long, value_name = "TIME", requires = "host", value_parser = duration::parse)]
    pub clock_ahead: Option<Duration>,
    /// For testing: set this host's wall clock back by this amount
    #[arg(long, value_name = "TIME", requires = "host", value_parser = duration::parse)]
    pub clock_behind: Option<Duration>,
    /// Do not restart a host that dies
    #[arg(long)]
    pub no_restart: bool,
    /// Log format on standard error: plain text, or one JSON object per line
    #[arg(long, value_name = "FORM", default_value = "text")]
    pub log: LogFormat,
    /// Internal: another `run` started this process and holds the other ends of its pipes
    #[arg(long, hide = true, requires = "host")]
    pub supervised: bool,
}

/// The log format on standard error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum LogFormat {
    /// Plain text.
    Text,
    /// JSON objects with the message and its fields.
    Json,
}

/// Runs the hosts until they are stopped.
///
/// # Errors
/// The configuration is invalid, a component cannot be built, or the host fails to start.
pub(super) async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    let Arguments {
        config,
        host,
        data,
        clock_ahead,
        clock_behind,
        no_restart,
        log,
        supervised,
    } = arguments;
    if log == LogFormat::Json {
        json_stderr::start();
    }
    let config = fetch::application(config, data.as_deref(), os).await?;
    let mut os = os.clone();
    if clock_ahead.is_some() || clock_behind.is_some() {
        let (ahead, behind) = (
            clock_ahead.unwrap_or_default(),
            clock_behind.unwrap_or_default(),
        );
        os.clock = Arc::new(SkewedClock::new(os.clock, ahead, behind));
    }
    let options = launcher::Options {
        host,
        data,
        restart: !no_restart,
        supervised,
        ..launcher::Options::new(config, os)
    };
    launcher::run(options).await.map_err(failure)
}

/// Converts a launcher error into a failure with the matching exit code.
pub(super) fn failure(error: RunError) -> Failure {
    match error {
        RunError::Config(error) => error.into(),
        RunError::Build(error) => error.into(),
        RunError::Start(error @ StartError::UnknownHost { .. }) => {
            Failure::usage(error.to_string())
        }
        RunError::Certificates(error) => Failure::operation(&error),
        RunError::Start(error) => Failure::operation(&error),
        RunError::Taken(error) => Failure::operation(&error),
        error @ RunError::NoneStarts(_) => Failure::operation(&error),
        error @ RunError::ReadOnce { .. } => Failure::usage(error.to_string()),
        RunError::Failed(reason) => Failure::operation(&RunError::Failed(reason)),
        RunError::Replace(error) => Failure::operation(&RunError::Replace(error)),
        RunError::System(error) => Failure::operation(&RunError::System(error)),
    }
}
