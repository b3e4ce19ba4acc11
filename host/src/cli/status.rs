//! `bookshop-host status`: the hosts and services of a running cluster.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style, TextStyle};
use crate::cli::table::{Cell, Table};
use bookshop_admin::groups::{GroupSummary, Replica};
use bookshop_admin::parent::HostStatus;
use bookshop_admin::status::{CanaryStatus, Problem, Severity, VersionStatus};
use bookshop_os::Os;
use bookshop_runtime::short_digest;
use bookshop_telemetry::{CountersSnapshot, LogSnapshot};
use clap::Args;
use serde::Deserialize;
use serde_json::Value;
use std::time::Duration;

mod field;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// Print everything as JSON
    #[arg(long)]
    json: bool,
    /// Print only this value from the JSON, for example hosts.beta.pid
    #[arg(long, value_name = "PATH", conflicts_with = "json")]
    field: Option<String>,
    /// Check only whether the host is ready, with exit code 0 if it is; for orchestrator probes
    #[arg(long, conflicts_with_all = ["json", "field"])]
    ready: bool,
    #[command(flatten)]
    admin: Admin,
}

/// Request timeout. The host queries all peers with a short timeout.
const WITHIN: Duration = Duration::from_secs(10);

#[derive(Debug, Deserialize)]
struct Status {
    cluster: String,
    #[serde(default)]
    problems: Vec<Problem>,
    hosts: Vec<Host>,
    services: Vec<Service>,
    #[serde(default)]
    groups: Vec<GroupSummary>,
}

/// A host's status and its write-ahead log counters since startup.
#[derive(Debug, Deserialize)]
struct Host {
    #[serde(flatten)]
    status: HostStatus,
    log: Option<LogSnapshot>,
}

#[derive(Debug, Deserialize)]
struct Service {
    name: String,
    kind: Option<String>,
    state: Option<String>,
    version: Option<VersionStatus>,
    canary: Option<CanaryStatus>,
    hosts: Vec<String>,
    #[serde(default)]
    daemons: Vec<Daemon>,
    calls: u64,
    errors: u64,
    #[serde(default)]
    recent: RecentLatency,
    #[serde(default)]
    counters: CountersSnapshot,
}

/// Recent call latencies.
#[derive(Debug, Default, Deserialize)]
struct RecentLatency {
    p50_us: Option<u64>,
    p99_us: Option<u64>,
}

/// A daemon on one host.
#[derive(Debug, Deserialize)]
struct Daemon {
    host: String,
    state: String,
    since_s: Option<u64>,
    restarts: u64,
    last_error: Option<String>,
}

/// Prints the status.
///
/// # Errors
/// The host does not respond.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    if arguments.ready {
        arguments.admin.ready(os, WITHIN).await?;
        return Ok(output::line("ready")?);
    }
    let answer: Value = arguments.admin.get(os, "/v1/status", WITHIN).await?;
    if arguments.json {
        return Ok(output::json(&answer)?);
    }
    if let Some(path) = &arguments.field {
        return Ok(output::line(
            &field::lines(&answer, path).map_err(Failure::failed)?,
        )?);
    }
    let status: Status = serde_json::from_value(answer).map_err(|error| {
        Failure::failed(format!(
            "unexpected status response ({error}); are the host and the CLI the same version?"
        ))
    })?;
    Ok(output::line(&text(&status, Style::of_stdout()))?)
}

fn text(status: &Status, style: Style) -> String {
    let mut lines = vec![style.bold(&status.cluster), String::new()];
    let problem = |it: &Problem| {
        let paint = match it.severity {
            Severity::Critical => TextStyle::Bad,
            Severity::Warning => TextStyle::Warn,
        };
        let about = style.paint(paint, &format!("{}:", it.about));
        format!("{about} {}\n  → {}", it.message, it.remedy)
    };
    let problems: Vec<String> = status.problems.iter().map(problem).collect();
    if !problems.is_empty() {
        lines.extend(problems);
        lines.push(String::new());
    }
    lines.extend(hosts(&status.hosts).lines(style));
    lines.push(String::new());
    lines.extend(services(&status.services).lines(style));
    if status.services.iter().any(|it| it.canary.is_some()) {
        lines.push(String::new());
        lines.extend(canaries(&status.services).lines(style));
    }
    if status.services.iter().any(|it| !it.daemons.is_empty()) {
        lines.push(String::new());
        lines.extend(daemons(&status.services).lines(style));
    }
    if !status.groups.is_empty() {
        lines.push(String::new());
        lines.extend(groups(&status.groups).lines(style));
    }
    if status.hosts.iter().any(|host| written(host).is_some()) {
        lines.push(String::new());
        lines.extend(logs(&status.hosts).lines(style));
    }
    lines.join("\n")
}

