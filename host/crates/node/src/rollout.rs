//! Moves this host to the active revision. Each host runs one task that compares its own revision
//! with the cluster's.
//!
//! For a new revision, the task fetches, compiles, loads and links the components without running
//! them. It then requests its host's turn and records the revision as [on
//! trial](bookshop_control::host_revision). If only one component changed, the task hot swaps it.
//! Any other change restarts the host in place.
//!
//! The new process adopts the revision once its services run and its groups know their leaders. It
//! reports that, which passes the turn to the next host. Otherwise it rolls back and reports the
//! reason, and the other hosts stay unchanged. If the registry is unreachable, the host keeps
//! running its current revision.

use crate::Restart;
use crate::lifecycle::RegistryWatcher;
use bookshop_config::{Config, HostName};
use bookshop_control::host_revision::{HealthBaseline, RevisionFile, effective};
use bookshop_control::registry::{Component, Outcome, Registry, Value};
use bookshop_control::rollout_status::RolloutStatus;
use bookshop_os::Os;
use bookshop_runtime::Digest;
use bookshop_runtime::compile::Compiler;
use bookshop_services::Services;
use bookshop_services::supervisor::Supervisor;
use bookshop_services::version;
use bookshop_telemetry::Log;
use bookshop_transport::component_replication::{ComponentReplicator, ReplicationError};
use bookshop_transport::peers::Peers;
use bookshop_types::error_chain::chain;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::sync::watch::Sender;

mod canary;
mod comparison;
mod dry_run;
mod error;
mod lease;
mod local_file;
mod rollback;
mod step;
mod swap_order;
mod trial;
mod watch;

use comparison::Comparison;
use error::{RevisionFailure, RolloutError};
use step::Step;

/// Polling interval for a new revision, which is the delay that an operator sees after applying a
/// file.
const POLL: Duration = Duration::from_millis(500);
/// Elections take less than this, so only longer outages are logged.
const PATIENCE: Duration = Duration::from_secs(10);
/// Unreferenced components are kept this long, because a new revision may be about to refer to
/// them.
const UNNAMED_AGE_MIN: Duration = Duration::from_secs(3600);
/// Covers all revisions that the registry stores.
const HISTORY_MAX: u32 = 50;

/// Dependencies of the rollout task.
pub(crate) struct Rollout {
    /// The file that the host was started with.
    pub file: Arc<Config>,
    /// The configuration that the host runs.
    pub config: Arc<Config>,
    /// The host.
    pub host: HostName,
    /// The host's adopted revision.
    pub taken: RevisionFile,
    /// The client of the `control` registry.
    pub registry: Registry,
    /// Deletes the replicas of removed services.
    pub lifecycle: RegistryWatcher,
    /// Distributes components between hosts.
    pub spread: ComponentReplicator,
    /// Compiles components.
    pub compiler: Compiler,
    /// The services of this host.
    pub services: Arc<Services>,
    /// The known state of the other hosts.
    pub peers: Arc<Peers>,
    /// Replaces components.
    pub supervisor: Supervisor,
    /// Restarts this host in place.
    pub restart: Restart,
    /// Cargo's target directory.
    pub target: PathBuf,
    /// Publishes this host's progress to the admin interface.
    pub status: Sender<RolloutStatus>,
    /// Notified when this host has applied a hot swap, which then need not wait for the next poll.
    pub swapped: Arc<Notify>,
    /// When the host started, on its monotonic clock.
    pub started: Duration,
    /// The host's diagnostic log.
    pub log: Log,
    /// Access to the operating system.
    pub os: Os,
}

