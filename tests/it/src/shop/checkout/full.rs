//! The shop with storage limits that a few orders fill: every order is charged once, and what is
//! charged is shipped.

use super::shipped::{place, ready, register, rejected_order, sections, send, start};
use crate::control::processes::good_order;
use crate::durability::hosts::Hosts;
use crate::peers::cluster::command;
use crate::replication::group_fixture::run;
use crate::support::cluster::until;
use serde_json::{Value, json};

/// More orders than `payment` and `fulfilment` can store.
const ORDERS: u64 = 24;

async fn totals(hosts: &Hosts) -> Option<Value> {
    let totals = hosts.call("alpha", "payment.totals", &json!([])).await;
    Some(totals.ok()?["ok"].take())
}

#[tokio::test]
async fn a_full_shop_charges_once_and_ships_what_it_has_charged() {
    let limits = [
        ("orders", "48KiB"),
        ("database", "32KiB"),
        ("payment", "4KiB"),
        ("fulfilment", "4KiB"),
    ];
    let sections = sections(&limits)
        .replace(
            "lease-seconds = \"30\"",
            "lease-seconds = \"3\", attempts-max = \"50\", backoff-ms = \"50\"",
        )
        .replace("courier-seconds = \"5\"", "courier-seconds = \"0\"")
        .replace(
            "workers = \"16\"",
            "processing-seconds = \"0\", recovery-seconds = \"1\"",
        );
    let mut hosts = start("control = true\n", &sections).await;
    let shop = hosts.address("alpha").http;
    let admin = hosts.address("alpha").admin.to_string();
    let ann = register(shop, "ann", "correct horse").await;

    // Kill the workers while they hold orders that are charged but not shipped.
    command(&["stop", "fulfilment", "--admin", &admin]).await;
    let (key, order) = ("Idempotency-Key: first\r\n", good_order());
    let mut ids = vec![place(shop, key, &order).await];
    for _ in 1..ORDERS {
        ids.push(place(shop, "", &order).await);
    }
    until("payment is full of charges", async || {
        (totals(&hosts).await?["committed"].as_u64()? >= 10).then_some(())
    })
    .await;
    for executor in ["beta", "gamma"] {
        hosts.restart(executor).await;
    }
    command(&["start", "fulfilment", "--admin", &admin]).await;
    ready(&hosts).await;
    for id in &ids {
        until(&format!("{id} is completed"), async || {
            let answer = send(shop, &format!("GET /orders/{id}"), "", None).await;
            (answer.body["status"] == "completed").then_some(())
        })
        .await;
    }

    // One customer's rejected orders evict finished orders, but not the one with an idempotency
    // key.
    for _ in 0..120 {
        place(shop, &ann, &rejected_order()).await;
    }
    let evicted = send(shop, &format!("GET /orders/{}", ids[1]), "", None).await;
    assert_eq!(evicted.status, 404);
    assert_eq!(place(shop, key, &order).await, ids[0]);
    let last = place(shop, "", &order).await;
    let parcel = until("another customer's order is shipped", async || {
        let parcel = hosts
            .call("alpha", "fulfilment.track", &json!([last]))
            .await;
        Some(parcel.ok()?["ok"]["tracking-number"].as_str()?.to_owned())
    })
    .await;
    assert_eq!(
        parcel,
        format!("BK{:010}", ORDERS + 1),
        "one parcel for each order"
    );
    let totals = totals(&hosts).await.expect("payment should respond");
    assert_eq!(
        (&totals["committed"], &totals["prepared"]),
        (&json!(ORDERS + 1), &json!(0))
    );

    let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    let lowered = hosts.file.with_file_name("lowered.toml");
    std::fs::write(&lowered, text.replace("48KiB", "8KiB"))
        .expect("failed to write the cluster file");
    let lowered = lowered.display().to_string();
    let (code, _, output) = run(&["apply", &lowered, "--dry-run", "--admin", &admin]).await;
    let warnings: Vec<&str> = output
        .lines()
        .filter(|it| it.starts_with("warning: "))
        .collect();
    assert_eq!((code, warnings.len()), (0, 1), "{output}");
    assert!(
        warnings[0].contains("orders stores") && warnings[0].contains("8KiB"),
        "{output}"
    );
    hosts.stop_all().await;
}
