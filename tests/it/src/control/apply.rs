//! Three hosts that replicate the cluster's control state. Cluster files can be applied through any
//! host and survive a restart of all hosts.

use crate::replication::cluster::{HOSTS, Trio};
use crate::replication::group_fixture::{operate, run};
use crate::support::cluster::{PATIENCE, until};
use bookshop_admin::client;
use bookshop_config::Config;
use bookshop_control::components::digests;
use bookshop_runtime as component;
use serde_json::{Value, json};
use std::path::Path;
use tokio::task::JoinSet;

mod incomplete;

/// The service that holds the control state.
const CONTROL: &str = "control";

/// Starts three hosts. Their initial cluster file becomes the first revision.
pub async fn start() -> Trio {
    let mut trio = Trio::prepare_with("control = true\n");
    trio.launch_all();
    trio.until_settled().await;
    until_all_run(&trio, 1).await;
    trio
}

/// Waits until all hosts report that they run `revision`.
pub async fn until_all_run(trio: &Trio, revision: u64) {
    until(&format!("all hosts run revision {revision}"), async || {
        let (code, stdout, _) = control(trio, "alpha").await;
        let state: Value = (code == 0).then(|| serde_json::from_str(&stdout).expect("JSON"))?;
        let standings = state["standings"].as_array()?;
        let runs = |host: &&str| {
            let standing = |it: &&Value| it["host"] == **host && it["revision"] == revision;
            let standing = standings.iter().find(standing);
            standing.is_some_and(|it| it["outcome"] == "running")
        };
        HOSTS.iter().all(runs).then_some(())
    })
    .await;
}

async fn control(trio: &Trio, at: &str) -> (i32, String, String) {
    let admin = trio.address(at).admin.to_string();
    run(&["control", "--json", "--admin", &admin]).await
}

