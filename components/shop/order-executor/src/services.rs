//! Makes an execution's calls through the component's imports.

use crate::bindings::bookshop::shop::database::{self, AccessError, SwapError};
use crate::bindings::bookshop::shop::fulfilment::{self, ShippingError};
use crate::bindings::bookshop::shop::inventory::{self, Guard, InventoryError};
use crate::bindings::bookshop::shop::order_queue::{
    self, DeadError, EntryState, LeaseError, Returned,
};
use crate::bindings::bookshop::shop::orders;
use crate::bindings::bookshop::shop::payment::{self, PaymentError};
use checkout::bindings::bookshop::platform::call_error::{CallError, Unavailability};
use checkout::bindings::bookshop::shop::types::{Item, ShippingMethod as Shipping};
use checkout::telemetry::Running;
use order_execution::{Answer, Call, Entry, Order, ShippingMethod, Standing, Status, key};

/// Makes a call for an order.
///
/// # Errors
/// The call got no response, or failed in a way that needs outside intervention.
pub async fn perform(order: &Order, call: &Call) -> Result<Answer, CallError> {
    let id = order.id.clone();
    let done = |()| Answer::Done;
    match call.clone() {
        Call::Read => {
            let entry = database::get(key(&id)).await.map_err(unreadable)?;
            Ok(Answer::Record(entry.map(record)))
        }
        Call::Swap { expected, value } => {
            let swapped = database::compare_and_swap(key(&id), expected, value).await;
            swapped.map(Answer::Written).or_else(unswapped)
        }
        Call::Find => {
            let entry = order_queue::find(id).await?;
            let standing = entry.map_or(Standing::Absent, |entry| match entry.state {
                EntryState::Ready | EntryState::Delayed(_) => Standing::Waiting,
                EntryState::Leased(holding) => Standing::Leased(holding.token),
                EntryState::Dead(_) => Standing::Dead,
            });
            Ok(Answer::Found(standing))
        }
        Call::Extend { token } => {
            let extended = order_queue::extend(token).await;
            let answer = extended.map(|expires_at_ms| Answer::Extended { expires_at_ms });
            answer.or_else(unleased)
        }
        Call::Ack { token } => order_queue::ack(token).await.map(done).or_else(unleased),
        Call::Nack { token, reason } => {
            let returned = order_queue::nack(token, reason).await;
            let answer = returned.map(|returned| Answer::Returned {
                is_dead: matches!(returned, Returned::Dead),
            });
            answer.or_else(unleased)
        }
        Call::Discard => match order_queue::discard(id).await {
            Ok(()) => Ok(Answer::Done),
            Err(DeadError::NotDead) => Ok(Answer::Stale),
            Err(DeadError::Call(error)) => Err(error),
        },
        Call::Advance {
            status,
            attempt,
            reason,
        } => {
            let status = match status {
                Status::Processing => orders::Status::Processing,
                Status::Completed => orders::Status::Completed,
                Status::Failed => orders::Status::Failed,
            };
            orders::advance(id, status, attempt, reason).await?;
            Ok(Answer::Done)
        }
        Call::PreparePayment {
            amount_cents,
            token,
            revision,
        } => {
            let _running = Running::begin("payments_running");
            match payment::prepare_pinned(id, amount_cents, token, revision).await {
                Ok(Some(payment::Vote::Yes(_))) => Ok(Answer::Done),
                Ok(Some(payment::Vote::No(reason))) => Ok(Answer::Refused(reason)),
                Ok(None) => Ok(Answer::Forgotten),
                Err(error) => unpaid(error),
            }
        }
        Call::CommitPayment => payment::commit(id).await.map(done).or_else(unpaid),
        Call::AbortPayment { token } => payment::abort(id, token).await.map(done).or_else(unpaid),
        Call::RefundPayment => payment::refund(id).await.map(done).or_else(unpaid),
        Call::UnpinPayment { revision } => payment::unpin(id, revision).await.map(done),
        Call::UnpinParcel { revision } => fulfilment::unpin(id, revision).await.map(done),
        Call::PrepareStock { revision } => {
            let guard = guard(&id, revision);
            match inventory::prepare(id, items(order), guard).await {
                Ok(inventory::Vote::Yes) => Ok(Answer::Done),
                Ok(inventory::Vote::No(reason)) => Ok(Answer::Refused(reason)),
                Err(error) => unstocked(error),
            }
        }
        Call::CommitStock => inventory::commit(id).await.map(done).or_else(unstocked),
        Call::AbortStock { revision } => {
            let guard = guard(&id, revision);
            inventory::abort(id, guard)
                .await
                .map(done)
                .or_else(unstocked)
        }
        Call::Ship { revision } => {
            match fulfilment::ship_pinned(id, items(order), shipping(order), revision).await {
                Ok(Some(_)) => Ok(Answer::Done),
                Ok(None) => Ok(Answer::Forgotten),
                Err(ShippingError::Refused(reason)) => Ok(Answer::Refused(reason)),
                Err(ShippingError::Call(error)) => Err(error),
                Err(ShippingError::Misconfigured(text)) => Err(unusable("fulfilment", text)),
            }
        }
    }
}

