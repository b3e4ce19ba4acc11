//! Loads, stops and starts services, and retries failed ones.
//!
//! One task makes all changes to the service table. [`Supervisor`] is its handle.

use crate::version::Version;
use crate::{ServiceTypes, Services, Slot, State, prewarm};
use bookshop_call::dispatch::ServiceId;
use bookshop_config::{Config, HostName, PinnedComponent};
use bookshop_os::clock::{sleep, timeout, timeout_at};
use bookshop_os::task::{self, Task};
use bookshop_os::{Os, process};
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::linker::ServiceLinker;
use bookshop_runtime::{self as component, LoadedComponent, short_digest};
use bookshop_telemetry::Log;
use bookshop_types::error_chain::chain;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use wasmtime::Engine;

mod canary;
mod dry_run;
mod linking;
mod migration;
mod swap;

pub use dry_run::rehearse;

/// Capacity of the command queue. Every sender waits for its reply, so a longer queue would only
/// hide delay.
const COMMANDS_MAX: usize = 16;
/// The initial retry delay for a failed service, which doubles up to the maximum.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);
/// How often a drain checks whether the last call has finished.
const DRAIN_POLL: Duration = Duration::from_millis(5);

/// Extra time for a daemon, beyond the drain timeout, before stopping it counts as failed.
const DAEMON_MARGIN: Duration = Duration::from_secs(1);

/// The reason a service could not be stopped or started.
#[derive(Debug, Clone, thiserror::Error)]
pub enum SupervisorError {
    /// No such service in the configuration.
    #[error("no service {0} in the configuration; `bookshop-host status` lists them")]
    Unknown(String),
    /// The service is placed only on other hosts.
    #[error("service {0} is not placed on this host")]
    Elsewhere(String),
    /// The service was started and failed again.
    #[error("service {service} could not be loaded: {reason}")]
    Failed {
        /// The service.
        service: String,
        /// The reason, with its causes.
        reason: String,
    },
    /// The service's files on this host cannot be read, so it continues with the previous ones.
    #[error("service {service} continues with its previous files: {reason}")]
    Unread {
        /// The service.
        service: String,
        /// The reason, with its causes.
        reason: String,
    },
    /// Calls outlived the drain timeout. They keep running on the old version.
    #[error(
        "service {0} accepts no new calls, but some of its calls outlived cluster.drain-timeout"
    )]
    DrainTimeout(String),
    /// A swap was refused, and the current component keeps running.
    #[error("service {service} keeps its current component: {reason}")]
    NotSwapped {
        /// The service.
        service: String,
        /// The reason, with its causes.
        reason: String,
    },
    /// The host is shutting down.
    #[error("the host is shutting down")]
    Stopping,
}

enum Command {
    Canary(
        String,
        Option<(PinnedComponent, u32)>,
        oneshot::Sender<Result<(), SupervisorError>>,
    ),
    Fits(
        String,
        PinnedComponent,
        oneshot::Sender<Result<(), SupervisorError>>,
    ),
    Misfits(oneshot::Sender<Vec<Arc<str>>>),
    Swap(
        String,
        PinnedComponent,
        u32,
        oneshot::Sender<Result<(), SupervisorError>>,
    ),
    Stop(String, oneshot::Sender<Result<(), SupervisorError>>),
    Start(String, oneshot::Sender<Result<(), SupervisorError>>),
}

/// A handle to the task that owns the services.
#[derive(Clone)]
pub struct Supervisor {
    commands: mpsc::Sender<Command>,
}

impl Supervisor {
    /// Stops a service from accepting calls, signals its daemon to stop, and waits for both to
    /// finish.
    ///
    /// # Errors
    /// See [`SupervisorError`].
    pub async fn stop(&self, service: &str) -> Result<(), SupervisorError> {
        self.send(|reply| Command::Stop(service.to_owned(), reply))
            .await
    }

