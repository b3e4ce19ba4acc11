//! Preconditions for running a call on this host: a permit from its service and, for a query,
//! cluster time.

use super::Router;
use super::failures::late;
use bookshop_call::call_error::CallError;
use bookshop_call::envelope::Envelope;
use bookshop_os::clock::{Elapsed, cluster, sleep, timeout_at};
use bookshop_services::Slot;
use bookshop_services::admission::{Permit, Refusal};
use std::time::Duration;

/// Minimum retry delay for a refused caller. With less, the caller would retry before anything has
/// changed.
const RETRY_AFTER_MIN: Duration = Duration::from_millis(10);
/// How often a query checks whether this host's first probes have finished.
const CLOCK_POLL: Duration = Duration::from_millis(5);

impl Router {
    /// Admits a call, either immediately or after others have finished.
    pub(super) async fn admit(
        &self,
        slot: &Slot,
        deadline: Duration,
        started: Duration,
        is_urgent: bool,
    ) -> Result<Permit, CallError> {
        let clock = self.os.clock.as_ref();
        let entered = match is_urgent {
            false => slot.admission.enter(clock, deadline).await,
            true => slot.admission.enter_urgently(clock, deadline).await,
        };
        entered.map_err(|refusal| match refusal {
            Refusal::Full => CallError::Overloaded {
                service: slot.service.name.to_string(),
                retry_after: retry_after(slot),
            },
            Refusal::Deadline => late(&slot.service, "did not get a free slot", started, deadline),
        })
    }

    /// Whether a query may rely on cluster time. A query that accepts stale state does not wait for
    /// other hosts.
    pub(super) fn knows_time(&self, slot: &Slot, envelope: &Envelope) -> bool {
        let confirmation = cluster::now(self.os.clock.as_ref()).confirmation;
        envelope.is_stale_ok || confirmation.suffices(slot.service.config.has_several_replicas())
    }

    /// Waits until [`knows_time`](Self::knows_time), which is false only shortly after this host
    /// has started.
    pub(super) async fn wait_for_time(
        &self,
        slot: &Slot,
        envelope: &Envelope,
    ) -> Result<(), CallError> {
        let clock = self.os.clock.as_ref();
        while !self.knows_time(slot, envelope) {
            let paused = timeout_at(clock, envelope.deadline, sleep(clock, CLOCK_POLL)).await;
            paused.map_err(|Elapsed| CallError::Unavailable {
                service: slot.service.name.to_string(),
                message:
                    "no other host confirmed this host's clock in time; the call was not executed"
                        .into(),
                maybe_executed: false,
            })?;
        }
        Ok(())
    }
}

/// Estimates how long the queued calls will take, from the mean latency so far.
fn retry_after(slot: &Slot) -> Duration {
    let limits = &slot.service.config.limits;
    let rounds = limits.queue / limits.concurrency.max(1) + 1;
    (slot.service.figures.mean() * rounds).clamp(RETRY_AFTER_MIN, limits.time)
}
