//! The routes against the fakes.

use axum::{Router, routing::get};
use bookshop::http::{BODY_BYTES_MAX, ResponseExt};
use bookshop::postgres::{Outcome, Value};
use bookshop::services::greeter;
use bookshop::{Store, fake};
use std::sync::mpsc;

async fn text(path: &str) -> String {
    fake::request(crate::app(), "GET", path, "")
        .await
        .into_body()
}

#[tokio::test]
async fn the_store_answers_like_a_real_one() {
    let parse = |text: &str| serde_json::from_str::<serde_json::Value>(text).unwrap();
    assert_eq!(
        parse(&text("/store").await),
        parse(include_str!("store.json"))
    );
}

#[test]
fn a_listing_spans_pages_and_sees_no_other_test() {
    let store = Store::open("default").unwrap();
    for number in 0..2_500 {
        store.set(&format!("{}/{number}", number % 2), "").unwrap();
    }
    assert_eq!(store.keys("0/").unwrap().len(), 1_250);
    assert_eq!(store.keys("").unwrap().len(), 2_500);
}

#[tokio::test]
async fn config_passwords_and_metrics() {
    assert_eq!(text("/config").await, "Internal Server Error\n");
    fake::config("greeting", "Tere");
    assert_eq!(text("/config").await, "Tere");
    assert_eq!(text("/password").await, "[true,false,false,true]");
    text("/metrics").await;
    assert_eq!(fake::metric("visits", &[("page", "home")]), 2.0);
    assert_eq!(fake::metric("stock", &[]), 6.0);
}

#[tokio::test]
async fn the_test_answers_for_another_service() {
    greeter::fake_greet(|name| format!("Hi, {name}"));
    assert_eq!(text("/greet").await, "Hi, Ann");
}

#[test]
#[should_panic(expected = "call `fake_greet`")]
fn a_call_without_a_fake_names_the_fix() {
    greeter::greet("Ann");
}

#[tokio::test]
async fn the_test_answers_for_a_server() {
    let servers = Router::new().route("/price", get("\u{feff}7"));
    fake::http(servers.route("/big", get(async || vec![0_u8; BODY_BYTES_MAX + 1])));
    assert_eq!(
        text("/both?url=https://prices.example/price").await,
        "[7,7]"
    );
    let big = bookshop::http::get("https://prices.example/big")
        .await
        .unwrap();
    assert!(big.bytes().await.unwrap_err().to_string().contains("limit"));
    let relative = bookshop::http::get("/price").await.unwrap_err();
    assert!(relative.to_string().contains("must start with http"));
}

#[tokio::test]
async fn the_test_answers_for_the_database() {
    let (log, statements) = mpsc::channel();
    fake::postgres(move |statement, _| {
        log.send(statement.split(' ').next().unwrap().to_owned())
            .unwrap();
        Ok(Outcome {
            columns: vec!["id".into(), "title".into()],
            rows: vec![vec![Value::Integer(1), Value::Text("Emma".into())]],
            affected: 1,
        })
    });
    assert!(text("/sql").await.contains(r#""title":"Emma""#));
    let statements: Vec<_> = statements.try_iter().collect();
    assert_eq!(
        statements.join(" "),
        "CREATE BEGIN INSERT COMMIT BEGIN INSERT ROLLBACK INSERT SELECT"
    );
}
