//! Tracing: following an order, sampling, and keeping customer data out of traces.

use crate::api::raw_client::call_as;
use crate::control::processes::good_order;
use crate::peers::cluster::shop_with;
use crate::sandbox::hostile_host::{assert_failure, hostile, neighbour};
use crate::support::cluster::{Cluster, shop, until};
use crate::support::test_host::{TestHost, cluster_file};
use serde_json::{Value, json};

mod export;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

/// Finds the call to `function` in a trace.
#[track_caller]
fn step<'a>(way: &'a Value, function: &str) -> &'a Value {
    let calls = way["calls"].as_array().expect("trace should have calls");
    let found = calls.iter().find(|call| call["function"] == function);
    found.unwrap_or_else(|| panic!("{function} is not in {way}"))
}

/// Buys a book and returns the order ID.
async fn buy(cluster: &Cluster, host: &str, order: &Value) -> String {
    let answer = cluster.checkout(host, order).await;
    let (status, answer) = answer.expect("shop should respond");
    let id = answer["orderId"].as_str();
    id.unwrap_or_else(|| panic!("{status} {answer}")).to_owned()
}

/// Returns an order's trace once its message has arrived and all hosts have reported their spans. A
/// busy host may be late.
async fn way(cluster: &Cluster, host: &str, id: &str) -> Value {
    until("the order is in the queue", async || {
        let way = cluster
            .admin(host, &format!("/v1/traces/{id}"), None)
            .await?;
        let mut calls = way["calls"].as_array()?.iter();
        let is_queued = calls.any(|it| it["function"] == "enqueue");
        (is_queued && way["silent"] == json!([])).then_some(way)
    })
    .await
}

#[tokio::test]
async fn an_order_is_followed_through_services_and_hosts() {
    let sections = shop_with("fraud-detection", &["beta"]);
    let cluster = Cluster::start(&["alpha", "beta"], &sections, &[]).await;
    let id = buy(&cluster, "alpha", &good_order()).await;
    // Any host collects the spans from all hosts.
    for asked in ["alpha", "beta"] {
        let way = way(&cluster, asked, &id).await;
        let first = &way["calls"][0];
        assert_eq!(
            (&first["function"], &first["depth"], &first["caller"]),
            (&json!("POST /checkout"), &json!(0), &json!("http")),
            "{way}"
        );
        let elsewhere = step(&way, "check-card-fraud");
        assert_eq!(
            (&elsewhere["host"], &elsewhere["service"]),
            (&json!("beta"), &json!("fraud-detection"))
        );
        let number =
            |call: &Value, key: &str| call[key].as_u64().expect("field should be a number");
        let served = &elsewhere["served"];
        assert!(number(served, "start_us") >= number(elsewhere, "start_us"));
        assert!(number(served, "took_us") <= number(elsewhere, "took_us"));
        assert_eq!(step(&way, "record-decision")["host"], "alpha");
        let message = step(&way, "enqueue");
        assert_eq!(message["trace"], first["trace"], "{way}");
        assert_eq!(
            message["depth"], 3,
            "enqueue should be a child of the decision: {way}"
        );
        assert_eq!(way["silent"], json!([]));
    }
    let by_trace = way(&cluster, "beta", &id).await["calls"][0]["trace"].clone();
    let path = format!("/v1/traces/{}", by_trace.as_str().expect("a text"));
    let found = cluster.admin("beta", &path, None).await;
    step(&found.expect("beta should respond"), "POST /checkout");
    cluster.terminate().await;
}

