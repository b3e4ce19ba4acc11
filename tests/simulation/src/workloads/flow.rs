//! The whole order flow: customers order and cancel, workers execute queued orders, and any of them
//! may die between any two calls.
//!
//! The workers are the shipped coordinator, `order-execution`, driven by this module. `orders`,
//! `order-queue`, `database`, `payment` and `fulfilment` are simulated services. This module also
//! makes inventory's calls to the database.

mod ledger;
mod limits;
mod mutant;
mod stock;
mod wire;
mod worker;

pub use mutant::Mutant;

use super::database_model::DatabaseModel;
use super::queue_model::QueueModel;
use super::{choose, request, same};
use bookshop_simulator::{
    ClientOutcome, CommittedEntry, Inspector, ObservedRead, Random, Request, Workload,
};
use ledger::Ledger;
use order_execution::{
    Call, Cancellation, Cancelled, Entry, Execution, KEY_PREFIX, Lease, Order, Step, Work,
};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use stock::StockCall;
use worker::{Turn, Worker};

/// Books with little stock, and their number of copies.
const SCARCE: [(&str, &str, u64); 3] = [
    ("emma", "Emma", 9),
    ("dracula", "Dracula", 4),
    ("ulysses", "Ulysses", 12),
];

/// Per-mille share of worker steps that end in a crash, and that are followed by a pause. A pause
/// may outlast a lease.
const CRASHES: u32 = 15;
const PAUSES: u32 = 15;
const PAUSE_MS: u64 = 2_500;
/// Maximum processing time of an order, and the per-mille share of orders that fail.
const WORK_MS: u64 = 400;
const WORK_FAILS: u32 = 100;
/// Mean interval at which an idle client is polled.
const ASKED_EVERY_MS: u64 = 25;
/// The queue's capacity from `shop.toml`, minus the orders that may be in flight.
const OPEN_MAX: u64 = 30;

/// A client's current activity.
enum Activity {
    Nothing,
    /// Sets the stock of the scarce books.
    Stocks,
    /// Submits a decision.
    Orders,
    /// Requests a lease.
    Leases,
    /// Scans for abandoned execution records.
    Looks,
    /// Executes an order, or cleans up after one.
    Works(Box<Worker>),
    /// Cancels an order.
    Cancels(Order, Cancellation, Option<Call>),
    /// Continues an inventory call that its caller has abandoned.
    Haunts(StockCall),
}

struct Client {
    activity: Activity,
    /// The client is idle until this time.
    waits_until_ms: u64,
    /// Execution records that the client has found.
    found: Vec<(String, Entry)>,
    /// The client's clock: the latest time that a service reported, plus the time that the client
    /// has waited since.
    now_ms: u64,
}

/// The workload.
pub struct Flow {
    mutant: Option<Mutant>,
    clients: Vec<Client>,
    /// Inventory calls that their callers have abandoned.
    lost: Vec<StockCall>,
    /// The latest time that a service reported.
    now_ms: u64,
    /// Calls left until no new work starts. The remaining calls finish the work in progress.
    calls_until_end: u64,
    /// `None` until a client starts stocking the scarce books, then whether that has finished.
    has_stock: Option<bool>,
    /// Overrides of the configured `limits.storage`.
    limits: BTreeMap<&'static str, u64>,
    next_order: u64,
    next_key: u64,
    queue: QueueModel,
    database: DatabaseModel,
    ledger: Ledger,
}

impl Flow {
    /// Creates the workload in its initial state.
    pub fn new(clients: usize, calls: u64, mutant: Option<Mutant>) -> Self {
        let client = |_| Client {
            activity: Activity::Nothing,
            waits_until_ms: 0,
            found: Vec::new(),
            now_ms: 0,
        };
        Self {
            mutant,
            clients: (0..clients).map(client).collect(),
            lost: Vec::new(),
            now_ms: 0,
            calls_until_end: calls * 2 / 5,
            has_stock: None,
            limits: BTreeMap::new(),
            next_order: 0,
            next_key: 0,
            queue: QueueModel::default(),
            database: DatabaseModel::default(),
            ledger: Ledger::default(),
        }
    }