    /// Reloads a service from its file and starts accepting calls. A running service keeps running,
    /// and its daemon is rerun if it has finished.
    ///
    /// # Errors
    /// See [`SupervisorError`].
    pub async fn start(&self, service: &str) -> Result<(), SupervisorError> {
        self.send(|reply| Command::Start(service.to_owned(), reply))
            .await
    }

    /// Hot-swaps a service's component. New calls go to the new component, and in-flight calls
    /// finish on the old one. On a host that does not run the service, its callers are linked
    /// against the new component. With `former_percent`, the old component keeps that share of the
    /// calls as a baseline, until [`Supervisor::canary`] ends it.
    ///
    /// # Errors
    /// See [`SupervisorError`]. Nothing changes on failure.
    pub async fn swap(
        &self,
        service: &str,
        component: PinnedComponent,
        former_percent: u32,
    ) -> Result<(), SupervisorError> {
        self.send(|reply| Command::Swap(service.to_owned(), component, former_percent, reply))
            .await
    }

    async fn send(
        &self,
        command: impl FnOnce(oneshot::Sender<Result<(), SupervisorError>>) -> Command,
    ) -> Result<(), SupervisorError> {
        let (reply, done) = oneshot::channel();
        self.commands
            .send(command(reply))
            .await
            .map_err(|_| SupervisorError::Stopping)?;
        done.await.map_err(|_| SupervisorError::Stopping)?
    }
}

/// The supervisor's dependencies.
pub struct Options {
    /// The whole configuration.
    pub config: Arc<Config>,
    /// This host's name.
    pub host: HostName,
    /// This host's wasmtime engine.
    pub engine: Engine,
    /// Compiles components.
    pub compiler: Compiler,
    /// The service table to maintain.
    pub services: Arc<Services>,
    /// The host's log.
    pub log: Log,
    /// The operating system interface.
    pub os: Os,
}

/// Loads every service and starts the supervisor task, which ends when its handle is dropped.
///
/// # Errors
/// The host's own interfaces cannot be linked, which is a host bug.
pub async fn start(options: Options) -> wasmtime::Result<(Supervisor, Task<()>)> {
    let mut owner = SupervisorTask::new(options)?;
    for (id, result) in owner.load_all().await {
        owner.settle(id, prepared(result).await);
    }
    let (commands, receiver) = mpsc::channel(COMMANDS_MAX);
    Ok((Supervisor { commands }, task::spawn(owner.run(receiver))))
}

struct SupervisorTask {
    options: Options,
    linker: ServiceLinker,
    /// The directory where cargo puts the components that it builds.
    target: PathBuf,
    /// Loaded services, whether placed here or not. Other services are linked against their types.
    loaded: BTreeMap<ServiceId, LoadedComponent>,
    /// Components that replaced the ones named in the configuration.
    pins: BTreeMap<ServiceId, PinnedComponent>,
    /// How many versions of each service have run here.
    versions: BTreeMap<ServiceId, u32>,
    retries: BTreeMap<ServiceId, Retry>,
}

struct Retry {
    attempts: u32,
    at: Duration,
}

/// Prewarms instances for a linked version's first calls.
async fn prepared(linked: Result<Option<Version>, String>) -> Result<Option<Version>, String> {
    if let Ok(Some(version)) = &linked {
        prewarm::prepare(version).await;
    }
    linked
}

impl SupervisorTask {
    fn new(options: Options) -> wasmtime::Result<Self> {
        let target = options
            .config
            .cargo_target(process::variable("CARGO_TARGET_DIR"));
        Ok(Self {
            linker: ServiceLinker::new(&options.engine)?,
            target,
            loaded: BTreeMap::new(),
            pins: BTreeMap::new(),
            versions: BTreeMap::new(),
            retries: BTreeMap::new(),
            options,
        })
    }

