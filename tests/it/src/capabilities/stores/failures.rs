//! Stores under retried requests, failing handlers, outages and operator commands.

use super::{ask, counting, done, leader};
use crate::durability::hosts::{Hosts, with_key};
use crate::replication::group_fixture::{HOSTS, operate, run};
use crate::support::cluster::{is_everything_tried, until};
use crate::support::paths::guest;
use crate::support::test_host::{Reply, TestHost, service};
use bookshop_host::client::CallOptions;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

/// Sends a POST with extra header lines.
async fn post(at: SocketAddr, path: &str, headers: &str) -> Reply {
    let mut stream = TcpStream::connect(at).await.expect("failed to connect");
    let request = format!("POST {path} HTTP/1.0\r\nHost: test\r\n{headers}\r\n\r\n");
    stream
        .write_all(request.as_bytes())
        .await
        .expect("failed to send the request");
    Reply::read(&mut stream).await
}

#[tokio::test]
async fn a_repeated_request_has_one_effect_where_the_service_deduplicates() {
    let keys = "hosts = [\"alpha\", \"beta\"]\nhttp = { path = \"/increment/once\", deduplicate = true }\nstores = { once = \"counts\" }\nlimits = { time = \"30s\" }";
    let sections = counting(3, "") + &service("once", &guest("fixture-http-store"), keys);
    let mut hosts = Hosts::start(&HOSTS, &sections).await;
    let check = async |hosts: &Hosts, host: &str, path: &str, headers: &str, expected: &str| {
        let reply = post(hosts.address(host).http, path, headers).await;
        assert_eq!(
            (reply.status, &*reply.body),
            (200, expected),
            "{host} {headers}"
        );
    };
    let (path, key) = ("/increment/once/visits", "Idempotency-Key: k");
    // Gamma forwards the request.
    for host in ["alpha", "alpha", "beta", "gamma"] {
        check(&hosts, host, path, key, "1").await;
    }
    let other_client = "Idempotency-Key: k\r\nAuthorization: Bearer ann";
    check(&hosts, "alpha", path, other_client, "2").await;
    check(&hosts, "alpha", path, "Idempotency-Key: other", "3").await;
    check(&hosts, "alpha", path, "Accept: */*", "4").await;
    // Without the option every request runs its operations.
    check(&hosts, "alpha", "/increment//visits", key, "5").await;
    check(&hosts, "alpha", "/increment//visits", key, "6").await;
    let too_long = format!("Idempotency-Key: {}", "k".repeat(257));
    let refused = post(hosts.address("alpha").http, path, &too_long).await;
    assert_eq!((refused.status, &*refused.error().0), (400, "BAD_REQUEST"));
    let killed = leader(&hosts, "counts", &HOSTS).await;
    hosts.kill(killed).await;
    let survivor = if killed == "alpha" { "beta" } else { "alpha" };
    check(&hosts, survivor, path, key, "1").await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn no_read_returns_a_value_that_expired_during_an_outage() {
    let far = "[store.far]\nreplicas = 1\nhosts = [\"gamma\"]\n";
    let sections =
        counting(3, "ttl = \"1s\"").replace("{ default", "{ far = \"far\", default") + far;
    let mut hosts = Hosts::start(&HOSTS, &sections).await;
    let http = hosts.address("alpha").http;
    leader(&hosts, "counts", &HOSTS).await;
    done(http, "set", "token", b"41").await;
    let written = Instant::now();
    hosts.kill("beta").await;
    hosts.kill("gamma").await;
    let unreachable = post(http, "/get/far/token", "Accept: */*").await;
    assert!(unreachable.body.starts_with("other: "), "{unreachable:?}");
    until("the TTL has expired", async || {
        (written.elapsed() > Duration::from_millis(1_100)).then_some(())
    })
    .await;
    // The reads wait for a leader, and run before its timer has removed anything.
    let reads = async {
        let read = |verb| done(http, verb, "token", b"");
        tokio::join!(read("get"), read("exists"), read("list"))
    };
    let (read, ()) = tokio::join!(reads, async { hosts.launch("beta") });
    assert_eq!(read, ("none".into(), "false".into(), String::new()));
    hosts.stop_all().await;
}

#[tokio::test]
async fn what_a_handler_did_stays_when_it_traps() {
    let host = TestHost::start(&counting(1, "")).await;
    // The handler sets the key 00000, then traps because 00001 is missing.
    let failed = ask(host.host.http, "fill", "", b"1").await;
    assert_eq!(failed.map(|(status, _)| status), Some(500));
    assert_eq!(done(host.host.http, "get", "00000", b"").await, "0");
    host.stop().await;
}

#[tokio::test]
async fn a_cursor_of_the_first_draft_works_where_it_was_not_made() {
    let shelf = |name| {
        service(
            name,
            &guest("fixture-keyvalue"),
            "stores = { default = \"shared\" }\nlimits = { time = \"30s\" }",
        )
    };
    let host =
        TestHost::start(&(shelf("one") + &shelf("other") + "[store.shared]\nreplicas = 1\n")).await;
    let answer = async |service: &str, function: &str, arguments: Value| {
        let options = CallOptions::default();
        let called = host
            .client
            .call_json(service, function, &arguments, &options);
        called.await.expect("call should succeed")["ok"].clone()
    };
    answer("one", "fill", json!(["", 1_100])).await;
    let first = answer("one", "page", json!(["", null])).await;
    let second = answer("other", "page", json!(["", first[1]])).await;
    let count = |page: &Value| page[0].as_array().expect("a list").len();
    assert_eq!(
        (count(&first) + count(&second), &second[1]),
        (1_100, &Value::Null)
    );
    host.stop().await;
}

#[tokio::test]
async fn status_group_backup_and_restore_take_a_store() {
    let mut hosts = Hosts::start(&["alpha"], &counting(1, "")).await;
    let http = hosts.address("alpha").http;
    done(http, "set", "kept", &[b'1'; 5_000]).await;
    let status = hosts.status("alpha").await.expect("host should respond");
    let group = &status["groups"][0];
    assert_eq!(
        (&group["service"], &group["leader"]),
        (&json!("counts"), &json!("alpha"))
    );
    assert!(group["data_bytes"].as_u64() > Some(5_000), "{group}");
    operate(&hosts, "alpha", &["group", "members", "counts"]).await;
    let backup = hosts
        .file
        .with_file_name("counts.backup")
        .display()
        .to_string();
    operate(&hosts, "alpha", &["backup", &backup, "counts"]).await;
    hosts.stop("alpha").await;
    std::fs::remove_dir_all(hosts.folder("alpha")).expect("failed to remove the data directory");
    let (code, _, output) = run(&["restore", &backup, &hosts.file.display().to_string()]).await;
    assert_eq!(code, 0, "{output}");
    hosts.launch("alpha");
    hosts.serves("alpha").await;
    assert_eq!(done(http, "get", "kept", b"").await.len(), 5_000);
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_repeated_call_repeats_only_operations_that_differ() {
    let shelf = service(
        "shelf",
        &guest("fixture-keyvalue"),
        "stores = { default = \"shared\" }",
    );
    let host = TestHost::start(&(shelf + "[store.shared]\nreplicas = 1\n")).await;
    let once = with_key("once");
    for (by, expected) in [("1", "ok(1)"), ("1", "ok(1)"), ("10", "ok(11)")] {
        let sum = host
            .call_with("shelf.increment", &["\"\"", "\"n\"", by], &once)
            .await;
        assert_eq!(sum, Ok(vec![expected.to_owned()]));
    }
    host.stop().await;
}

/// Saturates all cores for seconds, which would disturb the elections of other tests.
#[tokio::test]
async fn many_writers_of_large_values_cost_no_election() {
    if !is_everything_tried() {
        return;
    }
    let hosts = Hosts::start(&HOSTS, &counting(3, "")).await;
    let term = async || {
        hosts.status("alpha").await.expect("host should respond")["groups"][0]["term"].clone()
    };
    let value = || vec![b'x'; 256 << 10];
    done(hosts.address("alpha").http, "set", "first", &value()).await;
    let before = term().await;
    let mut writers = tokio::task::JoinSet::new();
    for (writer, host) in HOSTS.iter().cycle().take(64).enumerate() {
        let at = hosts.address(host).http;
        writers.spawn(async move {
            for _ in 0..4 {
                let answer = ask(at, "set", &writer.to_string(), &value()).await;
                let (status, text) = answer.expect("host should respond");
                assert!(status == 200 || text.contains("overloaded"), "{text}");
            }
        });
    }
    writers.join_all().await;
    assert!(before.is_u64());
    assert_eq!(term().await, before);
    hosts.stop_all().await;
}
