//! Canaries: their share of a service's calls, regression detection, and the steps that increase
//! the share.
//!
//! Each host compares the calls that it has seen. It withdraws a bad canary locally first, then for
//! the whole cluster. Each step is a revision applied by whichever host gets there first. A rollout
//! therefore survives the loss of any host, and a host that was down adopts the active revision
//! when it returns.

use super::comparison::Verdict;
use super::{POLL, Progress, Rollout, RolloutError};
use bookshop_control::registry::{Application, ApplyError, BY_HOST, Component, Value, Withdrawal};
use bookshop_os::clock::sleep;
use bookshop_runtime::short_digest;
use bookshop_types::error_chain::chain;
use std::time::Duration;

/// How often canaries are compared. Short, so that a bad one is withdrawn quickly.
const LOOK: Duration = Duration::from_millis(100);

impl Rollout {
    /// Restores the canaries' shares after a process start.
    pub(super) async fn restore_canaries(&self) {
        let running = self.taken.taken.running();
        let components = running.map(|running| running.components.clone());
        for component in components.unwrap_or_default() {
            let Some(canary) = &component.canary else {
                continue;
            };
            let pinned = self.spread.pinned(canary.digest.clone());
            let share = Some((pinned, canary.percent));
            if let Err(error) = self.supervisor.canary(&component.service, share).await {
                let line = format!("its canary gets no calls on this host: {}", chain(&error));
                self.log
                    .with("digest", short_digest(canary.digest.as_str()))
                    .warn(Some(&component.service), &line);
            }
        }
    }

    /// Waits until the next poll of the active revision, comparing canaries in the meantime.
    pub(super) async fn pause(&self, progress: &mut Progress) {
        let clock = self.os.clock.as_ref();
        let until = clock.monotonic().saturating_add(POLL);
        loop {
            let now = clock.monotonic();
            if now >= until {
                return;
            }
            let withdrawn = progress.is_withdrawn.len();
            self.compare_canaries(progress).await;
            if progress.is_withdrawn.len() > withdrawn {
                return;
            }
            tokio::select! {
                biased;
                () = self.swapped.notified() => return,
                () = sleep(clock, LOOK.min(until - now)) => {}
            }
        }
    }

    /// Withdraws canaries that perform worse than their stable version.
    async fn compare_canaries(&self, progress: &mut Progress) {
        let canaries = self.services.iter().filter_map(|slot| {
            let canary = slot.canary()?;
            Some((slot, canary))
        });
        let canaries: Vec<_> = canaries.collect();
        let is_there = |digest: &str| canaries.iter().any(|(_, it)| it.version.digest == digest);
        progress.compared.retain(|digest, _| is_there(digest));
        for (slot, canary) in canaries {
            let (digest, rules) = (&canary.version.digest, &slot.service.config.swap);
            let comparison = progress.compared.entry(digest.clone()).or_default();
            let (its, stable) = (&canary.sides.canary, &canary.sides.stable);
            comparison.look(its.snapshot(), Some(stable.snapshot()), rules);
            let Verdict::Worse(reason) = comparison.verdict(rules, false) else {
                continue;
            };
            let service = slot.service.name.to_string();
            let line = format!("the canary {} is withdrawn: {reason}", short_digest(digest));
            self.log
                .with("digest", short_digest(digest))
                .with("version", canary.version.ordinal)
                .warn(Some(&service), &line);
            // This fails only if the host is stopping.
            let _ = self.supervisor.canary(&service, None).await;
            progress.is_withdrawn.insert(digest.clone(), reason);
        }
    }

    /// Publishes withdrawn canaries to the cluster, and advances canaries whose step has lasted
    /// long enough.
    pub(super) async fn look_after_canaries(
        &self,
        progress: &mut Progress,
    ) -> Result<(), RolloutError> {
        let Some(value) = self.taken.taken.running() else {
            return Ok(());
        };
        let now = self.os.clock.monotonic();
        let since = match progress.holds {
            Some((revision, since)) if revision == value.revision => since,
            Some(_) | None => {
                progress.holds = Some((value.revision, now));
                now
            }
        };
        // Forget withdrawals that no longer apply: the same canary may be tried again, and its
        // replacement is not at fault.
        let canaries = || value.components.iter().filter_map(|it| it.canary.as_ref());
        let is_there = |digest: &String| canaries().any(|it| it.digest == *digest);
        progress.is_withdrawn.retain(|digest, _| is_there(digest));
        for component in &value.components {
            let Some(canary) = &component.canary else {
                continue;
            };
            let (service, short) = (&component.service, short_digest(&canary.digest));
            if let Some(reason) = progress.is_withdrawn.get(&canary.digest) {
                let stable = Component {
                    canary: None,
                    ..component.clone()
                };
                let withdrawal = Withdrawal {
                    service: service.clone(),
                    host: self.host.to_string(),
                    canary: true,
                    reason: reason.clone(),
                };
                let components = with(value, &stable);
                return self
                    .withdraw(value.revision, &value.config, &components, &withdrawal)
                    .await;
            }
            let every = Duration::from_millis(canary.every_ms);
            let Some(next) = component.next().filter(|_| now >= since + every) else {
                continue;
            };
            // The host that holds the turn is still switching to the current share.
            if self.registry.current_turn().await?.is_some() {
                continue;
            }
            let what = match &next.canary {
                Some(canary) => {
                    format!(
                        "{service}: the canary {short} gets {} % of the calls",
                        canary.percent
                    )
                }
                None => format!("{service}: {short}, which was the canary, gets all calls"),
            };
            self.apply_change(value, next, what).await?;
            return Ok(());
        }
        Ok(())
    }

    /// Applies a revision that changes one component. Does nothing if another revision has become
    /// active, which the next poll detects.
    async fn apply_change(
        &self,
        value: &Value,
        component: Component,
        summary: String,
    ) -> Result<(), RolloutError> {
        let application = Application {
            base: value.revision,
            config: value.config.clone(),
            components: with(value, &component),
            by: format!("{BY_HOST}{}", self.host),
            summary,
        };
        applied(self.registry.apply(&application).await)
    }

    /// Withdraws a component from all hosts by replacing revision `base`. Does nothing if another
    /// revision has become active.
    pub(super) async fn withdraw(
        &self,
        base: u64,
        config: &str,
        components: &[Component],
        withdrawal: &Withdrawal,
    ) -> Result<(), RolloutError> {
        let withdrawn = self
            .registry
            .withdraw(base, config, components, withdrawal)
            .await;
        applied(withdrawn)
    }
}

/// Returns a revision's components with one service's component replaced.
fn with(value: &Value, component: &Component) -> Vec<Component> {
    let mut components = value.components.clone();
    for other in &mut components {
        if other.service == component.service {
            *other = component.clone();
        }
    }
    components
}

/// Treats a superseded or unchanged revision as success.
fn applied(answer: Result<u64, ApplyError>) -> Result<(), RolloutError> {
    match answer {
        Ok(_) | Err(ApplyError::Superseded(_) | ApplyError::Unchanged(_)) => Ok(()),
        Err(ApplyError::Registry(error)) => Err(error.into()),
        Err(error) => Err(RolloutError::Own(error)),
    }
}
