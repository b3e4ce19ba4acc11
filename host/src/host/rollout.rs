//! Moves this host to the active revision: one task of each host, which compares what the host runs with what the cluster's state says.
//!
//! For a new value it fetches the components, compiles, loads and links them without running any, asks for the turn of its host, and writes the value down as [on trial](crate::control::host_revision). If one component is all that changed, it takes the place of the other at once; for anything else the task
//! has the host restart in place. The next process settles on it once its services run and its groups know their leaders, and says so, which
//! gives the turn to the next host; or it goes back, and says why, and the other hosts stay as they are. Where the state cannot be asked, the host runs on
//! with what it has.

use crate::component::Digest;
use crate::component::compile::Compiler;
use crate::config::{Config, HostName};
use crate::control::host_revision::{Before, RevisionFile, effective};
use crate::control::registry::{Component, Outcome, Registry, Value};
use crate::control::rollout_status::RolloutStatus;
use crate::host::Restart;
use crate::host::lifecycle::Follower;
use crate::os::Os;
use crate::services::Services;
use crate::services::supervisor::Supervisor;
use crate::services::version;
use crate::telemetry::Log;
use crate::transport::component_replication::{Spread, SpreadError};
use crate::transport::peers::Peers;
use crate::values::error_chain::chain;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch::Sender;

mod canary;
mod comparison;
mod error;
mod gather;
mod local_file;
mod rehearsal;
mod rollback;
mod step;
mod trial;
mod turn;
mod watch;

use comparison::Comparison;
use error::{RolloutError, Unfit};
use step::Step;

/// How often the state is asked whether it is newer: what a person waits who applies a file.
const POLL: Duration = Duration::from_millis(500);
/// Elections take less than this, so only what lasts longer is worth a line in the log.
const PATIENCE: Duration = Duration::from_secs(10);
/// Components that nothing names are kept so long: somebody may be about to name them.
const UNNAMED_AGE_MIN: Duration = Duration::from_secs(3600);
/// All revisions that the registry remembers.
const HISTORY_MAX: u32 = 50;

/// What the task works with.
pub struct Rollout {
    /// The file that the host was started with.
    pub file: Arc<Config>,
    /// What it runs.
    pub config: Arc<Config>,
    /// The host.
    pub host: HostName,
    /// What it has taken up.
    pub taken: RevisionFile,
    /// The cluster's state.
    pub registry: Registry,
    /// Deletes the replicas of removed services.
    pub lifecycle: Follower,
    /// The components of all hosts.
    pub spread: Spread,
    /// Makes compiled code.
    pub compiler: Compiler,
    /// What runs here.
    pub services: Arc<Services>,
    /// Which other hosts are there.
    pub peers: Arc<Peers>,
    /// Replaces components.
    pub supervisor: Supervisor,
    /// Restarts this host in place.
    pub restart: Restart,
    /// The folder in which cargo leaves the components it builds.
    pub target: PathBuf,
    /// Tells the admin interface how far this host is.
    pub status: Sender<RolloutStatus>,
    /// When the host started, on its monotonic clock.
    pub started: Duration,
    /// Where to report.
    pub log: Log,
    /// The outside.
    pub os: Os,
}

