//! Linking imports to exports. Every mistake is detected at load time and reported with the config
//! line that fixes it.

use crate::sandbox::hostile_host::{
    assert_failure, assert_neighbour_serves, assert_parts, assert_refused, neighbour,
};
use crate::support::cluster::until;
use crate::support::paths::guest;
use crate::support::test_host::{TestHost, service, text_guest, written};

/// Extracts the line that an error suggests adding to a service's section.
fn advice<'a>(reason: &'a str, service: &str) -> &'a str {
    let (_, line) = reason
        .split_once(&format!("add to [service.{service}]: "))
        .expect("error should suggest a line to add");
    line
}

#[tokio::test]
async fn an_import_that_is_not_granted_is_refused_with_the_line_to_add() {
    let visits = |more: &str| {
        let keys = format!("http = {{ path = \"/\" }}\n{more}");
        service("visits", &guest("fixture-http-visits"), &keys) + &neighbour()
    };
    let host = TestHost::start(&visits("")).await;
    let parts = ["visits imports bookshop:platform/storage", "not granted"];
    let reason = assert_refused(&host, "visits", &parts).await;
    let line = advice(&reason, "visits");
    host.stop().await;

    let host = TestHost::start(&visits(line)).await;
    assert_eq!(host.get("/before/length/a").await.status, 200);
    host.stop().await;
}

