//! A minimal in-process shop that looks like the real one to a client, with injectable faults.

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper::{Method, Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The fault to inject, if any.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mistake {
    None,
    /// Each checkout response is delayed by this duration.
    Slow(Duration),
    /// Every third checkout takes effect, but its response is lost.
    LosesAnswers,
    /// Every fifth checkout is refused as overloaded.
    Overloaded,
    /// Ignores idempotency keys.
    ForgetsKeys,
    /// One order is charged twice.
    ChargesTwice,
    /// Loses one approved order.
    LosesOrder,
    /// Sells more copies than are in stock.
    Oversells,
    /// Other customers buy concurrently.
    OtherCustomers,
    /// Orders are never processed.
    NoWorkers,
}

#[derive(Default)]
struct State {
    mistake: Option<Mistake>,
    stock: BTreeMap<String, i64>,
    /// Responses by idempotency key.
    answers: BTreeMap<String, (Value, u16)>,
    orders: BTreeMap<String, Value>,
    checkouts: watch::Sender<u64>,
    payments: u64,
    paid_cents: u64,
}

/// Books and their unit prices in cents.
const PRICES: [(&str, u64); 4] = [
    ("emma", 899),
    ("dracula", 1050),
    ("ulysses", 1199),
    ("iliad", 750),
];
/// Initial stock of each book.
const STOCK: i64 = 1_000;

/// The shop, listening on several addresses. Stops when dropped.
pub struct Shop {
    pub addresses: Vec<SocketAddr>,
    /// Number of checkouts received.
    pub checkouts: watch::Receiver<u64>,
    _servers: JoinSet<()>,
}

impl Shop {
    pub async fn open(hosts: usize, mistake: Mistake) -> Self {
        let state = Arc::new(Mutex::new(State {
            mistake: Some(mistake),
            stock: PRICES
                .iter()
                .map(|(id, _)| ((*id).to_owned(), STOCK))
                .collect(),
            ..State::default()
        }));
        let checkouts = state.lock().unwrap().checkouts.subscribe();
        let (mut addresses, mut servers) = (Vec::new(), JoinSet::new());
        for _ in 0..hosts {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            addresses.push(listener.local_addr().unwrap());
            servers.spawn(serve(listener, state.clone()));
        }
        Self {
            addresses,
            checkouts,
            _servers: servers,
        }
    }
}

async fn serve(listener: TcpListener, state: Arc<Mutex<State>>) {
    let mut connections = JoinSet::new();
    loop {
        let (stream, _) = listener.accept().await.unwrap();
        let state = state.clone();
        let answer = service_fn(move |request| answer(request, state.clone()));
        let server = hyper::server::conn::http1::Builder::new();
        let connection = server.serve_connection(TokioIo::new(stream), answer);
        // Some tests break connections on purpose.
        connections.spawn(async move { drop(connection.await) });
    }
}

/// Closes the connection without responding.
#[derive(Debug)]
struct HangsUp;

impl std::fmt::Display for HangsUp {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("hangs up")
    }
}

impl std::error::Error for HangsUp {}

impl From<Infallible> for HangsUp {
    fn from(never: Infallible) -> Self {
        match never {}
    }
}

async fn answer(
    request: Request<Incoming>,
    state: Arc<Mutex<State>>,
) -> Result<Response<Full<Bytes>>, HangsUp> {
    let (method, path) = (request.method().clone(), request.uri().path().to_owned());
    let key = request.headers().get("idempotency-key");
    let key = key.map(|key| key.to_str().unwrap().to_owned());
    let body = request.into_body().collect().await.unwrap().to_bytes();
    let mistake = state.lock().unwrap().mistake.unwrap();
    if let (Mistake::Slow(time), "/checkout") = (mistake, path.as_str()) {
        sleep(time).await;
    }
    let (answer, status) = {
        let mut state = state.lock().unwrap();
        match (method, path.as_str()) {
            (Method::GET, "/books") => (state.books(), 200),
            (Method::POST, "/call/payment/totals") => (state.totals(), 200),
            (Method::POST, "/checkout") => state.checkout(&key.unwrap(), &body)?,
            (_, path) => match path.strip_prefix("/orders/").and_then(|id| state.order(id)) {
                Some(order) => (order, 200),
                None => (json!({ "error": { "code": "UNKNOWN_ORDER" } }), 404),
            },
        }
    };
    let response = Response::builder().status(status);
    Ok(response.body(Full::new(answer.to_string().into())).unwrap())
}

