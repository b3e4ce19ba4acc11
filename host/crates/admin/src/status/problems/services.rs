//! Problems of services: they do not run, their calls fail, or they run out of storage.

use super::{ClusterSnapshot, Problem, critical, warning};
use crate::status::{CallCounts, ServiceStatus};

/// Reporting threshold, as a percentage of `limits.storage`. Services that evict old data fill most
/// of their limit on purpose and stay below this.
const STORAGE_PERCENT: u64 = 90;
/// Reporting threshold for failed calls, in percent.
const ERRORS_PERCENT: u64 = 5;
/// Fewer errors than this may be one client's mistake.
const ERRORS_MIN: u64 = 3;
/// Seconds for which an abandoned message is reported. The log and the counter retain the record.
const GIVEN_UP_S: u64 = 3_600;

pub(super) fn find(facts: &ClusterSnapshot<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (name, hosts) in &facts.placements {
        let parts = facts.parts.iter().filter_map(|part| {
            let service = part.services.iter().find(|it| it.name == *name)?;
            Some((part.host.name.as_str(), service))
        });
        let parts: Vec<(&str, &ServiceStatus)> = parts.collect();
        let runs = parts.iter().any(|(_, it)| it.state == "running")
            || hosts.iter().any(|host| facts.is_unreported(host));
        problems.extend(match runs {
            true => failing(name, &parts),
            false => Some(unavailable(name, &parts)),
        });
        for (host, service) in parts {
            problems.extend(on_host(service, host, runs));
        }
    }
    for (queue, dead) in facts.dead.iter().filter(|(_, dead)| *dead > 0) {
        let message = match dead {
            1 => "1 dead letter".to_owned(),
            _ => format!("{dead} dead letters"),
        };
        let remedy = "redrive or discard them in the console";
        problems.push(warning("dead-letters", queue, message, remedy));
    }
    problems
}

fn unavailable(name: &str, parts: &[(&str, &ServiceStatus)]) -> Problem {
    let (message, remedy) = match parts.iter().any(|(_, it)| it.state == "stopped") {
        true => (
            "it is stopped",
            format!("`bookshop-host start {name}` starts it"),
        ),
        false => (
            "it is not running on any host",
            format!("start its hosts, or see `bookshop-host logs {name}`"),
        ),
    };
    critical("service-unavailable", name, message, remedy)
}

fn failing(name: &str, parts: &[(&str, &ServiceStatus)]) -> Option<Problem> {
    let sum = |of: fn(&CallCounts) -> u64| parts.iter().map(|(_, it)| of(&it.latest)).sum::<u64>();
    let (calls, errors) = (sum(|it| it.calls), sum(|it| it.errors));
    let percent = errors.saturating_mul(100).checked_div(calls)?;
    let all_fail = errors == calls && sum(|it| it.faults) > 0;
    (all_fail || (errors >= ERRORS_MIN && percent >= ERRORS_PERCENT)).then(|| {
        let message = format!("{percent} % of its calls fail ({errors} of the last {calls})");
        let remedy = format!(
            "see `bookshop-host logs {name} --all-hosts` and `bookshop-host trace` for the cause"
        );
        critical("calls-fail", name, message, remedy)
    })
}

/// Returns a service's problems on one host. `runs` is whether it runs on any host.
fn on_host(service: &ServiceStatus, host: &str, runs: bool) -> Vec<Problem> {
    let name = &service.name;
    let mut problems = Vec::new();
    let mut add = |kind, message: String, remedy: String| {
        problems.push(warning(kind, name, message, remedy));
    };
    if let Some(reason) = &service.reason {
        add(
            "service-down",
            format!("it is not running on {host}: {reason}"),
            match service.kind.as_str() {
                "database" => "correct its migrations and run `bookshop-host apply`".to_owned(),
                _ => format!(
                    "fix the cause and run `bookshop-host swap {name}` or `apply`; loading is retried automatically"
                ),
            },
        );
    }
    if runs && service.state == "stopped" {
        add(
            "service-down",
            format!("it is stopped on {host}"),
            format!("`bookshop-host start {name}` starts it"),
        );
    }
    if let Some(daemon) = service.daemon.as_ref().filter(|it| it.state == "waiting") {
        let reason = daemon.last_error.as_deref().unwrap_or("unknown reason");
        let times = daemon.restarts + 1;
        add(
            "daemon-fails",
            format!("it failed on {host}, {times} times so far: {reason}"),
            format!("it restarts automatically; see `bookshop-host logs {name}` for details"),
        );
    }
    if let Some(storage) = service.storage {
        // Hosts of earlier versions report only the sum of all partitions.
        let whole = storage.bytes.saturating_mul(100) / storage.limit.max(1);
        let percent = storage.fullest_percent.max(whole);
        let subject = if percent > whole {
            "its fullest partition"
        } else {
            "it"
        };
        if percent >= STORAGE_PERCENT {
            add(
                "storage-low",
                format!("{subject} uses {percent} % of limits.storage on {host}"),
                "raise the limit with `bookshop-host apply`, or delete data; writes are refused at 100 %".into(),
            );
        }
    }
    if service.given_up > 0 && service.given_up_s < GIVEN_UP_S {
        add(
            "messages-given-up",
            format!(
                "{} of its messages have been abandoned since {host} started",
                service.given_up
            ),
            format!(
                "`bookshop-host logs {name}` on {host} lists the messages and reasons; their work must be redone"
            ),
        );
    }
    problems
}