    fn order(&mut self, random: &mut Random) -> Value {
        self.next_order += 1;
        let id = format!("order-{}", self.next_order);
        let clock = json!({ "orchestrator": 1, "transaction-verification": 1, "fraud-detection": 1, "suggestions": 1 });
        let item = |title: &str, random: &mut Random| json!({ "name": title, "quantity": 1 + random.below(3) });
        let mut items = vec![item(SCARCE[random.below(3) as usize].1, random)];
        if random.chance(400) {
            items.push(item("Book A", random));
        }
        json!({
            "decision": { "order-id": id, "outcome": { "approved": [] }, "clock": clock, "events": [] },
            "items": items,
            "shipping-method": choose(random, &["standard", "express", "next-day"]),
            "assessment": null,
        })
    }

    fn is_finished(&self) -> bool {
        let is_idle = |client: &Client| matches!(client.activity, Activity::Nothing);
        self.clients.iter().all(is_idle) && !self.is_open()
    }

    /// Returns whether any work remains, not counting new orders.
    fn is_open(&self) -> bool {
        let is_queued = |order: &Order| self.queue.had(&order.id);
        !self.lost.is_empty()
            || !self.ledger.orders().all(is_queued)
            || self.queue.depth() > self.queue.dead().len() as u64
            || self.database.has_below(KEY_PREFIX)
    }

    /// Starts a new activity for an idle client.
    fn begin(&mut self, client: usize, random: &mut Random) -> Option<Request> {
        if self.has_stock == Some(false) {
            return None;
        }
        if self.has_stock.is_none() {
            self.has_stock = Some(false);
            self.limits = limits::draw(random);
            let pair = |(id, _, copies): &(&str, &str, u64)| json!({ "key": format!("stock/{id}"), "value": copies.to_le_bytes() });
            let pairs: Vec<Value> = SCARCE.iter().map(pair).collect();
            self.clients[client].activity = Activity::Stocks;
            return self.request("database", "load", json!([pairs]), true, random);
        }
        if self.is_finishing() && !self.is_open() {
            return None;
        }
        if let Some((key, entry)) = self.clients[client].found.pop() {
            let id = key.strip_prefix(KEY_PREFIX).unwrap_or_default();
            let execution = Execution::found(id, entry, self.clock(client));
            let worker = Worker::new(execution, self.mutant);
            self.clients[client].activity = Activity::Works(Box::new(worker));
            return self.go_on(client, random);
        }
        if let Some(call) = self.lost.pop() {
            self.clients[client].activity = Activity::Haunts(call);
            return self.go_on(client, random);
        }
        let is_open = !self.is_finishing() && self.queue.depth() < OPEN_MAX;
        match random.below(100) {
            0..30 if is_open => {
                let order = self.order(random);
                self.clients[client].activity = Activity::Orders;
                self.request("orders", "record-decision", json!([order]), true, random)
            }
            30..38 if !self.is_finishing() => {
                let orders: Vec<&Order> = self.ledger.orders().collect();
                let order = Order::clone(choose(random, &orders)?);
                let cancellation = Cancellation::default();
                self.clients[client].activity = Activity::Cancels(order, cancellation, None);
                self.go_on(client, random)
            }
            38..50 => {
                self.clients[client].activity = Activity::Looks;
                let arguments = json!([{ "prefix": KEY_PREFIX }, null, 100, false]);
                self.request("database", "scan", arguments, false, random)
            }
            _ => {
                self.clients[client].activity = Activity::Leases;
                let name = json!([format!("worker {client}")]);
                self.request("order-queue", "dequeue", name, false, random)
            }
        }
    }

