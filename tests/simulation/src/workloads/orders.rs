//! Order decisions, some of them submitted twice, and queries about them.

use super::orders_model::OrdersModel;
use super::{choose, request, same};
use bookshop_simulator::{CommittedEntry, Inspector, ObservedRead, Random, Request};
use serde_json::{Value, json};

/// The service's name.
pub const SERVICE: &str = "orders";
const INTERFACE: &str = "bookshop:shop/orders";

/// The clients that decide orders, and their model.
#[derive(Default)]
pub struct Deciders {
    /// The model.
    pub model: OrdersModel,
    next_order: u64,
}

fn decision(random: &mut Random, number: u64) -> Value {
    let outcome = if random.chance(650) {
        json!({ "approved": [{ "id": "emma", "title": "Emma", "author": "Jane Austen" }] })
    } else {
        json!({ "rejected": { "code": "EMPTY_ITEMS", "message": "The basket is empty.", "service": "transaction-verification" } })
    };
    let clock = json!({
        "orchestrator": 1 + random.below(9),
        "transaction-verification": 3,
        "fraud-detection": 2,
        "suggestions": 1,
    });
    let done = json!({ "event": "verify-items", "clock": clock });
    let assessment = random
        .chance(500)
        .then(|| json!({ "score": 0.5, "reasons": ["It is night."] }));
    json!({
        "decision": { "order-id": format!("order-{number}"), "outcome": outcome, "clock": clock, "events": [done] },
        "items": [{ "name": "Emma", "quantity": 1 + random.below(9) }],
        "shipping-method": choose(random, &["standard", "express", "next-day"]),
        "assessment": assessment,
    })
}

impl Deciders {
    /// Returns a client's next call.
    pub fn next(&mut self, random: &mut Random, next_key: &mut u64) -> Request {
        let known = random.below(self.next_order + 2);
        match random.below(100) {
            0..60 => {
                let number = if random.chance(850) {
                    self.next_order += 1;
                    self.next_order
                } else {
                    known
                };
                let order = decision(random, number);
                request(random, SERVICE, "record-decision", json!([order]), next_key)
            }
            60..75 => {
                let fingerprint = format!("print-{}", random.below(2));
                let arguments = json!([
                    format!("customer-{}", known / 2),
                    fingerprint,
                    format!("order-{known}")
                ]);
                request(random, SERVICE, "claim", arguments, next_key)
            }
            75..85 => {
                // Only orders that have been queued are executed.
                let queued = self.model.approved().filter_map(|(id, answer)| {
                    answer
                        .is_some_and(|it| it.get("ok").is_some())
                        .then_some(id)
                });
                let queued: Vec<&str> = queued.collect();
                let id = choose(random, &queued).copied().unwrap_or("order-0");
                let status = choose(random, &["processing", "completed", "failed"]);
                let attempt = 1 + random.below(4);
                let reason = random.chance(500).then_some("No.");
                let arguments = json!([id, status, attempt, reason]);
                request(random, SERVICE, "advance", arguments, next_key)
            }
            85..95 => request(
                random,
                SERVICE,
                "get",
                json!([format!("order-{known}")]),
                next_key,
            ),
            _ => {
                let limit = 1 + random.below(10);
                request(random, SERVICE, "list", json!([null, limit]), next_key)
            }
        }
    }

    /// Checks a committed entry of orders.
    pub fn committed(&mut self, committed: &CommittedEntry<'_>) -> Result<(), String> {
        if let Some(tag) = committed.reply {
            return self.model.answered(tag, committed.time_ms);
        }
        if committed.timer.is_some() {
            // The timer offers pending orders to the queue. The outcome arrives as a reply.
            return Ok(());
        }
        let Some((_, request)) = committed.request else {
            return Err("orders has an entry that no client caused".into());
        };
        let Request {
            function,
            arguments,
            ..
        } = request;
        let expected = self.model.command(function, arguments, committed.time_ms)?;
        same(
            || format!("{function}{arguments}"),
            committed.result,
            &expected,
        )
    }

    /// Checks a call to orders that changed nothing.
    pub fn looked(&self, looked: &ObservedRead<'_>) -> Result<(), String> {
        let Request {
            function,
            arguments,
            ..
        } = looked.request;
        let what = || format!("{function}{arguments}");
        if looked.is_query {
            return match function.as_str() {
                "list" => self.model.check_newest(looked.result),
                _ => same(what, looked.result, &self.model.query(function, arguments)?),
            };
        }
        let mut model = self.model.clone();
        let expected = model.command(function, arguments, looked.time_ms)?;
        if model != self.model {
            return Err(format!("{} changed nothing, but should have", what()));
        }
        same(what, looked.result, &expected)
    }

    /// Checks the final state. `has_room` is whether the queue has spare capacity.
    pub fn settled(&self, look: &mut dyn Inspector, has_room: bool) -> Result<(), String> {
        let model = &self.model;
        for id in model.ids() {
            let expected = model.query("get", &json!([id]))?;
            let actual = look.ask(SERVICE, INTERFACE, "get", json!([id]));
            let actual = actual.map_err(|error| format!("get {id}: {error}"))?;
            same(|| format!("final state of {id}"), &actual, &expected)?;
        }
        for (id, answer) in model.approved() {
            let is_queued = answer.is_some_and(|answer| answer.get("ok").is_some());
            if !is_queued && has_room {
                return Err(format!(
                    "order {id} is approved and the queue has capacity, but the order is not queued"
                ));
            }
            if model.queued(id) != usize::from(is_queued) {
                return Err(format!(
                    "the history of order {id} does not record the queue's reply exactly once"
                ));
            }
        }
        let list = look.ask(SERVICE, INTERFACE, "list", json!([null, 50]));
        model.check_newest(&list.map_err(|error| format!("list: {error}"))?)
    }
}
