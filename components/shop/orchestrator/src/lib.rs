//! Runs an order through all the steps required for approval.
//!
//! Called by the frontend through `bookshop:shop/orchestrator`. It is stateless and performs no
//! checks itself. It requests the events from transaction verification, fraud detection and
//! suggestions in the shop's event order, records the decision in orders, and returns the result.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod closing;
mod course;
mod in_flight;
mod plan;
mod retry;
mod services;

use bindings::bookshop::shop::orders::{self, DecidedOrder};
use bindings::exports::bookshop::shop::orchestrator::{CheckoutError, Guest};
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::{Decision, Item, Order, Outcome};
use checkout::telemetry::{self, Running, labels};
use course::Ended;
use services::Imports;

/// The component.
pub struct Orchestrator;

impl Guest for Orchestrator {
    async fn checkout(order: Order) -> Result<Decision, CheckoutError> {
        let _running = Running::begin("checkouts_running");
        let checks = telemetry::begin("checks");
        let mut ended = course::run(&Imports(&order)).await;
        drop(checks);
        let holders = std::mem::take(&mut ended.holders);
        let closing = closing::close(order.id.clone(), ended.clock, holders);
        let decided = decide(order, ended).await;
        // The task starts after this function returns, which is when the response is sent.
        wit_bindgen::spawn_local(closing);
        decided.map_err(CheckoutError::Call)
    }
}

/// Records the decision. If the order was already decided, the earlier decision stands and is
/// returned.
async fn decide(order: Order, ended: Ended) -> Result<Decision, CallError> {
    let copies = copies(&order.items);
    let decision = Decision {
        order_id: order.id,
        outcome: ended.outcome?,
        clock: ended.clock,
        events: ended.events,
    };
    let decided = DecidedOrder {
        decision: decision.clone(),
        items: order.items,
        shipping_method: order.shipping_method,
        assessment: ended.assessment,
    };
    let (earlier, retries) =
        retry::call(async || orders::record_decision(decided.clone()).await).await;
    let earlier = earlier?;
    // A retry finds the decision that the first attempt recorded.
    if earlier
        .as_ref()
        .is_none_or(|earlier| retries > 0 && *earlier == decision)
    {
        count(&decision.outcome, copies);
    }
    Ok(earlier.unwrap_or(decision))
}

fn copies(items: &[Item]) -> f64 {
    items.iter().map(|item| f64::from(item.quantity)).sum()
}

/// Records metrics for a new decision. Copy counts are meaningful only for approved orders.
fn count(outcome: &Outcome, copies: f64) {
    let (outcome, reason) = match outcome {
        Outcome::Approved(_) => {
            telemetry::observe("order_copies", copies, &[]);
            ("approved", "")
        }
        Outcome::Rejected(rejection) => ("rejected", rejection.code.as_str()),
    };
    let labels = labels([("outcome", outcome), ("reason", reason)]);
    telemetry::count("orders", 1, &labels);
}