    /// Continues a client's current activity.
    fn go_on(&mut self, client: usize, random: &mut Random) -> Option<Request> {
        let now_ms = self.clock(client);
        let (service, function, arguments) = match &mut self.clients[client].activity {
            Activity::Works(worker) => match worker.next(now_ms, random, &mut self.lost) {
                Turn::Calls(call) => call,
                Turn::Waits(time_ms) => {
                    // Wait at least 1 ms, so that the wait is detected.
                    self.clients[client].waits_until_ms = now_ms + time_ms.max(1);
                    return None;
                }
                Turn::Done => return self.rest(client),
            },
            Activity::Cancels(order, cancellation, open) => match cancellation.next() {
                Step::Calls(calls) => {
                    let call = calls.first()?;
                    *open = Some(call.clone());
                    wire::wired(order, call)?
                }
                Step::Done(Cancelled::Done) => {
                    self.ledger.cancelled(&order.id);
                    return self.rest(client);
                }
                Step::Wait(_) | Step::Done(_) => return self.rest(client),
            },
            Activity::Haunts(call) => match call.next() {
                stock::Turn::Asks((function, arguments)) => ("database", function, arguments),
                stock::Turn::Done(_) => return self.rest(client),
            },
            // These activities are a single call, which has completed.
            Activity::Nothing
            | Activity::Stocks
            | Activity::Orders
            | Activity::Leases
            | Activity::Looks => {
                return self.begin(client, random);
            }
        };
        self.request(service, function, arguments, false, random)
    }

    fn rest(&mut self, client: usize) -> Option<Request> {
        self.clients[client].activity = Activity::Nothing;
        None
    }

    /// Builds a call. It has an idempotency key, and so gets a response, if `must` is set, and
    /// otherwise two times in three.
    fn request(
        &mut self,
        service: &str,
        function: &str,
        arguments: Value,
        must: bool,
        random: &mut Random,
    ) -> Option<Request> {
        let mut request = request(random, service, function, arguments, &mut self.next_key);
        if must && request.key.is_none() {
            self.next_key += 1;
            request.key = Some(format!("key-{}", self.next_key));
        }
        Some(request)
    }

    fn is_finishing(&self) -> bool {
        self.calls_until_end == 0
    }

    /// Returns a client's current time.
    fn clock(&mut self, client: usize) -> u64 {
        let state = &mut self.clients[client];
        state.now_ms = state.now_ms.max(self.now_ms);
        state.now_ms
    }

    /// Randomly crashes or pauses a worker. Its pending inventory call continues.
    fn suffer(&mut self, client: usize, random: &mut Random) {
        let state = &mut self.clients[client];
        if random.chance(CRASHES) {
            if let Activity::Works(worker) =
                std::mem::replace(&mut state.activity, Activity::Nothing)
            {
                self.lost.extend(worker.lost());
            }
            state.found.clear();
        } else if random.chance(PAUSES) {
            let until_ms = state.now_ms + random.below(PAUSE_MS);
            state.waits_until_ms = state.waits_until_ms.max(until_ms);
        } else if let Activity::Works(worker) = &mut state.activity
            && random.chance(PAUSES)
        {
            worker.stop();
        }
    }

    fn leased(&mut self, client: usize, lease: &Value) {
        let order = &lease["order"];
        let (Some(token), Some(expires_at_ms)) =
            (lease["token"].as_u64(), lease["expires-at-ms"].as_u64())
        else {
            return;
        };
        let order = wire::order(
            &order["order-id"],
            &order["items"],
            &order["shipping-method"],
        );
        let now_ms = self.clock(client);
        let mut random = Random::new(token);
        let work = Work {
            duration_ms: random.below(WORK_MS),
            fails: random.chance(WORK_FAILS),
        };
        let execution = Execution::leased(
            order,
            Lease::new(token, expires_at_ms, now_ms),
            work,
            now_ms,
        );
        let worker = Worker::new(execution, self.mutant);
        self.clients[client].activity = Activity::Works(Box::new(worker));
    }
}

/// Returns a call that changes nothing.
fn request_of_nothing(random: &mut Random, next_key: &mut u64) -> Request {
    request(random, "order-queue", "depth", json!([]), next_key)
}

