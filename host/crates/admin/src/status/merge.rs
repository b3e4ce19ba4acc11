//! Merges the per-host reports of each service.

use super::{CanaryStatus, DaemonStatus, HostStatusReport, ServiceStatus};
use bookshop_telemetry::{CallStatsSnapshot, CountersSnapshot};
use serde_json::json;
use std::collections::BTreeMap;

/// Returns one entry per service, in cluster file order.
pub(super) fn services(parts: &[HostStatusReport]) -> Vec<serde_json::Value> {
    // Every host lists all services in configuration order.
    let mut order = Vec::new();
    let mut by_name: BTreeMap<&str, Vec<(&str, &ServiceStatus)>> = BTreeMap::new();
    for part in parts {
        for service in &part.services {
            let entry = by_name.entry(&service.name).or_default();
            if entry.is_empty() {
                order.push(service.name.as_str());
            }
            entry.push((&part.host.name, service));
        }
    }
    order
        .into_iter()
        .map(|name| merged(name, &by_name[name]))
        .collect()
}

fn merged(name: &str, parts: &[(&str, &ServiceStatus)]) -> serde_json::Value {
    let (mut figures, mut recent) = (CallStatsSnapshot::default(), CallStatsSnapshot::default());
    let mut counters = CountersSnapshot::default();
    for (_, part) in parts {
        counters.merge(&part.counters);
        figures.merge(&part.figures);
        recent.merge(&part.recent);
    }
    // Report the best state on any host, because users care whether calls succeed.
    let rank = |state: &str| {
        [
            "running",
            "starting",
            "failed",
            "stopped",
            "stopping",
            "elsewhere",
        ]
        .iter()
        .position(|known| *known == state)
    };
    let best = parts
        .iter()
        .min_by_key(|(_, part)| rank(&part.state).unwrap_or(usize::MAX))
        .map(|(_, part)| *part);
    let running: Vec<&str> = parts
        .iter()
        .filter(|(_, part)| part.state == "running")
        .map(|(host, _)| *host)
        .collect();
    let daemons: Vec<serde_json::Value> = parts
        .iter()
        .filter_map(|(host, part)| {
            let DaemonStatus {
                state,
                since_s,
                restarts,
                last_error,
            } = part.daemon.as_ref()?;
            Some(json!({ "host": host, "state": state, "since_s": since_s, "restarts": restarts, "last_error": last_error }))
        })
        .collect();
    let microseconds = |figures: &CallStatsSnapshot, percent| {
        let latency = figures.latency.percentile(percent)?;
        Some(u64::try_from(latency.as_micros()).unwrap_or(u64::MAX))
    };
    json!({
        "name": name,
        "kind": best.map(|part| &part.kind),
        "state": best.map(|part| &part.state),
        "reason": parts.iter().find_map(|(_, part)| part.reason.as_ref()),
        "version": best.and_then(|part| part.version.as_ref()),
        "canary": CanaryStatus::merged(parts.iter().filter_map(|(_, part)| part.canary.as_ref())),
        "hosts": running,
        "daemons": daemons,
        "calls": figures.calls,
        "errors": figures.errors,
        "p50_us": microseconds(&figures, 50.0),
        "p99_us": microseconds(&figures, 99.0),
        "recent": {
            "seconds": parts.iter().map(|(_, part)| part.recent_s).max(),
            "calls": recent.calls,
            "errors": recent.errors,
            "p50_us": microseconds(&recent, 50.0),
            "p99_us": microseconds(&recent, 99.0),
        },
        "storage": parts
            .iter()
            .filter_map(|(_, part)| part.storage)
            .max_by_key(|storage| storage.bytes),
        "counters": counters,
        "given_up": parts.iter().map(|(_, part)| part.given_up).sum::<u64>(),
    })
}
