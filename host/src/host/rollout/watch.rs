//! A component that has just taken the place of another, watched and compared with it.

use super::comparison::{CALLS_MIN, Comparison, Verdict};
use super::{Rollout, Unfit};
use crate::component::short_digest;
use crate::config::{Pinned, Swap};
use crate::os::clock::sleep;
use crate::services::Slot;
use crate::telemetry::figures::Recent;
use crate::values::error_chain::chain;
use std::time::Duration;

/// How often the figures are looked at: what is bad is to be withdrawn soon.
const LOOK: Duration = Duration::from_millis(100);
/// How many times as long a host watches while what it sees would be too bad if it were more: where few customers come, the first failure is no proof, but
/// no reason to give the turn to the next host either.
const DOUBT_MAX: u32 = 5;
/// But no longer than this: the turn of a host ends after 120 s, whatever it does, and the next one begins.
const DOUBT_END: Duration = Duration::from_secs(100);
/// The share of the calls that the version before keeps while it is compared with the new one. A larger one would tell sooner who is faster, and later who fails.
const FORMER_PERCENT: u32 = 25;

impl Rollout {
    /// Replaces one component while this host serves, and puts the one before back if that was better.
    pub(super) async fn swap(
        &self,
        service: &str,
        component: Pinned,
        before: Option<Pinned>,
    ) -> Result<(), Unfit> {
        let digest = short_digest(&component.digest).to_owned();
        let Some(slot) = self.services.find(service) else {
            return Ok(());
        };
        let began = self.os.clock.monotonic();
        let recent = slot.service.figures.recent(began);
        let former_percent = former_percent(slot, &recent);
        self.supervisor
            .swap(service, component, former_percent)
            .await?;
        let now = self.os.clock.monotonic();
        slot.service.figures.begin_anew(now);
        let took = now.saturating_sub(began);
        let line = format!(
            "swapped in {:.2} ms, sha256 {digest}",
            took.as_secs_f64() * 1e3
        );
        self.log.info(Some(service), &line);
        // Where it does not run there is nothing to see.
        if !slot.service.config.is_placed_on(&self.host) {
            return Ok(());
        }
        let watched = self.watch(slot, recent).await;
        // The version before gets no calls from here on. It can only fail when the host stops.
        let _ = self.supervisor.canary(service, None).await;
        let (Err(worse), Some(before)) = (watched, before) else {
            return Ok(());
        };
        // What the new one has written, the one before may not be able to read.
        if let Err(reason) = self.supervisor.fits(service, before.clone()).await {
            let line = format!("{worse}; it stays all the same: {}", chain(&reason));
            self.log.warn(Some(service), &line);
            return Ok(());
        }
        let line = format!("{worse}; {} is put back", short_digest(&before.digest));
        self.log.warn(Some(service), &line);
        self.supervisor.swap(service, before, 0).await?;
        let now = self.os.clock.monotonic();
        slot.service.figures.begin_anew(now);
        Err(worse)
    }

    /// Watches a service for as long as its configuration says, and longer while there is doubt; `before` is what came of its calls until the swap.
    async fn watch(&self, slot: &Slot, before: Recent) -> Result<(), Unfit> {
        let (clock, rules) = (&self.os.clock, &slot.service.config.swap);
        let figures = &slot.service.figures;
        let (began, at_swap) = (clock.monotonic(), figures.snapshot());
        let longest = (rules.watch * DOUBT_MAX).min(DOUBT_END);
        let is_busy = answered_within(&before, rules.watch) >= CALLS_MIN;
        let mut comparison = Comparison::with(before.figures);
        loop {
            let watched = clock.monotonic().saturating_sub(began);
            let (new, beside) = match slot.canary() {
                Some(former) => (
                    former.sides.stable.snapshot(),
                    Some(former.sides.canary.snapshot()),
                ),
                None => (figures.snapshot().since(&at_swap), None),
            };
            comparison.look(new, beside, rules);
            // Slow calls are few: customers wait for one before they make the next.
            let is_late = is_busy && comparison.is_unknown() && slot.admission.running() > 0;
            match comparison.verdict(rules, watched >= longest) {
                Verdict::Worse(reason) => return Err(Unfit::Worse(reason)),
                Verdict::Good if watched >= longest => return Ok(()),
                Verdict::Good if watched >= rules.watch && !is_late => return Ok(()),
                Verdict::Doubtful(doubt) if watched >= longest => {
                    let line = format!("{doubt}; it stays, since so few calls say little");
                    self.log.warn(Some(&slot.service.name), &line);
                    return Ok(());
                }
                Verdict::Good | Verdict::Doubtful(_) => {}
            }
            sleep(clock.as_ref(), LOOK.min(rules.watch)).await;
        }
    }
}

/// The share of the calls that the version before keeps while the next one is watched, in percent; 0 if it keeps none. Two versions at once are for services
/// whose calls leave nothing behind that the other one would have to read, and of use only where enough calls come; and what fails is not called for the
/// sake of comparison.
fn former_percent(slot: &Slot, recent: &Recent) -> u32 {
    let config = &slot.service.config;
    let Swap {
        watch,
        errors_max_permille,
        ..
    } = config.swap;
    let answered = recent.figures.latency.count();
    let is_stateless = config.replicated.is_none() && config.storage.is_none();
    let failed = recent.figures.faults;
    let is_sound =
        failed.saturating_mul(1_000) <= answered.saturating_mul(errors_max_permille.into());
    let share = answered_within(recent, watch).saturating_mul(FORMER_PERCENT.into()) / 100;
    let is_busy = share >= CALLS_MIN;
    match is_stateless && is_sound && is_busy {
        true => FORMER_PERCENT,
        false => 0,
    }
}

/// How many calls are answered in so long a time, if it goes on as it did.
fn answered_within(recent: &Recent, time: Duration) -> u64 {
    let answered = u128::from(recent.figures.latency.count()) * time.as_millis();
    let answered = answered.checked_div(recent.within.as_millis()).unwrap_or(0);
    u64::try_from(answered).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::telemetry::Figures;

    #[test]
    fn what_comes_while_it_is_watched_is_told_by_what_came() {
        let figures = Figures::default();
        (0..600).for_each(|_| figures.completed(Duration::from_millis(1)));
        let recent = |within| Recent {
            within,
            figures: figures.snapshot(),
        };
        let (minute, watch) = (Duration::from_secs(60), Duration::from_secs(2));
        assert_eq!(answered_within(&recent(minute), watch), 20);
        // Nothing is known of a host that has just started.
        assert_eq!(answered_within(&recent(Duration::ZERO), watch), 0);
    }
}
