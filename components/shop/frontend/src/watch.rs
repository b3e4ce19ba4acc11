//! Streams an order to a client: reads the order, writes any update, and waits for the next change.

use crate::bindings::bookshop::platform::changes;
use crate::bindings::wasi::clocks::monotonic_clock::{now, subscribe_duration};
use crate::bindings::wasi::io::streams::StreamError;
use crate::events::{ALIVE, Course};
use crate::http::Stream;
use crate::known::{Known, Next};
use crate::orders;
use crate::refusal::Refusal;

const NS_PER_MS: u64 = 1_000_000;

/// Maximum wait for a change. Including read and backoff time, something is written at least every
/// ten seconds. It is also below the `limits.time` of each call made here.
const WAIT_MS: u64 = 4000;

/// Polling interval while change notifications are unavailable.
const REST_MS: u64 = 2000;

/// A watch on an order.
pub struct Watch {
    order_id: String,
    /// The order's state, read after `position`.
    known: Known,
    /// The change position of the service that will record the next change, or `None` if it did not
    /// respond.
    position: Option<u64>,
}

impl Watch {
    /// Reads the order for the first time.
    ///
    /// # Errors
    /// See [`orders::known`].
    pub fn begin(order_id: &str) -> Result<Self, Refusal> {
        let position = position(Next::Execution);
        let known = orders::known(order_id)?;
        Ok(Self {
            order_id: order_id.to_owned(),
            known,
            position,
        })
    }

    /// Sends the order's state and its changes until the order is finished or the stream reaches
    /// its maximum lifetime.
    ///
    /// # Errors
    /// The client disconnected.
    pub fn run(mut self, stream: &Stream) -> Result<(), StreamError> {
        let (begun, mut course) = (now(), Course::new());
        let is_old = || Course::is_old((now() - begun) / NS_PER_MS);
        let mut awaited = Next::Execution;
        loop {
            let text = course.tell(&self.known);
            stream.write(if text.is_empty() { ALIVE } else { &text })?;
            let next = self.known.next();
            if next == Next::Nothing || is_old() {
                return Ok(());
            }
            if next == awaited {
                while !self.may_have_changed(next) {
                    stream.write(ALIVE)?;
                    if is_old() {
                        return Ok(());
                    }
                }
                rest(course.rest_ms());
            } else {
                // Switch to another service. The order must be re-read to catch changes made before
                // this position.
                self.position = position(next);
                awaited = next;
            }
            // A temporary outage does not end the stream, since the last known state remains valid.
            if let Ok(known) = orders::known(&self.order_id) {
                self.known = known;
            }
        }
    }

    /// Waits for a bounded time. Returns whether the order must be read again.
    fn may_have_changed(&mut self, next: Next) -> bool {
        let before = self.position;
        self.position = match before {
            Some(position) => changes::wait(service(next), position, WAIT_MS).ok(),
            None => {
                rest(REST_MS);
                position(next)
            }
        };
        before.is_none() || self.position != before || self.known.shipment.is_err()
    }
}

/// Returns the change position of the service that records the next stage.
fn position(next: Next) -> Option<u64> {
    changes::wait(service(next), 0, 0).ok()
}

/// Returns the configured name of the service that records the next stage.
fn service(next: Next) -> &'static str {
    match next {
        Next::Execution | Next::Nothing => "orders",
        Next::Delivery => "fulfilment",
    }
}

fn rest(ms: u64) {
    subscribe_duration(ms * NS_PER_MS).block();
}
