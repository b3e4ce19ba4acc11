//! Grants still apply to guests' outgoing requests when connections are reused or a proxy is set.

use crate::sandbox::hostile_host::assert_parts;
use crate::support::cluster::{Cluster, write_config};
use crate::support::outside::server::{HANG_UP, Server, status};
use crate::support::paths::{guest, program};
use crate::support::test_host::service;
use bookshop_host::client::CallOptions;
use serde_json::json;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::process::Command;

#[tokio::test]
async fn connections_are_reused_within_a_service_and_proxies_get_only_granted_requests() {
    let has_hung_up = AtomicBool::new(false);
    let server = Server::start(move |asked| match asked.path.as_str() {
        "/moved" => (302, "location: /elsewhere\r\n".into(), Vec::new()),
        "/closing" if !has_hung_up.swap(true, Ordering::SeqCst) => status(HANG_UP),
        _ => status(200),
    })
    .await;
    let proxy = Server::start(|_| status(203)).await;
    let local = server.address.to_string();
    let wasm = guest("fixture-ungranted");
    let grants = format!("grants = [\"http:{local}\", \"http:shop.test:80\"]");
    let services = [("one", &*grants), ("two", &*grants), ("none", "")];
    let services = services.map(|(name, grants)| service(name, &wasm, grants));
    let (file, addresses) = write_config(&["alpha"], &services.concat());
    let mut program = Command::new(program());
    program.env("HTTP_PROXY", format!("http://ann:books@{}", proxy.address));
    program.env_remove("NO_PROXY").env_remove("no_proxy");
    let cluster = Cluster::spawn_program(program, "run", &file, addresses, &[]);
    cluster.until_built().await;
    let client = cluster.client("alpha").await;
    let fetch = async |service: &str, authority: &str, path: &str| {
        let (arguments, options) = (json!([authority, path]), CallOptions::default());
        let called = client.call_json(service, "fetch", &arguments, &options);
        called.await.expect("call should succeed").to_string()
    };

    // Loopback is reached directly, and the redirect is not followed.
    assert_parts(&fetch("one", &local, "/moved").await, &["302"]);
    assert_parts(&fetch("one", &local, "/again").await, &["200"]);
    // The server closes the idle connection, and the GET is repeated on a new one.
    assert_parts(&fetch("one", &local, "/closing").await, &["200"]);
    assert_parts(&fetch("two", &local, "/two").await, &["200"]);
    assert_parts(&fetch("none", &local, "/").await, &["HttpRequestDenied"]);
    let asked = server.asked();
    let seen = Vec::from_iter(asked.iter().map(|it| (it.connection, it.path.as_str())));
    let reused = [(0, "/moved"), (0, "/again"), (0, "/closing")];
    assert_eq!(seen[..3], reused);
    assert_eq!(seen[3..], [(1, "/closing"), (2, "/two")]);
    assert!(asked[0].header("proxy-authorization").is_empty());

    assert_parts(&fetch("one", "shop.test", "/a/../b").await, &["203"]);
    assert_parts(&fetch("one", "who@shop.test:99999", "/").await, &["203"]);
    let proxy_itself = proxy.address.to_string();
    for (service, authority) in [
        ("one", "other.test"),
        ("one", "shop.test:81"),
        ("one", "shop.test@other.test"),
        ("one", proxy_itself.as_str()),
        ("none", "shop.test"),
    ] {
        let refused = fetch(service, authority, "/").await;
        assert_parts(&refused, &["HttpRequestDenied"]);
    }
    assert_parts(&fetch("one", "shop.test", "@other.test/").await, &["err"]);
    let asked = proxy.asked();
    let targets = Vec::from_iter(asked.iter().map(|it| it.path.as_str()));
    let granted = ["http://shop.test:80/a/../b", "http://shop.test:80/"];
    assert_eq!(targets, granted);
    assert_eq!(asked[0].header("proxy-authorization"), "Basic YW5uOmJvb2tz");
    assert!(cluster.terminate().await.status.success());
}
