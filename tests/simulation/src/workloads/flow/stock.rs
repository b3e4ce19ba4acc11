//! The database transactions of `components/shop/inventory`, as calls of a simulated client.
//!
//! Inventory is not a simulated service, because it is stateless and services do not call each
//! other in a simulation. Its own code needs bindings that would compile wasmtime a second time, so
//! this module implements its interface with the same transactions.

use bookshop_simulator::ClientOutcome;
use order_execution::{Answer, Call, Order, key};
use serde_json::{Value, json};

/// A database function and its arguments.
pub type Asked = (&'static str, Value);

/// An inventory call in flight.
pub struct StockCall {
    /// The coordinator's call.
    pub call: Call,
    order: Order,
    stage: Stage,
}

enum Stage {
    /// Reserves the copies.
    Takes,
    /// Loads the initial stock of all books.
    Loads,
    /// Reads the reservation.
    Reads,
    /// Sells or releases the reserved copies, if the reservation still has this revision.
    Settles(u64, Lines),
    Over(Answer),
}

/// The next step of an inventory call.
pub enum Turn {
    /// Call the database.
    Asks(Asked),
    /// The call has finished with this result.
    Done(Answer),
}

/// Stock keys and the number of copies of each.
type Lines = Vec<(String, i64)>;

fn lines(order: &Order) -> Lines {
    let line = |item: &order_execution::Item| {
        let id = catalogue::find(&item.name).map_or("", |book| book.id);
        (format!("stock/{id}"), item.quantity.into())
    };
    order.items.iter().map(line).collect()
}

impl StockCall {
    /// Creates the call. No database call is made yet.
    pub fn new(order: &Order, call: &Call) -> Self {
        let stage = match call {
            Call::PrepareStock { .. } => Stage::Takes,
            _ => Stage::Reads,
        };
        Self {
            call: call.clone(),
            order: order.clone(),
            stage,
        }
    }

    fn reservation(&self) -> String {
        format!("reservation/{}", self.order.id)
    }

    /// Returns the condition that the attempt is still current. A sale needs none, because it is
    /// already decided.
    fn guard(&self) -> Option<Value> {
        match self.call {
            Call::PrepareStock { revision } | Call::AbortStock { revision } => {
                let test = json!({ "at-revision": revision });
                Some(json!({ "key": key(&self.order.id), "test": test }))
            }
            _ => None,
        }
    }

    /// Returns the next step.
    pub fn next(&self) -> Turn {
        let add = |(key, copies): (String, i64)| json!({ "add": { "key": key, "amount": copies } });
        Turn::Asks(match &self.stage {
            Stage::Over(answer) => return Turn::Done(answer.clone()),
            Stage::Takes => {
                let absent = json!({ "key": self.reservation(), "test": "absent" });
                let mut conditions: Vec<Value> = self.guard().into_iter().chain([absent]).collect();
                let mut look = vec![
                    json!({ "get": key(&self.order.id) }),
                    json!({ "get": self.reservation() }),
                ];
                let lines = lines(&self.order);
                // Cleanup has no other information about the order.
                let value = json!(lines).to_string().into_bytes();
                let mut take =
                    vec![json!({ "set": { "key": self.reservation(), "value": value } })];
                for (stock, copies) in lines {
                    conditions.push(json!({ "key": stock, "test": { "at-least": copies } }));
                    look.push(json!({ "get": stock }));
                    take.push(add((stock, -copies)));
                }
                ("transaction", json!([conditions, take, look]))
            }
            Stage::Loads => {
                let pair = |book: &catalogue::Book| json!({ "key": format!("stock/{}", book.id), "value": u64::from(book.stock).to_le_bytes() });
                let pairs: Vec<Value> = catalogue::books().iter().map(pair).collect();
                ("load", json!([pairs]))
            }
            Stage::Reads => ("get", json!([self.reservation()])),
            Stage::Settles(revision, lines) => {
                let reserved =
                    json!({ "key": self.reservation(), "test": { "at-revision": revision } });
                let conditions: Vec<Value> = self.guard().into_iter().chain([reserved]).collect();
                let mut settle = vec![json!({ "delete": self.reservation() })];
                if matches!(self.call, Call::AbortStock { .. }) {
                    settle.extend(lines.iter().cloned().map(add));
                }
                let look = [json!({ "get": key(&self.order.id) })];
                ("transaction", json!([conditions, settle, look]))
            }
        })
    }

    /// Handles the database's result.
    pub fn heard(&mut self, heard: &ClientOutcome) {
        let ok = match heard {
            ClientOutcome::Result(result) => result.get("ok"),
            ClientOutcome::Error(_) | ClientOutcome::Nothing => None,
        };
        let Some(ok) = ok else {
            self.stage = Stage::Over(Answer::Failed(heard.to_string()));
            return;
        };
        let found = |place: usize| &ok["results"][place]["got"];
        let is_overtaken = || match self.call {
            Call::PrepareStock { revision } | Call::AbortStock { revision } => {
                found(0)["revision"] != revision
            }
            _ => false,
        };
        self.stage = match &self.stage {
            Stage::Loads => Stage::Takes,
            Stage::Reads => match ok["revision"].as_u64() {
                Some(revision) => {
                    let bytes: Vec<u8> =
                        serde_json::from_value(ok["value"].clone()).unwrap_or_default();
                    Stage::Settles(revision, serde_json::from_slice(&bytes).unwrap_or_default())
                }
                None => Stage::Over(Answer::Done),
            },
            _ if ok["held"] == true => Stage::Over(Answer::Done),
            _ if is_overtaken() => Stage::Over(Answer::Stale),
            Stage::Takes if !found(1).is_null() => Stage::Over(Answer::Done),
            Stage::Takes if (0..self.order.items.len()).any(|line| found(line + 2).is_null()) => {
                Stage::Loads
            }
            Stage::Takes => Stage::Over(Answer::Refused("There are too few copies.".into())),
            // Another worker has settled the reservation.
            Stage::Settles(..) | Stage::Over(_) => Stage::Reads,
        };
    }
}