impl Rollout {
    /// Follows the active revision for as long as the host runs.
    pub(crate) async fn run(mut self) {
        self.compare_with_file();
        self.publish_running();
        self.saw(self.taken.taken.revision());
        if let Some(trial) = self.taken.taken.trial.clone() {
            self.stand_trial(trial).await;
            self.publish_running();
        }
        self.restore_canaries().await;
        let clock = Arc::clone(&self.os.clock);
        let mut progress = Progress::default();
        let (mut well_since, mut said) = (clock.monotonic(), String::new());
        loop {
            match self.follow(&mut progress).await {
                Ok(()) => {
                    well_since = clock.monotonic();
                    if !std::mem::take(&mut said).is_empty() {
                        self.publish_obstacle(None);
                    }
                }
                Err(error) => {
                    let problem = chain(&error);
                    // An election cannot fix a missing component, so report that immediately.
                    let lasts = matches!(error, RolloutError::Components(_))
                        || clock.monotonic().saturating_sub(well_since) >= PATIENCE;
                    if lasts && problem != said {
                        let line = format!(
                            "cannot follow the cluster's state; continuing with revision {}: {problem}",
                            self.taken.taken.revision()
                        );
                        self.log
                            .with("revision", self.taken.taken.revision())
                            .warn(None, &line);
                        self.publish_obstacle(Some(problem.clone()));
                        said = problem;
                    }
                }
            }
            self.pause(&mut progress).await;
        }
    }

    /// Logs a notice if the host's revision differs from the file that it was started with.
    fn compare_with_file(&self) {
        let Some(running) = self.taken.taken.running() else {
            return;
        };
        let text = self.own_text();
        if text.is_ok_and(|text| text != running.config) {
            let (revision, file) = (running.revision, self.file.path.display());
            let line = format!(
                "runs revision {revision} of the cluster file, which differs from {file}: `bookshop-host apply {file}` makes that file active"
            );
            self.log.with("revision", revision).info(None, &line);
        }
    }

    /// Polls the active revision once and acts on it.
    async fn follow(&mut self, progress: &mut Progress) -> Result<(), RolloutError> {
        self.report(progress).await?;
        if !progress.is_complete {
            self.complete().await?;
            progress.is_complete = true;
        }
        let newest = self.registry.history(1).await?;
        let Some(newest) = newest.first() else {
            return self.propose_own().await;
        };
        let revision = newest.revision;
        self.saw(revision);
        let taken = &self.taken.taken;
        let failed = taken
            .failed
            .as_ref()
            .filter(|failed| failed.revision == revision);
        if let Some(failed) = failed {
            self.publish_obstacle(Some(failed.reason.clone()));
            return match failed.goes_back {
                true => self.roll_back(revision, &failed.reason).await,
                false => Ok(()),
            };
        }
        if progress.left_out == Some(revision) {
            self.resign(&progress.successors).await;
            return Ok(());
        }
        if taken.revision() == revision {
            if progress.tidied != Some(revision) {
                progress.named = self.tidy(&progress.named).await?;
                progress.tidied = Some(revision);
            }
            return self.look_after_canaries(progress).await;
        }
        match self.registry.current().await? {
            Some(value) => self.switch_to(value, progress).await,
            None => Ok(()),
        }
    }

    /// Transfers every group that this host leads to one of `successors`. Once they run a revision
    /// without this host, they ignore its messages.
    async fn resign(&self, successors: &[HostName]) {
        for group in self.services.iter().flat_map(|slot| &slot.groups) {
            for host in successors {
                // The transfer fails if the target is not a voter. The next poll retries.
                if group.serves() && self.is_reachable(host) {
                    let _ = group.transfer(host.clone()).await;
                }
            }
        }
    }

    /// Refetches missing or corrupt components of the running revision. The supervisor finds them
    /// on its next retry.
    async fn complete(&self) -> Result<(), RolloutError> {
        if let Some(running) = self.taken.taken.running() {
            for component in running.named() {
                self.obtain(&component).await?;
            }
        }
        Ok(())
    }

    /// Reports the outcome of this host's latest revision, once.
    async fn report(&self, progress: &mut Progress) -> Result<(), RolloutError> {
        let taken = &self.taken.taken;
        let (revision, outcome) = match (&taken.failed, &taken.value) {
            (Some(failed), _) => (failed.revision, Outcome::Failed(failed.reason.clone())),
            (None, Some(value)) => (value.revision, Outcome::Running),
            (None, None) => return Ok(()),
        };
        if progress.reported != Some(revision) {
            self.registry.report(&self.host, revision, &outcome).await?;
            progress.reported = Some(revision);
        }
        Ok(())
    }

