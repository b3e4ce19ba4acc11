//! Protection of a customer's account and orders from other users, and behaviour behind a proxy.

use super::shipped::{form, place, register, rejected_order, send};
use super::started;
use crate::control::processes::good_order;
use crate::support::cluster::until;
use bookshop_host::client::CallOptions;
use serde_json::{Value, json};

const PASSWORD: &str = "sõnajalaõis öösel";

#[tokio::test]
async fn others_reach_neither_the_orders_nor_the_account_of_a_customer() {
    let cluster = started().await;
    let shop = cluster.host("alpha").http;
    let weak = send(shop, "POST /users", "", Some(&form("ann", "password"))).await;
    assert_eq!(weak.status, 400, "{weak:?}");
    let ann = register(shop, "ann", PASSWORD).await;
    let bob = register(shop, "bob", PASSWORD).await;

    let id = place(shop, &ann, &good_order()).await;
    for request in [
        "GET /orders/ID",
        "GET /orders/ID/events",
        "POST /orders/ID/cancel",
    ] {
        for other in [&bob, ""] {
            let answer = send(
                shop,
                &request.replace("ID", &id.to_uppercase()),
                other,
                None,
            )
            .await;
            assert_eq!(answer.body["error"]["code"], "UNKNOWN_ORDER", "{request}");
        }
    }
    assert_eq!(
        send(shop, &format!("GET /orders/{id}"), &ann, None)
            .await
            .status,
        200
    );
    // The request reaches the executor, which in this cluster cancels nothing.
    let cancelled = send(shop, &format!("POST /orders/{id}/cancel"), &ann, None).await;
    assert_eq!(cancelled.status, 409, "{cancelled:?}");

    let log_in = async |headers: &str, password: &str| {
        send(
            shop,
            "POST /sessions",
            headers,
            Some(&form("ann", password)),
        )
        .await
        .status
    };
    let decomposed = "so\u{303}najalao\u{303}is o\u{308}o\u{308}sel";
    assert_eq!(log_in("", decomposed).await, 201);
    until("Bob's guesses lock him out", async || {
        (log_in(&bob, "nöt her pässword").await == 429).then_some(())
    })
    .await;
    assert_eq!(log_in(&ann, PASSWORD).await, 201);

    let (client, options) = (cluster.client("alpha").await, CallOptions::default());
    let call = async |function: &str, arguments: Value| {
        let answer = client
            .call_json("database", function, &arguments, &options)
            .await;
        answer.map_or_else(|error| error.to_string(), |value| value.to_string())
    };
    assert!(call("set", json!(["colour", [1]])).await.contains("ok"));
    for (function, arguments) in [
        ("scan", json!([{ "prefix": "" }, null, 1_000, false])),
        ("changes", json!([0, "", 1_000])),
    ] {
        let seen = call(function, arguments).await;
        assert!(
            seen.contains("colour") && !seen.contains("account/") && !seen.contains("purchase/"),
            "{seen}"
        );
    }
    for (function, arguments) in [
        ("get", json!(["account/count"])),
        ("set", json!(["account/count", []])),
        ("compare-and-swap", json!(["account/count", null, null])),
        ("transaction", json!([[], [{ "get": "account/count" }], []])),
    ] {
        let seen = call(function, arguments).await;
        assert!(seen.contains("private to services"), "{function}: {seen}");
    }
    cluster.terminate().await;
}

#[tokio::test]
async fn behind_a_proxy_events_are_not_buffered_and_a_log_in_sets_its_cookie() {
    let cluster = started().await;
    let shop = cluster.host("alpha").http;
    let id = place(shop, "", &rejected_order()).await;
    let events = send(shop, &format!("GET /orders/{id}/events"), "", None).await;
    assert!(events.head.contains("x-accel-buffering: no"), "{events:?}");

    register(shop, "ann", PASSWORD).await;
    for (host, is_set) in [
        ("X-Forwarded-Host: shop.example", true),
        ("Bookshop-Page-Host: shop.example", true),
        ("X-Forwarded-Host: other.example", false),
    ] {
        let headers = format!("Origin: http://shop.example\r\n{host}\r\n");
        let answer = send(
            shop,
            "POST /sessions",
            &headers,
            Some(&form("ann", PASSWORD)),
        )
        .await;
        assert_eq!(
            (answer.status, answer.head.contains("set-cookie")),
            (201, is_set),
            "{host}"
        );
    }
    cluster.terminate().await;
}