    async fn load_all(&mut self) -> Vec<(ServiceId, Result<Option<Version>, String>)> {
        let ids: Vec<ServiceId> = self
            .options
            .services
            .iter()
            .map(|slot| slot.service.id)
            .collect();
        let mut failures = BTreeMap::new();
        for &id in &ids {
            if let Err(reason) = self.load(id).await {
                failures.insert(id, reason);
            }
        }
        // The exporters are the same for every service.
        let exporters = self.exporters();
        let link = |id: ServiceId| {
            let result = match failures.remove(&id) {
                Some(reason) => Err(reason),
                None => self.link_to(id, &exporters),
            };
            (id, result)
        };
        ids.into_iter().map(link).collect()
    }

    async fn run(mut self, mut commands: mpsc::Receiver<Command>) {
        loop {
            let next = self
                .retries
                .values()
                .map(|retry| retry.at)
                .min()
                .unwrap_or(Duration::MAX);
            tokio::select! {
                biased;
                command = commands.recv() => match command {
                    // The command takes effect even if the requester has gone.
                    Some(Command::Stop(service, reply)) => drop(reply.send(self.stop(&service).await)),
                    Some(Command::Start(service, reply)) => drop(reply.send(self.start(&service).await)),
                    Some(Command::Misfits(reply)) => {
                        let misfits = self.misfits().into_keys().map(|id| self.name(id));
                        drop(reply.send(misfits.collect()));
                    }
                    Some(Command::Fits(service, component, reply)) => {
                        drop(reply.send(self.fits(&service, &component).await));
                    }
                    Some(Command::Canary(service, canary, reply)) => drop(reply.send(self.canary(&service, canary).await)),
                    Some(Command::Swap(service, component, former_percent, reply)) => {
                        drop(reply.send(self.swap(&service, component, former_percent).await));
                    }
                    None => return,
                },
                () = self.options.os.clock.sleep_until(next) => self.retry().await,
            }
        }
    }

    fn slot(&self, id: ServiceId) -> &Slot {
        self.options
            .services
            .get(id)
            .expect("ids come from this table")
    }

    fn name(&self, id: ServiceId) -> Arc<str> {
        Arc::clone(&self.slot(id).service.name)
    }

    fn find(&self, service: &str) -> Result<ServiceId, SupervisorError> {
        let slot = self
            .options
            .services
            .find(service)
            .ok_or_else(|| SupervisorError::Unknown(service.to_owned()))?;
        if matches!(*slot.state(), State::Elsewhere) {
            return Err(SupervisorError::Elsewhere(service.to_owned()));
        }
        Ok(slot.service.id)
    }

    async fn stop(&mut self, service: &str) -> Result<(), SupervisorError> {
        let id = self.find(service)?;
        self.retries.remove(&id);
        let slot = self.slot(id);
        let running = slot.running();
        slot.set(State::Stopped);
        self.options
            .log
            .info(Some(service), "stopped by the operator");
        slot.set_former(None);
        if let Some(version) = running {
            version.idle.clear();
        }
        let clock = self.options.os.clock.as_ref();
        let drain_timeout = self.options.config.cluster.drain_timeout;
        let started = clock.monotonic();
        slot.daemon.stop();
        let drained = async {
            while slot.admission.running() > 0 {
                sleep(clock, DRAIN_POLL).await;
            }
        };
        let drained = timeout(clock, drain_timeout, drained).await;
        // A daemon is terminated at the drain timeout at the latest. The margin allows for
        // scheduling on its thread.
        let end = started.saturating_add(drain_timeout + DAEMON_MARGIN);
        let ended = timeout_at(clock, end, slot.daemon.ended()).await;
        drained
            .and(ended)
            .map_err(|_| SupervisorError::DrainTimeout(service.to_owned()))
    }

