//! The order that every benchmark sends. It is complete, valid and gets approved.

use crate::{Outcome, paths};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering};
use wasmtime::component::Val;

/// Returns the order as JSON for `POST /checkout`.
///
/// # Errors
/// The file in `load/` cannot be read.
pub fn checkout() -> Outcome<Value> {
    read("checkout.json")
}

/// Returns the order as the shop's `order` record, in JSON with the WIT field names.
///
/// # Errors
/// The file in `load/` cannot be read.
pub fn record() -> Outcome<Value> {
    read("order.json")
}

/// Returns the shop's `progress` record for the first message of a checkout, when only the
/// orchestrator has acted.
#[must_use]
pub fn progress() -> Value {
    let clock = json!({
        "orchestrator": 1, "transaction-verification": 0, "fraud-detection": 0, "suggestions": 0,
    });
    json!({ "clock": clock, "done": [] })
}

/// Copies the arguments and gives the order in the first one a process-unique ID. Returns the copy
/// and the ID.
///
/// # Errors
/// The first argument is not an order.
pub fn renewed(arguments: &[Val]) -> Outcome<(Vec<Val>, String)> {
    let (mut arguments, id) = (arguments.to_vec(), unused_id());
    let Some(Val::Record(fields)) = arguments.first_mut() else {
        return Err("the first argument is not an order".into());
    };
    let own = fields.iter_mut().find(|(name, _)| name == "id");
    own.ok_or("the order has no ID")?.1 = Val::String(id.clone());
    Ok((arguments, id))
}

/// Returns an ID that looks random but is unique, because multiplying by an odd factor is a
/// bijection.
fn unused_id() -> String {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    let number = NEXT
        .fetch_add(1, Ordering::Relaxed)
        .wrapping_mul(0x9E37_79B9_7F4A_7C15);
    format!(
        "{:08x}-{:04x}-4000-8000-{:012x}",
        number >> 32,
        number >> 16 & 0xffff,
        number & 0xffff
    )
}

fn read(file: &str) -> Outcome<Value> {
    let path = paths::load(file);
    let bytes =
        std::fs::read(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(serde_json::from_slice(&bytes)?)
}
