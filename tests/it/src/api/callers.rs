//! Caller restrictions: only hosts may call the control service, and other services accept the
//! callers that their section names.

use crate::api::raw_client::{get, value};
use crate::sandbox::hostile_host::{
    assert_failure, assert_neighbour_serves, assert_parts, assert_refused, neighbour,
};
use crate::support::paths::{guest, unique};
use crate::support::test_host::{TestHost, cluster_file, service, written};
use bookshop_host::client::CallOptions;
use serde_json::json;

/// A component that imports an interface reserved for hosts.
const CURIOUS: &str = r#"
(component
  (import "bookshop:control/registry@0.1.0" (instance
    (export "current-turn" (func (result u32))))))
"#;

/// Every function of the control service, with valid arguments.
const CONTROL: [(&str, &[&str]); 11] = [
    ("current", &[]),
    ("history", &["50"]),
    ("at", &["1"]),
    ("standings", &[]),
    ("current-turn", &[]),
    ("lifecycle", &[]),
    ("settle", &["1", "[]"]),
    ("apply", &["1", "\"\"", "[]", "\"me\"", "\"\""]),
    ("take-turn", &["\"alpha\"", "1"]),
    ("report", &["\"alpha\"", "1", "running"]),
    // Addressed by interface instead of by service name.
    ("registry", &[]),
];

#[tokio::test]
async fn the_clusters_own_state_answers_hosts_only() {
    let wasm = written(
        "curious.wasm",
        &wat::parse_str(CURIOUS).expect("WAT should parse"),
    );
    let sections = service("curious", &wasm, "")
        + &service("waiter", &guest("fixture-waiter"), "")
        + &neighbour();
    let name = unique("host");
    let file = cluster_file(&name, &sections).replace("workers = 1", "workers = 1\ncontrol = true");
    let host = TestHost::try_start_file(&name, &file).await;
    let host = host.expect("host should start");

    for (function, arguments) in CONTROL {
        let (function, arguments) = match function {
            "registry" => ("bookshop:control/registry.current".to_owned(), arguments),
            name => (format!("control.{name}"), arguments),
        };
        let failure = host.call(&function, arguments).await;
        let failure = failure.expect_err(&function);
        let parts = [
            "control",
            "api may not call it",
            "accepts calls only from hosts",
        ];
        assert_failure(&failure, "not-granted", &parts);
    }
    let options = CallOptions::default();
    let waited = host
        .client
        .call_json("waiter", "wait", &json!(["control", 0, 0]), &options)
        .await
        .expect("call should succeed");
    assert_parts(
        &waited.to_string(),
        &["not-granted", "waiter may not call it"],
    );
    let parts = [
        "curious imports bookshop:control/registry@0.1.0 of control",
        "curious may not call it",
        "accepts calls only from hosts",
    ];
    assert_refused(&host, "curious", &parts).await;
    let functions = value(&get(&host, "/functions").await).to_string();
    assert!(!functions.contains("bookshop:control"), "{functions}");

    // Operators get a response because the host makes the call on their behalf.
    let shown = host.admin("/v1/control", None).await;
    assert!(shown.expect("host should respond")["history"].is_array());
    host.stop().await;
}

#[tokio::test]
async fn a_service_with_callers_answers_them_and_nobody_else() {
    let closed = |callers: &str| {
        service(
            "neighbour",
            &guest("fixture-neighbour"),
            &format!("callers = {callers}"),
        )
    };
    let open = service("open", &guest("fixture-keyvalue"), "storage = \"volatile\"");
    let callers = service("caller", &guest("fixture-caller"), "")
        + &service("stranger", &guest("fixture-caller"), "")
        + &open;

    let host = TestHost::start(&(closed("[\"caller\"]") + &callers)).await;
    assert_eq!(
        host.call("caller.call-ping", &["7"]).await,
        Ok(vec!["7".into()])
    );
    let failure = host.call("neighbour.ping", &["7"]).await;
    let parts = [
        "api may not call it",
        "add \"api\" to callers of [service.neighbour]",
    ];
    assert_failure(
        &failure.expect_err("api is not a listed caller"),
        "not-granted",
        &parts,
    );
    let stranger = host.service("stranger").await;
    assert_eq!(stranger["state"], "failed", "{stranger}");
    let parts = [
        "stranger imports fixture:hostile/neighbour@0.1.0 of neighbour",
        "add \"stranger\" to callers of [service.neighbour]",
    ];
    assert_parts(
        &stranger["reason"].to_string().replace("\\\"", "\""),
        &parts,
    );
    host.stop().await;

    // Follow the advice in the errors.
    let host = TestHost::start(&(closed("[\"caller\", \"stranger\", \"api\"]") + &callers)).await;
    assert_eq!(host.service("stranger").await["state"], "running");
    assert_neighbour_serves(&host).await;
    host.stop().await;
}
