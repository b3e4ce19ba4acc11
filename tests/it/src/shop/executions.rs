//! Approved orders are executed exactly once while the executors' hosts are killed. Payments, stock
//! levels and shipments must agree.

use crate::durability::hosts::{Hosts, with_key};
use crate::support::cluster::{KEEPER, order_queue, orders, replicated, until};
use crate::support::paths::guest;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The hosts that execute orders.
const EXECUTORS: [&str; 2] = ["beta", "gamma"];

const ORDERS: u64 = 200;

/// The ordered titles and quantities. There is more than enough stock of each.
const BOOKS: [(&str, u64); 3] = [("Book A", 1), ("Book B", 2), ("Emma", 3)];

/// Places the services that every order needs on the host that stays up, and the executors on the
/// others. Leases are short, so that a dead worker's orders are soon redelivered.
fn sections(payment: &str, fulfilment: &str) -> String {
    let database =
        ["get", "scan", "changes", "status"].map(|it| format!("bookshop:shop/database.{it}"));
    let paid = ["bookshop:shop/payment.get", "bookshop:shop/payment.totals"];
    let shipped = ["bookshop:shop/fulfilment.track"];
    let queue = "config = { lease-seconds = \"2\", attempts-max = \"50\", backoff-ms = \"50\" }";
    let executor = guest("order-executor");
    let inventory = guest("inventory");
    [
        orders(KEEPER),
        order_queue(KEEPER, queue),
        replicated("database", "database", KEEPER, &database, ""),
        replicated("payment", "payment", KEEPER, &paid, payment),
        replicated("fulfilment", "fulfilment", KEEPER, &shipped, fulfilment),
        format!("\n[service.inventory]\nwasm = \"{}\"\n", inventory.display()),
        format!(
            "\n[service.order-executor]\nwasm = \"{}\"\nhosts = {EXECUTORS:?}\nconfig = {{ recovery-seconds = \"1\" }}\n",
            executor.display()
        ),
    ]
    .concat()
}

fn id(number: u64) -> String {
    format!("order-{number:03}")
}

/// Returns an approved order as the orchestrator records it.
fn approved(number: u64) -> Value {
    let clock = json!({ "orchestrator": 1, "transaction-verification": 1, "fraud-detection": 1, "suggestions": 1 });
    let (name, quantity) = BOOKS[number as usize % BOOKS.len()];
    json!([{
        "decision": { "order-id": id(number), "outcome": { "approved": [] }, "clock": clock, "events": [] },
        "items": [{ "name": name, "quantity": quantity }],
        "shipping-method": "express",
        "assessment": null,
    }])
}

async fn ask(hosts: &Hosts, function: &str, arguments: Value) -> Value {
    let answer = hosts.call(KEEPER, function, &arguments).await;
    let mut answer = answer.unwrap_or_else(|error| panic!("{function}: {error}"));
    assert!(answer.get("ok").is_some(), "{function}: {answer}");
    answer["ok"].take()
}

/// Returns the available copies of each title.
async fn levels(hosts: &Hosts) -> BTreeMap<String, u64> {
    let levels = ask(hosts, "inventory.levels", json!([])).await;
    let levels = levels.as_array().expect("a list").iter();
    let level = |level: &Value| {
        let book = catalogue::find(level["book-id"].as_str()?)?;
        Some((book.title.to_owned(), level["available"].as_u64()?))
    };
    levels.filter_map(level).collect()
}

/// Waits until an order is `completed` or `failed`, and returns that status.
async fn end(hosts: &Hosts, number: u64) -> String {
    until(&format!("{} has a final status", id(number)), async || {
        let record = ask(hosts, "orders.get", json!([id(number)])).await;
        let history = record["history"].as_array()?;
        let last = history.last()?["status"].as_str()?;
        let ends = history.iter().filter(|change| change["status"] == last);
        let is_over = matches!(last, "completed" | "failed");
        assert!(!is_over || ends.count() == 1, "{record}");
        is_over.then(|| last.to_owned())
    })
    .await
}

#[tokio::test]
async fn orders_are_carried_out_once_while_those_who_do_so_are_killed() {
    let rates = ["decline", "refusal"].map(|rate| format!("config = {{ {rate}-rate = \"0.1\" }}"));
    let mut hosts =
        Hosts::start(&["alpha", "beta", "gamma"], &sections(&rates[0], &rates[1])).await;
    let before = levels(&hosts).await;
    for number in 0..ORDERS {
        let (order, once) = (approved(number), with_key(&id(number)));
        let recorded = hosts.call_with(KEEPER, "orders.record-decision", &order, &once);
        assert_eq!(recorded.await, Ok(json!({ "ok": null })));
        // Each executor host dies twice while the other is busy.
        if number % 50 == 40 {
            let victim = EXECUTORS[(number / 50) as usize % 2];
            hosts.kill(victim).await;
            hosts.launch(victim);
        }
    }
    let mut sold: BTreeMap<&str, u64> = BTreeMap::new();
    let (mut paid, mut completed) = (0, 0);
    for number in 0..ORDERS {
        let (title, quantity) = BOOKS[number as usize % BOOKS.len()];
        let is_completed = end(&hosts, number).await == "completed";
        let parcel = ask(&hosts, "fulfilment.track", json!([id(number)])).await;
        assert_eq!(parcel.is_object(), is_completed, "{}: {parcel}", id(number));
        if is_completed {
            let book = catalogue::find(title).expect("title should be in the catalogue");
            *sold.entry(title).or_default() += quantity;
            paid += quantity * u64::from(book.price_cents);
            completed += 1;
        }
    }
    assert!(
        (ORDERS / 2..ORDERS).contains(&completed),
        "{completed} of {ORDERS}"
    );
    until(
        "the queue and the execution records are empty",
        async || {
            let depth = ask(&hosts, "order-queue.depth", json!([])).await;
            let records = json!([{ "prefix": "execution/" }, null, 10, true]);
            let left = ask(&hosts, "database.scan", records).await;
            (depth["total"] == 0 && left["entries"] == json!([])).then_some(())
        },
    )
    .await;
    let totals = ask(&hosts, "payment.totals", json!([])).await;
    let cents = |name: &str| totals[name].as_u64().expect("total should be a number");
    assert_eq!(
        cents("committed-cents") - cents("refunded-cents"),
        paid,
        "{totals}"
    );
    assert_eq!(
        (cents("committed") - cents("refunded"), cents("prepared")),
        (completed, 0),
        "{totals}"
    );
    for (title, available) in levels(&hosts).await {
        let sold: u64 = sold.get(title.as_str()).copied().unwrap_or_default();
        assert_eq!(before[&title], available + sold, "{title}");
    }
    hosts.stop_all().await;
}
