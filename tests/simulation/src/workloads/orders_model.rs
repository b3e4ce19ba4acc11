//! A map-based model of `bookshop:shop/orders`.

use serde_json::{Value, json};
use std::collections::BTreeMap;

/// From the interface's documentation.
const KEY_AGE_MS: u64 = 24 * 3_600_000;

/// The model of the orders service.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct OrdersModel {
    /// Records by order ID, each with its arrival index.
    records: BTreeMap<String, (usize, Value)>,
    /// Claimed keys, each with its fingerprint, order ID and claim time.
    keys: BTreeMap<String, (String, String, u64)>,
    /// The queue's reply for each approved order, or `None` until there is one.
    handed: BTreeMap<String, Option<Value>>,
    /// The latest known attempt at each order.
    attempts: BTreeMap<String, u64>,
}

/// The reason in an order's history while the queue is full.
const WAITS: &str = "the queue is full; the order waits for room";

fn is_full(answer: &Value) -> bool {
    answer["err"].get("full").is_some()
}

/// Returns whether a history entry is about the order's execution, after it was queued.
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
    /// Applies a command and returns the expected result.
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
            other => Err(format!("orders executed {other}, which is not a command")),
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

    /// Applies an attempt's progress report. The report is ignored if the attempt has finished or a
    /// later one has started.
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
        // A later attempt that reports the same final status adds no entry.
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

    /// Records that the queue executed an order's message, and its reply. An order that found the
    /// queue full is sent again.
    ///
    /// # Errors
    /// The order is already queued, or was never sent.
    pub fn handed(&mut self, id: &str, answer: &Value) -> Result<(), String> {
        match self.handed.get_mut(id) {
            Some(known) if known.as_ref().is_none_or(is_full) => *known = Some(answer.clone()),
            Some(_) => return Err(format!("order {id} was handed to the queue twice")),
            None => {
                return Err(format!(
                    "order {id} was handed to the queue, but is not approved"
                ));
            }
        }
        Ok(())
    }

    /// Applies the handling of the queue's reply for an order.
    ///
    /// # Errors
    /// There was no such reply.
    pub fn answered(&mut self, id: &str, time_ms: u64) -> Result<(), String> {
        let Some(Some(answer)) = self.handed.get(id) else {
            return Err(format!(
                "a reply for order {id} was handled, but the queue sent none"
            ));
        };
        let is_queued = answer.get("ok").is_some() || answer["err"].get("already-queued").is_some();
        let (status, reason) = match () {
            () if is_queued => ("queued", None),
            () if is_full(answer) => ("approved", Some(WAITS)),
            () => return Err(format!("the queue replied {answer} for order {id}")),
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
            // The wait is recorded once, however often the order is offered.
            let says_so = history.last().is_some_and(|last| last["reason"] == WAITS);
            // The executor's report may arrive before the queue's reply.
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

    /// Returns the expected result of a query.
    ///
    /// # Errors
    /// There is no such query.
    pub fn query(&self, function: &str, arguments: &Value) -> Result<Value, String> {
        match function {
            "get" => {
                let found = self.records.get(text(&arguments[0]));
                Ok(json!({ "ok": found.map(|(_, record)| record) }))
            }
            other => Err(format!("orders served {other}, which is not a query")),
        }
    }

    /// Checks that a page of the list contains the newest orders, newest first.
    ///
    /// # Errors
    /// The page differs from the model.
    pub fn check_newest(&self, result: &Value) -> Result<(), String> {
        let mut newest: Vec<&(usize, Value)> = self.records.values().collect();
        newest.sort_unstable_by_key(|(place, _)| std::cmp::Reverse(*place));
        let listed = result["ok"]["orders"]
            .as_array()
            .ok_or_else(|| format!("the list is {result}"))?;
        if listed.len() > newest.len() {
            return Err(format!(
                "{} orders are listed, but only {} exist",
                listed.len(),
                newest.len()
            ));
        }
        for (listed, (_, record)) in listed.iter().zip(newest) {
            super::same(|| "the list of the newest orders".into(), listed, record)?;
        }
        Ok(())
    }

    /// Returns all order IDs.
    pub fn ids(&self) -> impl Iterator<Item = &str> {
        self.records.keys().map(String::as_str)
    }

    /// Returns the approved orders and the queue's reply for each.
    pub fn approved(&self) -> impl Iterator<Item = (&str, Option<&Value>)> {
        self.handed
            .iter()
            .map(|(id, answer)| (id.as_str(), answer.as_ref()))
    }

    /// Returns the number of `queued` entries in an order's history.
    pub fn queued(&self, id: &str) -> usize {
        let record = self.records.get(id);
        let history = record.and_then(|(_, record)| record["history"].as_array());
        let is_queued = |change: &&Value| change["status"] == "queued";
        history.map_or(0, |history| history.iter().filter(is_queued).count())
    }
}
