//! Stores that components use through `wasi:keyvalue`, on one host and on three hosts whose leader
//! is killed.

mod failures;

use crate::durability::hosts::Hosts;
use crate::replication::group_fixture::{HOSTS, operate, run};
use crate::support::cluster::{PATIENCE, until};
use crate::support::paths::guest;
use crate::support::test_host::{TestHost, service};
use bookshop_host::client::CallOptions;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

/// Returns the config of a handler and its store `counts`, which has `replicas` replicas. `more`
/// holds extra keys for the store.
fn counting(replicas: usize, more: &str) -> String {
    // Elections are slow on a busy disk.
    let keys =
        "http = { path = \"/\" }\nstores = { default = \"counts\" }\nlimits = { time = \"30s\" }";
    format!(
        "\n[store.counts]\nreplicas = {replicas}\n{more}\n{}",
        service("handler", &guest("fixture-http-store"), keys)
    )
}

/// Sends the handler an operation on a key. Returns `None` if the host is down or dies before it
/// responds.
async fn ask(at: SocketAddr, verb: &str, key: &str, body: &[u8]) -> Option<(u16, String)> {
    let exchange = async {
        let mut stream = TcpStream::connect(at).await.ok()?;
        let length = body.len();
        let head = format!(
            "POST /{verb}//{key} HTTP/1.0\r\nHost: test\r\nContent-Length: {length}\r\n\r\n"
        );
        stream.write_all(head.as_bytes()).await.ok()?;
        stream.write_all(body).await.ok()?;
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).await.ok()?;
        let answer = String::from_utf8_lossy(&answer).into_owned();
        let (head, body) = answer.split_once("\r\n\r\n")?;
        let status = head.split(' ').nth(1)?.parse().ok()?;
        Some((status, body.to_owned()))
    };
    let answered = tokio::time::timeout(PATIENCE, exchange).await;
    answered.expect("host should respond or close the connection")
}

/// Like `ask`, but the operation must succeed.
async fn done(at: SocketAddr, verb: &str, key: &str, body: &[u8]) -> String {
    match ask(at, verb, key, body).await {
        Some((200, text)) => text,
        other => panic!("{verb} {key}: {other:?}"),
    }
}

