//! Converts the coordinator's calls to service calls, and their results back.

use bookshop_simulator::ClientOutcome;
use order_execution::{Answer, Call, Entry, Order, ShippingMethod, Standing, Status, key};
use serde_json::{Value, json};

/// A service call: service name, function and arguments.
pub type Wired = (&'static str, &'static str, Value);

/// Returns the basket in the format of the shop's interfaces.
pub fn items(order: &Order) -> Value {
    let item =
        |item: &order_execution::Item| json!({ "name": item.name, "quantity": item.quantity });
    order.items.iter().map(item).collect()
}

/// Returns the name of the shipping method.
pub fn method(order: &Order) -> &'static str {
    match order.shipping_method {
        ShippingMethod::Standard => "standard",
        ShippingMethod::Express => "express",
        ShippingMethod::NextDay => "next-day",
    }
}

/// Parses an order from the queue or from the shop's records.
pub fn order(id: &Value, items: &Value, method: &Value) -> Order {
    let item = |item: &Value| order_execution::Item {
        name: item["name"].as_str().unwrap_or_default().into(),
        quantity: item["quantity"].as_i64().unwrap_or_default() as i32,
    };
    Order {
        id: id.as_str().unwrap_or_default().into(),
        items: items.as_array().into_iter().flatten().map(item).collect(),
        shipping_method: match method.as_str() {
            Some("next-day") => ShippingMethod::NextDay,
            Some("express") => ShippingMethod::Express,
            Some(_) | None => ShippingMethod::Standard,
        },
    }
}

/// Converts a coordinator call to a service call. Returns `None` for calls to inventory, which is
/// not a simulated service.
pub fn wired(about: &Order, call: &Call) -> Option<Wired> {
    let id = &about.id;
    Some(match call {
        Call::Read => ("database", "get", json!([key(id)])),
        Call::Swap { expected, value } => (
            "database",
            "compare-and-swap",
            json!([key(id), expected, value]),
        ),
        Call::Find => ("order-queue", "find", json!([id])),
        Call::Extend { token } => ("order-queue", "extend", json!([token])),
        Call::Ack { token } => ("order-queue", "ack", json!([token])),
        Call::Nack { token, reason } => ("order-queue", "nack", json!([token, reason])),
        Call::Discard => ("order-queue", "discard", json!([id])),
        Call::Advance {
            status,
            attempt,
            reason,
        } => {
            let status = match status {
                Status::Processing => "processing",
                Status::Completed => "completed",
                Status::Failed => "failed",
            };
            ("orders", "advance", json!([id, status, attempt, reason]))
        }
        Call::PreparePayment {
            amount_cents,
            token,
            revision,
        } => (
            "payment",
            "prepare-pinned",
            json!([id, amount_cents, token, revision]),
        ),
        Call::UnpinPayment { revision } => ("payment", "unpin", json!([id, revision])),
        Call::UnpinParcel { revision } => ("fulfilment", "unpin", json!([id, revision])),
        Call::CommitPayment => ("payment", "commit", json!([id])),
        Call::AbortPayment { token } => ("payment", "abort", json!([id, token])),
        Call::RefundPayment => ("payment", "refund", json!([id])),
        Call::Ship { revision } => (
            "fulfilment",
            "ship-pinned",
            json!([id, items(about), method(about), revision]),
        ),
        Call::PrepareStock { .. } | Call::CommitStock | Call::AbortStock { .. } => return None,
    })
}

/// Parses a database entry.
pub fn entry(value: &Value) -> Option<Entry> {
    let bytes = value["value"].as_array()?.iter();
    Some(Entry {
        revision: value["revision"].as_u64()?,
        value: bytes
            .filter_map(|byte| Some(byte.as_u64()? as u8))
            .collect(),
    })
}

fn standing(found: &Value) -> Standing {
    let state = &found["state"];
    match state["leased"]["token"].as_u64() {
        Some(token) => Standing::Leased(token),
        None if found.is_null() => Standing::Absent,
        None if state.get("dead").is_some() => Standing::Dead,
        None => Standing::Waiting,
    }
}

/// Converts a client's outcome to a result for the coordinator. Anything unrecognized is a failure,
/// as in the service that drives the coordinator.
pub fn answer(call: &Call, heard: &ClientOutcome) -> Answer {
    let failed = || Answer::Failed(heard.to_string());
    let ClientOutcome::Result(result) = heard else {
        return failed();
    };
    let (ok, error) = (result.get("ok"), &result["err"]);
    let refused = |text: &Value| Answer::Refused(text.as_str().unwrap_or_default().into());
    let Some(ok) = ok else {
        return match call {
            Call::Swap { .. } if error.get("conflict").is_some() => {
                Answer::Record(entry(&error["conflict"]))
            }
            Call::Ship { .. } if error.get("refused").is_some() => refused(&error["refused"]),
            _ if error == "stale-token" || error == "not-dead" => Answer::Stale,
            _ if error == "not-paid" => Answer::Forgotten,
            _ => failed(),
        };
    };
    match call {
        Call::Read => Answer::Record(entry(ok)),
        Call::Swap { .. } => Answer::Written(ok.as_u64().unwrap_or_default()),
        Call::Find => Answer::Found(standing(ok)),
        Call::Extend { .. } => Answer::Extended {
            expires_at_ms: ok.as_u64().unwrap_or_default(),
        },
        Call::Nack { .. } => Answer::Returned {
            is_dead: ok == "dead",
        },
        Call::PreparePayment { .. } | Call::Ship { .. } if ok.is_null() => Answer::Forgotten,
        Call::PreparePayment { .. } if ok.get("no").is_some() => refused(&ok["no"]),
        _ => Answer::Done,
    }
}
