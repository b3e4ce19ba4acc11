//! Tracks approved orders: polls them, a few at a time, until all are processed or the wait ends.

use crate::books::Books;
use crate::customers::word;
use crate::hosts::Hosts;
use crate::http::Request;
use crate::interrupt::InterruptListener;
use crate::order_generator::Line;
use crate::progress::Progress;
use crate::tally::{ApprovedOrder, Counts, Tally};
use hyper::StatusCode;
use serde_json::Value;
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// Number of orders polled concurrently. Kept low to limit the load on the shop.
const AT_ONCE: usize = 8;
/// Delay after a round in which no order changed state.
const PAUSE: Duration = Duration::from_millis(200);
/// Time limit for the final poll after the wait ends.
const LAST_LOOK: Duration = Duration::from_secs(30);

/// Totals for a set of orders: count, cost, and copies per book index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OrderTotals {
    pub orders: u64,
    pub cents: u64,
    pub copies: BTreeMap<usize, u64>,
}

impl OrderTotals {
    /// Adds one order.
    pub fn add(&mut self, lines: &[Line], books: &Books) {
        self.orders += 1;
        for line in lines {
            self.cents += line.quantity * books[line.book].price_cents;
            *self.copies.entry(line.book).or_default() += line.quantity;
        }
    }
}

/// Final states of the tracked orders.
#[derive(Debug, Clone, Default)]
pub struct TrackedOrders {
    pub completed: OrderTotals,
    pub failed: u64,
    /// Failure reasons.
    pub failures: Counts,
    /// Orders that are queued or being processed.
    pub waiting: OrderTotals,
    /// Number of orders that the shop has no record of.
    pub lost: u64,
    /// Orders whose approval or final state could not be determined.
    pub unknown: OrderTotals,
}

/// An order's state as reported by the shop.
#[derive(Debug)]
enum OrderState {
    Completed,
    Failed(String),
    Waiting,
    Lost,
    Unknown,
}

/// Waits until all orders in the tally are processed or `until` passes. Retries unanswered orders
/// first.
pub async fn follow(
    tally: &mut Tally,
    books: &Books,
    addresses: &[SocketAddr],
    until: Instant,
    ending: &InterruptListener,
    progress: &mut Progress,
) -> TrackedOrders {
    let mut fates = TrackedOrders::default();
    let mut asker = OrderPoller::new(addresses);
    let mut hurry = ending.of_wait();
    let mut hosts = Hosts::new(addresses, 0);
    tokio::select! {
        () = ask_again(tally, &mut hosts, until) => {}
        () = hurry.no_more_waiting() => {}
    }
    for order in &tally.unanswered {
        fates.unknown.add(&order.lines, books);
    }
    let mut open: VecDeque<ApprovedOrder> = tally.approved.iter().cloned().collect();
    let all = open.len();
    // Consecutive polls that found an order still pending.
    let mut still = 0;
    while !open.is_empty() && Instant::now() < until {
        let batch: Vec<ApprovedOrder> = open.drain(..open.len().min(AT_ONCE)).collect();
        let found = tokio::select! {
            found = asker.ask(batch.clone(), until) => found,
            () = hurry.no_more_waiting() => {
                open.extend(batch);
                break;
            }
        };
        for (order, fate) in found {
            match fate {
                OrderState::Waiting | OrderState::Unknown => {
                    still += 1;
                    open.push_back(order);
                }
                OrderState::Completed | OrderState::Failed(_) | OrderState::Lost => {
                    still = 0;
                    fates.add(fate, &order, books);
                }
            }
        }
        progress.carrying_out(all - open.len(), all);
        if still >= AT_ONCE.min(open.len()) && !open.is_empty() {
            tokio::select! {
                () = sleep(PAUSE) => {}
                () = hurry.no_more_waiting() => break,
            }
        }
    }
    let until = Instant::now() + LAST_LOOK;
    while !open.is_empty() {
        let batch: Vec<ApprovedOrder> = open.drain(..open.len().min(AT_ONCE)).collect();
        let found = match Instant::now() < until {
            true => asker.ask(batch, until).await,
            false => batch
                .into_iter()
                .map(|it| (it, OrderState::Unknown))
                .collect(),
        };
        for (order, fate) in found {
            fates.add(fate, &order, books);
        }
    }
    fates
}

/// Resends unanswered orders. Their idempotency keys prevent duplicates.
async fn ask_again(tally: &mut Tally, hosts: &mut Hosts, until: Instant) {
    while let Some(order) = tally.unanswered.last() {
        let Ok(answer) = hosts.ask(&order.request, until).await else {
            return;
        };
        let order = tally
            .unanswered
            .pop()
            .expect("the list was just seen to be non-empty");
        tally.kinds.entry(order.kind).or_default().unanswered -= 1;
        tally.answered(order.kind, word(&answer), order.lines);
    }
}

impl TrackedOrders {
    fn add(&mut self, fate: OrderState, order: &ApprovedOrder, books: &Books) {
        match fate {
            OrderState::Completed => self.completed.add(&order.lines, books),
            OrderState::Failed(reason) => {
                self.failed += 1;
                self.failures.add(&reason);
            }
            OrderState::Waiting => self.waiting.add(&order.lines, books),
            OrderState::Lost => self.lost += 1,
            OrderState::Unknown => self.unknown.add(&order.lines, books),
        }
    }
}

/// Polls several orders concurrently.
struct OrderPoller {
    addresses: Vec<SocketAddr>,
    /// Idle connection sets.
    hosts: Vec<Hosts>,
}

impl OrderPoller {
    fn new(addresses: &[SocketAddr]) -> Self {
        Self {
            addresses: addresses.to_vec(),
            hosts: Vec::new(),
        }
    }

    async fn ask(
        &mut self,
        orders: Vec<ApprovedOrder>,
        until: Instant,
    ) -> Vec<(ApprovedOrder, OrderState)> {
        let mut asked = JoinSet::new();
        for (place, order) in orders.into_iter().enumerate() {
            let hosts = self.hosts.pop();
            let mut hosts = hosts.unwrap_or_else(|| Hosts::new(&self.addresses, place));
            asked.spawn(async move {
                let fate = fate(&mut hosts, &order.id, until).await;
                (hosts, order, fate)
            });
        }
        let mut found = Vec::new();
        while let Some(answer) = asked.join_next().await {
            let (hosts, order, fate) = answer.expect("a polling task finishes without panicking");
            self.hosts.push(hosts);
            found.push((order, fate));
        }
        found
    }
}

async fn fate(hosts: &mut Hosts, id: &str, until: Instant) -> OrderState {
    let Ok(answer) = hosts
        .ask(&Request::get(format!("/orders/{id}")), until)
        .await
    else {
        return OrderState::Unknown;
    };
    if answer.status == StatusCode::NOT_FOUND {
        return OrderState::Lost;
    }
    let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    match body["status"].as_str() {
        Some("completed") => OrderState::Completed,
        Some("failed") => {
            let last = body["history"]
                .as_array()
                .and_then(|changes| changes.last());
            let reason = last.and_then(|change| change["reason"].as_str());
            OrderState::Failed(reason.unwrap_or("no reason given").to_owned())
        }
        Some("approved" | "queued" | "processing") => OrderState::Waiting,
        _ => OrderState::Unknown,
    }
}
