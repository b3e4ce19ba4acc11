//! `bookshop:platform/passwords`, called by a guest. Python's libraries made the expected values.

use crate::support::paths::guest;
use crate::support::test_host::{TestHost, service};
use bookshop_host::client::CallOptions;
use serde_json::{Value, json};

/// A hash of `secret`.
const BCRYPT: &str = "$2b$04$cQzLGYRVNDklp/yxMb7pKuSq48Quy9b1lQOUiqDwrx7RXCUkPm9pO";

async fn start(more: &str) -> TestHost {
    TestHost::start(&service("logins", &guest("fixture-measured"), more)).await
}

async fn call(host: &TestHost, function: &str, arguments: Value) -> Value {
    let options = CallOptions::default();
    let called = host
        .client
        .call_json("logins", function, &arguments, &options);
    let called = called.await;
    called.unwrap_or_else(|error| panic!("{function}{arguments}: {error}"))
}

#[track_caller]
fn assert_refused(result: &Value, reason: &str) {
    let message = result["err"].as_str().unwrap_or_default();
    assert!(message.contains(reason), "{result}");
    assert!(!message.contains("secret"), "{result}");
}

#[tokio::test]
async fn a_guest_hashes_and_verifies_passwords_without_a_grant() {
    let host = start("").await;
    let hash = &call(&host, "hash", json!(["secret"])).await["ok"];
    assert_ne!(*hash, call(&host, "hash", json!(["secret"])).await["ok"]);
    let verify = async |arguments| call(&host, "verify", arguments).await;
    assert_eq!(
        verify(json!(["secret", hash])).await["ok"],
        json!([true, false])
    );
    assert_eq!(
        verify(json!(["Secret", hash])).await["ok"],
        json!([false, false])
    );
    assert_eq!(
        verify(json!(["secret", BCRYPT])).await["ok"],
        json!([true, true])
    );
    assert_eq!(
        call(&host, "pbkdf2", json!([1000])).await["ok"],
        0xa8df_899f_u32
    );
    assert_eq!(
        call(&host, "scrypt", json!([16])).await["ok"],
        0x464e_f71a_u32
    );

    assert_refused(&verify(json!([hash, "secret"])).await, "unknown format");
    let expensive = BCRYPT.replace("$04$", "$31$");
    assert_refused(&verify(json!(["secret", expensive])).await, "from 4 to 15");
    assert_refused(
        &call(&host, "pbkdf2", json!([u32::MAX])).await,
        "iterations",
    );
    assert_refused(&call(&host, "scrypt", json!([1000])).await, "power of two");
    let long = "secret".repeat(1000);
    assert_refused(&call(&host, "hash", json!([long])).await, "0 to 4096");
    host.stop().await;
}

#[tokio::test]
async fn hashing_counts_as_cpu_time_of_the_service_but_not_of_the_call() {
    let host = start("limits = { cpu = \"20ms\", time = \"60s\" }").await;
    let derived = call(&host, "pbkdf2", json!([1_000_000])).await;
    assert!(derived["ok"].is_u64(), "{derived}");
    let status = host.service("logins").await;
    let cpu_ns = status["counters"]["cpu_ns"].as_u64();
    assert!(cpu_ns > Some(40_000_000), "{status}");
    host.stop().await;
}

#[tokio::test]
async fn a_query_can_hash_passwords_and_a_command_cannot() {
    let queries = r#"queries = ["fixture:measured/logins.verify"]"#;
    let host = start(&format!("replicated = {{ replicas = 1, {queries} }}")).await;
    let verified = call(&host, "verify", json!(["secret", BCRYPT])).await;
    assert_eq!(verified["ok"], json!([true, true]));
    let hashed = call(&host, "hash", json!(["secret"])).await;
    assert_refused(&hashed, "a command of a replicated service must not wait");
    host.stop().await;
}