impl Rollout {
    /// Follows for as long as the host runs.
    pub async fn run(mut self) {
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
                    // No election brings a missing component, so that is reported at once.
                    let lasts = matches!(error, RolloutError::Components(_))
                        || clock.monotonic().saturating_sub(well_since) >= PATIENCE;
                    if lasts && problem != said {
                        let line = format!(
                            "cannot follow the cluster's state, and runs on with revision {}: {problem}",
                            self.taken.taken.revision()
                        );
                        self.log.warn(None, &line);
                        self.publish_obstacle(Some(problem.clone()));
                        said = problem;
                    }
                }
            }
            self.pause(&mut progress).await;
        }
    }

    /// Says so if the host runs something else than the file it was started with.
    fn compare_with_file(&self) {
        let Some(running) = self.taken.taken.running() else {
            return;
        };
        let text = self.own_text();
        if text.is_ok_and(|text| text != running.config) {
            let (revision, file) = (running.revision, self.file.path.display());
            let line = format!(
                "runs revision {revision} of the cluster file, and {file} is another: `bookshop-host apply {file}` makes it active"
            );
            self.log.info(None, &line);
        }
    }

    /// One look at what is active, and all that follows from it.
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
            if !progress.is_tidy {
                self.tidy().await?;
                progress.is_tidy = true;
            }
            return self.look_after_canaries(progress).await;
        }
        match self.registry.current().await? {
            Some(value) => self.switch_to(value, progress).await,
            None => Ok(()),
        }
    }

    /// Hands every group that this host leads to one of `successors`: once they run a revision without this host, they take no messages from it.
    async fn resign(&self, successors: &[HostName]) {
        for group in self.services.iter().flat_map(|slot| &slot.groups) {
            for host in successors {
                // Refused where the host has no vote. The next look tries again.
                if group.serves() && self.is_reachable(host) {
                    let _ = group.transfer(host.clone()).await;
                }
            }
        }
    }

    /// Fetches again what is missing or damaged of what this host runs; the supervisor finds it when it tries again.
    async fn complete(&self) -> Result<(), RolloutError> {
        if let Some(running) = self.taken.taken.running() {
            for component in running.named() {
                self.obtain(&component).await?;
            }
        }
        Ok(())
    }

    /// Says how this host is with what it has taken up, once.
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

    /// Publishes the revision that this host has settled on.
    fn publish_running(&self) {
        let settled = self.taken.taken.value.as_ref();
        let running = settled.map_or(0, |value| value.revision);
        self.status.send_modify(|status| status.running = running);
    }

    /// Publishes why this host does not run the active revision.
    fn publish_obstacle(&self, obstacle: Option<String>) {
        self.status.send_modify(|status| status.obstacle = obstacle);
    }

    /// Switches to a new revision, which ends this process if the host has to run something else then.
    async fn switch_to(
        &mut self,
        value: Value,
        progress: &mut Progress,
    ) -> Result<(), RolloutError> {
        let revision = value.revision;
        let mut next = self.taken.taken.clone();
        next.try_out(value.clone(), Before::default());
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
                "revision {revision} of the cluster file has no host {0} any more: stop this host (`bookshop-host stop-host {0}`)",
                self.host
            );
            self.log.warn(None, &line);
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
        // The next host waits for it.
        self.report(progress).await
    }

    /// Waits for this host's turn, performs the step, and notes how that went.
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
        let line =
            format!("is ready for revision {revision} of the cluster file, and waits for its turn");
        self.log.info(None, &line);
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
            // It is ready for nothing any more.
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
        // What it did while it served, others are about to do.
        if !is_restart && let Some(failed) = &mut self.taken.taken.failed {
            failed.goes_back = true;
            self.taken.write()?;
            self.roll_back(revision, &reason).await?;
        }
        Ok(())
    }

    /// This host runs a revision, also after its next start.
    fn settle(&mut self, value: Value) -> Result<(), RolloutError> {
        self.taken.taken.settle(value);
        self.publish_running();
        Ok(self.taken.write()?)
    }

    /// This host cannot run a value; the next report says so.
    async fn refuse(&mut self, value: Value, reason: String) -> Result<(), RolloutError> {
        let line = format!(
            "cannot run revision {} of the cluster file: {reason}",
            value.revision
        );
        self.log.error(None, &line);
        self.taken.taken.try_out(value, Before::default());
        self.taken.taken.fail(reason);
        Ok(self.taken.write()?)
    }

    /// Removes components that no revision names which can be gone back to.
    async fn tidy(&self) -> Result<(), RolloutError> {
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
        let removed = self.spread.depot().keep_only(wanted, UNNAMED_AGE_MIN).await;
        // What could not be removed takes room and nothing else.
        if let Err(error) = removed {
            self.log.warn(None, &chain(&error));
        }
        Ok(())
    }

    async fn obtain(&self, component: &Component) -> Result<(), RolloutError> {
        let service = self.file.service(&component.service);
        let file = service.map(|service| service.wasm_path(&self.target));
        let obtained = self.spread.obtain(component, file).await;
        obtained.map_err(|source| with_service(component, source))
    }
}

/// What one process remembers of following.
#[derive(Default)]
struct Progress {
    /// The revision that it reported on.
    reported: Option<u64>,
    /// The newest revision, if this host is not to take it up.
    left_out: Option<u64>,
    /// The hosts of that revision, if this one is not among them.
    successors: Vec<HostName>,
    /// Whether all components of what this host runs were here.
    is_complete: bool,
    /// Whether components that nothing names were removed.
    is_tidy: bool,
    /// The revision whose canaries hold their share, and since when.
    holds: Option<(u64, Duration)>,
    /// Canaries that this host has withdrawn, and why: by their digests, until the others know.
    is_withdrawn: BTreeMap<String, String>,
    /// What calls say of canaries: by their digests.
    compared: BTreeMap<String, Comparison>,
}

fn with_service(component: &Component, source: SpreadError) -> RolloutError {
    RolloutError::Spread {
        service: component.service.clone(),
        source,
    }
}
