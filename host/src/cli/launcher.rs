//! `bookshop-host run`: runs every host of the cluster file as a child process, or one host in this
//! process.

use crate::cli::pack::cluster_input;
use crate::cli::{build, check};
use bookshop_admin::parent::Parent;
use bookshop_certificates::{self as certificates, CertificateError};
use bookshop_config::{Config, ConfigError};
use bookshop_control::host_revision::{self, RevisionError};
use bookshop_node::{self as host, Host, Restart, ShutdownReason, StartError};
use bookshop_os::clock::sleep;
use bookshop_os::listeners::Listeners;
use bookshop_os::service_manager::{self, State};
use bookshop_os::signal::StopSignals;
use bookshop_os::task::{self, Task};
use bookshop_os::{Os, console, process, stream};
use bookshop_types::error_chain::chain;
use std::future::pending;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

mod cluster;
mod readiness;
mod supervisor;

pub(super) use readiness::until_up;

/// Retry interval for a host that cannot start because its disk is full.
const ROOM_PAUSE: Duration = Duration::from_secs(1);

/// Options of `run`.
pub(super) struct Options {
    /// The cluster file.
    pub config: PathBuf,
    /// Run only this host, in this process.
    pub host: Option<String>,
    /// Overrides `cluster.data`.
    pub data: Option<PathBuf>,
    /// Whether to restart a host that dies.
    pub restart: bool,
    /// Whether another `run` started this process and holds the other ends of its standard input
    /// and output.
    pub supervised: bool,
    /// Message to print once all hosts are up.
    pub greeting: Option<String>,
    /// How stale components are built.
    pub mode: build::Mode,
    /// Stops all hosts when it is notified.
    pub stop: Arc<Notify>,
    /// Operating system access.
    pub os: Os,
}

impl Options {
    /// Returns the options for running all hosts of a file.
    pub(super) fn new(config: PathBuf, os: Os) -> Self {
        Self {
            config,
            host: None,
            data: None,
            restart: true,
            supervised: false,
            greeting: None,
            mode: build::Mode::Full,
            stop: Arc::default(),
            os,
        }
    }
}

