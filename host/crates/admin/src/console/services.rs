//! The console's `services` section: per-service metrics and the call graph.

use super::host_report::HostReport;
use super::window::{CounterKey, Window};
use crate::Admin;
use crate::status::{CanaryStatus, ServiceStatus};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Length of the latency history, in seconds.
const HISTORY_MAX: usize = 60;

/// The p99 latency of each service, one sample per poll.
pub(super) type Latencies = BTreeMap<String, VecDeque<u64>>;

/// Returns the `services` section.
pub(super) fn show(
    admin: &Admin,
    shares: &[&HostReport],
    window: &Window,
    latencies: &mut Latencies,
) -> Value {
    let services = admin.config.services.iter().map(|config| {
        let name = config.name.as_str();
        let parts = shares.iter().flat_map(|share| &share.part.services);
        let parts: Vec<&ServiceStatus> = parts.filter(|part| part.name == name).collect();
        let lately = window.lately(|counted| matches!(counted, CounterKey::Service { service, .. } if service == name));
        let history = latencies.entry(name.to_owned()).or_default();
        if history.len() == HISTORY_MAX {
            history.pop_front();
        }
        history.push_back(lately.p99_us);
        let ordinal = shares.iter().flat_map(|share| &share.trials);
        let ordinal = ordinal.filter(|trial| trial.service == name).map(|trial| trial.ordinal).max();
        let canary = CanaryStatus::merged(parts.iter().filter_map(|part| part.canary.as_ref()));
        json!({
            "name": name,
            "hosts": config.hosts.iter().map(|host| host.as_str()).collect::<Vec<_>>(),
            "running": running(shares, name),
            "version": parts.iter().find_map(|part| part.version.as_ref()),
            "canary": canary.map(|canary| json!({ "ordinal": ordinal, "digest": canary.digest, "percent": canary.percent })),
            "calls_per_s": lately.calls_per_s, "errors_percent": lately.errors_percent, "p50_us": lately.p50_us, "p99_us": lately.p99_us,
            "p99_history_us": history,
        })
    });
    json!({ "services": services.collect::<Vec<_>>(), "calls": calls(shares, window) })
}

/// Returns the hosts on which the service is running. A stopped service is excluded even if its
/// host is up.
fn running<'a>(shares: &[&'a HostReport], name: &str) -> Vec<&'a str> {
    let runs = |share: &&&HostReport| {
        let mut services = share.part.services.iter();
        services.any(|part| part.name == name && part.state == "running")
    };
    let hosts = shares.iter().filter(runs);
    hosts.map(|share| share.part.host.name.as_str()).collect()
}

/// Returns every caller and callee pair seen since the hosts started, in a stable order.
fn calls(shares: &[&HostReport], window: &Window) -> Vec<Value> {
    let all = shares.iter().flat_map(|share| &share.calls);
    let pairs: BTreeSet<(&str, &str)> = all.map(|it| (it.from.as_str(), it.to.as_str())).collect();
    // Hosts constantly call the `control` service and each other. That is not application traffic.
    let pairs = pairs.into_iter().filter(|(from, _)| !from.contains(':'));
    let call = |(from, to): (&str, &str)| {
        let lately = window.lately(|counted| matches!(counted, CounterKey::Calls { from: caller, to: callee, .. } if caller == from && callee == to));
        json!({ "from": from, "to": to, "calls_per_s": lately.calls_per_s, "errors_percent": lately.errors_percent, "p99_us": lately.p99_us })
    };
    pairs.map(call).collect()
}
