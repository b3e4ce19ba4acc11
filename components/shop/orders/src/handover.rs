//! Hands approved orders to the queue and processes its replies.
//!
//! The message is sent atomically with the decision, so every order recorded as approved is queued
//! exactly once. A failure never changes the decision: it only adds an entry to the order's
//! history. An order that the queue cannot accept yet waits, along with all later orders, and is
//! retried until it is accepted.

use crate::bindings::bookshop::platform::outbox;
use crate::bindings::exports::bookshop::shop::orders::{Change, DecidedOrder, Status};
use crate::book::Book;
use crate::waiting::Waiting;
use checkout::InWords;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::{Item, Outcome, ShippingMethod};
use keys::bytes::Unreadable;
use keys::{Keys, Timers};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

/// The interface and function that enqueue an order.
const INTERFACE: &str = "bookshop:shop/order-queue";
const FUNCTION: &str = "enqueue";

/// The queue's name in order histories.
const QUEUE: &str = "order-queue";

/// Messages that are sent atomically with a call's writes, as in `bookshop:platform/outbox`.
pub trait Outbox {
    /// Sends a call to a function of an interface, with a JSON array of arguments.
    ///
    /// # Errors
    /// A description of why the message was refused.
    fn send(
        &self,
        interface: &str,
        function: &str,
        arguments: &str,
        reply_tag: &str,
    ) -> Result<(), String>;
}

/// The host's outbox.
#[derive(Debug, Clone, Copy)]
pub struct HostOutbox;

impl Outbox for HostOutbox {
    fn send(
        &self,
        interface: &str,
        function: &str,
        arguments: &str,
        reply_tag: &str,
    ) -> Result<(), String> {
        outbox::send(interface, function, arguments, reply_tag)
    }
}

/// Timer that offers waiting orders to the queue.
const OFFER: &str = "offer";

/// Timer that scans for orders abandoned by earlier versions.
const LOOK: &str = "look";

/// Delay before waiting orders are offered to the queue again, in milliseconds.
pub const PAUSE_MS: u64 = 1_000;

/// Number of orders offered per timer tick. Each accepted order immediately triggers the next, so a
/// full queue gets few requests and one with capacity gets many.
const OFFERED: u32 = 4;

/// Number of book entries scanned per call.
const LOOKED: u32 = 200;

/// The reason that earlier versions recorded when they abandoned an order because the queue was
/// full.
const GIVEN_UP: &str = "the queue is full";

/// A problem with an order to report to the operator.
#[derive(Debug, PartialEq, Eq)]
pub enum Notice {
    /// The order is waiting for this reason and will resume automatically.
    Waits(String, String),
    /// The order was not queued for this reason and will not be retried automatically.
    NotQueued(String, String),
}

/// Moves orders from the book to the queue. Each order either has a single message in flight, is
/// waiting, or is finished.
pub struct Handover<'a, K, O, T> {
    /// The orders.
    pub book: Book<'a, K>,
    /// The waiting orders.
    pub waiting: Waiting<'a, K>,
    /// The outbox for messages to the queue.
    pub outbox: &'a O,
    /// The timers that retry waiting orders.
    pub timers: &'a T,
}

