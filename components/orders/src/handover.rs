//! Hands approved orders to the queue, and takes in what becomes of that.
//!
//! The message leaves with the decision or not at all, so what is recorded as approved is queued exactly once. Whatever stands in the way
//! never touches the decision: it is one more line in the order's history. An order that the queue does not take now waits, with all that come after it, and is
//! offered again until it is taken.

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

/// Whom orders are handed to, and how.
const INTERFACE: &str = "bookshop:shop/order-queue";
const FUNCTION: &str = "enqueue";

/// The queue's name in histories.
const QUEUE: &str = "order-queue";

/// Messages that leave with what a call writes, as `bookshop:platform/outbox` has them.
pub trait Outbox {
    /// Sends a call of a function of an interface, with a JSON array of arguments.
    ///
    /// # Errors
    /// What is wrong with it, in words.
    fn send(
        &self,
        interface: &str,
        function: &str,
        arguments: &str,
        reply_tag: &str,
    ) -> Result<(), String>;
}

/// The outbox of the host.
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

/// The timer by which orders that wait are offered to the queue.
const OFFER: &str = "offer";

/// The timer by which orders are looked for that earlier versions gave up.
const LOOK: &str = "look";

/// How long orders wait before the queue is asked again. In milliseconds.
pub const PAUSE_MS: u64 = 1_000;

/// Orders that are offered each time. Each that the queue takes makes way for the next at once, so a full queue is asked little and one with room gets many.
const OFFERED: u32 = 4;

/// Entries of the book that are looked at in one go.
const LOOKED: u32 = 200;

/// The reason that earlier versions gave when they gave up an order because the queue was full.
const GIVEN_UP: &str = "the queue is full";

/// What the operator has to know of an order.
#[derive(Debug, PartialEq, Eq)]
pub enum Notice {
    /// It waits, for this reason, and goes on by itself.
    Waits(String, String),
    /// It is not queued, for this reason, and never will be by itself.
    NotQueued(String, String),
}

/// Orders on their way from the book to the queue. Each has one message under way at most, or waits, or is done with.
pub struct Handover<'a, K, O, T> {
    /// The orders.
    pub book: Book<'a, K>,
    /// Those that wait.
    pub waiting: Waiting<'a, K>,
    /// The way to the queue.
    pub outbox: &'a O,
    /// What wakes those that wait.
    pub timers: &'a T,
}

impl<K: Keys, O: Outbox, T: Timers> Handover<'_, K, O, T> {
    /// Sends an order that has just been recorded to the queue, if it is approved, or lets it wait behind others.
    ///
    /// # Errors
    /// The order could not be read again.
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

    /// Adds what the queue said about an order to its history, or lets the order wait and be offered again.
    ///
    /// # Errors
    /// The order was written by something else.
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
                // The history of an order that is no longer kept has gone with it; that it is not queued is still to be said.
                self.book
                    .change(order_id, Status::Failed, QUEUE, Some(&reason))?;
                notices.push(Notice::NotQueued(order_id.into(), reason));
            }
        }
        notices.extend(self.offer(1)?);
        Ok(notices)
    }

    /// Does what a timer is for.
    ///
    /// # Errors
    /// An order was written by something else.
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

    /// Sends the first orders that wait.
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

    /// The queue has not taken an order, and may take it later.
    fn wait(&self, order_id: &str, reason: String) -> Result<Option<Notice>, Unreadable> {
        let Some(record) = self.book.get(order_id)? else {
            // The book keeps what is not queued; earlier versions did not.
            return Ok(Some(Notice::NotQueued(order_id.into(), reason)));
        };
        if was_queued(&record.history) {
            return Ok(None);
        }
        let known = record.history.last().and_then(|it| it.reason.as_ref());
        // Once for each reason: it may be offered many times.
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

    /// Lets orders that earlier versions gave up wait with the others.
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

/// Whether the history shows that the queue took the order, even if its answer was lost. The queue forgets finished orders, so it would run this one
/// again if it were offered again.
fn was_queued(history: &[Change]) -> bool {
    history.iter().any(|change| match change.status {
        Status::Queued | Status::Processing | Status::Completed => true,
        Status::Failed => change.reason.as_deref() != Some(GIVEN_UP),
        Status::Approved | Status::Rejected => false,
    })
}

/// The arguments of `enqueue`, as JSON has them. An order is its own key: it is queued once.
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
    serde_json::to_string(&(order, order_id)).expect("texts and numbers are JSON")
}

/// Why an order waits when the queue is full.
const FULL: &str = "the queue is full; the order waits for room";

/// Why the queue did not take an order.
#[derive(Debug, PartialEq, Eq)]
enum Refusal {
    /// It may later: when there is room, or somebody has helped the queue.
    Passing(String),
    /// It never will.
    Final(String),
}

/// What the queue's answer means for an order; none if the queue has it.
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
            "the queue has another order under this one's key".into(),
        )),
        Ok((Answer::Err(EnqueueError::Misconfigured(text)),)) => {
            Some(Passing(format!("the queue is misconfigured: {text}")))
        }
        Ok((Answer::Err(EnqueueError::Call(error)),)) => {
            // All cases that a queue returns by itself have a payload with a message.
            let payload = error.as_object().and_then(|case| case.values().next());
            let message = payload.and_then(|payload| payload.get("message")?.as_str());
            let message = message.map_or_else(|| error.to_string(), str::to_owned);
            Some(Final(format!("the queue refused the order: {message}")))
        }
        Err(error) => Some(Final(format!(
            "the queue's answer is not understood ({error}): {reply}"
        ))),
    }
}

#[cfg(test)]
mod tests;