/// Collects every string in a value, except for IDs.
fn texts<'a>(value: &'a Value, found: &mut Vec<&'a str>) {
    match value {
        Value::String(text) => found.push(text),
        Value::Array(items) => items.iter().for_each(|item| texts(item, found)),
        Value::Object(fields) => fields
            .iter()
            .filter(|(name, _)| !["trace", "span", "parent", "id"].contains(&name.as_str()))
            .for_each(|(_, value)| texts(value, found)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[tokio::test]
async fn no_trace_says_anything_about_customers() {
    let cluster = Cluster::start(&["alpha"], &shop(), &[]).await;
    let secrets = [
        "5105",
        "9731",
        "ann.lee",
        "example.org",
        "Ann",
        "Elm Street",
    ];
    let mut order = good_order();
    order["user"] = json!({ "name": "Ann Lee", "contact": "ann.lee@example.org" });
    order["creditCard"] =
        json!({ "number": "5105105105105100", "expirationDate": "12/2035", "cvv": "9731" });
    order["billingAddress"] = json!({ "street": "Elm Street 1", "city": "Elm", "state": "E", "zip": "1", "country": "EE" });
    let approved = buy(&cluster, "alpha", &order).await;
    order["creditCard"]["number"] = json!("5105105105105101");
    let rejected = buy(&cluster, "alpha", &order).await;
    order["creditCard"]["number"] = json!({ "a": "5105105105105101" });
    let refused = cluster.checkout("alpha", &order).await;
    assert_eq!(refused.expect("host should respond").0, 400);
    // Request paths can also contain customer data.
    for path in [
        "/ann.lee@example.org",
        "/5105105105105100",
        "/orders/ann.lee",
    ] {
        let address = cluster.host("alpha").http;
        let patience = std::time::Duration::from_secs(30);
        let asked = bookshop_admin::client::request(&cluster.os, address, path, None, patience);
        drop(asked.await);
    }
    way(&cluster, "alpha", &approved).await;
    let mut seen = 0;
    for path in [
        "?limit=1000".to_owned(),
        "?scope=host&limit=1000".to_owned(),
        format!("/{approved}"),
        format!("/{approved}?scope=host"),
        format!("/{rejected}"),
        format!("/{rejected}?scope=host"),
    ] {
        let response = cluster
            .admin("alpha", &format!("/v1/traces{path}"), None)
            .await;
        let response = response.expect("alpha should respond");
        let mut found = Vec::new();
        texts(&response, &mut found);
        for text in &found {
            let secret = secrets.iter().find(|secret| text.contains(**secret));
            assert_eq!(secret, None, "{path}: {text:?}");
        }
        seen += found.len();
    }
    assert!(
        seen > 200,
        "{seen} strings are too few for a meaningful check"
    );
    cluster.terminate().await;
}

/// Pings with a client-supplied trace context, and returns the trace flags of the response.
async fn ping(host: &TestHost, flag: &str) -> String {
    let header = format!("traceparent: 00-{TRACE}-00f067aa0ba902b7-{flag}\r\ntracestate: a=1\r\n");
    let reply = call_as(host, "neighbour/ping", &header, b"[1]").await;
    let mut lines = reply.head.lines();
    let line = lines.find_map(|line| line.strip_prefix("traceparent: "));
    let flag = line.and_then(|line| line.rsplit('-').next());
    flag.unwrap_or_else(|| panic!("{reply:?}")).to_owned()
}

#[tokio::test]
async fn a_trace_of_a_client_is_recorded_if_the_client_records_it() {
    let host = TestHost::start(&neighbour()).await;
    let path = format!("/v1/traces/{TRACE}");
    assert_eq!(ping(&host, "00").await, "00");
    let missing = host
        .admin(&path, None)
        .await
        .expect_err("trace should not be recorded");
    assert_failure(
        &missing,
        "not-found",
        &[TRACE, "telemetry.traces-per-second"],
    );
    assert_eq!(ping(&host, "01").await, "01");
    let way = host
        .admin(&path, None)
        .await
        .expect("trace should be recorded");
    assert_eq!(step(&way, "ping")["caller"], "api");
    host.stop().await;
}

#[tokio::test]
async fn more_traces_than_may_are_not_recorded_and_none_if_none_may() {
    for (per_second, most) in [(0, 0), (2, 12)] {
        let name = crate::support::paths::unique("host");
        let file = cluster_file(&name, &neighbour());
        let file = format!("{file}\n[telemetry]\ntraces-per-second = {per_second}\n");
        let host = TestHost::try_start_file(&name, &file).await;
        let host = host.expect("host should start");
        let started = std::time::Instant::now();
        for _ in 0..200 {
            ping(&host, "01").await;
        }
        let lists = host.admin("/v1/traces?limit=1000", None).await;
        let lists = lists.expect("host should respond");
        let latest = lists["latest"].as_array().expect("a list").len() as u64;
        let allowed = most + started.elapsed().as_secs() * per_second;
        assert!(
            latest <= allowed,
            "{latest} traces at {per_second} per second"
        );
        assert!(
            latest >= per_second,
            "{latest} traces at {per_second} per second"
        );
        host.stop().await;
    }
}

#[tokio::test]
async fn a_call_that_failed_is_listed_with_its_reason() {
    let host = hostile("").await;
    host.call("hostile.trap", &[])
        .await
        .expect_err("call should trap");
    let lists = host.admin("/v1/traces", None).await;
    let failed = &lists.expect("host should respond")["failed"][0];
    assert_eq!(
        (&failed["function"], &failed["error"]),
        (&json!("trap"), &json!("trapped"))
    );
    let mistaken = host.admin("/v1/traces/a%2Fb", None).await;
    assert_failure(
        &mistaken.expect_err("trace ID should be invalid"),
        "invalid",
        &["invalid ID"],
    );
    host.stop().await;
}
