//! Helpers for tests of cross-host calls: a cluster with services placed on some of its hosts, and
//! ways to inspect and disrupt it.

use crate::support::cluster::{Cluster, kill, shop, until, write_config_with};
use crate::support::paths;
use bookshop_call::call_error::CallError;
use bookshop_host::client::{CallOptions, ClientError};
use serde_json::Value;
use std::process::Output;
use std::time::{Duration, Instant};
use tokio::process::Command;

/// Two threads per host, so that both threads' connections get used and detected as broken. The
/// probe timeout exceeds any stall on a busy machine.
const KEYS: &str =
    "workers = 2\ndrain-timeout = \"5s\"\nprobe-interval = \"100ms\"\nprobe-timeout = \"2s\"\n";
/// Maximum time until an unresponsive host is marked down, on a machine that is busy with other
/// tests.
pub const LEFT_OUT_WITHIN: Duration = Duration::from_secs(8);
/// Upper bound for an operation that should be immediate, on a busy machine.
pub const AT_ONCE: Duration = Duration::from_secs(5);
/// Maximum memory growth of a host after an attack. Allows for what the allocator retains, but not
/// for the data that was sent.
pub const GROWTH_BYTES_MAX: u64 = 64 << 20;

/// Returns the config of a service placed on `hosts`. `more` holds extra keys.
pub fn placed(name: &str, guest: &str, hosts: &[&str], more: &str) -> String {
    let wasm = paths::guest(guest);
    let wasm = wasm.display();
    format!("\n[service.{name}]\nwasm = \"{wasm}\"\nhosts = {hosts:?}\n{more}\n")
}

/// Returns the config of the hostile guest on `hosts`, with a 30 s time limit.
pub fn hostile_on(hosts: &[&str]) -> String {
    let patient = r#"limits = { time = "30s" }"#;
    placed("hostile", "fixture-hostile", hosts, patient)
}

/// Returns the shop's config with one service restricted to `hosts`.
pub fn shop_with(service: &str, hosts: &[&str]) -> String {
    let header = format!("[service.{service}]\n");
    let sections = shop();
    assert!(sections.contains(&header), "the shop has no {service}");
    sections.replace(&header, &format!("{header}hosts = {hosts:?}\n"))
}

/// Starts a cluster with fault injection enabled and waits until all hosts are connected.
pub async fn start(hosts: &[&'static str], sections: &str) -> Cluster {
    start_with(hosts, KEYS, sections).await
}

/// Like `start`, with custom cluster keys.
pub async fn start_with(hosts: &[&'static str], keys: &str, sections: &str) -> Cluster {
    let sections = format!("{sections}\n[chaos]\nenabled = true\n");
    let (file, addresses) = write_config_with(hosts, keys, &sections);
    let cluster = Cluster::spawn(&file, addresses, &[]);
    until_connected(&cluster).await;
    cluster
}

/// Waits until every host sees every other host as up.
pub async fn until_connected(cluster: &Cluster) {
    for from in &cluster.hosts {
        for to in cluster.hosts.iter().filter(|to| to.name != from.name) {
            until_link(cluster, from.name, to.name, "up").await;
        }
    }
}

/// Returns the status of the link to `to`, as reported by `from`.
pub async fn link(cluster: &Cluster, from: &str, to: &str) -> Option<Value> {
    let own = cluster.admin(from, "/v1/status?scope=host", None).await?;
    let links = own["links"].as_array()?;
    links.iter().find(|link| link["to"] == to).cloned()
}

/// Waits until `from` reports `to` as `up` or `down`, and returns the link status.
pub async fn until_link(cluster: &Cluster, from: &str, to: &str, state: &str) -> Value {
    until(&format!("{from} reports {to} as {state}"), async || {
        let link = link(cluster, from, to).await?;
        (link["state"] == state).then_some(link)
    })
    .await
}

/// Returns a host's status of one of its services.
pub async fn service_on(cluster: &Cluster, host: &str, service: &str) -> Option<Value> {
    let own = cluster.admin(host, "/v1/status?scope=host", None).await?;
    let services = own["services"].as_array()?;
    services.iter().find(|own| own["name"] == service).cloned()
}

/// Returns how many calls to a service a host has executed since it started. Waits for a killed
/// host to come back.
pub async fn calls_on(cluster: &Cluster, host: &str, service: &str) -> u64 {
    let what = format!("{host} responds and lists {service}");
    let own = until(&what, async || service_on(cluster, host, service).await).await;
    own["figures"]["calls"]
        .as_u64()
        .expect("status should include the call count")
}

/// Waits until a host has exactly `calls` calls to a service in flight.
pub async fn until_under_way(cluster: &Cluster, host: &str, service: &str, calls: u64) {
    let what = format!("{calls} calls to {service} are in flight on {host}");
    until(&what, async || {
        let own = service_on(cluster, host, service).await?;
        (own["running"] == calls && own["waiting"] == 0).then_some(())
    })
    .await;
}

/// Waits until one of `hosts` has a call to a service in flight, and returns that host's name.
pub async fn until_taken<'a>(cluster: &Cluster, hosts: &[&'a str], service: &str) -> &'a str {
    until(&format!("one of {hosts:?} runs {service}"), async || {
        for host in hosts {
            let own = service_on(cluster, host, service).await?;
            if own["running"] == 1 {
                return Some(*host);
            }
        }
        None
    })
    .await
}