/// Placeholder for an unknown or inapplicable value.
const NOTHING: &str = "-";

fn or_nothing<T>(value: Option<T>, show: impl FnOnce(T) -> String) -> Cell {
    value.map_or_else(
        || Cell::new(TextStyle::Dim, NOTHING),
        |value| show(value).into(),
    )
}

fn state(state: &str) -> Cell {
    let paint = match state {
        "running" | "finished" => TextStyle::Good,
        "failed" | "restarting" | "unknown" => TextStyle::Bad,
        _ => TextStyle::Warn,
    };
    Cell::new(paint, state)
}

fn hosts(hosts: &[Host]) -> Table {
    let mut table = Table::new(&["HOST", "STATE", ">PID", ">UP"]);
    for Host { status: host, .. } in hosts {
        let pid = or_nothing(host.pid, |pid| pid.to_string());
        table.row([
            host.name.as_str().into(),
            state(&host.state),
            pid,
            or_nothing(host.uptime_s, output::uptime),
        ]);
    }
    table
}

fn services(services: &[Service]) -> Table {
    let mut table = Table::new(&[
        "SERVICE",
        "KIND",
        "STATE",
        "VERSION",
        "HOSTS",
        ">CALLS",
        ">ERRORS",
        ">P50 (1 MIN)",
        ">P99 (1 MIN)",
        ">MEMORY",
    ]);
    for service in services {
        let version = service
            .version
            .as_ref()
            .map(|version| format!("{} {}", version.ordinal, short_digest(&version.digest)));
        let on = (!service.hosts.is_empty()).then(|| service.hosts.join(", "));
        let errors = Cell::new(
            if service.errors > 0 {
                TextStyle::Warn
            } else {
                TextStyle::Plain
            },
            service.errors.to_string(),
        );
        // Memory of one instance, which is unknown before the first call.
        let memory = Some(service.counters.instance_bytes).filter(|bytes| *bytes > 0);
        table.row([
            service.name.as_str().into(),
            or_nothing(service.kind.as_deref(), ToOwned::to_owned),
            state(service.state.as_deref().unwrap_or("unknown")),
            or_nothing(version, |version| version),
            or_nothing(on, |on| on),
            service.calls.to_string().into(),
            errors,
            or_nothing(service.recent.p50_us, output::microseconds),
            or_nothing(service.recent.p99_us, output::microseconds),
            or_nothing(memory, output::size),
        ]);
    }
    table
}

/// Builds the table that compares each canary with its stable version.
fn canaries(services: &[Service]) -> Table {
    let mut table = Table::new(&[
        "CANARY OF",
        "SHA-256",
        ">SHARE",
        ">CALLS",
        ">ERRORS",
        ">STABLE CALLS",
        ">STABLE ERRORS",
    ]);
    let errors = |errors: u64| {
        let paint = if errors > 0 {
            TextStyle::Warn
        } else {
            TextStyle::Plain
        };
        Cell::new(paint, errors.to_string())
    };
    for service in services {
        let Some(canary) = &service.canary else {
            continue;
        };
        table.row([
            service.name.as_str().into(),
            short_digest(&canary.digest).into(),
            format!("{} %", canary.percent).into(),
            canary.calls.to_string().into(),
            errors(canary.errors),
            canary.stable_calls.to_string().into(),
            errors(canary.stable_errors),
        ]);
    }
    table
}