    /// Publishes the newest revision that this host has seen.
    fn saw(&self, revision: u64) {
        let uptime = self.os.clock.monotonic().saturating_sub(self.started);
        self.status.send_modify(|status| {
            if status.active != revision {
                (status.active, status.seen_at_s) = (revision, uptime.as_secs());
                status.obstacle = None;
            }
        });
    }

    /// Publishes the revision that this host has adopted.
    fn publish_running(&self) {
        let settled = self.taken.taken.value.as_ref();
        let running = settled.map_or(0, |value| value.revision);
        self.status.send_modify(|status| status.running = running);
    }

    /// Publishes why this host does not run the active revision.
    fn publish_obstacle(&self, obstacle: Option<String>) {
        self.status.send_modify(|status| status.obstacle = obstacle);
    }

    /// Switches to a new revision. If that needs a restart, this process ends.
    async fn switch_to(
        &mut self,
        value: Value,
        progress: &mut Progress,
    ) -> Result<(), RolloutError> {
        let revision = value.revision;
        let mut next = self.taken.taken.clone();
        next.try_out(value.clone(), HealthBaseline::default());
        let config = match effective(&self.file, self.host.as_str(), &next) {
            Ok(config) => config,
            Err(error) => return self.refuse(value, chain(&error)).await,
        };
        let hosts: Vec<HostName> = config.hosts.iter().map(|host| host.name.clone()).collect();
        progress.successors.clear();
        if !hosts.contains(&self.host) {
            progress.successors = hosts;
            progress.left_out = Some(revision);
            let line = format!(
                "revision {revision} of the cluster file no longer has the host {0}: stop this host (`bookshop-host stop-host {0}`)",
                self.host
            );
            self.log.with("revision", revision).warn(None, &line);
            self.publish_obstacle(Some(line));
            return Ok(());
        }
        for component in value.named() {
            self.obtain(&component).await?;
        }
        let Some(step) = self.plan(&config, &value.components).await? else {
            self.settle(value)?;
            return self.report(progress).await;
        };
        if let Err(unfit) = self.check(&step, config).await {
            return self.refuse(value, chain(&unfit)).await;
        }
        self.switch_in_turn(step, value, &hosts, progress).await?;
        // The next host is waiting for this report.
        self.report(progress).await
    }

    /// Waits for this host's turn, performs the step, and records the outcome.
    async fn switch_in_turn(
        &mut self,
        step: Step,
        value: Value,
        hosts: &[HostName],
        progress: &mut Progress,
    ) -> Result<(), RolloutError> {
        let (revision, is_restart) = (value.revision, step == Step::Restart);
        if is_restart {
            progress.is_withdrawn.clear();
            self.lifecycle.finish_removals().await?;
        }
        let services = Arc::clone(&self.services);
        self.registry
            .report(&self.host, revision, &Outcome::Ready)
            .await?;
        let line = format!(
            "is ready for revision {revision} of the cluster file, and is waiting for its turn"
        );
        self.log.with("revision", revision).info(None, &line);
        let (swapped, next_form) = match &step {
            Step::Swap {
                service, component, ..
            } => (Some(service.as_str()), version::form(&component.digest)),
            Step::Canary { .. } | Step::Restart => (None, 0),
        };
        let slot = swapped.and_then(|service| services.find(service));
        let expect = |form| slot.iter().for_each(|slot| slot.set_next_form(form));
        expect(next_form);
        let has_turn = async {
            let is_ready = self.all_ready(hosts, swapped, revision).await?;
            Ok::<_, RolloutError>(is_ready && self.turn(revision).await?)
        };
        if !has_turn.await.inspect_err(|_| expect(0))? {
            expect(0);
            progress.left_out = Some(revision);
            // Report again, to replace the `Ready` outcome.
            progress.reported = None;
            return Ok(());
        }
        let before = self.before();
        self.taken.taken.try_out(value.clone(), before);
        self.taken.write()?;
        let done = self.perform(step).await;
        expect(0);
        let Err(unfit) = done else {
            return self.settle(value);
        };
        let reason = chain(&unfit);
        self.refuse(value, reason.clone()).await?;
        // The step failed while the host was serving, and other hosts are about to try it, so roll
        // back for all.
        if !is_restart && let Some(failed) = &mut self.taken.taken.failed {
            failed.goes_back = true;
            self.taken.write()?;
            self.roll_back(revision, &reason).await?;
        }
        Ok(())
    }