impl<K: Keys, O: Outbox, T: Timers> Handover<'_, K, O, T> {
    /// Sends a newly recorded order to the queue if it is approved, or makes it wait behind other
    /// waiting orders.
    ///
    /// # Errors
    /// The order could not be read back.
    pub fn send(&self, order: &DecidedOrder) -> Result<Option<Notice>, Unreadable> {
        if self.book.has_unseen() {
            self.timers.set(LOOK, 0, b"");
        }
        match order.decision.outcome {
            Outcome::Approved(_) if self.waiting.is_empty() => self.dispatch(order),
            Outcome::Approved(_) => {
                let order_id = &order.decision.order_id;
                self.waiting.add(self.book.now_ms(), order_id);
                Ok(None)
            }
            Outcome::Rejected(_) => Ok(None),
        }
    }

    /// Records the queue's reply in the order's history, or schedules the order for a retry.
    ///
    /// # Errors
    /// The stored order is in an unknown format.
    pub fn on_reply(
        &self,
        order_id: &str,
        reply: Result<String, CallError>,
    ) -> Result<Vec<Notice>, Unreadable> {
        let mut notices = Vec::new();
        match refusal(reply) {
            None => {
                self.book.change(order_id, Status::Queued, QUEUE, None)?;
            }
            Some(Refusal::Passing(reason)) => {
                notices.extend(self.wait(order_id, reason)?);
                return Ok(notices);
            }
            Some(Refusal::Final(reason)) => {
                // An evicted order has no history to update, but the failure must still be
                // reported.
                self.book
                    .change(order_id, Status::Failed, QUEUE, Some(&reason))?;
                notices.push(Notice::NotQueued(order_id.into(), reason));
            }
        }
        notices.extend(self.offer(1)?);
        Ok(notices)
    }

    /// Handles a timer.
    ///
    /// # Errors
    /// A stored order is in an unknown format.
    pub fn on_timer(&self, timer: &str) -> Result<Vec<Notice>, Unreadable> {
        if timer == LOOK {
            self.look_back()?;
            return Ok(Vec::new());
        }
        let notices = self.offer(OFFERED)?;
        if !self.waiting.is_empty() {
            self.timers.set(OFFER, PAUSE_MS, b"");
        }
        Ok(notices)
    }

    /// Sends the first `count` waiting orders.
    fn offer(&self, count: u32) -> Result<Vec<Notice>, Unreadable> {
        let mut notices = Vec::new();
        for order_id in self.waiting.take(count) {
            let record = self.book.get(&order_id)?;
            if let Some(record) = record.filter(|it| !was_queued(&it.history)) {
                notices.extend(self.dispatch(&record.order)?);
            }
        }
        Ok(notices)
    }

    fn dispatch(&self, order: &DecidedOrder) -> Result<Option<Notice>, Unreadable> {
        let order_id = &order.decision.order_id;
        let sent = self
            .outbox
            .send(INTERFACE, FUNCTION, &arguments(order), order_id);
        let Err(error) = sent else {
            return Ok(None);
        };
        let reason = format!("the order cannot be handed to the queue: {error}");
        let service = env!("CARGO_PKG_NAME");
        self.book
            .change(order_id, Status::Failed, service, Some(&reason))?;
        Ok(Some(Notice::NotQueued(order_id.clone(), reason)))
    }

    /// Schedules a retry for an order that the queue has not accepted yet.
    fn wait(&self, order_id: &str, reason: String) -> Result<Option<Notice>, Unreadable> {
        let Some(record) = self.book.get(order_id)? else {
            // The book retains unqueued orders, but earlier versions did not.
            return Ok(Some(Notice::NotQueued(order_id.into(), reason)));
        };
        if was_queued(&record.history) {
            return Ok(None);
        }
        let known = record.history.last().and_then(|it| it.reason.as_ref());
        // Record each reason only once, since the order may be offered many times.
        let is_news = known != Some(&reason);
        if is_news {
            self.book
                .change(order_id, Status::Approved, QUEUE, Some(&reason))?;
        }
        let is_first = self.waiting.is_empty();
        let decided_at_ms = record.history.first().map_or(0, |change| change.at_ms);
        self.waiting.add(decided_at_ms, order_id);
        if is_first {
            self.timers.set(OFFER, PAUSE_MS, b"");
        }
        Ok((is_first && is_news).then(|| Notice::Waits(order_id.into(), reason)))
    }

    /// Adds orders abandoned by earlier versions to the waiting list.
    fn look_back(&self) -> Result<(), Unreadable> {
        for order_id in self.book.look_through(LOOKED) {
            let record = self.book.get(&order_id)?;
            let last = record.as_ref().and_then(|record| record.history.last());
            let is_given_up = last.is_some_and(|last| {
                last.status == Status::Failed && last.reason.as_deref() == Some(GIVEN_UP)
            });
            if is_given_up {
                self.wait(&order_id, FULL.into())?;
            }
        }
        if self.book.has_unseen() {
            self.timers.set(LOOK, 0, b"");
        }
        Ok(())
    }
}