/// Returns a host's process ID.
pub async fn pid(cluster: &Cluster, host: &str) -> u32 {
    let own = cluster.admin(host, "/v1/status?scope=host", None).await;
    let pid = own.expect("host should respond")["host"]["pid"].as_u64();
    let pid = pid.expect("a running host should have a pid");
    u32::try_from(pid).expect("pid should fit in u32")
}

/// Returns the resident memory of a process, in bytes.
pub fn resident_bytes(pid: u32) -> u64 {
    let status =
        std::fs::read_to_string(format!("/proc/{pid}/status")).expect("process should be running");
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kibibytes = line.and_then(|line| line.trim().strip_suffix(" kB"));
    let kibibytes = kibibytes.and_then(|number| number.trim().parse::<u64>().ok());
    kibibytes.expect("process status should include VmRSS") << 10
}

/// Calls `SERVICE.FUNCTION` through a host, with a timeout.
pub async fn call(
    cluster: &Cluster,
    through: &str,
    function: &str,
    arguments: &Value,
    within: Duration,
) -> Result<Value, CallError> {
    let options = CallOptions {
        timeout: Some(within),
        ..CallOptions::default()
    };
    call_with(cluster, through, function, arguments, &options).await
}

/// Like `call`, with custom options.
pub async fn call_with(
    cluster: &Cluster,
    through: &str,
    function: &str,
    arguments: &Value,
    options: &CallOptions,
) -> Result<Value, CallError> {
    let (service, function) = function.split_once('.').expect("SERVICE.FUNCTION");
    let client = cluster.client(through).await;
    let called = client
        .call_json(service, function, arguments, options)
        .await;
    called.map_err(|error| match error {
        ClientError::Refused(error) => error,
        other => panic!("{through} did not respond to a call: {other}"),
    })
}

/// Returns a future's output and how long it took.
pub async fn timed<T>(coming: impl Future<Output = T>) -> (T, Duration) {
    let started = Instant::now();
    let came = coming.await;
    (came, started.elapsed())
}

/// Asserts that the error is `Unavailable`, that `maybe_executed` equals `executed`, and that the
/// message contains all `parts`.
#[track_caller]
pub fn assert_unavailable(error: &CallError, executed: bool, parts: &[&str]) {
    let CallError::Unavailable { maybe_executed, .. } = error else {
        panic!("{error:?} is not unavailable");
    };
    assert_eq!(*maybe_executed, executed, "{error:?}");
    assert_says(error, parts);
}

/// Asserts that the message contains all `parts`.
#[track_caller]
pub fn assert_says(actual: &impl ToString, parts: &[&str]) {
    let actual = actual.to_string();
    for part in parts {
        assert!(actual.contains(part), "{part:?} is not in {actual:?}");
    }
}

/// Runs the binary with these arguments, asserts success and returns stdout.
pub async fn command(arguments: &[&str]) -> String {
    let output = Command::new(paths::program()).args(arguments).output();
    let Output {
        status,
        stdout,
        stderr,
    } = output.await.expect("failed to run the binary");
    let errors = String::from_utf8_lossy(&stderr);
    assert!(status.success(), "{arguments:?}: {status}: {errors}");
    String::from_utf8(stdout).expect("text")
}

/// Runs `bookshop-host chaos …` against a host.
pub async fn chaos(cluster: &Cluster, asked: &str, arguments: &[&str]) -> String {
    let admin = cluster.host(asked).admin.to_string();
    let all = [&["chaos"], arguments, &["--admin", &admin]].concat();
    command(&all).await
}

/// Runs `bookshop-host certs …` on the cluster file.
pub async fn certs(cluster: &Cluster, verb: &str, more: &[&str]) -> String {
    let file = cluster.file.display().to_string();
    command(&[&["certs", verb, &file], more].concat()).await
}

/// Waits until a host logs a line that contains all `parts`, and returns the line.
pub async fn until_log(cluster: &Cluster, host: &str, parts: &[&str]) -> String {
    until(&format!("{host} logs {parts:?}"), async || {
        let log = cluster.admin(host, "/v1/logs?service=host", None).await?;
        let lines = log["lines"].as_array()?;
        let mut messages = lines.iter().filter_map(|line| line["message"].as_str());
        let found = messages.find(|line| parts.iter().all(|part| line.contains(part)));
        found.map(str::to_owned)
    })
    .await
}

/// Keeps a process paused until dropped.
pub struct Paused(u32);

impl Paused {
    /// Pauses the process with SIGSTOP.
    pub async fn new(pid: u32) -> Self {
        kill(pid, "STOP").await;
        Self(pid)
    }
}

impl Drop for Paused {
    fn drop(&mut self) {
        // Resume even if the test fails: a paused process does not notice that it should exit.
        let arguments = ["-CONT".to_owned(), self.0.to_string()];
        let _ = std::process::Command::new("kill").args(arguments).status();
    }
}