fn daemons(services: &[Service]) -> Table {
    let mut table = Table::new(&[
        "DAEMON",
        "HOST",
        "STATE",
        ">SINCE",
        ">RESTARTS",
        "LAST FAILURE",
    ]);
    for service in services {
        for daemon in &service.daemons {
            let restarts = if daemon.restarts > 0 {
                TextStyle::Warn
            } else {
                TextStyle::Plain
            };
            table.row([
                service.name.as_str().into(),
                daemon.host.as_str().into(),
                state(&daemon.state),
                or_nothing(daemon.since_s, output::uptime),
                Cell::new(restarts, daemon.restarts.to_string()),
                or_nothing(daemon.last_error.as_deref(), ToOwned::to_owned),
            ]);
        }
    }
    table
}

/// Builds the table of replicated state. The position is the number of changes so far, and a
/// lagging replica is shown with its lag.
fn groups(groups: &[GroupSummary]) -> Table {
    let mut table = Table::new(&[
        "STATE OF",
        "LEADER",
        ">TERM",
        ">POSITION",
        "REPLICAS",
        ">STORED",
        ">RESULTS",
        ">TIMERS",
        ">MESSAGES",
    ]);
    for group in groups {
        let leader = match &group.leader {
            Some(leader) => Cell::new(TextStyle::Good, leader.as_str()),
            None => Cell::new(TextStyle::Bad, "none"),
        };
        let newest = group.newest();
        let replicas: Vec<String> = group.replicas.iter().map(|it| place(it, newest)).collect();
        // Use the leader's values, or the most up-to-date replica's if there is no leader.
        let shown = group
            .leader
            .as_deref()
            .and_then(|leader| group.replica(leader))
            .or_else(|| group.replicas.iter().max_by_key(|it| it.applied));
        let of = |number: fn(&Replica) -> Option<u64>| shown.and_then(number);
        table.row([
            group.service.as_str().into(),
            leader,
            group.term.to_string().into(),
            newest.to_string().into(),
            replicas.join(", ").into(),
            or_nothing(of(|it| it.data_bytes), output::size),
            or_nothing(of(|it| it.session_bytes), output::size),
            or_nothing(of(|it| it.timers), |timers| timers.to_string()),
            or_nothing(of(|it| it.messages), |messages| messages.to_string()),
        ]);
    }
    table
}

/// Returns a host's write-ahead log counters, if it has written any entries.
fn written(host: &Host) -> Option<LogSnapshot> {
    host.log.filter(|log| log.entries > 0)
}

/// Builds the table of each host's shared write-ahead log. One sync can persist many entries.
fn logs(hosts: &[Host]) -> Table {
    let mut table = Table::new(&["LOG OF", ">ENTRIES", ">SYNCS", ">PER SYNC", ">WRITTEN"]);
    for host in hosts {
        let Some(log) = written(host) else {
            continue;
        };
        let tenths = (10 * log.entries).checked_div(log.syncs).unwrap_or(0);
        table.row([
            host.status.name.as_str().into(),
            log.entries.to_string().into(),
            log.syncs.to_string().into(),
            format!("{}.{}", tenths / 10, tenths % 10).into(),
            output::size(log.bytes).into(),
        ]);
    }
    table
}

