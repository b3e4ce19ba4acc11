//! End-to-end load runs against an in-process shop.

mod shop;

use crate::interrupt::InterruptListener;
use crate::{Arguments, Report, run_until};
use clap::Parser;
use serde_json::Value;
use shop::{Mistake, Shop};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::TcpSocket;
use tokio::sync::watch;

#[derive(Debug, Parser)]
struct Line {
    #[command(flatten)]
    arguments: Arguments,
}

fn arguments(addresses: &[SocketAddr], api: SocketAddr, more: &str) -> Arguments {
    let hosts: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    let line = format!("load --hosts {} --api {api} {more}", hosts.join(","));
    Line::try_parse_from(line.split_whitespace())
        .expect("valid arguments")
        .arguments
}

/// Orders of all kinds at the maximum rate.
const LOAD: &str = "--orders 300 --rate 100000 --clients 8 --wait 1s";

async fn load(mistake: Mistake, more: &str) -> Report {
    let shop = Shop::open(2, mistake).await;
    let arguments = arguments(&shop.addresses, shop.addresses[0], more);
    let (_wishes, nobody) = watch::channel(0);
    let done = run_until(&arguments, &InterruptListener::of(nobody)).await;
    done.expect("the shop responds")
}

fn json(report: &Report) -> Value {
    serde_json::to_value(report).expect("JSON")
}

#[track_caller]
fn differs(report: &Report, what: &str) {
    assert!(!report.is_balanced(), "{report}");
    let text = report.to_string();
    assert!(text.contains(what), "{what:?} is not in: {text}");
}

#[tokio::test]
async fn a_shop_without_mistakes_balances() {
    let report = load(Mistake::None, LOAD).await;
    assert!(report.is_balanced(), "{report}");
    let report = json(&report);
    let of = |kind: &str, outcome: &str| report["kinds"][kind][outcome].as_u64().expect("a count");
    assert_eq!(report["orders"]["sent"], 300);
    assert_eq!(of("good", "sent"), of("good", "approved"));
    assert_eq!(of("fraud", "sent"), of("fraud", "rejected"));
    assert_eq!(of("malformed", "sent"), of("malformed", "refused"));
    assert_eq!(of("repeated", "sent"), of("repeated", "approved"));
    // One oversold order succeeds and takes more than half of the stock.
    assert_eq!(report["balance"]["failed"], of("oversold", "approved") - 1);
}

#[tokio::test]
async fn a_lost_answer_is_asked_for_again_and_counts_once() {
    for mistake in [Mistake::LosesAnswers, Mistake::Overloaded] {
        let report = load(mistake, LOAD).await;
        assert!(report.is_balanced(), "{mistake:?}: {report}");
        let report = json(&report);
        assert_eq!(report["orders"]["unanswered"], 0);
        assert_ne!(report["tried_again"], serde_json::json!({}), "{mistake:?}");
    }
}

#[tokio::test]
async fn what_does_not_balance_is_said() {
    let repeated = format!("{LOAD} --mix repeated=1");
    differs(
        &load(Mistake::ForgetsKeys, &repeated).await,
        "created twice",
    );
    differs(&load(Mistake::ChargesTwice, LOAD).await, "customers paid");
    differs(
        &load(Mistake::LosesOrder, LOAD).await,
        "not found in the shop",
    );
    differs(
        &load(Mistake::Oversells, LOAD).await,
        "iliad: 1000 copies before, -",
    );
    differs(
        &load(Mistake::OtherCustomers, LOAD).await,
        "other customers bought at the same time",
    );
}

#[tokio::test]
async fn orders_that_nobody_carries_out_are_waited_for_and_fit() {
    let report = load(
        Mistake::NoWorkers,
        "--orders 20 --rate 1000 --mix good=1 --wait 300ms",
    )
    .await;
    assert!(report.is_balanced(), "{report}");
    assert_eq!(json(&report)["balance"]["waiting"], 20);
}

#[tokio::test]
async fn latency_counts_from_when_an_order_was_due() {
    let slow = Mistake::Slow(Duration::from_millis(20));
    let report = load(slow, "--orders 20 --rate 1000 --clients 1 --mix good=1").await;
    // The last order is due at 19 ms but completes only after 20 responses of 20 ms each.
    let longest = json(&report)["latency_ms"]["max"]
        .as_f64()
        .expect("a number");
    assert!(longest >= 380.0, "{longest} ms");
}

#[tokio::test]
async fn a_host_that_is_down_is_left_for_another() {
    let shop = Shop::open(1, Mistake::None).await;
    // Bound but not listening, so it refuses connections while this test holds the socket.
    let down = TcpSocket::new_v4().unwrap();
    down.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let hosts = [down.local_addr().unwrap(), shop.addresses[0]];
    let arguments = arguments(&hosts, shop.addresses[0], LOAD);
    let (_wishes, nobody) = watch::channel(0);
    let report = run_until(&arguments, &InterruptListener::of(nobody))
        .await
        .unwrap();
    assert!(report.is_balanced(), "{report}");
    let troubles = &json(&report)["tried_again"]["no connection"];
    assert!(troubles.as_u64() >= Some(1), "{troubles}");
}

#[tokio::test]
async fn nothing_is_ordered_from_a_shop_that_does_not_say_what_it_was_paid() {
    let shop = Shop::open(1, Mistake::None).await;
    let down = TcpSocket::new_v4().unwrap();
    down.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let arguments = arguments(&shop.addresses, down.local_addr().unwrap(), LOAD);
    let (_wishes, nobody) = watch::channel(0);
    let error = run_until(&arguments, &InterruptListener::of(nobody))
        .await
        .unwrap_err();
    assert!(error.to_string().contains("payment.totals"), "{error}");
}

#[tokio::test]
async fn ctrl_c_ends_the_load_and_there_is_a_balance() {
    let mut shop = Shop::open(1, Mistake::None).await;
    let arguments = arguments(
        &shop.addresses,
        shop.addresses[0],
        "--orders 1000 --rate 100 --mix good=1",
    );
    let (wishes, somebody) = watch::channel(0);
    let ending = InterruptListener::of(somebody);
    let load = run_until(&arguments, &ending);
    let impatience = async {
        let is_busy = shop.checkouts.wait_for(|checkouts| *checkouts >= 20);
        drop(is_busy.await);
        wishes.send(1).unwrap();
    };
    let (report, ()) = tokio::join!(load, impatience);
    let report = report.unwrap();
    assert!(report.is_balanced(), "{report}");
    let sent = json(&report)["orders"]["sent"].as_u64().unwrap();
    assert!((1..1000).contains(&sent), "{sent} sent");
}
