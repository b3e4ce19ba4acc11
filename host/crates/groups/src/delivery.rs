//! Delivers a group's outbox messages to their target services, and returns the results to the
//! group.

use crate::causes::Causes;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallLocality, Dispatch, Invocation};
use bookshop_call::envelope::Envelope;
use bookshop_os::Os;
use bookshop_os::executor::Tasks;
use bookshop_replica::event::Outgoing;
use bookshop_replica::transaction::Message;
use bookshop_services::group::Request;
use bookshop_services::{FunctionType, Services, address};
use bookshop_types::interface::FunctionName;
use bookshop_values::json::to_json;
use bookshop_values::payload::Payload;
use hyper::rt::Executor as _;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use wasmtime::component::Val;

/// Interval between message batches. A batch arrives together, so the target persists its messages,
/// and later their results, with one fsync. No caller waits for a message.
const DEPARTURE_EVERY: Duration = Duration::from_millis(5);

/// Sends the messages of one group. Dropping it cancels messages in flight, and the next courier
/// resends them.
pub struct OutboxSender {
    /// The services of this cluster.
    pub services: Arc<Services>,
    /// Dispatches the calls.
    pub dispatch: Arc<dyn Dispatch>,
    /// The sending service.
    pub sender: Arc<str>,
    /// Channel that returns results to the group.
    pub requests: mpsc::WeakSender<Request>,
    /// Hop limit for each delivery.
    pub hops_max: u8,
    /// The calls that sent the messages.
    pub causes: Arc<Causes>,
    /// Access to the operating system.
    pub os: Os,
    /// Deliveries in flight.
    pub tasks: Tasks,
}

impl OutboxSender {
    /// Makes one attempt to deliver a message.
    pub fn send(&self, outgoing: Outgoing) {
        let id = outgoing.id;
        let requests = self.requests.clone();
        let (services, sender) = (Arc::clone(&self.services), Arc::clone(&self.sender));
        let Message {
            interface,
            function,
            ..
        } = &outgoing.message;
        let target = format!("{interface}.{function}");
        let attempt = attempt(
            Arc::clone(&self.services),
            Arc::clone(&self.dispatch),
            Arc::clone(&self.sender),
            self.hops_max,
            Arc::clone(&self.causes),
            self.os.clone(),
            outgoing,
        );
        let clock = Arc::clone(&self.os.clock);
        self.tasks.executor().execute(async move {
            clock.sleep_until(departure(clock.monotonic())).await;
            let reply = attempt.await;
            if let Some(Err(error)) = &reply {
                give_up(&services, &sender, &target, error);
            }
            if let Some(requests) = requests.upgrade() {
                // If the group is gone, the message is resent after recovery.
                let _ = requests.send(Request::Delivered(id, reply)).await;
            }
        });
    }
}

/// Returns the send time for a message that is ready `now`. All messages on this host share the
/// same schedule.
fn departure(now: Duration) -> Duration {
    let past = now.as_nanos() % DEPARTURE_EVERY.as_nanos();
    // The remainder is less than one interval, so it fits.
    let past = Duration::from_nanos(u64::try_from(past).unwrap_or_default());
    now - past + DEPARTURE_EVERY
}

/// Logs and counts a message that failed permanently, for the operator. The sender is notified
/// separately if it requested a reply.
fn give_up(services: &Services, sender: &str, target: &str, error: &CallError) {
    if let Some(slot) = services.find(sender) {
        let figures = &slot.service.figures;
        figures.gave_up();
        let line = format!("gave up on a message to {target}: {error}");
        slot.service.log.warn(&line);
    }
}

/// Attempts one delivery. Returns `None` if the message should be retried.
pub(crate) async fn attempt(
    services: Arc<Services>,
    dispatch: Arc<dyn Dispatch>,
    sender: Arc<str>,
    hops_max: u8,
    causes: Arc<Causes>,
    os: Os,
    outgoing: Outgoing,
) -> Option<Result<String, CallError>> {
    let message = &outgoing.message;
    let Some(slot) = services.find(&message.service) else {
        let error = gone(message, "the service no longer exists in this cluster");
        return Some(Err(error));
    };
    // A service that failed to load has no types yet, so retry later.
    let types = slot.types()?;
    let name = FunctionName {
        interface: message.interface.clone(),
        function: message.function.clone(),
    };
    let Some(types) = types.get(&name).cloned() else {
        return Some(Err(gone(
            message,
            "the service no longer has this function",
        )));
    };
    let arguments = match address::kept_arguments(&types, &message.arguments) {
        Ok(arguments) => arguments,
        Err(text) => {
            return Some(Err(CallError::Incompatible {
                service: message.service.clone(),
                message: text,
            }));
        }
    };
    let time = slot.service.config.limits.time;
    let deadline = os.clock.monotonic().saturating_add(time);
    let mut envelope = Envelope::enter(os.entropy.as_ref(), &sender, deadline, hops_max);
    causes.continue_trace(outgoing.id, &mut envelope);
    envelope.idempotency_key = Some(hex::encode(outgoing.key).into());
    let answer = dispatch.dispatch(Invocation {
        service: slot.service.id,
        function: Arc::clone(&types.name),
        types: Some(Arc::clone(&types.signature)),
        arguments: Payload::Values(arguments),
        envelope,
        reach: CallLocality::Cluster,
    });
    match answer.await {
        Ok(Payload::Values(values)) => Some(Ok(json(&types, &values))),
        Ok(Payload::Request(_) | Payload::Response(_)) => None,
        Err(error) if is_passing(&error) => None,
        Err(error) => Some(Err(error)),
    }
}

/// Returns whether the error is transient.
fn is_passing(error: &CallError) -> bool {
    match error {
        CallError::Overloaded { .. }
        | CallError::DeadlineExceeded { .. }
        | CallError::Cancelled
        | CallError::Unavailable { .. }
        | CallError::Redirected { .. } => true,
        CallError::NotFound { .. }
        | CallError::NotGranted { .. }
        | CallError::Incompatible { .. }
        | CallError::Trapped { .. }
        | CallError::HopLimit { .. }
        | CallError::KeyReused { .. }
        | CallError::KeyExpired { .. } => false,
    }
}

fn gone(message: &Message, what: &str) -> CallError {
    CallError::NotFound {
        service: message.service.clone(),
        message: format!("{}.{}: {what}", message.interface, message.function),
    }
}

fn json(types: &FunctionType, values: &[Val]) -> String {
    let result = |(ty, value)| to_json(value, &ty);
    let results: Vec<Value> = types.ty.results().zip(values).map(result).collect();
    Value::Array(results).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_that_are_ready_at_about_the_same_time_leave_together() {
        let at = |us| departure(Duration::from_micros(us));
        let next = Duration::from_micros(15_000);
        assert_eq!([at(10_000), at(12_345), at(14_999)], [next; 3]);
        assert_eq!(at(15_000), Duration::from_micros(20_000));
    }
}