impl State {
    fn books(&self) -> Value {
        let book = |(id, cents): &(&str, u64)| json!({ "bookId": id, "title": id, "price": *cents as f64 / 100.0, "stock": self.stock[*id] });
        json!({ "books": PRICES.iter().map(book).collect::<Vec<_>>() })
    }

    fn totals(&self) -> Value {
        let sums = json!({
            "prepared": 0, "prepared-cents": 0, "committed": self.payments, "committed-cents": self.paid_cents,
            "refunded": 0, "refunded-cents": 0, "aborted": 0,
        });
        json!({ "result": { "ok": sums } })
    }

    fn order(&self, id: &str) -> Option<Value> {
        let order = self.orders.get(id)?;
        let is_lost = self.mistake == Some(Mistake::LosesOrder) && id == "order-1";
        (!is_lost).then(|| order.clone())
    }

    fn checkout(&mut self, key: &str, body: &[u8]) -> Result<(Value, u16), HangsUp> {
        self.checkouts.send_modify(|checkouts| *checkouts += 1);
        let checkouts = *self.checkouts.borrow();
        if self.mistake == Some(Mistake::Overloaded) && checkouts.is_multiple_of(5) {
            return Ok((json!({ "error": { "code": "OVERLOADED" } }), 503));
        }
        let known = self.answers.get(key).cloned();
        let answer = match known {
            Some(answer) if self.mistake != Some(Mistake::ForgetsKeys) => answer,
            _ => self.decide(body),
        };
        self.answers.insert(key.to_owned(), answer.clone());
        if self.mistake == Some(Mistake::LosesAnswers) && checkouts.is_multiple_of(3) {
            return Err(HangsUp);
        }
        Ok(answer)
    }

    fn decide(&mut self, body: &[u8]) -> (Value, u16) {
        let order: Value = serde_json::from_slice(body).unwrap_or_default();
        let Some(items) = order["items"]
            .as_array()
            .filter(|items| items[0]["quantity"].is_u64())
        else {
            return (json!({ "error": { "code": "INVALID_REQUEST" } }), 400);
        };
        if order["creditCard"]["number"]
            .as_str()
            .unwrap()
            .starts_with("999")
        {
            let reason = json!({ "code": "FRAUD_TEST_CARD" });
            return (json!({ "status": "Order Rejected", "reason": reason }), 200);
        }
        let id = format!("order-{}", self.orders.len() + 1);
        let (status, reason) = if self.mistake == Some(Mistake::NoWorkers) {
            ("queued", Value::Null)
        } else if self.carry_out(items) {
            ("completed", Value::Null)
        } else {
            ("failed", json!("There are not enough copies."))
        };
        let history = json!([{ "status": "approved" }, { "status": status, "reason": reason }]);
        let record = json!({ "orderId": id, "status": status, "history": history });
        self.orders.insert(id.clone(), record);
        (json!({ "status": "Order Approved", "orderId": id }), 200)
    }

    /// Fulfils the order. Returns `false` if stock is insufficient.
    fn carry_out(&mut self, items: &[Value]) -> bool {
        let lines: Vec<(&str, i64)> = items
            .iter()
            .map(|item| {
                (
                    item["bookId"].as_str().unwrap(),
                    item["quantity"].as_i64().unwrap(),
                )
            })
            .collect();
        let has_all = lines.iter().all(|(id, copies)| self.stock[*id] >= *copies);
        if !has_all && self.mistake != Some(Mistake::Oversells) {
            return false;
        }
        let times = match self.mistake {
            Some(Mistake::ChargesTwice) if self.payments == 0 => 2,
            _ => 1,
        };
        for (id, copies) in lines {
            *self.stock.get_mut(id).unwrap() -= copies;
            let price = PRICES.iter().find(|(other, _)| *other == id).unwrap().1;
            self.paid_cents += times * price * copies.unsigned_abs();
        }
        self.payments += times;
        if self.mistake == Some(Mistake::OtherCustomers) {
            self.payments += 1;
            self.paid_cents += PRICES[0].1;
            *self.stock.get_mut(PRICES[0].0).unwrap() -= 1;
        }
        true
    }
}
