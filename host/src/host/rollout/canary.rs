//! Canaries: what gets a share of a service's calls, whether it is worse than what is active, and when its share grows.
//!
//! Each host compares what it has seen itself, and withdraws a canary at once for itself, and then for all. Shares grow by revisions that hosts apply: whoever
//! is first; so a rollout goes on whoever dies, and whoever is down takes up what is active when it is back.

use super::comparison::Verdict;
use super::{POLL, Progress, Rollout, RolloutError};
use crate::component::short_digest;
use crate::control::registry::{Application, ApplyError, BY_HOST, Component, Value, Withdrawal};
use crate::os::clock::sleep;
use crate::values::error_chain::chain;
use std::time::Duration;

/// How often canaries are compared: what is bad is to be withdrawn soon.
const LOOK: Duration = Duration::from_millis(100);

impl Rollout {
    /// Gives canaries their share again in a process that begins.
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
                self.log.warn(Some(&component.service), &line);
            }
        }
    }

    /// Waits until the next look at what is active, and compares canaries meanwhile.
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
            sleep(clock, LOOK.min(until - now)).await;
        }
    }

    /// Withdraws canaries that are worse than what is active beside them.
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
            self.log.warn(Some(&service), &line);
            // It can only fail when the host stops.
            let _ = self.supervisor.canary(&service, None).await;
            progress.is_withdrawn.insert(digest.clone(), reason);
        }
    }

    /// Tells the others of canaries that were withdrawn, and lets shares grow that have held for long enough.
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
        // The same one may be tried again later, and another one in its place is not to blame.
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
            // Who has the turn is still on its way to this share.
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

    /// Puts a value in force that differs in one component. If something else is active meanwhile, nothing happens: the next look sees it.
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

    /// Withdraws a component from all hosts, by putting what is better in force in place of revision `base`. If something else is active meanwhile, nothing
    /// happens.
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

/// The components of a value with another one of a service.
fn with(value: &Value, component: &Component) -> Vec<Component> {
    let mut components = value.components.clone();
    for other in &mut components {
        if other.service == component.service {
            *other = component.clone();
        }
    }
    components
}

/// What is superseded, or the same, needs nothing more.
fn applied(answer: Result<u64, ApplyError>) -> Result<(), RolloutError> {
    match answer {
        Ok(_) | Err(ApplyError::Superseded(_) | ApplyError::Unchanged(_)) => Ok(()),
        Err(ApplyError::Registry(error)) => Err(error.into()),
        Err(error) => Err(RolloutError::Own(error)),
    }
}
