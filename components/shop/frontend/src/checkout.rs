//! Checkout handling: determines which order a request refers to, and passes it to the orchestrator
//! for a decision.

use crate::bindings::bookshop::shop::orchestrator::{self, CheckoutError};
use crate::bindings::bookshop::shop::orders::{self, Claimed};
use crate::bindings::bookshop::shop::types::Decision;
use crate::bindings::wasi::logging::logging::{Level, log};
use crate::bindings::wasi::random::random::get_random_u64;
use crate::refusal::Refusal;
use crate::session::Headers;
use crate::{customers, idempotency, order, order_id, retry};

/// Decides the order in `body`, or returns the earlier decision if the request is a retry.
///
/// # Errors
/// The body is not a valid order, or a required service did not respond.
pub fn decide(body: &[u8], headers: Headers) -> Result<Decision, Refusal> {
    let key = idempotency::key(&headers("idempotency-key"))?;
    let order_id = order_id::format(get_random_u64(), get_random_u64());
    let mut order = order::parse(body, order_id)?;
    let buyer = customers::buyer(headers);
    if let Some(account) = &buyer {
        order.id = order_id::owned(get_random_u64(), account);
    }
    if let Some(key) = key {
        let fingerprint = idempotency::fingerprint(body);
        let claimed = retry::once(
            || orders::claim(&key, &fingerprint, &order.id),
            |error| Some(error),
        )
        .map_err(|error| Refusal::of_call("orders", error))?;
        match claimed {
            Claimed::Undecided(id) => order.id = id,
            Claimed::Decided(decision) => return Ok(decision),
            Claimed::OtherRequest => return Err(Refusal::IdempotencyKeyReused),
        }
    }
    if buyer.is_some() {
        customers::note(headers, &order.id);
    }
    orchestrator::checkout(&order).map_err(|CheckoutError::Call(error)| {
        let refusal = Refusal::of_call("orchestrator", error);
        let line = format!("order {} was not decided: {refusal}", order.id);
        log(Level::Warn, "checkout", &line);
        refusal
    })
}