    /// Adopts a revision durably.
    fn settle(&mut self, value: Value) -> Result<(), RolloutError> {
        self.taken.taken.settle(value);
        self.publish_running();
        Ok(self.taken.write()?)
    }

    /// Records that this host cannot run a revision. The next report includes the failure.
    async fn refuse(&mut self, value: Value, reason: String) -> Result<(), RolloutError> {
        let line = format!(
            "cannot run revision {} of the cluster file: {reason}",
            value.revision
        );
        self.log.with("revision", value.revision).error(None, &line);
        self.taken.taken.try_out(value, HealthBaseline::default());
        self.taken.taken.fail(reason);
        Ok(self.taken.write()?)
    }

    /// Removes components that no revision available for rollback refers to, and returns the
    /// others. `named` is the result of the previous call.
    async fn tidy(&self, named: &BTreeSet<Digest>) -> Result<BTreeSet<Digest>, RolloutError> {
        let mut wanted: BTreeSet<Digest> = BTreeSet::new();
        let mut add = |value: &Value| {
            wanted.extend(value.named().map(|it| it.digest));
        };
        if let Some(running) = self.taken.taken.running() {
            add(running);
        }
        let history = self.registry.history(HISTORY_MAX).await?;
        for entry in history.iter().filter(|entry| entry.has_config) {
            if let Some(value) = self.registry.at(entry.revision).await? {
                add(&value);
            }
        }
        // Under `dev`, an hour of edits would fill the depot with the components of old revisions.
        let (depot, expired) = (self.spread.depot(), named - &wanted);
        let removed = depot
            .keep_only(wanted.clone(), expired, UNNAMED_AGE_MIN)
            .await;
        // A failed removal only wastes disk space.
        if let Err(error) = removed {
            self.log.warn(None, &chain(&error));
        }
        Ok(wanted)
    }

    async fn obtain(&self, component: &Component) -> Result<(), RolloutError> {
        let service = self.file.service(&component.service);
        let file = service.map(|service| service.wasm_path(&self.target));
        let obtained = self.spread.obtain(component, file).await;
        obtained.map_err(|source| with_service(component, source))
    }
}

/// The rollout state of one process.
#[derive(Default)]
struct Progress {
    /// The last revision reported on.
    reported: Option<u64>,
    /// The newest revision, if this host should not adopt it.
    left_out: Option<u64>,
    /// The hosts of that revision, if this one is not among them.
    successors: Vec<HostName>,
    /// Whether all components of the running revision have been obtained.
    is_complete: bool,
    /// The revision at which unreferenced components were last removed.
    tidied: Option<u64>,
    /// The components that revisions referred to then.
    named: BTreeSet<Digest>,
    /// The revision of the current canary step, and when the step started.
    holds: Option<(u64, Duration)>,
    /// Canaries that this host has withdrawn, by digest and with the reason. Kept until the cluster
    /// records the withdrawal.
    is_withdrawn: BTreeMap<String, String>,
    /// The comparison of each canary with its stable version, by digest.
    compared: BTreeMap<String, Comparison>,
}

fn with_service(component: &Component, source: ReplicationError) -> RolloutError {
    RolloutError::Spread {
        service: component.service.clone(),
        source,
    }
}