fn record(entry: database::Entry) -> Entry {
    Entry {
        revision: entry.revision,
        value: entry.value,
    }
}

fn guard(order_id: &str, revision: u64) -> Guard {
    Guard {
        key: key(order_id),
        revision,
    }
}

fn items(order: &Order) -> Vec<Item> {
    let item = |item: &order_execution::Item| Item {
        name: item.name.clone(),
        quantity: item.quantity,
    };
    order.items.iter().map(item).collect()
}

fn shipping(order: &Order) -> Shipping {
    match order.shipping_method {
        ShippingMethod::Standard => Shipping::Standard,
        ShippingMethod::Express => Shipping::Express,
        ShippingMethod::NextDay => Shipping::NextDay,
    }
}

fn unswapped(error: SwapError) -> Result<Answer, CallError> {
    match error {
        SwapError::Conflict(entry) => Ok(Answer::Record(entry.map(record))),
        SwapError::Call(error) => Err(error),
        SwapError::OutOfBounds(breach) => Err(unreadable(AccessError::OutOfBounds(breach))),
        SwapError::Unusable(text) => Err(unreadable(AccessError::Unusable(text))),
    }
}

fn unleased(error: LeaseError) -> Result<Answer, CallError> {
    match error {
        LeaseError::StaleToken => Ok(Answer::Stale),
        LeaseError::Call(error) => Err(error),
        LeaseError::Misconfigured(text) => Err(unusable("order-queue", text)),
    }
}

fn unpaid(error: PaymentError) -> Result<Answer, CallError> {
    match error {
        PaymentError::StaleToken => Ok(Answer::Stale),
        PaymentError::Call(error) => Err(error),
        PaymentError::NoNetwork(text) | PaymentError::Misconfigured(text) => {
            Err(unusable("payment", text))
        }
        PaymentError::NotPaid => Ok(Answer::Forgotten),
    }
}

fn unstocked(error: InventoryError) -> Result<Answer, CallError> {
    match error {
        InventoryError::StaleGuard => Ok(Answer::Stale),
        InventoryError::Call(error) => Err(error),
        InventoryError::Unusable(text) => Err(unusable("inventory", text)),
    }
}

/// Converts a database access error to a call error.
pub fn unreadable(error: AccessError) -> CallError {
    match error {
        AccessError::Call(error) => error,
        AccessError::OutOfBounds(breach) => unusable(
            "database",
            format!(
                "{:?} is {}, it must be {} to {}",
                breach.what, breach.actual, breach.least, breach.most
            ),
        ),
        AccessError::Unusable(text) => unusable("database", text),
    }
}

/// Returns the error for a service that responds but cannot work.
pub fn unusable(service: &str, message: String) -> CallError {
    CallError::Unavailable(Unavailability {
        service: service.into(),
        message,
        maybe_executed: true,
    })
}