/// Returns whether the history shows that the queue accepted the order, even if its reply was lost.
/// The queue does not retain finished orders, so offering this one again would execute it again.
fn was_queued(history: &[Change]) -> bool {
    history.iter().any(|change| match change.status {
        Status::Queued | Status::Processing | Status::Completed => true,
        Status::Failed => change.reason.as_deref() != Some(GIVEN_UP),
        Status::Approved | Status::Rejected => false,
    })
}

/// Returns the JSON arguments of `enqueue`. The order ID is the idempotency key, so the order is
/// queued once.
fn arguments(order: &DecidedOrder) -> String {
    #[derive(Serialize)]
    #[serde(rename_all = "kebab-case")]
    struct Order<'a> {
        order_id: &'a str,
        items: Vec<Line<'a>>,
        shipping_method: &'static str,
    }

    #[derive(Serialize)]
    struct Line<'a> {
        name: &'a str,
        quantity: i32,
    }

    impl<'a> From<&'a Item> for Line<'a> {
        fn from(Item { name, quantity }: &'a Item) -> Self {
            Self {
                name,
                quantity: *quantity,
            }
        }
    }

    let order_id = order.decision.order_id.as_str();
    let order = Order {
        order_id,
        items: order.items.iter().map(Line::from).collect(),
        shipping_method: match order.shipping_method {
            ShippingMethod::Standard => "standard",
            ShippingMethod::Express => "express",
            ShippingMethod::NextDay => "next-day",
        },
    };
    serde_json::to_string(&(order, order_id)).expect("strings and integers always serialize")
}

/// The reason recorded when an order waits because the queue is full.
const FULL: &str = "the queue is full; the order waits for room";

/// The reason the queue did not accept an order.
#[derive(Debug, PartialEq, Eq)]
enum Refusal {
    /// A transient refusal, until the queue has capacity or an operator fixes it.
    Passing(String),
    /// A permanent refusal.
    Final(String),
}

/// Interprets the queue's reply. Returns `None` if the order is queued.
fn refusal(reply: Result<String, CallError>) -> Option<Refusal> {
    #[derive(Deserialize)]
    #[serde(rename_all = "kebab-case")]
    enum Answer {
        Ok(IgnoredAny),
        Err(EnqueueError),
    }

    #[derive(Deserialize)]
    #[serde(rename_all = "kebab-case")]
    enum EnqueueError {
        Call(serde_json::Value),
        Full(IgnoredAny),
        AlreadyQueued(IgnoredAny),
        KeyReused,
        Misconfigured(String),
    }

    use Refusal::{Final, Passing};
    let reply = match reply {
        Ok(reply) => reply,
        Err(error) => {
            let reason = format!("the queue did not answer: {}", InWords(&error));
            return Some(match error {
                // The same order would be refused again.
                CallError::Incompatible(_) => Final(reason),
                _ => Passing(reason),
            });
        }
    };
    match serde_json::from_str::<(Answer,)>(&reply) {
        Ok((Answer::Ok(_) | Answer::Err(EnqueueError::AlreadyQueued(_)),)) => None,
        Ok((Answer::Err(EnqueueError::Full(_)),)) => Some(Passing(FULL.into())),
        Ok((Answer::Err(EnqueueError::KeyReused),)) => Some(Final(
            "the queue has a different order under this order's key".into(),
        )),
        Ok((Answer::Err(EnqueueError::Misconfigured(text)),)) => {
            Some(Passing(format!("the queue is misconfigured: {text}")))
        }
        Ok((Answer::Err(EnqueueError::Call(error)),)) => {
            // All variants that the queue itself returns have a payload with a message.
            let payload = error.as_object().and_then(|case| case.values().next());
            let message = payload.and_then(|payload| payload.get("message")?.as_str());
            let message = message.map_or_else(|| error.to_string(), str::to_owned);
            Some(Final(format!("the queue refused the order: {message}")))
        }
        Err(error) => Some(Final(format!(
            "cannot parse the queue's response ({error}): {reply}"
        ))),
    }
}

#[cfg(test)]
mod tests;
