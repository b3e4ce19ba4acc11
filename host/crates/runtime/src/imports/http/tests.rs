//! Tests of the grant check. They use a fake network, so that even a broken check contacts nothing.

use super::*;
use crate::files::Files;
use crate::imports::capability::States;
use crate::secrets::Secrets;
use bookshop_call::dispatch::ServiceId;
use bookshop_config::{Config, HttpReach};
use bookshop_os::Os;
use bookshop_os::fake::RecordingNetwork;
use bookshop_telemetry::{CallStats, Callers, Log, Metrics, ServiceLog};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

fn service(grants: &str, network: Arc<RecordingNetwork>) -> Arc<Service> {
    let file = format!(
        r#"
        [cluster]
        name = "test"
        [[host]]
        name = "alpha"
        http = "127.0.0.1:8080"
        peer = "127.0.0.1:7101"
        api = "127.0.0.1:7201"
        admin = "127.0.0.1:9101"
        [service.a]
        wasm = "a.wasm"
        grants = [{grants}]
        "#
    );
    let cluster = Config::parse(Path::new("test.toml"), &file).unwrap();
    let config = cluster.service("a").unwrap().clone();
    let os = Os {
        network,
        ..Os::real()
    };
    let log = Log::new("alpha", Arc::clone(&os.clock));
    Arc::new(Service {
        id: ServiceId(0),
        name: "a".into(),
        log: ServiceLog::new(log, "a".into(), 1000),
        secrets: Secrets::default(),
        files: Files::default(),
        closed: Arc::new([]),
        stores: BTreeMap::new(),
        databases: BTreeMap::new(),
        figures: CallStats::default(),
        callers: Callers::default(),
        metrics: Metrics::default(),
        capabilities: States::new(&config),
        storage: None,
        published: None,
        is_typed: false,
        config,
        os,
    })
}

/// Checks whether `grants` let a request to `host`, which resolves to `address`, reach the network.
async fn check(grants: &str, host: &str, address: &str, is_allowed: bool) {
    let network = Arc::new(RecordingNetwork::default());
    network.answer(host, vec![address.parse().unwrap()]);
    let service = service(grants, Arc::clone(&network));
    let call = Envelope::enter(service.os.entropy.as_ref(), &service.name, Duration::MAX, 1);
    let request = http::Request::get(format!("https://{host}/")).body(WasiBody::default());
    let io = Box::new(std::future::ready(Ok(())));
    let sent = Outgoing::new(service, &call).send_request(request.unwrap(), None, io);
    let is_denied = matches!(Box::into_pin(sent).await, Err(Error::HttpRequestDenied));
    assert_eq!(is_denied, !is_allowed, "{grants}: {host} at {address}");
    assert!(is_allowed || network.take_attempts().is_empty());
}

#[tokio::test]
async fn a_wildcard_reaches_only_public_addresses_and_an_exact_grant_reaches_any() {
    let (all, below) = (r#""http:*:443""#, r#""http:*.shop.test:443""#);
    check(all, "a.test", "11.0.0.1", true).await;
    check(all, "a.test", "10.0.0.1", false).await;
    check(all, "127.0.0.1", "127.0.0.1", false).await;
    check(below, "a.shop.test", "11.0.0.1", true).await;
    check(below, "a.shop.test", "10.0.0.1", false).await;
    check(below, "shop.test", "11.0.0.1", false).await;
    let exact = r#""http:a.test:443""#;
    for both in [format!("{all}, {exact}"), format!("{exact}, {all}")] {
        check(&both, "a.test", "10.0.0.1", true).await;
        check(&both, "b.test", "10.0.0.1", false).await;
    }
}

#[tokio::test]
async fn wildcards_and_exact_grants_have_separate_connection_pools() {
    let service = service("", Arc::default());
    let client = |reach| send::client(&service, reach);
    let public = client(HttpReach::Public);
    assert!(!Arc::ptr_eq(&public, &client(HttpReach::Any)));
    assert!(Arc::ptr_eq(&public, &client(HttpReach::Public)));
}

#[test]
fn a_request_without_a_port_goes_to_that_of_its_scheme() {
    let port = |uri: &str| port(&uri.parse().expect("a valid URI"));
    assert_eq!(port("http://localhost/"), 80);
    assert_eq!(port("https://localhost/"), 443);
    assert_eq!(port("http://localhost:443/"), 443);
}
