//! Stores the decision for each order, and maps each Idempotency-Key to its order.
//!
//! Called through `bookshop:shop/orders` by the orchestrator before it responds, by the frontend,
//! and by order executors. All state is in the host's storage and is bounded in size. The host's
//! outbox forwards approved orders to `bookshop:shop/order-queue` and all decisions to
//! `bookshop:shop/audit`. This service makes no decisions itself.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod book;
mod form;
mod handover;
mod history;
mod trail;
mod waiting;

use bindings::bookshop::platform::context;
use bindings::exports::bookshop::platform::{outbox_handler, timer_handler};
use bindings::exports::bookshop::shop::orders::{
    Claimed, DecidedOrder, Guest, OrderRecord, Page, Status,
};
use bindings::wasi::logging::logging::{Level, log};
use book::{Book, BookError, FINGERPRINT_BYTES_MAX, KEY_BYTES_MAX, ORDER_ID_BYTES_MAX, PAGE_MAX};
use checkout::bindings::bookshop::platform::call_error::{CallError, Failure, Overload};
use checkout::bindings::bookshop::shop::types::Decision;
use checkout::refusal;
use handover::{Handover, HostOutbox, Notice, PAUSE_MS};
use keys::bytes::Unreadable;
use keys::{HostTimers, Storage};
use trail::Trail;
use waiting::Waiting;

/// Service name used in errors.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// The component.
pub struct Orders;

impl Guest for Orders {
    async fn record_decision(order: DecidedOrder) -> Result<Option<Decision>, CallError> {
        check_length("order-id", &order.decision.order_id, ORDER_ID_BYTES_MAX)?;
        let handover = handover();
        let earlier = handover.book.record(&order).map_err(refused)?;
        if earlier.is_none() {
            report(handover.send(&order).map_err(unreadable)?);
            warn(trail().add(&order.decision));
        }
        Ok(earlier)
    }

    async fn get(order_id: String) -> Result<Option<OrderRecord>, CallError> {
        check_length("order-id", &order_id, ORDER_ID_BYTES_MAX)?;
        open().get(&order_id).map_err(unreadable)
    }

    async fn list(before: Option<u64>, limit: u32) -> Result<Page, CallError> {
        refusal::check_limit(SERVICE, limit, PAGE_MAX)?;
        open().newest(before, limit).map_err(unreadable)
    }

    async fn advance(
        order_id: String,
        status: Status,
        attempt: u64,
        reason: Option<String>,
    ) -> Result<bool, CallError> {
        check_length("order-id", &order_id, ORDER_ID_BYTES_MAX)?;
        match status {
            Status::Processing | Status::Completed | Status::Failed => {}
            Status::Approved | Status::Rejected | Status::Queued => {
                let message = "status must be processing, completed or failed".into();
                return Err(refusal::incompatible(SERVICE, message));
            }
        }
        let caller = context::caller();
        let advanced = open().advance(&order_id, status, (&caller, attempt), reason.as_deref());
        advanced.map_err(unreadable)
    }

    async fn claim(
        key: String,
        fingerprint: String,
        order_id: String,
    ) -> Result<Claimed, CallError> {
        check_length("key", &key, KEY_BYTES_MAX)?;
        check_length("fingerprint", &fingerprint, FINGERPRINT_BYTES_MAX)?;
        check_length("order-id", &order_id, ORDER_ID_BYTES_MAX)?;
        open().claim(&key, &fingerprint, &order_id).map_err(refused)
    }
}

impl outbox_handler::Guest for Orders {
    /// Traps if the order is unreadable, so that the host retries the call once a version that can
    /// read it is running.
    fn on_reply(tag: String, reply: Result<String, CallError>) {
        if tag == trail::TAG {
            return warn(trail().on_reply(reply));
        }
        match handover().on_reply(&tag, reply) {
            Ok(notices) => report(notices),
            Err(error) => panic!("order {tag}: {}", checkout::InWords(&unreadable(error))),
        }
    }
}

impl timer_handler::Guest for Orders {
    /// Traps if an order is unreadable, like `on_reply`.
    fn on_timer(key: String, _payload: Vec<u8>) {
        if key == trail::TIMER {
            return warn(trail().on_timer());
        }
        match handover().on_timer(&key) {
            Ok(notices) => report(notices),
            Err(error) => panic!("{key}: {}", checkout::InWords(&unreadable(error))),
        }
    }
}

fn handover() -> Handover<'static, Storage, HostOutbox, HostTimers> {
    Handover {
        book: open(),
        waiting: Waiting::new(&Storage),
        outbox: &HostOutbox,
        timers: &HostTimers,
    }
}

fn trail() -> Trail<'static, Storage, HostOutbox, HostTimers> {
    Trail {
        keys: &Storage,
        outbox: &HostOutbox,
        timers: &HostTimers,
        now_ms: context::now_ms(),
    }
}

fn open() -> Book<'static, Storage> {
    Book::open(&Storage, context::now_ms())
}

/// Logs approved orders that have not reached the queue.
fn report(notices: impl IntoIterator<Item = Notice>) {
    for notice in notices {
        let (level, order_id, reason) = match notice {
            Notice::Waits(order_id, reason) => (Level::Warn, order_id, reason),
            Notice::NotQueued(order_id, reason) => (Level::Error, order_id, reason),
        };
        log(level, "orders", &format!("order {order_id}: {reason}"));
    }
}

/// Logs a problem with delivering decisions to the audit log.
fn warn(notice: Option<String>) {
    if let Some(notice) = notice {
        log(Level::Warn, "audit", &notice);
    }
}

fn refused(error: BookError) -> CallError {
    let service = SERVICE.into();
    match error {
        BookError::Full => {
            let text = "new orders are refused: unfinished orders and the idempotency keys of the last 24 hours fill limits.storage";
            log(Level::Warn, "orders", text);
            CallError::Overloaded(Overload {
                service,
                retry_after_ms: PAUSE_MS,
            })
        }
        BookError::KeyExpired => CallError::KeyExpired(Failure {
            service,
            message: "the order for this key is no longer stored".into(),
        }),
        BookError::Unreadable => unreadable(Unreadable),
    }
}

fn check_length(argument: &str, text: &str, bytes_max: usize) -> Result<(), CallError> {
    refusal::check_length(SERVICE, argument, text, bytes_max)
}

fn unreadable(_: Unreadable) -> CallError {
    refusal::unreadable(SERVICE)
}