/// Formats a replica with its lag or condition.
fn place(replica: &Replica, newest: u64) -> String {
    let host = &replica.host;
    if replica.diverged.is_some() {
        return format!("{host} diverged");
    }
    if let Some(fetching) = &replica.fetching {
        return format!("{host} ({fetching})");
    }
    match (replica.role.as_str(), replica.applied) {
        ("leader" | "follower", Some(applied)) if applied == newest => host.clone(),
        ("leader" | "follower", Some(applied)) => format!("{host} -{}", newest - applied),
        (role, Some(applied)) if applied < newest => {
            format!("{host} {role} -{}", newest - applied)
        }
        (role, _) => format!("{host} {role}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;
    use serde_json::json;

    #[test]
    fn problems_stand_before_the_tables() {
        let answer = json!({
            "cluster": "bookshop",
            "problems": [{ "about": "payment", "message": "it does not run on alpha: it imports a:b/c", "remedy": "correct that" }],
            "hosts": [
                { "name": "alpha", "state": "running", "pid": 4711, "uptime_s": 7261, "log": { "entries": 1253, "syncs": 340, "bytes": 2_500_000 } },
                { "name": "beta", "state": "stopped", "pid": null, "uptime_s": null },
            ],
            "services": [
                { "name": "frontend", "kind": "http", "state": "running", "reason": null, "version": { "digest": "00112233445566778899", "ordinal": 2 },
                  "hosts": ["alpha", "beta"], "calls": 1234, "errors": 5, "p50_us": 7, "p99_us": 7,
                  "recent": { "seconds": 60, "calls": 3, "errors": 0, "p50_us": 850, "p99_us": 12_345 },
                  "counters": { "instances": 1234, "commands": 0, "consensus_steps": 0, "consensus_messages": 0, "messages_delivered": 0, "instance_bytes": 1_179_648 } },
                { "name": "payment", "kind": "service", "state": "failed", "reason": "payment imports a:b/c, which no service exports", "version": null,
                  "hosts": [], "calls": 0, "errors": 0, "p50_us": null, "p99_us": null },
                { "name": "executor", "kind": "daemon", "state": "running", "reason": null, "version": { "digest": "ffee22334455", "ordinal": 1 },
                  "hosts": ["alpha", "beta"], "calls": 0, "errors": 0, "p50_us": null, "p99_us": null, "daemons": [
                    { "host": "alpha", "state": "running", "since_s": 61, "restarts": 0, "last_error": null },
                    { "host": "beta", "state": "waiting", "since_s": 2, "restarts": 7, "last_error": "executor: trapped: unreachable" },
                  ] },
            ],
            "groups": [
                { "service": "orders", "partition": 0, "leader": "alpha", "term": 3, "replicas": [
                    { "host": "alpha", "role": "leader", "applied": 1234, "state_hash": null, "data_bytes": 70_000, "session_bytes": 0, "timers": 0, "messages": 2 },
                    { "host": "beta", "role": "follower", "applied": 1230, "state_hash": null, "data_bytes": 60_000, "session_bytes": 0, "timers": 0, "messages": 2 },
                    { "host": "gamma", "role": "unreachable", "applied": null, "state_hash": null },
                ] },
                { "service": "database", "partition": 0, "leader": null, "term": 0, "replicas": [{ "host": "beta", "role": "unreachable", "applied": null, "state_hash": null }] },
                { "service": "queue", "partition": 0, "leader": "alpha", "term": 1, "replicas": [
                    { "host": "alpha", "role": "leader", "applied": 9, "state_hash": null },
                    { "host": "beta", "role": "learner", "applied": 0, "state_hash": null, "fetching": { "from": "alpha", "bytes": 43, "total_bytes": 100, "problem": null } },
                    { "host": "gamma", "role": "learner", "applied": 0, "state_hash": null, "fetching": { "from": "alpha", "bytes": 0, "total_bytes": null, "problem": "the disk is full" } },
                ] },
            ],
        });
        let status: Status = serde_json::from_value(answer).expect("a status");
        expect![[r#"
            bookshop

            payment: it does not run on alpha: it imports a:b/c
              → correct that

            HOST   STATE     PID         UP
            alpha  running  4711  2 h 1 min
            beta   stopped     -          -

            SERVICE   KIND     STATE    VERSION         HOSTS        CALLS  ERRORS  P50 (1 MIN)  P99 (1 MIN)   MEMORY
            frontend  http     running  2 001122334455  alpha, beta   1234       5       850 us     12.35 ms  1.1 MiB
            payment   service  failed   -               -                0       0            -            -        -
            executor  daemon   running  1 ffee22334455  alpha, beta      0       0            -            -        -

            DAEMON    HOST   STATE        SINCE  RESTARTS  LAST FAILURE
            executor  alpha  running  1 min 1 s         0  -
            executor  beta   waiting        2 s         7  executor: trapped: unreachable

            STATE OF  LEADER  TERM  POSITION  REPLICAS                                          STORED  RESULTS  TIMERS  MESSAGES
            orders    alpha      3      1234  alpha, beta -4, gamma unreachable               68.4 KiB      0 B       0         2
            database  none       0         0  beta unreachable                                       -        -       -         -
            queue     alpha      1         9  alpha, beta (fetching, 43 %), gamma (fetching)         -        -       -         -

            LOG OF  ENTRIES  SYNCS  PER SYNC  WRITTEN
            alpha      1253    340       3.6  2.4 MiB"#]]
        .assert_eq(&text(&status, Style::PLAIN));
    }
}
