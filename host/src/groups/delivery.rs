//! Sends a group's messages to the services they are for, and brings the answers back.

use crate::call::call_error::CallError;
use crate::call::dispatch::{Dispatch, Invocation, Reach};
use crate::call::envelope::Envelope;
use crate::groups::causes::Causes;
use crate::os::Os;
use crate::os::executor::Tasks;
use crate::replica::event::Outgoing;
use crate::replica::work::Message;
use crate::services::group::Request;
use crate::services::{FunctionType, Services, address};
use crate::values::interface::FunctionName;
use crate::values::json::to_json;
use crate::values::payload::Payload;
use hyper::rt::Executor as _;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use wasmtime::component::Val;

/// How often messages leave. Those of one departure reach their service together, so that it writes them, and later their answers, to the disk with one sync;
/// nobody waits for a message.
const DEPARTURE_EVERY: Duration = Duration::from_millis(5);

/// Sends the messages of one group; those under way end with it, and are sent again by the next.
pub struct Courier {
    /// The services of this cluster.
    pub services: Arc<Services>,
    /// Carries out the calls.
    pub dispatch: Arc<dyn Dispatch>,
    /// The service that sends.
    pub sender: Arc<str>,
    /// Where the answers go.
    pub requests: mpsc::WeakSender<Request>,
    /// Calls below one of these.
    pub hops_max: u8,
    /// Which calls they came from.
    pub causes: Arc<Causes>,
    /// The outside.
    pub os: Os,
    /// Messages under way.
    pub tasks: Tasks,
}

impl Courier {
    /// Sends a message once.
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
                // The group has gone; whoever recovers it sends the message again.
                let _ = requests.send(Request::Delivered(id, reply)).await;
            }
        });
    }
}

/// When a message leaves that is ready `now`: at the same moment as all others of this host.
fn departure(now: Duration) -> Duration {
    let past = now.as_nanos() % DEPARTURE_EVERY.as_nanos();
    // Less than a departure, which fits.
    let past = Duration::from_nanos(u64::try_from(past).unwrap_or_default());
    now - past + DEPARTURE_EVERY
}

/// A message has an answer that it would get again, and which is none. Its sender is told, if it wants to know; so is whoever looks after it.
fn give_up(services: &Services, sender: &str, target: &str, error: &CallError) {
    if let Some(slot) = services.find(sender) {
        let figures = &slot.service.figures;
        figures.gave_up();
        let line = format!("a message to {target} was given up: {error}");
        slot.service.log.warn(&line);
    }
}

/// What came of one attempt; none if the message is to be sent again.
pub async fn attempt(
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
        let error = gone(message, "no service of this cluster has that name any more");
        return Some(Err(error));
    };
    // A service that could not be loaded has no types yet; it may have some later.
    let types = slot.types()?;
    let name = FunctionName {
        interface: message.interface.clone(),
        function: message.function.clone(),
    };
    let Some(types) = types.get(&name).cloned() else {
        return Some(Err(gone(message, "it has no such function any more")));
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
        reach: Reach::Cluster,
    });
    match answer.await {
        Ok(Payload::Values(values)) => Some(Ok(json(&types, &values))),
        Ok(Payload::Request(_) | Payload::Response(_)) => None,
        Err(error) if is_passing(&error) => None,
        Err(error) => Some(Err(error)),
    }
}

/// Whether the same call may succeed later.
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
