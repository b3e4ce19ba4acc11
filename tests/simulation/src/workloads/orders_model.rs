//! What `bookshop:shop/orders` promises, in a few maps.

use serde_json::{Value, json};
use std::collections::BTreeMap;

/// As the interface says.
const KEY_AGE_MS: u64 = 24 * 3_600_000;

/// The book of orders.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct OrdersModel {
    /// Records, by identity, with their place in the order in which they came.
    records: BTreeMap<String, (usize, Value)>,
    /// Keys: fingerprint, identity, and when.
    keys: BTreeMap<String, (String, String, u64)>,
    /// What the queue said about each approved order; none as long as it has not.
    handed: BTreeMap<String, Option<Value>>,
    /// The latest attempt at each order that was heard of.
    attempts: BTreeMap<String, u64>,
}

/// What the history of an order says that the queue has no room for.
const WAITS: &str = "the queue is full; the order waits for room";

fn is_full(answer: &Value) -> bool {
    answer["err"].get("full").is_some()
}

/// Whether it says what became of the order once the queue had it.
fn is_of_execution(change: &Value) -> bool {
    change["status"] == "processing" || has_ended(change)
}

fn has_ended(change: &Value) -> bool {
    change["status"] == "completed" || change["status"] == "failed"
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn change(
    status: &str,
    time_ms: u64,
    service: &str,
    decision: &Value,
    reason: Option<&str>,
) -> Value {
    json!({ "status": status, "at-ms": time_ms, "service": service, "clock": decision["clock"], "reason": reason })
}

impl OrdersModel {
    /// A command takes effect, and should return this.
    pub fn command(
        &mut self,
        function: &str,
        arguments: &Value,
        time_ms: u64,
    ) -> Result<Value, String> {
        match function {
            "record-decision" => Ok(self.record(&arguments[0], time_ms)),
            "claim" => Ok(self.claim(arguments, time_ms)),
            "advance" => Ok(self.advance(arguments, time_ms)),
            other => Err(format!("orders has executed {other}, which is no command")),
        }
    }

    fn record(&mut self, order: &Value, time_ms: u64) -> Value {
        let decision = &order["decision"];
        let id = text(&decision["order-id"]);
        if let Some((_, record)) = self.records.get(id) {
            return json!({ "ok": record["order"]["decision"] });
        }
        let is_approved = decision["outcome"].get("approved").is_some();
        let status = if is_approved { "approved" } else { "rejected" };
        let history = [change(status, time_ms, "orchestrator", decision, None)];
        let record = json!({ "order": order, "history": history });
        self.records
            .insert(id.to_owned(), (self.records.len(), record));
        if is_approved {
            self.handed.insert(id.to_owned(), None);
        }
        json!({ "ok": null })
    }

    fn claim(&mut self, arguments: &Value, time_ms: u64) -> Value {
        let (key, fingerprint, id) = (
            text(&arguments[0]),
            text(&arguments[1]),
            text(&arguments[2]),
        );
        match self.keys.get(key) {
            Some((known, held, at_ms)) if time_ms - at_ms < KEY_AGE_MS => {
                if known != fingerprint {
                    return json!({ "ok": "other-request" });
                }
                match self.records.get(held) {
                    Some((_, record)) => {
                        json!({ "ok": { "decided": record["order"]["decision"] } })
                    }
                    None => json!({ "ok": { "undecided": held } }),
                }
            }
            Some(_) | None => {
                let holder = (fingerprint.to_owned(), id.to_owned(), time_ms);
                self.keys.insert(key.to_owned(), holder);
                json!({ "ok": { "undecided": id } })
            }
        }
    }

    /// An attempt at an order says how far it is. It has nothing new to say once it is over, or another has begun.
    fn advance(&mut self, arguments: &Value, time_ms: u64) -> Value {
        let (id, status) = (text(&arguments[0]), text(&arguments[1]));
        let (attempt, reason) = (arguments[2].as_u64().unwrap_or_default(), &arguments[3]);
        let Some((_, record)) = self.records.get_mut(id) else {
            return json!({ "ok": false });
        };
        let latest = self.attempts.get(id).copied().unwrap_or_default();
        let decision = record["order"]["decision"].clone();
        let Some(history) = record["history"].as_array_mut() else {
            return json!({ "ok": true });
        };
        let last = history.last().unwrap_or(&Value::Null);
        let says_nothing = has_ended(last) || last["status"] == status;
        let is_old = attempt < latest || (attempt == latest && says_nothing);
        if decision["outcome"].get("approved").is_none() || is_old || last["status"] == "completed"
        {
            return json!({ "ok": true });
        }
        self.attempts.insert(id.to_owned(), attempt);
        // A later attempt that ends an order as it has ended already adds nothing.
        if !has_ended(last) || (&last["status"], &last["reason"]) != (&arguments[1], reason) {
            history.push(change(
                status,
                time_ms,
                "simulation",
                &decision,
                reason.as_str(),
            ));
        }
        json!({ "ok": true })
    }

    /// The queue executes the message about an order, and answers so. One that it had no room for comes again.
    ///
    /// # Errors
    /// The queue has it already, or it was never sent.
    pub fn handed(&mut self, id: &str, answer: &Value) -> Result<(), String> {
        match self.handed.get_mut(id) {
            Some(known) if known.as_ref().is_none_or(is_full) => *known = Some(answer.clone()),
            Some(_) => return Err(format!("order {id} was handed to the queue twice")),
            None => {
                return Err(format!(
                    "order {id} was handed to the queue, and is not approved"
                ));
            }
        }
        Ok(())
    }

    /// The queue's answer about an order is handled.
    ///
    /// # Errors
    /// There was none.
    pub fn answered(&mut self, id: &str, time_ms: u64) -> Result<(), String> {
        let Some(Some(answer)) = self.handed.get(id) else {
            return Err(format!(
                "the queue's answer about order {id} is handled, and there was none"
            ));
        };
        let is_queued = answer.get("ok").is_some() || answer["err"].get("already-queued").is_some();
        let (status, reason) = match () {
            () if is_queued => ("queued", None),
            () if is_full(answer) => ("approved", Some(WAITS)),
            () => return Err(format!("the queue said {answer} about order {id}")),
        };
        let Some((_, record)) = self.records.get_mut(id) else {
            return Err(format!("there is no order {id}"));
        };
        let mut change = change(
            status,
            time_ms,
            "order-queue",
            &record["order"]["decision"],
            reason,
        );
        if let Some(history) = record["history"].as_array_mut() {
            // That it waits is said once, however often it is offered.
            let says_so = history.last().is_some_and(|last| last["reason"] == WAITS);
            // Whoever carries the order out may be heard of before.
            let first = history.iter().position(is_of_execution);
            match first.filter(|_| is_queued) {
                Some(first) => {
                    change["at-ms"] = history[first]["at-ms"].clone();
                    history.insert(first, change);
                }
                None if is_queued || !says_so => history.push(change),
                None => {}
            }
        }
        Ok(())
    }

    /// What a query should return.
    ///
    /// # Errors
    /// There is no such query.
    pub fn query(&self, function: &str, arguments: &Value) -> Result<Value, String> {
        match function {
            "get" => {
                let found = self.records.get(text(&arguments[0]));
                Ok(json!({ "ok": found.map(|(_, record)| record) }))
            }
            other => Err(format!("orders has answered {other}, which is no query")),
        }
    }

    /// Whether a part of the list is the newest orders, as many as it has.
    ///
    /// # Errors
    /// It is not.
    pub fn check_newest(&self, result: &Value) -> Result<(), String> {
        let mut newest: Vec<&(usize, Value)> = self.records.values().collect();
        newest.sort_unstable_by_key(|(place, _)| std::cmp::Reverse(*place));
        let listed = result["ok"]["orders"]
            .as_array()
            .ok_or_else(|| format!("the list is {result}"))?;
        if listed.len() > newest.len() {
            return Err(format!(
                "{} orders are listed, where there are {}",
                listed.len(),
                newest.len()
            ));
        }
        for (listed, (_, record)) in listed.iter().zip(newest) {
            super::same(|| "the list of the newest orders".into(), listed, record)?;
        }
        Ok(())
    }

    /// Identities of all orders.
    pub fn ids(&self) -> impl Iterator<Item = &str> {
        self.records.keys().map(String::as_str)
    }

    /// Approved orders, and what the queue said about them.
    pub fn approved(&self) -> impl Iterator<Item = (&str, Option<&Value>)> {
        self.handed
            .iter()
            .map(|(id, answer)| (id.as_str(), answer.as_ref()))
    }

    /// How often an order's history says that the queue has it.
    pub fn queued(&self, id: &str) -> usize {
        let record = self.records.get(id);
        let history = record.and_then(|(_, record)| record["history"].as_array());
        let is_queued = |change: &&Value| change["status"] == "queued";
        history.map_or(0, |history| history.iter().filter(is_queued).count())
    }
}