/// Waits until these hosts agree on a store's leader, and returns it.
pub async fn leader(hosts: &Hosts, store: &str, among: &[&'static str]) -> &'static str {
    until(&format!("{store} has a leader"), async || {
        let mut leaders = BTreeSet::new();
        for host in among {
            let status = hosts.status(host).await?;
            let groups = status["groups"].as_array()?;
            let group = groups.iter().find(|group| group["service"] == store)?;
            leaders.insert(group["leader"].as_str()?.to_owned());
        }
        let leader = leaders.pop_first().filter(|_| leaders.is_empty())?;
        among.iter().copied().find(|host| *host == leader)
    })
    .await
}

/// Outcomes seen by the counting clients, each of which uses one host.
#[derive(Default)]
struct Told {
    answers: AtomicU64,
    /// Number of requests with an unknown outcome.
    unknown: AtomicU64,
    is_enough: AtomicBool,
}

/// Increments through a host until signalled to stop. Returns the acknowledged sums.
async fn count(at: SocketAddr, verb: &'static str, told: Arc<Told>) -> Vec<u64> {
    let mut sums = Vec::new();
    while !told.is_enough.load(Ordering::SeqCst) {
        match ask(at, verb, "visits", b"").await {
            Some((200, sum)) => {
                sums.push(sum.parse().expect("sum should be a number"));
                told.answers.fetch_add(1, Ordering::SeqCst);
            }
            // A refused connection has no effect, but it cannot be distinguished from other
            // failures here.
            Some(_) | None => {
                told.unknown.fetch_add(1, Ordering::SeqCst);
                tokio::time::sleep(std::time::Duration::from_millis(5)).await;
            }
        }
    }
    sums
}

#[tokio::test]
async fn visits_through_all_hosts_are_counted_while_leaders_are_killed() {
    let mut hosts = Hosts::start(&HOSTS, &counting(3, "")).await;
    leader(&hosts, "counts", &HOSTS).await;
    let (told, mut clients) = (Arc::new(Told::default()), JoinSet::new());
    for host in HOSTS {
        // Half of the clients use compare-and-swap.
        for verb in ["increment", "swap"] {
            let at = hosts.address(host).http;
            clients.spawn(count(at, verb, Arc::clone(&told)));
        }
    }
    let until_answers = async |more: u64| {
        let enough = told.answers.load(Ordering::SeqCst) + more;
        until("visits are counted", async || {
            (told.answers.load(Ordering::SeqCst) >= enough).then_some(())
        })
        .await;
    };
    for _ in 0..3 {
        until_answers(100).await;
        let killed = leader(&hosts, "counts", &HOSTS).await;
        hosts.kill(killed).await;
        until_answers(100).await;
        hosts.launch(killed);
        hosts.serves(killed).await;
    }
    told.is_enough.store(true, Ordering::SeqCst);
    let sums = clients.join_all().await.concat();
    let different: BTreeSet<&u64> = sums.iter().collect();
    assert_eq!(
        different.len(),
        sums.len(),
        "no sum should be returned twice"
    );
    let acknowledged = sums.len() as u64;
    let most = acknowledged + told.unknown.load(Ordering::SeqCst);
    let mut counts = BTreeSet::new();
    for host in HOSTS {
        let count = done(hosts.address(host).http, "get", "visits", b"").await;
        counts.insert(count.parse::<u64>().expect("count should be a number"));
    }
    let count = counts.pop_first().expect("there should be a count");
    assert!(counts.is_empty(), "all hosts should return the same count");
    assert!(
        (acknowledged..=most).contains(&count),
        "count is {count}, but {acknowledged} were acknowledged and {most} attempted"
    );
    // The count survives a restart of all hosts.
    for host in HOSTS {
        hosts.kill(host).await;
    }
    for host in HOSTS {
        hosts.launch(host);
    }
    for host in HOSTS {
        hosts.serves(host).await;
    }
    leader(&hosts, "counts", &HOSTS).await;
    let again = done(hosts.address("beta").http, "increment", "visits", b"").await;
    assert_eq!(again, (count + 1).to_string());
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_handler_finds_what_it_set_in_every_form() {
    let host = TestHost::start(&counting(1, "")).await;
    let http = host.host.http;
    assert_eq!(done(http, "get", "a", b"").await, "none");
    done(http, "set", "a", "größer".as_bytes()).await;
    assert_eq!(done(http, "get", "a", b"").await, "größer");
    assert_eq!(done(http, "exists", "a", b"").await, "true");
    done(http, "delete", "a", b"").await;
    assert_eq!(done(http, "exists", "a", b"").await, "false");
    assert_eq!(done(http, "swap", "n", b"").await, "1");
    assert_eq!(done(http, "increment", "n", b"").await, "2");
    done(http, "delete", "n", b"").await;
    assert_eq!(done(http, "fill", "", b"2500").await, "2500");
    assert_eq!(done(http, "list", "", b"").await, "");
    host.stop().await;
}

#[tokio::test]
async fn what_a_store_cannot_do_is_an_error_that_the_component_handles() {
    let host = TestHost::start(&counting(1, "limits = { storage = \"1500KiB\" }")).await;
    let http = host.host.http;
    let refused = async |verb: &str, key: &str, body: &[u8], part: &str| {
        let (status, text) = ask(http, verb, key, body)
            .await
            .expect("host should respond");
        assert_eq!(status, 500, "{text}");
        assert!(text.starts_with("other: ") && text.contains(part), "{text}");
    };
    let largest = vec![0xff; 1_000_000];
    done(http, "set", "large", &largest).await;
    let larger = vec![b'1'; 1_000_001];
    refused("set", "larger", &larger, "at most 1000000").await;
    refused("set", &"k".repeat(3_001), b"", "at most 3000").await;
    refused("set", "second", &largest, "limits.storage").await;
    refused("increment", "large", b"", "decimal").await;
    done(http, "delete", "large", b"").await;
    done(http, "set", "second", &largest).await;
    // None of these errors counts as a failure of the store or of the handler.
    for service in ["counts", "handler"] {
        assert_eq!(host.service(service).await["errors"], 0, "{service}");
    }
    host.stop().await;
}

#[tokio::test]
async fn a_store_is_for_those_who_name_it() {
    let other = service(
        "other",
        &guest("fixture-http-store"),
        "http = { path = \"/other\" }\nstores = { cart = \"carts\" }",
    );
    let sections = counting(1, "") + &other + "\n[store.carts]\nreplicas = 1\n";
    let host = TestHost::start(&sections).await;
    // The handler opens the bucket with the empty name.
    let reply = host.get("/other/get/x").await;
    assert_eq!(
        (reply.status, reply.body.contains("no-such-store")),
        (500, true)
    );
    let log = host.log("other").await.join("\n");
    assert!(log.contains("add to stores of [service.other]"), "{log}");
    let refused = host.call("counts.size", &["\"a\""]).await;
    assert_eq!(
        refused.expect_err("call should be refused").code,
        "not-granted"
    );
    host.stop().await;
}

#[tokio::test]
async fn a_value_is_gone_when_its_time_to_live_is_over() {
    let host = TestHost::start(&counting(1, "ttl = \"1s\"")).await;
    let http = host.host.http;
    done(http, "set", "a", b"1").await;
    assert_eq!(done(http, "get", "a", b"").await, "1");
    until("the value expires", async || {
        (done(http, "get", "a", b"").await == "none").then_some(())
    })
    .await;
    assert_eq!(done(http, "list", "", b"").await, "");
    host.stop().await;
}

/// Components built against the first draft of `wasi:keyvalue` have numeric cursors, which must
/// also work in a later call.
#[tokio::test]
async fn components_of_the_first_draft_use_stores_too() {
    let keys = "stores = { default = \"shared\", b = \"shared\" }";
    let sections = service("shelf", &guest("fixture-keyvalue"), keys);
    let host = TestHost::start(&(sections + "[store.shared]\nreplicas = 1\n")).await;
    let answer = async |function: &str, arguments: Value| {
        let options = CallOptions::default();
        let called = host
            .client
            .call_json("shelf", function, &arguments, &options);
        called.await.expect("call should succeed")["ok"].clone()
    };
    answer("set", json!(["", "k", "1"])).await;
    assert_eq!(answer("get", json!(["b", "k"])).await, "1");
    assert_eq!(answer("increment", json!(["default", "k", 2])).await, 3);
    answer("delete", json!(["b", "k"])).await;
    answer("fill", json!(["b", 2_500])).await;
    let some = answer("get-many", json!(["b", ["00002", "none"]])).await;
    assert_eq!(some, json!([["00002", [48, 48, 48, 48, 50]], null]));
    let (mut cursor, mut keys) = (Value::Null, Vec::new());
    loop {
        let page = answer("page", json!(["b", cursor])).await;
        answer("delete-many", json!(["b", page[0]])).await;
        keys.extend(page[0].as_array().expect("a list").clone());
        cursor = page[1].clone();
        if cursor.is_null() {
            break;
        }
    }
    let expected = (0..2_500).map(|number| json!(format!("{number:05}")));
    assert!(keys.into_iter().eq(expected), "expected all keys in order");
    host.stop().await;
}

#[tokio::test]
async fn operators_look_at_keys_and_change_them() {
    let mut hosts = Hosts::start(&["alpha"], &counting(1, "")).await;
    leader(&hosts, "counts", &["alpha"]).await;
    let http = hosts.address("alpha").http;
    let admin = hosts.address("alpha").admin.to_string();
    let folder = hosts.file.with_file_name("preset.json");
    let preset = folder.display().to_string();
    let text = r#"{"greeting": "Tere", "limit": 3, "user/1": {"name": "Ann"}}"#;
    std::fs::write(&preset, text).expect("failed to write the file");
    let loaded = operate(&hosts, "alpha", &["store", "load", "counts", &preset]).await;
    assert_eq!(loaded["keys"], 3);
    assert_eq!(done(http, "get", "greeting", b"").await, "Tere");
    assert_eq!(done(http, "increment", "limit", b"").await, "4");
    std::fs::write(&preset, [0xff, 0]).expect("failed to write the file");
    operate(
        &hosts,
        "alpha",
        &["store", "set", "counts", "logo", "--file", &preset],
    )
    .await;
    let logo = operate(&hosts, "alpha", &["store", "get", "counts", "logo"]).await;
    assert_eq!(logo, json!({ "key": "logo", "base64": "/wA=" }));
    let plain = async |arguments: &[&str]| {
        let all = [&["store"], arguments, &["--admin", &admin]].concat();
        run(&all).await
    };
    let (code, listed, _) = plain(&["list", "counts"]).await;
    assert_eq!((code, &*listed), (0, "greeting\nlimit\nlogo\nuser/1\n"));
    let (code, value, _) = plain(&["get", "counts", "user/1"]).await;
    assert_eq!((code, &*value), (0, r#"{"name":"Ann"}"#));
    // The output of `list` can be loaded again.
    let (_, listed, _) = plain(&["list", "counts", "--values", "--json"]).await;
    std::fs::write(&preset, &listed).expect("failed to write the file");
    let deleted = operate(&hosts, "alpha", &["store", "delete", "counts", "logo", "x"]).await;
    assert_eq!(deleted["keys"], 1);
    operate(&hosts, "alpha", &["store", "load", "counts", &preset]).await;
    let (_, again, _) = plain(&["list", "counts", "--values", "--json"]).await;
    assert_eq!(again, listed);
    let (code, _, output) = plain(&["get", "counts", "nothing"]).await;
    assert!(code == 1 && output.contains("no value"), "{output}");
    let (code, _, output) = plain(&["list", "count"]).await;
    assert!(
        code == 1 && output.contains("stores of this cluster: counts"),
        "{output}"
    );
    hosts.stop("alpha").await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_daemon_keeps_its_keys_in_a_store() {
    let stores = "stores = { default = \"life\" }";
    let daemon = format!("storage = \"volatile\"\nconfig = {{ mode = \"store\" }}\n{stores}");
    let sections = service("daemon", &guest("fixture-daemon"), &daemon)
        + &service("shelf", &guest("fixture-keyvalue"), stores)
        + "[store.life]\nreplicas = 1\n";
    let host = TestHost::start(&sections).await;
    until("the daemon has counted", async || {
        let rounds = host.call("shelf.get", &["\"\"", "\"rounds\""]).await;
        (rounds.ok()? == ["ok(some(\"1\"))"]).then_some(())
    })
    .await;
    host.stop().await;
}