    async fn start(&mut self, service: &str) -> Result<(), SupervisorError> {
        let id = self.find(service)?;
        if let Some(version) = self.slot(id).running() {
            let slot = self.slot(id);
            let config = &self.options.config;
            let taken = slot.service.take_up(config, &version.embedded).await;
            taken.map_err(|reason| SupervisorError::Unread {
                service: service.to_owned(),
                reason,
            })?;
            // Used instances may have cached the old files.
            version.idle.clear();
            slot.daemon.run_again(&version);
            return Ok(());
        }
        self.slot(id).set(State::Starting);
        let result = match self.load(id).await {
            Ok(()) => self.link(id),
            Err(reason) => Err(reason),
        };
        self.settle(id, prepared(result).await);
        match &*self.slot(id).state() {
            State::Failed { reason } => Err(SupervisorError::Failed {
                service: service.to_owned(),
                reason: reason.clone(),
            }),
            State::Elsewhere
            | State::Starting
            | State::Running(_)
            | State::Stopped
            | State::Stopping => Ok(()),
        }
    }

    async fn retry(&mut self) {
        let now = self.options.os.clock.monotonic();
        let due: Vec<ServiceId> = self
            .retries
            .iter()
            .filter(|(_, retry)| retry.at <= now)
            .map(|(id, _)| *id)
            .collect();
        for id in due {
            let result = match self.load(id).await {
                Ok(()) => self.link(id),
                Err(reason) => Err(reason),
            };
            self.settle(id, prepared(result).await);
        }
    }

    async fn load(&mut self, id: ServiceId) -> Result<(), String> {
        let config = &self.slot(id).service.config;
        let pinned = self.pins.get(&id).or(config.pinned.as_ref());
        let loaded = match pinned {
            Some(pinned) => self.load_pinned(pinned).await?,
            None => {
                let path = config.wasm_path(&self.target);
                self.load_file(&path).await?
            }
        };
        let slot = self.slot(id);
        if config.is_placed_on(&self.options.host) {
            let cluster = &self.options.config;
            slot.service.take_up(cluster, &loaded.embedded).await?;
        }
        slot.set_types(ServiceTypes::new(
            &slot.service.name,
            loaded.exports(&self.options.engine),
        ));
        self.loaded.insert(id, loaded);
        Ok(())
    }

    async fn load_file(&self, path: &Path) -> Result<LoadedComponent, String> {
        let Options {
            engine,
            compiler,
            os,
            ..
        } = &self.options;
        let loaded = component::load(path, engine, compiler, os).await;
        loaded.map_err(|error| chain(&error))
    }

    fn settle(&mut self, id: ServiceId, result: Result<Option<Version>, String>) {
        let slot = self
            .options
            .services
            .get(id)
            .expect("ids come from this table");
        match result {
            Ok(None) => slot.set(State::Elsewhere),
            Ok(Some(version)) => {
                self.retries.remove(&id);
                let digest = short_digest(&version.digest).to_owned();
                let (ordinal, version) = (version.ordinal, Arc::new(version));
                slot.set(State::Running(Arc::clone(&version)));
                if version.run.is_some() {
                    slot.daemon.run(version);
                }
                let line = self.options.log.with("version", ordinal);
                line.with("digest", &digest).info(
                    Some(&slot.service.name),
                    &format!("running, sha256 {digest}"),
                );
            }
            Err(reason) => {
                let attempts = self.retries.get(&id).map_or(0, |retry| retry.attempts) + 1;
                let delay = RETRY_MIN
                    .saturating_mul(1 << attempts.min(16).saturating_sub(1))
                    .min(RETRY_MAX);
                self.retries.insert(
                    id,
                    Retry {
                        attempts,
                        at: self.options.os.clock.monotonic() + delay,
                    },
                );
                let is_news =
                    !matches!(&*slot.state(), State::Failed { reason: known } if *known == reason);
                if is_news {
                    self.options.log.error(
                        Some(&slot.service.name),
                        &format!("could not be loaded: {reason}"),
                    );
                }
                slot.set(State::Failed { reason });
            }
        }
    }
}