/// The reason why `run` ended unexpectedly.
#[derive(Debug, thiserror::Error)]
pub(super) enum RunError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A component cannot be built.
    #[error(transparent)]
    Build(#[from] build::BuildError),
    /// The hosts' certificates cannot be prepared.
    #[error(transparent)]
    Certificates(#[from] CertificateError),
    /// The host failed to start.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The host's record of its revision cannot be updated.
    #[error(transparent)]
    Taken(#[from] RevisionError),
    /// The host stopped itself because its state was no longer safe. Acknowledged writes are
    /// preserved.
    #[error("the host stopped: {0}")]
    Failed(String),
    /// No host has started or will start. Holds one reason per line.
    #[error("no host could start:\n{0}")]
    NoneStarts(String),
    /// The cluster file can be read only once.
    #[error("cannot run {}: it can be read only once, but each host reads the cluster file at startup; save it to a regular file and run that", .path.display())]
    ReadOnce {
        /// The path that is not a regular file.
        path: PathBuf,
    },
    /// Setting up signals or pipes, or finding the binary's own path, failed.
    #[error("cannot prepare to run")]
    System(#[from] io::Error),
    /// The host drained, but its process image could not be replaced.
    #[error("cannot restart in place")]
    Replace(#[source] io::Error),
}

/// Runs until Ctrl-C or SIGTERM, then drains. A second Ctrl-C stops everything immediately.
///
/// # Errors
/// See [`RunError`].
pub(super) async fn run(mut options: Options) -> Result<(), RunError> {
    if stream::is_stream(&options.config) {
        let path = options.config;
        return Err(RunError::ReadOnce { path });
    }
    let (data, os) = (options.data.as_deref(), &options.os);
    if let Some(file) = cluster_input::install(&options.config, data, os)? {
        options.config = file;
    }
    let mut config = check::read(&options.config, &options.os)?;
    if let Some(data) = &options.data {
        config.keep_in(data);
    }
    let config = Arc::new(config);
    if !options.supervised {
        build::prepare(&config, options.mode, &options.os).await?;
        let prepared = certificates::prepare(&config, &options.os)?;
        if !prepared.is_empty() {
            console::line(&prepared.to_string());
        }
    }
    let _alive = say_alive(&options.os);
    match &options.host {
        Some(name) => one(&options, Arc::clone(&config), name).await,
        None => cluster::run(&options, config).await,
    }
}

/// Sends keepalives to the service manager's watchdog until the task is dropped.
fn say_alive(os: &Os) -> Option<Task<()>> {
    // As sd_watchdog_enabled(3) advises.
    let period = service_manager::watchdog()? / 2;
    let clock = Arc::clone(&os.clock);
    Some(task::spawn(async move {
        loop {
            service_manager::tell(State::Alive);
            sleep(clock.as_ref(), period).await;
        }
    }))
}

async fn one(options: &Options, config: Arc<Config>, name: &str) -> Result<(), RunError> {
    let mut signals = StopSignals::install()?;
    let (parent, parent_gone) = if options.supervised {
        let (input, output) = process::parent_pipes()?;
        let (parent, gone) = Parent::connect(input, output);
        (parent, Some(gone))
    } else {
        (Parent::none(), None)
    };
    let program = process::running_program()?;
    let launcher = parent.clone();
    let gone = async {
        match parent_gone {
            // The parent is gone, regardless of how the reader task ended.
            Some(gone) => drop(gone.await),
            None => pending().await,
        }
    };
    tokio::pin!(gone);
    let mut is_waiting = false;
    let host = loop {
        let started = host::start(host::Options {
            config: Arc::clone(&config),
            name: name.to_owned(),
            program: program.clone(),
            parent: parent.clone(),
            restart: Restart::in_place(),
            os: options.os.clone(),
        })
        .await;
        let error = match started {
            Ok(host) => break host,
            Err(error) => error,
        };
        if !matches!(&error, StartError::State(cause) if cause.is_full()) {
            return give_up_trial(&config, name, error, &options.os);
        }
        if !std::mem::replace(&mut is_waiting, true) {
            let reason = chain(&error);
            console::line(&format!(
                "{name} will start once its disk has free space: {reason}"
            ));
        }
        tokio::select! {
            biased;
            () = signals.next() => return Ok(()),
            () = &mut gone => return Ok(()),
            () = sleep(options.os.clock.as_ref(), ROOM_PAUSE) => {}
        }
    };
    options.os.network.close_inherited();
    launcher.ready().await;
    service_manager::tell(State::Ready);
    let told_to_stop = async {
        tokio::select! {
            biased;
            () = signals.next() => {}
            () = &mut gone => {}
        }
    };
    match host.ending(told_to_stop).await {
        ShutdownReason::Failed(reason) => {
            host.log.error(
                None,
                &format!(
                    "stopped immediately to avoid acknowledging data that may not be durable: {reason}"
                ),
            );
            Err(RunError::Failed(reason))
        }
        ShutdownReason::Stopped => {
            drain(host, &mut signals).await;
            Ok(())
        }
        ShutdownReason::RestartInPlace => {
            launcher.restarting().await;
            restart_in_place(host, &mut signals, gone).await
        }
    }
}

/// If the host failed to start because of a new revision, restarts it with the previous one.
fn give_up_trial(config: &Config, name: &str, error: StartError, os: &Os) -> Result<(), RunError> {
    let is_ours = !matches!(
        error,
        StartError::UnknownHost { .. }
            | StartError::DataInUse { .. }
            | StartError::Data { .. }
            | StartError::Renamed { .. }
    );
    let folder = config.cluster.data.join(name);
    let reason = chain(&error);
    if !config.cluster.control || !is_ours || !host_revision::give_up_trial(&folder, &reason, os)? {
        return Err(error.into());
    }
    console::line(&format!(
        "{name} cannot start with the new cluster file and is rolling back to the previous one: {reason}"
    ));
    process::replace(&Listeners::default())
        .map(|never| match never {})
        .map_err(RunError::Replace)
}

/// Drains the host and replaces the process image, unless a stop is requested first.
async fn restart_in_place(
    host: Host,
    signals: &mut StopSignals,
    gone: impl Future<Output = ()>,
) -> Result<(), RunError> {
    host.log.info(None, "draining before a restart in place");
    let draining = host.stop_listening_on();
    tokio::pin!(draining);
    let listeners = tokio::select! {
        biased;
        () = signals.next() => None,
        () = gone => None,
        listeners = &mut draining => Some(listeners),
    };
    if let Some(listeners) = listeners {
        return process::replace(&listeners)
            .map(|never| match never {})
            .map_err(RunError::Replace);
    }
    tokio::select! {
        biased;
        _closed = draining => {}
        () = signals.next() => {}
    }
    Ok(())
}

async fn drain(host: Host, signals: &mut StopSignals) {
    service_manager::tell(State::Stopping);
    host.log
        .info(None, "draining; press Ctrl-C again to stop immediately");
    tokio::select! {
        biased;
        _cut_off = host.stop() => {}
        () = signals.next() => {}
    }
}
