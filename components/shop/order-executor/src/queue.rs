//! Dequeues orders.

use crate::SERVICE;
use crate::bindings::bookshop::platform::{changes, context};
use crate::bindings::bookshop::shop::order_queue::{self, Lease, QueueError};
use crate::bindings::wasi::logging::logging::{Level, log};
use crate::stop::{Pauses, Stop};
use checkout::InWords;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::ShippingMethod as Shipping;
use order_execution::{Item, Lease as Held, Order, ShippingMethod};

/// The queue's name in the configuration.
const QUEUE: &str = "order-queue";

/// Maximum wait for a queue change before polling anyway.
const WAIT_MS: u64 = 30_000;

/// Waits for the next order. Returns `None` if the daemon must stop.
///
/// Only one task polls the queue, however many workers are free. Otherwise each queue change would
/// wake all of them for a single order.
pub async fn next(stop: Stop) -> Option<(Order, Held)> {
    let mut pauses = Pauses::default();
    // The queue's change position before the dequeue.
    let mut position = None;
    while !stop.is_wanted() {
        match order_queue::dequeue(SERVICE.into()).await {
            Ok(Some(lease)) => return Some(leased(lease)),
            Ok(None) => match watch(position).await {
                Ok(now) => {
                    position = Some(now);
                    pauses.reset();
                }
                Err(error) => pause(&stop, &mut pauses, &InWords(&error).to_string()).await,
            },
            Err(QueueError::Call(error)) => {
                pause(&stop, &mut pauses, &InWords(&error).to_string()).await;
            }
            Err(QueueError::Misconfigured(text)) => pause(&stop, &mut pauses, &text).await,
        }
    }
    None
}

/// Returns the queue's change position. If `position` is given, first waits for the queue to move
/// past it.
async fn watch(position: Option<u64>) -> Result<u64, CallError> {
    match position {
        Some(position) => changes::wait(QUEUE.into(), position, WAIT_MS).await,
        None => changes::wait(QUEUE.into(), 0, 0).await,
    }
}

async fn pause(stop: &Stop, pauses: &mut Pauses, reason: &str) {
    let pause_ms = pauses.next_ms();
    let text = format!("cannot dequeue an order, retrying in {pause_ms} ms: {reason}");
    log(Level::Warn, SERVICE, &text);
    stop.wait(pause_ms).await;
}

fn leased(lease: Lease) -> (Order, Held) {
    let order = lease.order;
    let items = order.items.into_iter().map(|item| Item {
        name: item.name,
        quantity: item.quantity,
    });
    let held = Held::new(lease.token, lease.expires_at_ms, context::now_ms());
    let order = Order {
        id: order.order_id,
        items: items.collect(),
        shipping_method: match order.shipping_method {
            Shipping::Standard => ShippingMethod::Standard,
            Shipping::Express => ShippingMethod::Express,
            Shipping::NextDay => ShippingMethod::NextDay,
        },
    };
    (order, held)
}