/// Libraries import outgoing HTTP even into components that never send a request.
#[tokio::test]
async fn a_request_that_is_not_granted_is_refused_when_it_is_sent_with_the_line_to_add() {
    let hello = service(
        "hello",
        &guest("fixture-http-hello"),
        r#"http = { path = "/" }"#,
    );
    let other = TestHost::start(&hello).await;
    let ask = async |more: &str| {
        let sections = service("ungranted", &guest("fixture-ungranted"), more);
        let host = TestHost::start(&sections).await;
        let authority = format!("{:?}", other.host.http.to_string());
        let called = host.call("ungranted.fetch", &[&authority, r#""/""#]).await;
        let log = host.log("ungranted").await;
        host.stop().await;
        (called.expect("call should succeed").remove(0), log)
    };
    let (answer, log) = ask("").await;
    assert_parts(&answer, &["err(", "HttpRequestDenied"]);
    let refusals = log.iter().filter(|line| line.contains("refused"));
    let [refusal] = refusals.collect::<Vec<_>>()[..] else {
        panic!("expected exactly one refusal in {log:?}");
    };
    let line = refusal.split_once("to allow it, add ").expect("a remedy").1;
    let line = line.split_once(" to [service.ungranted]").expect("where");
    assert_eq!(ask(line.0).await.0, "ok(200)");
    other.stop().await;
}

#[tokio::test]
async fn a_grant_lets_requests_out_to_its_address_and_to_no_other() {
    let hello = service(
        "hello",
        &guest("fixture-http-hello"),
        r#"http = { path = "/" }"#,
    );
    let granted = TestHost::start(&hello).await;
    let other = TestHost::start(&hello).await;
    let grant = format!("grants = [\"http:{}\"]", granted.host.http);
    let host = TestHost::start(
        &(service("ungranted", &guest("fixture-ungranted"), &grant) + &neighbour()),
    )
    .await;
    let fetch = async |authority: String| {
        let authority = format!("{authority:?}");
        host.call("ungranted.fetch", &[&authority, r#""/""#])
            .await
            .expect("call should succeed")
            .remove(0)
    };
    assert_eq!(fetch(granted.host.http.to_string()).await, "ok(200)");
    let refused = fetch(other.host.http.to_string()).await;
    assert_parts(&refused, &["err(", "HttpRequestDenied"]);
    let log = host.log("ungranted").await.join("\n");
    let line = format!(
        "grants = [\"http:{}\"] to [service.ungranted]",
        other.host.http
    );
    assert_parts(&log, &["refused a request to", &line]);
    assert_neighbour_serves(&host).await;
    for host in [host, granted, other] {
        host.stop().await;
    }
}

#[tokio::test]
async fn an_import_that_nobody_exports_is_refused() {
    let host =
        TestHost::start(&(service("lonely", &text_guest("unserved"), "") + &neighbour())).await;
    let parts = [
        "lonely imports fixture:hostile/absent@0.1.0",
        "no service of this cluster exports",
        "add a service",
    ];
    assert_refused(&host, "lonely", &parts).await;
    host.stop().await;
}

#[tokio::test]
async fn a_resource_in_a_signature_is_refused() {
    let host =
        TestHost::start(&(service("vault", &text_guest("resource-signature"), "") + &neighbour()))
            .await;
    let parts = [
        "vault: fixture:hostile/vault@0.1.mint",
        "the result has a resource",
        "use records, variants, lists",
    ];
    assert_refused(&host, "vault", &parts).await;
    host.stop().await;
}

/// Only the importer is refused. The exporter is valid on its own, and other services may use it.
#[tokio::test]
async fn an_export_of_the_wrong_type_is_refused_where_it_is_imported() {
    let link = r#"links = { "fixture:hostile/neighbour" = { to = "wrong" } }"#;
    let sections = service("caller", &guest("fixture-caller"), link)
        + &service("wrong", &guest("fixture-wrong-type"), "")
        + &neighbour();
    let host = TestHost::start(&sections).await;
    let parts = [
        "caller imports fixture:hostile/neighbour@0.1.ping",
        "wrong exports with an incompatible type",
        "build both against the same interface",
        "parameter value: the caller uses u32, the callee string",
    ];
    assert_refused(&host, "caller", &parts).await;
    assert_eq!(host.service("wrong").await["state"], "running");
    host.stop().await;
}

#[tokio::test]
async fn a_synchronous_component_with_an_asynchronous_import_is_refused() {
    let host =
        TestHost::start(&(service("relay", &text_guest("sync-imports-async"), "") + &neighbour()))
            .await;
    let parts = [
        "relay exports only synchronous functions",
        "async import fixture:hostile/neighbour@0.1.ping",
        "wit/sync",
    ];
    assert_refused(&host, "relay", &parts).await;
    host.stop().await;
}

#[tokio::test]
async fn of_two_exporters_the_link_line_from_the_error_chooses_one() {
    let twin = service("twin", &guest("fixture-neighbour"), "");
    let caller =
        |more: &str| service("caller", &guest("fixture-caller"), more) + &twin + &neighbour();
    let host = TestHost::start(&caller("")).await;
    let parts = [
        "caller imports fixture:hostile/neighbour@0.1.0",
        "neighbour and twin export",
    ];
    let reason = assert_refused(&host, "caller", &parts).await;
    assert_eq!(host.service("twin").await["state"], "running");
    host.stop().await;

    let host = TestHost::start(&caller(advice(&reason, "caller"))).await;
    assert_eq!(
        host.call("caller.call-ping", &["7"]).await,
        Ok(vec!["7".into()])
    );
    assert_eq!(host.service("neighbour").await["calls"], 1);
    assert_eq!(host.service("twin").await["calls"], 0);
    // The interface name alone is ambiguous.
    let failure = host
        .call("fixture:hostile/neighbour.ping", &["7"])
        .await
        .expect_err("ambiguous");
    assert_failure(
        &failure,
        "ambiguous",
        &["several services export", "neighbour.ping or twin.ping"],
    );
    host.stop().await;
}

#[tokio::test]
async fn a_link_to_a_service_that_does_not_export_the_interface_is_refused() {
    let link = r#"links = { "fixture:hostile/neighbour" = { to = "hostile" } }"#;
    let sections = service("caller", &guest("fixture-caller"), link)
        + &service("hostile", &guest("fixture-hostile"), "")
        + &neighbour();
    let host = TestHost::start(&sections).await;
    let parts = [
        "caller",
        "fixture:hostile/neighbour@0.1.0",
        "hostile, which does not export it",
        "neighbour does",
    ];
    assert_refused(&host, "caller", &parts).await;
    assert_eq!(host.service("hostile").await["state"], "running");
    host.stop().await;
}

/// An importer whose exporter cannot be loaded yet fails with the exporter's name, and starts once
/// the exporter does.
#[tokio::test]
async fn an_importer_waits_for_its_exporter() {
    let wasm = crate::support::paths::data()
        .join("guests")
        .join(crate::support::paths::unique("exporter") + ".wasm");
    let sections = service("caller", &guest("fixture-caller"), "")
        + &service("late", &wasm, "")
        + &service("hostile", &guest("fixture-hostile"), "");
    let host = TestHost::start(&sections).await;
    let status = host.service("caller").await;
    let reason = status["reason"]
        .as_str()
        .expect("a failed service should have a reason");
    assert_parts(
        reason,
        &[
            "caller imports fixture:hostile/neighbour@0.1.0",
            "could not be loaded: late",
        ],
    );
    let made = written(
        "made.wasm",
        &std::fs::read(guest("fixture-neighbour")).expect("failed to read the fixture"),
    );
    std::fs::rename(made, &wasm).expect("failed to move the file");
    until("the caller reaches its exporter", async || {
        host.call("caller.call-ping", &["7"]).await.ok()
    })
    .await;
    host.stop().await;
}

#[tokio::test]
async fn a_synchronous_import_is_served_by_an_asynchronous_export() {
    let host =
        TestHost::start(&(service("relay", &text_guest("sync-view"), "") + &neighbour())).await;
    assert_eq!(host.call("relay.relay", &["7"]).await, Ok(vec!["7".into()]));
    host.stop().await;
}

/// Both its import and its export are `async`. In the fixture `sync-imports-async`, only the import
/// is.
const ASYNC_RELAY: &str = r#"
(component
  (import "fixture:hostile/neighbour@0.1.0" (instance $neighbour
    (export "ping" (func async (param "value" u32) (result u32)))))
  (core func $ping (canon lower (func $neighbour "ping")))
  (core module $module
    (import "neighbour" "ping" (func $ping (param i32) (result i32)))
    (func (export "relay") (param i32) (result i32) (call $ping (local.get 0))))
  (core instance $core (instantiate $module (with "neighbour" (instance (export "ping" (func $ping))))))
  (func $relay async (param "value" u32) (result u32) (canon lift (core func $core "relay")))
  (instance $interface (export "relay" (func $relay)))
  (export "fixture:hostile/relay@0.1.0" (instance $interface)))
"#;

/// The neighbour's `ping` without `async`. It adds one, so that its results identify it.
const SYNC_NEIGHBOUR: &str = r#"
(component
  (core module $module
    (func (export "ping") (param i32) (result i32) (i32.add (local.get 0) (i32.const 1))))
  (core instance $core (instantiate $module))
  (func $ping (param "value" u32) (result u32) (canon lift (core func $core "ping")))
  (instance $interface (export "ping" (func $ping)))
  (export "fixture:hostile/neighbour@0.1.0" (instance $interface)))
"#;

#[tokio::test]
async fn an_asynchronous_import_is_served_by_a_synchronous_export() {
    let wasm =
        |name: &str, text: &str| written(name, &wat::parse_str(text).expect("WAT should parse"));
    let sections = service("relay", &wasm("relay.wasm", ASYNC_RELAY), "")
        + &service("plain", &wasm("plain.wasm", SYNC_NEIGHBOUR), "");
    let host = TestHost::start(&sections).await;
    assert_eq!(host.call("relay.relay", &["7"]).await, Ok(vec!["8".into()]));
    host.stop().await;
}
