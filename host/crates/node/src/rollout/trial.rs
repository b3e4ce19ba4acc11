//! The trial of a revision, which checks that the host can serve with it.

use super::Rollout;
use bookshop_control::host_revision::{HealthBaseline, Trial};
use bookshop_os::clock::sleep;
use bookshop_services::group::GroupHandle;
use bookshop_services::{Slot, State};
use bookshop_types::error_chain::chain;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

/// How often a host on trial checks whether it is serving.
const TRIAL_POLL: Duration = Duration::from_millis(50);
/// How long a service that fails to load is retried. A longer failure will not fix itself.
const LOADING_MAX: Duration = Duration::from_secs(5);
/// How long the groups of a host on trial may take to find their leaders. Shorter than a turn.
const TRIAL_MAX: Duration = Duration::from_secs(60);
/// Retry interval after a failed write.
const WRITE_PAUSE: Duration = Duration::from_secs(1);

/// A condition that keeps a host from serving.
enum ServingBlocker {
    /// A service cannot be loaded.
    Failed(String),
    /// A service or group is not ready yet.
    Late(String),
}

impl Rollout {
    /// Waits until the host serves with the revision on trial and adopts it, or rolls back.
    pub(super) async fn stand_trial(&mut self, trial: Trial) {
        let clock = Arc::clone(&self.os.clock);
        let began = clock.monotonic();
        let reason = loop {
            let passed = clock.monotonic().saturating_sub(began);
            match self.hindrance(&trial.before) {
                None => break None,
                Some(ServingBlocker::Failed(reason)) if passed >= LOADING_MAX => {
                    break Some(reason);
                }
                Some(ServingBlocker::Late(reason)) if passed >= TRIAL_MAX => break Some(reason),
                Some(_) => sleep(clock.as_ref(), TRIAL_POLL).await,
            }
        };
        let revision = trial.value.revision;
        match reason {
            None => {
                self.taken.taken.settle(trial.value);
                self.log.with("revision", revision).info(
                    None,
                    &format!("runs revision {revision} of the cluster file"),
                );
                self.write().await;
            }
            Some(reason) => {
                let line = format!(
                    "cannot run revision {revision} of the cluster file, and is rolling back to the previous one: {reason}"
                );
                self.log.with("revision", revision).error(None, &line);
                self.taken.taken.fail(reason);
                self.write().await;
                self.begin_anew().await;
            }
        }
    }

    /// Captures the current health of this host's services.
    pub(super) fn before(&self) -> HealthBaseline {
        let ailing = self
            .services
            .iter()
            .filter(|slot| matches!(&*slot.state(), State::Failed { .. }));
        let led = self
            .services
            .iter()
            .flat_map(groups)
            .filter(|(_, group)| group.knows_leader());
        HealthBaseline {
            ailing: ailing.map(|slot| slot.service.name.to_string()).collect(),
            led: led.map(|(name, _)| name).collect(),
        }
    }

    /// Returns the first condition that keeps the host from serving as it did before.
    fn hindrance(&self, before: &HealthBaseline) -> Option<ServingBlocker> {
        self.services.iter().find_map(|slot| {
            let name = slot.service.name.as_ref();
            match &*slot.state() {
                State::Failed { reason } if !before.ailing.iter().any(|it| it == name) => {
                    return Some(ServingBlocker::Failed(format!("service {name}: {reason}")));
                }
                State::Starting => {
                    return Some(ServingBlocker::Late(format!(
                        "service {name} does not start"
                    )));
                }
                _ => {}
            }
            let mut leaderless =
                groups(slot).filter(|(_, it)| !it.is_removed() && !it.knows_leader());
            let (name, _) = leaderless.find(|(name, _)| before.led.contains(name))?;
            Some(ServingBlocker::Late(format!(
                "the replica of {name} finds no leader"
            )))
        })
    }

    /// Persists the adopted revision, retrying until it succeeds. Otherwise the host would start
    /// with a different revision next time.
    async fn write(&self) {
        while let Err(error) = self.taken.write() {
            self.log.error(None, &chain(&error));
            sleep(self.os.clock.as_ref(), WRITE_PAUSE).await;
        }
    }

    async fn begin_anew(&self) {
        match self.restart.ask() {
            Ok(()) => pending().await,
            // The host keeps running the bad revision until an operator restarts it.
            Err(error) => self.log.error(None, &chain(&error)),
        }
    }
}

/// Returns a service's local replicas with their group names.
fn groups(slot: &Slot) -> impl Iterator<Item = (String, &GroupHandle)> {
    let names = slot.service.config.groups().map(|name| name.to_string());
    names.zip(&slot.groups)
}