impl Workload for Flow {
    fn services(&self) -> &'static [&'static str] {
        &["orders", "order-queue", "database", "payment", "fulfilment"]
    }

    fn storage_bytes(&self, service: &str) -> Option<u64> {
        self.limits.get(service).copied()
    }

    fn next(&mut self, client: usize, random: &mut Random) -> Option<Request> {
        let now_ms = self.clock(client);
        if !self.is_finishing() {
            self.suffer(client, random);
        }
        let state = &mut self.clients[client];
        let request = if state.waits_until_ms > now_ms {
            None
        } else {
            if std::mem::take(&mut state.waits_until_ms) > 0
                && let Activity::Works(worker) = &mut state.activity
            {
                worker.waited(now_ms);
            }
            self.go_on(client, random)
        };
        if request.is_some() {
            self.calls_until_end = self.calls_until_end.saturating_sub(1);
            return request;
        }
        self.clients[client].now_ms += ASKED_EVERY_MS;
        // The faults only end once the remaining calls have been made.
        let is_over = self.is_finishing() && self.is_finished();
        is_over.then(|| request_of_nothing(random, &mut self.next_key))
    }

    fn heard(&mut self, client: usize, _: &Request, heard: &ClientOutcome) -> Result<(), String> {
        let now_ms = self.clock(client);
        let state = &mut self.clients[client];
        let ok = match heard {
            ClientOutcome::Result(result) => result["ok"].clone(),
            ClientOutcome::Error(_) | ClientOutcome::Nothing => Value::Null,
        };
        match &mut state.activity {
            Activity::Works(worker) => worker.heard(now_ms, heard),
            Activity::Cancels(_, cancellation, open) => {
                if let Some(call) = open.take() {
                    cancellation.heard(&call, wire::answer(&call, heard));
                }
            }
            Activity::Haunts(call) => call.heard(heard),
            Activity::Leases => {
                state.activity = Activity::Nothing;
                self.leased(client, &ok);
            }
            Activity::Looks => {
                state.activity = Activity::Nothing;
                let entries = ok["entries"].as_array().into_iter().flatten();
                let found = |it: &Value| Some((it["key"].as_str()?.to_owned(), wire::entry(it)?));
                state.found = entries.filter_map(found).collect();
            }
            Activity::Stocks => {
                // The call has an idempotency key, so it took effect whatever the outcome.
                self.has_stock = Some(true);
                state.activity = Activity::Nothing;
            }
            Activity::Orders => state.activity = Activity::Nothing,
            // The worker died while waiting.
            Activity::Nothing => {}
        }
        Ok(())
    }

    fn committed(&mut self, committed: &CommittedEntry<'_>) -> Result<(), String> {
        self.now_ms = self.now_ms.max(committed.time_ms);
        let text;
        let (function, arguments) = match (committed.request, committed.message) {
            (Some((_, request)), _) => (request.function.as_str(), &request.arguments),
            (None, Some((function, arguments))) => {
                text = serde_json::from_str(arguments).map_err(|error| error.to_string())?;
                (function, &text)
            }
            (None, None) => ("", &Value::Null),
        };
        let what = || format!("{function}{arguments}");
        match (committed.service, committed.timer) {
            ("order-queue", Some(key)) => self.queue.timer(key, committed.time_ms),
            ("order-queue", None) => {
                let expected = self.queue.command(function, arguments, committed.time_ms)?;
                same(what, committed.result, &expected)
            }
            ("database", _) => {
                let expected = self.database.command(function, arguments)?;
                if function == "compare-and-swap" && committed.result.get("ok").is_some() {
                    let key = arguments[0].as_str().unwrap_or_default();
                    self.ledger.written(key, &arguments[2]);
                }
                same(what, committed.result, &expected)
            }
            ("orders", _)
                if function == "record-decision" && committed.result.get("ok").is_some() =>
            {
                let order = &arguments[0];
                let id = &order["decision"]["order-id"];
                let order = wire::order(id, &order["items"], &order["shipping-method"]);
                self.ledger.approved(order);
                Ok(())
            }
            _ => self.ledger.committed(committed),
        }
    }

    fn looked(&mut self, looked: &ObservedRead<'_>) -> Result<(), String> {
        self.now_ms = self.now_ms.max(looked.time_ms);
        // Each service's own workload checks individual results.
        Ok(())
    }

    fn settled(&mut self, look: &mut dyn Inspector) -> Result<(), String> {
        self.ledger.check_charges(look)?;
        // With many faults, there may have been too few calls to finish. The per-entry checks still
        // apply.
        if !self.is_finished() {
            return Ok(());
        }
        let stock: BTreeMap<String, u64> = SCARCE
            .iter()
            .map(|(id, _, copies)| ((*id).to_owned(), *copies))
            .collect();
        self.ledger.settled(look, &stock)
    }
}
