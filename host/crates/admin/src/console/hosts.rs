//! The console's `cluster` section: hosts, links and their faults, and the problem list.

use super::host_report::HostReport;
use super::window::{CounterKey, Window, rounded};
use crate::Admin;
use crate::chaos::FaultyLink;
use crate::status::{self, Problem};
use bookshop_transport::peers::{Health, Peers};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The observed state of a host.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct ObservedHost {
    /// Host name.
    pub name: String,
    /// Process ID.
    pub pid: Option<u32>,
    /// `running`, `starting`, `stopping`, `stopped` (by an operator) or `down`.
    pub state: &'static str,
    /// Start of this state, in Unix milliseconds.
    pub since_ms: u64,
    /// The reason why the host is down.
    pub reason: Option<&'static str>,
    /// CPU usage over the last second.
    cpu_percent: f64,
    memory_bytes: u64,
}

/// Each host at the previous poll: its state, the start of that state, and a timestamped sample of
/// its CPU time.
pub(super) type PreviousPoll = BTreeMap<String, (&'static str, u64, Option<(u64, u64)>)>;

/// Returns the state of all hosts, in cluster file order.
pub(super) fn see(
    admin: &Admin,
    shares: &[&HostReport],
    before: &mut PreviousPoll,
    now_ms: u64,
) -> Vec<ObservedHost> {
    let see = |host: &bookshop_config::Host| {
        let name = host.name.as_str();
        let share = shares.iter().find(|share| share.part.host.name == name);
        let own = share.map(|share| share.part.host.clone());
        let status = status::host_status(admin, name, own);
        // Across machines, hosts can probe each other but may not reach each other's admin
        // addresses. On a busy machine, probes are answered first.
        let is_seen = ["unknown", "running"].contains(&&*status.state) && is_up(&admin.peers, name);
        let (state, reason) = state(&status.state, share.is_some() || is_seen);
        let was = before.get(name).copied();
        let since_ms = match (state, share, was) {
            ("running", Some(share), _) => share.began_ms,
            (_, _, Some((same, since_ms, _))) if same == state => since_ms,
            (_, _, _) => now_ms,
        };
        let usage = share.and_then(|share| share.usage);
        let taken = usage.map(|usage| (now_ms, usage.cpu_ms));
        let cpu_percent = match (was.and_then(|(_, _, taken)| taken), taken) {
            (Some((at, earlier)), Some((now, later))) if now > at => {
                100.0 * later.saturating_sub(earlier) as f64 / (now - at) as f64
            }
            (_, _) => 0.0,
        };
        before.insert(name.to_owned(), (state, since_ms, taken));
        ObservedHost {
            name: name.to_owned(),
            pid: status.pid,
            state,
            since_ms,
            reason,
            cpu_percent: rounded(cpu_percent),
            memory_bytes: usage.map_or(0, |usage| usage.memory_bytes),
        }
    };
    admin.config.hosts.iter().map(see).collect()
}

/// Returns whether a host responds to this host's probes.
pub(super) fn is_up(peers: &Peers, name: &str) -> bool {
    let mut others = peers.indexes().map(|index| peers.get(index));
    others.any(|peer| peer.name.as_str() == name && matches!(peer.view().health, Health::Up))
}

/// Combines the state reported by the parent process with the host's reachability. Returns the
/// state and, if the host is down, the reason.
fn state(said: &str, answers: bool) -> (&'static str, Option<&'static str>) {
    match (said, answers) {
        ("stopped", _) => ("stopped", None),
        ("stopping", _) => ("stopping", None),
        (_, true) => ("running", None),
        ("starting", false) => ("starting", None),
        ("restarting", false) => ("down", Some("exited and is restarting")),
        (_, false) => ("down", Some("is not responding")),
    }
}

/// Returns the `cluster` section.
pub(super) fn show(
    admin: &Admin,
    shares: &[&HostReport],
    seen: &[ObservedHost],
    window: &Window,
    problems: &[Problem],
    now_ms: u64,
) -> Value {
    let hosts = seen.iter().map(|seen| {
        let is_here = |counted: &CounterKey| matches!(counted, CounterKey::Service { host, .. } if *host == seen.name);
        json!({
            "name": seen.name, "pid": seen.pid, "state": seen.state, "since_ms": seen.since_ms, "reason": seen.reason,
            "cpu_percent": seen.cpu_percent, "memory_bytes": seen.memory_bytes, "calls_per_s": window.lately(is_here).calls_per_s,
        })
    });
    let databases = admin.config.services.iter().filter(|it| it.is_database());
    json!({
        "cluster": admin.config.cluster.name.as_str(),
        "databases": databases.map(|it| it.name.as_str()).collect::<Vec<_>>(),
        "here": admin.host.as_str(),
        "now_ms": now_ms,
        "hosts": hosts.collect::<Vec<_>>(),
        "links": links(shares, now_ms),
        "faults": admin.config.chaos.enabled,
        "problems": problems,
    })
}

fn links(shares: &[&HostReport], now_ms: u64) -> Vec<Value> {
    let link = |share: &HostReport, link: &status::LinkStatus| {
        let faults = share.faults.iter().flatten();
        let fault = faults.into_iter().find(|fault| fault.to == link.to);
        json!({
            "from": link.from, "to": link.to, "state": link.state, "round_trip_us": link.round_trip_us, "fault": fault.map(|it| self::fault(it, now_ms)),
        })
    };
    let of = |share: &&HostReport| {
        let links = share.part.links.iter();
        links.map(|it| link(share, it)).collect::<Vec<_>>()
    };
    shares.iter().flat_map(of).collect()
}

/// If a link has both a drop fault and a delay fault, the drop fault is shown.
fn fault(fault: &FaultyLink, now_ms: u64) -> Value {
    let (kind, amount, lasts_ms) = match (fault.drop_percent, fault.delay_ms) {
        (Some(share), _) if share == bookshop_transport::chaos::Percent::ALL => {
            ("cut", json!(100), fault.drop_for_ms)
        }
        (Some(share), _) => ("drop", json!(share), fault.drop_for_ms),
        (None, delay) => ("delay", json!(delay.unwrap_or(0)), fault.delay_for_ms),
    };
    // Round to whole seconds so that the value is stable between polls.
    let until_ms = lasts_ms.map(|lasts_ms| (now_ms + lasts_ms).div_ceil(1000) * 1000);
    json!({ "kind": kind, "amount": amount, "until_ms": until_ms })
}

#[cfg(test)]
mod tests {
    use super::state;

    #[test]
    fn a_host_is_down_only_if_nobody_meant_it() {
        let words = |said| [state(said, true).0, state(said, false).0];
        assert_eq!(words("running"), ["running", "down"]);
        assert_eq!(words("starting"), ["running", "starting"]);
        assert_eq!(words("restarting"), ["running", "down"]);
        assert_eq!(words("stopping"), ["stopping", "stopping"]);
        assert_eq!(words("stopped"), ["stopped", "stopped"]);
        assert_eq!(words("unknown"), ["running", "down"]);
    }
}
