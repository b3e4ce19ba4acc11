//! Clusters that lack a store, a host, a component or a first revision. Serving hosts stay ready,
//! and `status` reports what is pending.

use crate::admin::observability::page;
use crate::durability::hosts::{Hosts, KEYS};
use crate::peers::cluster::placed;
use crate::replication::group_fixture::{HOSTS, operate, queue, run};
use crate::support::cluster::until;
use crate::support::paths;
use serde_json::Value;

fn store(name: &str, hosts: &[&str]) -> String {
    format!(
        "\n[store.{name}]\nreplicas = {}\nhosts = {hosts:?}\n",
        hosts.len()
    )
}

async fn start(names: &[&'static str], sections: &str) -> Hosts {
    let mut hosts = Hosts::prepare(names, &format!("{KEYS}control = true\n"), sections);
    names.iter().for_each(|host| hosts.launch(host));
    for host in names {
        until_ready(&hosts, host).await;
    }
    hosts
}

async fn until_ready(hosts: &Hosts, host: &str) {
    until(&format!("{host} is ready"), async || {
        let page = page(hosts.address(host).admin, "/readyz").await?;
        (page.status == 200).then_some(())
    })
    .await;
}

fn edit(hosts: &Hosts, change: impl FnOnce(String) -> String) {
    let text = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    std::fs::write(&hosts.file, change(text)).expect("failed to write the cluster file");
}

/// Runs a command against alpha, and returns its exit code and all its output.
async fn command(hosts: &Hosts, arguments: &[&str]) -> (i32, String) {
    let admin = hosts.address("alpha").admin.to_string();
    let (code, stdout, stderr) = run(&[arguments, &["--admin", &admin]].concat()).await;
    (code, stdout + &stderr)
}

async fn apply(hosts: &Hosts, flags: &[&str]) -> (i32, String) {
    let file = hosts.file.display().to_string();
    command(hosts, &[&["apply", &file, "--yes"], flags].concat()).await
}

/// Waits until `status` lists a problem of this kind that contains `text`.
async fn until_problem(hosts: &Hosts, kind: &str, text: &str) -> Vec<Value> {
    until(&format!("status reports {kind}: {text}"), async || {
        let (_, output) = command(hosts, &["status", "--json"]).await;
        let status: Value = serde_json::from_str(&output).ok()?;
        let problems = status["problems"].as_array()?;
        let fits = |it: &Value| it["kind"] == kind && it["message"].to_string().contains(text);
        problems.iter().any(fits).then(|| problems.clone())
    })
    .await
}

#[tokio::test]
async fn a_running_cluster_gets_its_first_store_and_reports_a_file_that_nobody_runs() {
    let alpha = &HOSTS[..1];
    let hosts = start(alpha, &queue(alpha)).await;
    edit(&hosts, |text| text + &store("carts", alpha));
    let (code, output) = apply(&hosts, &[]).await;
    assert_eq!(code, 0, "{output}");
    let (code, output) = command(&hosts, &["store", "set", "carts", "a", "1"]).await;
    assert_eq!(code, 0, "{output}");

    // This component imports a service that is not in the file.
    edit(&hosts, |text| {
        text + &placed("caller", "fixture-caller", alpha, "")
    });
    let (code, output) = apply(&hosts, &[]).await;
    assert_eq!(code, 1, "{output}");
    let expected = "revision 3 was applied, but no host runs it";
    until_problem(&hosts, "revision-not-running", expected).await;
    until_ready(&hosts, "alpha").await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn without_a_revision_nothing_removes_a_store_unless_the_loss_is_accepted() {
    let alpha = &HOSTS[..1];
    let (carts, gone) = (
        store("carts", alpha),
        "\n[service.gone]\nwasm = \"missing.wasm\"\n",
    );
    let hosts = start(alpha, &(store("kept", alpha) + &carts + gone)).await;
    until_problem(&hosts, "revision-not-running", "missing.wasm").await;
    let original = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
    edit(&hosts, |text| text.replace(&carts, "").replace(gone, ""));
    let (code, output) = apply(&hosts, &[]).await;
    assert!(
        code == 2 && output.contains("--accept-data-loss"),
        "{output}"
    );

    // The component arrives while the file on disk lacks the store.
    let component = hosts.file.with_file_name("missing.wasm");
    std::fs::copy(paths::guest("fixture-neighbour"), component)
        .expect("failed to copy the component");
    let first = until("a revision exists", async || {
        let state = operate(&hosts, "alpha", &["control"]).await;
        state["current"]["config"].as_str().map(str::to_owned)
    })
    .await;
    assert_eq!(first, original);
    hosts.stop_all().await;
}

#[tokio::test]
async fn apply_delivers_a_component_that_was_missing_at_the_start() {
    let alpha = &HOSTS[..1];
    let hosts = start(alpha, "\n[service.gone]\nwasm = \"missing.wasm\"\n").await;
    // The same cluster file in another directory, where the component exists.
    let folder = hosts.file.with_file_name("elsewhere");
    std::fs::create_dir(&folder).expect("failed to create the directory");
    std::fs::copy(
        paths::guest("fixture-neighbour"),
        folder.join("missing.wasm"),
    )
    .expect("failed to copy the component");
    let file = folder.join("cluster.toml");
    std::fs::copy(&hosts.file, &file).expect("failed to copy the cluster file");
    let (code, output) = command(&hosts, &["apply", &file.display().to_string(), "--yes"]).await;
    assert_eq!(code, 0, "{output}");
    hosts.serves("alpha").await;
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_host_with_a_service_that_failed_to_load_is_not_ready() {
    let alpha = &HOSTS[..1];
    let mut hosts = Hosts::prepare(alpha, KEYS, &placed("caller", "fixture-caller", alpha, ""));
    hosts.launch("alpha");
    let refusal = until("/readyz names the service", async || {
        let page = page(hosts.address("alpha").admin, "/readyz").await?;
        page.body
            .contains("caller could not be loaded")
            .then_some(page)
    })
    .await;
    assert_eq!(refusal.status, 503);
    hosts.stop_all().await;
}

#[tokio::test]
async fn a_store_that_waits_for_a_host_leaves_the_others_ready() {
    let mut hosts = start(&HOSTS, &queue(&HOSTS)).await;
    until("a revision exists", async || {
        let state = operate(&hosts, "alpha", &["control"]).await;
        (state["standings"].as_array()?.len() == HOSTS.len()).then_some(())
    })
    .await;
    hosts.kill("gamma").await;
    edit(&hosts, |text| text + &store("carts", &HOSTS));
    let (code, output) = apply(&hosts, &["--no-wait"]).await;
    assert_eq!(code, 0, "{output}");
    let problems = until_problem(&hosts, "group-waiting", "no response from gamma").await;
    let is_lost = |it: &Value| it["about"] == "carts" && it["kind"] == "no-leader";
    assert!(!problems.iter().any(is_lost), "{problems:?}");
    until_ready(&hosts, "alpha").await;
    until_ready(&hosts, "beta").await;
    hosts.stop_all().await;
}
