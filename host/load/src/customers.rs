//! Sends the orders. Each order has a scheduled time, and its latency is measured from then, even
//! if no customer is free to send it. A slow response thus delays later orders without hiding that
//! delay (*coordinated omission*).

use crate::LoadError;
use crate::arguments::Arguments;
use crate::books::Books;
use crate::hosts::{Hosts, NoResponse, told};
use crate::http::{HostResponse, Request};
use crate::interrupt::{InterruptListener, Interrupts};
use crate::mix::Kind;
use crate::order_generator::{self, DraftOrder, Line};
use crate::progress::Progress;
use crate::random::Random;
use crate::tally::{OrderResponse, Tally, UnansweredOrder};
use hyper::{Method, StatusCode};
use serde_json::Value;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

/// How long a customer keeps trying to place an order. Orders still without a response are tried
/// once more at the end.
const TRY_FOR: Duration = Duration::from_secs(30);

/// Progress display interval.
const SHOWN_EVERY: Duration = Duration::from_millis(200);

/// State shared by all customers.
struct Load {
    arguments: Arguments,
    books: Books,
    begin: Instant,
    /// Number of the next unclaimed order.
    next: AtomicU32,
    /// Makes this load's idempotency keys unique, regardless of the seed.
    name: u64,
    tally: Mutex<Tally>,
}

/// Sends all orders, stopping early on Ctrl-C, and returns after the last response.
///
/// # Errors
/// There are too few books to order, or no randomness for the keys.
pub async fn serve(
    arguments: &Arguments,
    books: Books,
    ending: &InterruptListener,
    progress: &mut Progress,
) -> Result<Tally, LoadError> {
    if books.len() < 2 {
        return Err(LoadError::NoBooks);
    }
    let load = Arc::new(Load {
        arguments: arguments.clone(),
        books,
        begin: Instant::now(),
        next: AtomicU32::new(0),
        name: getrandom::u64().map_err(LoadError::Entropy)?,
        tally: Mutex::default(),
    });
    let mut customers = JoinSet::new();
    for place in 0..arguments.clients.min(arguments.orders) as usize {
        let (load, mut wishes, mut hurry) = (load.clone(), ending.of_load(), ending.of_load());
        customers.spawn(async move {
            let mut hosts = [place, place + 1].map(|at| Hosts::new(&load.arguments.hosts, at));
            while let Some((number, due)) = load.take() {
                tokio::select! {
                    () = sleep_until(due) => {}
                    () = wishes.no_more_orders() => break,
                }
                if wishes.is_load_over() {
                    break;
                }
                load.order(number, due, &mut hosts, &mut hurry).await;
            }
            for hosts in &hosts {
                load.with(|tally| tally.troubles.merge(&hosts.troubles));
            }
        });
    }
    loop {
        tokio::select! {
            ended = customers.join_next() => match ended {
                Some(ended) => ended.expect("a customer task does not panic"),
                None => break,
            },
            () = tokio::time::sleep(SHOWN_EVERY) => {
                let total = load.with(|tally| tally.total());
                progress.ordering(&total, arguments.orders);
            }
        }
    }
    let mut tally = load.with(std::mem::take);
    tally.took = load.begin.elapsed();
    Ok(tally)
}

impl Load {
    fn with<T>(&self, act: impl FnOnce(&mut Tally) -> T) -> T {
        act(&mut self.tally.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Claims the next order and returns it with its scheduled time.
    fn take(&self) -> Option<(u32, Instant)> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let after = Duration::from_secs(1) * number / self.arguments.rate;
        (number < self.arguments.orders).then(|| (number, self.begin + after))
    }

    /// Sends one order, retrying until there is a response.
    async fn order(
        &self,
        number: u32,
        due: Instant,
        hosts: &mut [Hosts; 2],
        hurry: &mut Interrupts,
    ) {
        let mut random = Random::of(self.arguments.seed, number.into());
        let kind = self.arguments.mix.draw(&mut random);
        let DraftOrder { lines, body } = order_generator::make(kind, &self.books, &mut random);
        let request = Request {
            method: Method::POST,
            path: "/checkout".into(),
            key: Some(format!("load-{:016x}-{number}", self.name)),
            body,
        };
        self.with(|tally| tally.kinds.entry(kind).or_default().sent += 1);
        let until = Instant::now() + TRY_FOR;
        let [hosts, others] = hosts;
        let answers = async {
            match kind {
                Kind::Repeated => {
                    let (first, second) =
                        tokio::join!(hosts.ask(&request, until), others.ask(&request, until));
                    (first, Some(second))
                }
                Kind::Good | Kind::Fraud | Kind::Oversold | Kind::Malformed => {
                    (hosts.ask(&request, until).await, None)
                }
            }
        };
        let (first, second) = tokio::select! {
            answers = answers => answers,
            () = hurry.no_more_waiting() => (Err(NoResponse("interrupted".into())), None),
        };
        let second = second.and_then(Result::ok).map(|answer| word(&answer));
        let first = first.ok().map(|answer| word(&answer));
        self.with(|tally| {
            let is_answered = first.is_some() || second.is_some();
            if is_answered {
                tally.latencies_us.push(due.elapsed().as_micros() as u64);
            }
            note(tally, kind, request, lines, [first, second]);
        });
    }
}

/// Tallies an order by the responses to it and to its repetition.
fn note(
    tally: &mut Tally,
    kind: Kind,
    request: Request,
    lines: Vec<Line>,
    said: [Option<OrderResponse>; 2],
) {
    if let [
        Some(OrderResponse::Approved(first)),
        Some(OrderResponse::Approved(second)),
    ] = &said
        && first != second
    {
        tally.doubled += 1;
    }
    match said.into_iter().flatten().next() {
        Some(word) => tally.answered(kind, word, lines),
        None => {
            tally.kinds.entry(kind).or_default().unanswered += 1;
            tally.unanswered.push(UnansweredOrder {
                kind,
                request,
                lines,
            });
        }
    }
}

/// Interprets a checkout response.
pub fn word(answer: &HostResponse) -> OrderResponse {
    let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    let text = |value: &Value| value.as_str().map(str::to_owned);
    match (answer.status, body["status"].as_str()) {
        (StatusCode::OK, Some("Order Approved")) => {
            text(&body["orderId"]).map(OrderResponse::Approved)
        }
        (StatusCode::OK, Some("Order Rejected")) => {
            text(&body["reason"]["code"]).map(OrderResponse::Rejected)
        }
        _ => None,
    }
    .unwrap_or_else(|| OrderResponse::Refused(told(answer)))
}