/// Waits until one of these hosts leads the control service, and returns it.
async fn leader(trio: &Trio, among: &[&'static str]) -> &'static str {
    until(&format!("one of {among:?} leads {CONTROL}"), async || {
        for host in among {
            let replica = trio.replica(host, CONTROL).await?;
            if replica.role == "leader" {
                return Some(*host);
            }
        }
        None
    })
    .await
}

/// Runs `bookshop-host control` against a host.
pub async fn shown(trio: &Trio, at: &str) -> Value {
    operate(trio, at, &["control"]).await
}

/// Runs `bookshop-host apply` against a host, without confirmation.
pub async fn apply(trio: &Trio, at: &str, file: &Path) -> Value {
    let file = file.display().to_string();
    operate(trio, at, &["apply", &file, "--yes"]).await
}

/// Writes an edited copy of the hosts' cluster file next to the original, and returns its path.
pub fn edited(trio: &Trio, from: &str, to: &str) -> std::path::PathBuf {
    let text = std::fs::read_to_string(&trio.file).expect("failed to read the cluster file");
    assert!(text.contains(from), "{from} in {text}");
    let file = trio.file.with_file_name("edited.toml");
    std::fs::write(&file, text.replace(from, to)).expect("failed to write the cluster file");
    file
}

/// Builds the request body that `apply` sends for a file.
fn application(trio: &Trio, base: u64, file: &Path) -> Value {
    let text = std::fs::read_to_string(file).expect("failed to read the cluster file");
    let config = Config::parse(file, &text).expect("cluster file should be valid");
    let components = digests(&config, Path::new(""), &trio.os).expect("components should be built");
    json!({ "base": base, "config": text, "components": components, "by": "test", "summary": "a test" })
}

/// Sends an apply request to a host. Returns the status, and the error message or the response
/// body.
async fn post(trio: &Trio, at: &str, body: &Value) -> (u16, String) {
    let (os, admin) = (&trio.os, trio.address(at).admin);
    let answer = client::request(os, admin, "/v1/control/apply", Some(body), PATIENCE).await;
    let (status, answer) = answer.expect("host should respond");
    let message = answer["error"]["message"].as_str().map(str::to_owned);
    (status.as_u16(), message.unwrap_or(answer.to_string()))
}

fn revisions(shown: &Value) -> Vec<u64> {
    let history = shown["history"].as_array().expect("a list");
    let number = |entry: &Value| {
        entry["revision"]
            .as_u64()
            .expect("revision should be a number")
    };
    history.iter().map(number).collect()
}

#[tokio::test]
async fn files_are_applied_through_any_host_and_outlive_all_of_them() {
    let mut trio = start().await;
    let first = shown(&trio, "alpha").await;
    let text = std::fs::read_to_string(&trio.file).expect("failed to read the cluster file");
    assert_eq!(first["current"]["config"], text);
    let same = apply(&trio, "gamma", &trio.file).await;
    assert_eq!(same, json!({ "base": 1, "changes": [], "revision": null }));

    let file = edited(&trio, "storage = \"512MiB\"", "storage = \"256MiB\"");
    let path = file.display().to_string();
    let dry = operate(&trio, "beta", &["apply", &path, "--dry-run"]).await;
    assert_eq!(dry["changes"].as_array().map(Vec::len), Some(2), "{dry}");
    assert_eq!(dry["changes"][0]["after"], "256MiB");
    assert_eq!(shown(&trio, "alpha").await["current"]["revision"], 1);
    assert_eq!(apply(&trio, "beta", &file).await["revision"], 2);

    // An apply based on the first revision is now stale.
    let late = edited(&trio, "storage = \"512MiB\"", "storage = \"128MiB\"");
    let (status, output) = post(&trio, "gamma", &application(&trio, 1, &late)).await;
    assert_eq!(status, 409);
    assert!(output.contains("revision 2 was applied first"), "{output}");

    // Kill the leader. The other hosts continue.
    let killed = leader(&trio, &HOSTS).await;
    trio.kill(killed).await;
    let others = Trio::others(killed);
    leader(&trio, &others).await;
    let admin = trio.address(others[0]).admin.to_string();
    let path = late.display().to_string();
    let (code, _, output) =
        run(&["apply", &path, "--yes", "--wait", "15s", "--admin", &admin]).await;
    assert_eq!(code, 1, "{output}");
    let expected = format!("revision 3 is active, but {killed} did not switch to it");
    assert!(output.contains(&expected), "{output}");
    // After a restart, the host catches up.
    trio.launch(killed);
    until_all_run(&trio, 3).await;

    for host in HOSTS {
        trio.kill(host).await;
    }
    trio.launch_all();
    trio.until_settled().await;
    until_all_run(&trio, 3).await;
    for host in HOSTS {
        let state = shown(&trio, host).await;
        assert_eq!(revisions(&state), [3, 2, 1], "{host}: {state}");
        let late = std::fs::read_to_string(&late).expect("failed to read the cluster file");
        assert_eq!(state["current"]["config"], late);
        let summary = &state["history"][0]["summary"];
        let expected = "~ service database: limits.storage 256MiB → 128MiB\n~ service order-queue: limits.storage 256MiB → 128MiB";
        assert_eq!(summary, expected);
    }
    trio.0.stop_all().await;
}

#[tokio::test]
async fn the_same_file_applied_by_many_at_once_is_one_revision_and_no_error() {
    let trio = start().await;
    let file = edited(&trio, "storage = \"512MiB\"", "storage = \"256MiB\"");
    let mut commands = JoinSet::new();
    for host in HOSTS.iter().cycle().take(4 * HOSTS.len()) {
        let path = file.display().to_string();
        let admin = trio.address(host).admin.to_string();
        commands.spawn(async move {
            run(&["apply", &path, "--yes", "--no-wait", "--admin", &admin]).await
        });
    }
    for (code, _, output) in commands.join_all().await {
        assert_eq!(code, 0, "{output}");
    }
    until_all_run(&trio, 2).await;
    assert_eq!(revisions(&shown(&trio, "alpha").await), [2, 1]);
    trio.0.stop_all().await;
}

#[tokio::test]
async fn what_cannot_be_applied_is_refused_with_what_to_do() {
    let trio = start().await;

    // The CLI rejects it, with the location in the file.
    let renamed = edited(&trio, "name = \"test\"", "name = \"other\"");
    let admin = trio.address("beta").admin.to_string();
    let path = renamed.display().to_string();
    let (code, _, output) = run(&["apply", &path, "--yes", "--admin", &admin]).await;
    assert_eq!(code, 2, "{output}");
    assert!(
        output.contains("edited.toml:2:1: cluster.name: "),
        "{output}"
    );
    // The host also rejects it, for any client.
    let (status, output) = post(&trio, "beta", &application(&trio, 1, &renamed)).await;
    assert_eq!(status, 409);
    assert!(output.contains("cannot be renamed"), "{output}");

    // There is no terminal to confirm on.
    let changed = edited(&trio, "storage = \"512MiB\"", "storage = \"256MiB\"");
    let path = changed.display().to_string();
    let (code, _, output) = run(&["apply", &path, "--admin", &admin]).await;
    assert_eq!(code, 2, "{output}");
    assert!(output.contains("--yes"), "{output}");

    // A component that no host has is rejected, because its only copy could be lost.
    let mut unknown = application(&trio, 1, &changed);
    let bytes = b"\0asm of another component";
    let digest = component::digest(bytes);
    unknown["components"][0]["digest"] = json!(digest);
    let (status, output) = post(&trio, "beta", &unknown).await;
    assert_eq!(status, 409);
    let expected = format!(
        "component {} of database: its bytes are not on this host; apply the file with `bookshop-host apply`, which uploads them",
        &digest[..12]
    );
    assert_eq!(output, expected);

    // External clients can neither change nor read the state, whichever host is the leader.
    for (function, arguments) in [
        ("current", json!([])),
        ("apply", json!([1, "", [], "somebody", ""])),
        ("take-turn", json!(["gamma", 1])),
    ] {
        for host in HOSTS {
            let function = format!("control.{function}");
            let called = trio.call(host, &function, &arguments).await;
            let refused = called.expect_err("only hosts may call the control service");
            assert_eq!(refused.code(), "not-granted", "{refused:?}");
        }
    }
    let state = shown(&trio, "gamma").await;
    assert_eq!((revisions(&state), &state["turn"]), (vec![1], &Value::Null));
    trio.0.stop_all().await;
}
