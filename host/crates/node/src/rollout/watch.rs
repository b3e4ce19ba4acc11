//! Monitors a component after a hot swap and compares it with its predecessor.

use super::comparison::{CALLS_MIN, Comparison, Verdict};
use super::{RevisionFailure, Rollout};
use crate::migration::has_form;
use bookshop_config::{PinnedComponent, Swap};
use bookshop_os::clock::sleep;
use bookshop_runtime::short_digest;
use bookshop_services::Slot;
use bookshop_telemetry::call_stats::RecentStats;
use bookshop_types::error_chain::chain;
use std::time::Duration;

/// How often the statistics are checked. Short, so that a bad component is withdrawn quickly.
const LOOK: Duration = Duration::from_millis(100);
/// Multiplier for the watch period while the verdict is doubtful. With little traffic, one failure
/// proves nothing, but the turn should not pass to the next host yet.
const DOUBT_MAX: u32 = 5;
/// Upper limit of the extended watch period. A host's turn expires after 120 s regardless, and the
/// next one starts.
const DOUBT_END: Duration = Duration::from_secs(100);
/// The share of calls that the previous version keeps for comparison. A larger share would detect
/// slowness sooner, but failures later.
const FORMER_PERCENT: u32 = 25;

impl Rollout {
    /// Hot swaps one component, and rolls back if the previous one performed better.
    pub(super) async fn swap(
        &self,
        service: &str,
        component: PinnedComponent,
        before: Option<PinnedComponent>,
    ) -> Result<(), RevisionFailure> {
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
        self.log.with("digest", &digest).info(Some(service), &line);
        // A host that does not run the service has nothing to monitor.
        if !slot.service.config.is_placed_on(&self.host) {
            return Ok(());
        }
        let watched = match slot.service.config.is_database() {
            true => self.migrated(slot).await,
            false => self.watch(slot, recent).await,
        };
        // Stop sending calls to the previous version. This fails only if the host is stopping.
        let _ = self.supervisor.canary(service, None).await;
        let (Err(worse), Some(before)) = (watched, before) else {
            return Ok(());
        };
        // The previous version may be unable to read what the new one has written.
        if let Err(reason) = self.supervisor.fits(service, before.clone()).await {
            let line = format!("{worse}; keeping it anyway: {}", chain(&reason));
            self.log.with("digest", &digest).warn(Some(service), &line);
            return Ok(());
        }
        let line = format!("{worse}; rolling back to {}", short_digest(&before.digest));
        self.log.with("digest", &digest).warn(Some(service), &line);
        self.supervisor.swap(service, before, 0).await?;
        let now = self.os.clock.monotonic();
        slot.service.figures.begin_anew(now);
        Err(worse)
    }

    /// Waits until a database that this host leads has applied its migrations. Its code is the same
    /// in every version, so errors and latency would only measure its callers.
    async fn migrated(&self, slot: &Slot) -> Result<(), RevisionFailure> {
        while let Some(version) = slot.running() {
            if let Some(failure) = version.migration_failure.load_full() {
                return Err(RevisionFailure::Worse(failure.to_string()));
            }
            if has_form(slot, version.form) || !slot.groups.iter().any(|it| it.serves()) {
                break;
            }
            sleep(self.os.clock.as_ref(), LOOK).await;
        }
        Ok(())
    }

    /// Monitors a service for its configured watch period, and longer while the verdict is
    /// doubtful. `before` holds its statistics before the swap.
    async fn watch(&self, slot: &Slot, before: RecentStats) -> Result<(), RevisionFailure> {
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
            // Slow calls yield few samples, because clients wait for one call before making the
            // next.
            let is_late = is_busy && comparison.is_unknown() && slot.admission.running() > 0;
            match comparison.verdict(rules, watched >= longest) {
                Verdict::Worse(reason) => return Err(RevisionFailure::Worse(reason)),
                Verdict::Good if watched >= longest => return Ok(()),
                Verdict::Good if watched >= rules.watch && !is_late => return Ok(()),
                Verdict::Doubtful(doubt) if watched >= longest => {
                    let line =
                        format!("{doubt}; keeping it, because there were too few calls to decide");
                    self.log.warn(Some(&slot.service.name), &line);
                    return Ok(());
                }
                Verdict::Good | Verdict::Doubtful(_) => {}
            }
            sleep(clock.as_ref(), LOOK.min(rules.watch)).await;
        }
    }
}

/// Returns the percentage of calls that the previous version keeps during the watch period, or 0.
///
/// Two versions run side by side only if the service is stateless, so that neither has to read the
/// other's data. The service must also have enough traffic, and a failing previous version is not
/// called just for comparison.
fn former_percent(slot: &Slot, recent: &RecentStats) -> u32 {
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

/// Estimates how many calls complete within `time` at the recent rate.
fn answered_within(recent: &RecentStats, time: Duration) -> u64 {
    let answered = u128::from(recent.figures.latency.count()) * time.as_millis();
    let answered = answered.checked_div(recent.within.as_millis()).unwrap_or(0);
    u64::try_from(answered).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_telemetry::CallStats;

    #[test]
    fn what_comes_while_it_is_watched_is_told_by_what_came() {
        let figures = CallStats::default();
        (0..600).for_each(|_| figures.completed(Duration::from_millis(1)));
        let recent = |within| RecentStats {
            within,
            figures: figures.snapshot(),
        };
        let (minute, watch) = (Duration::from_secs(60), Duration::from_secs(2));
        assert_eq!(answered_within(&recent(minute), watch), 20);
        // A host that has just started has no statistics.
        assert_eq!(answered_within(&recent(Duration::ZERO), watch), 0);
    }
}
