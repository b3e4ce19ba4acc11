//! Assembles the console's data while at least one console is open. Each host is polled once a
//! second, regardless of the number of consoles.

use super::host_report::{self, HostReport};
use super::window::{CounterKey, Window};
use super::{activity, changes, groups, hosts, queue, services};
use crate::Admin;
use crate::status::problems;
use bookshop_os::clock::{Elapsed, sleep, timeout_at};
use bookshop_os::task::{self, Task};
use bookshop_telemetry::CallStatsSnapshot;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Polling interval.
const EVERY: Duration = Duration::from_secs(1);
/// Minimum time between polls, even when a console connects or an operator makes a change.
const LEAST: Duration = Duration::from_millis(500);
/// How long a poll waits for the hosts. Later responses are used by the next poll.
const WITHIN: Duration = Duration::from_millis(800);
/// How long an unresponsive host keeps its last reported state. A busy machine is occasionally
/// late.
const SILENT_MAX: Duration = Duration::from_secs(3);
/// Like [`SILENT_MAX`], for a host that still responds to this host's probes.
const LATE_MAX: Duration = Duration::from_secs(30);
/// After a pause of this length, the collected data is stale and is discarded.
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// State carried between polls.
#[derive(Default)]
pub(super) struct Feed {
    /// Time of the last poll.
    at: Duration,
    /// Requests in flight. There is at most one per host, however slow the host is.
    asked: BTreeMap<String, Task<Option<HostReport>>>,
    /// Each host's latest report and its arrival time.
    pub heard: BTreeMap<String, (Duration, HostReport)>,
    /// Recent call statistics.
    pub window: Window,
    /// Previous host states and their start times.
    pub hosts: hosts::PreviousPoll,
    /// Per-second latency history of each service.
    pub latencies: services::Latencies,
    changes: changes::ChangesPoll,
    queue: queue::Depths,
}

/// Polls the hosts and publishes the result while any console is open.
pub(super) async fn run(admin: Arc<Admin>) {
    let (clock, console) = (admin.os.clock.as_ref(), &admin.console);
    let mut feed = Feed::default();
    loop {
        if console.shown.receiver_count() == 0 {
            console.wanted.notified().await;
            if clock.monotonic().saturating_sub(feed.at) > PAUSE_MAX {
                feed = Feed::default();
            }
        }
        let (parts, lines) = feed.look(&admin).await;
        let next = console.shown.borrow().next(parts, lines);
        console.shown.send_replace(Arc::new(next));
        sleep(clock, LEAST).await;
        tokio::select! {
            () = sleep(clock, EVERY.saturating_sub(LEAST)) => {}
            () = console.wanted.notified() => {}
        }
    }
}

impl Feed {
    async fn look(&mut self, admin: &Arc<Admin>) -> (Vec<(&'static str, Value)>, Vec<Value>) {
        let began = admin.os.clock.monotonic();
        let lines = self.ask(admin).await;
        let now = admin.os.clock.monotonic();
        self.at = now;
        // The parent process knows immediately when a host has exited.
        let ended: Vec<String> = admin
            .parent
            .hosts()
            .into_iter()
            .filter(|host| !matches!(host.state.as_str(), "running" | "starting"))
            .map(|host| host.name)
            .collect();
        self.heard.retain(|host, (at, _)| {
            let silent_max = match hosts::is_up(&admin.peers, host) {
                true => LATE_MAX,
                false => SILENT_MAX,
            };
            now.saturating_sub(*at) < silent_max && (*at >= began || !ended.contains(host))
        });
        self.count(now);
        // Runs first because it refreshes the dead letter count that the problem list uses.
        let queue = self.queue.look(admin).await;
        let now_ms = u64::try_from(admin.os.clock.wall().as_millis()).unwrap_or(u64::MAX);
        let shares: Vec<&HostReport> = self.heard.values().map(|(_, share)| share).collect();
        let seen = hosts::see(admin, &shares, &mut self.hosts, now_ms);
        let problems = problems::of(admin, shares.iter().map(|it| &it.part).collect()).await;
        let elections = groups::elections(&shares);
        let mut parts = vec![
            (
                "cluster",
                hosts::show(admin, &shares, &seen, &self.window, &problems, now_ms),
            ),
            (
                "services",
                services::show(admin, &shares, &self.window, &mut self.latencies),
            ),
            (
                "groups",
                groups::show(admin, &shares, &self.window, &elections),
            ),
        ];
        let changes = self.changes.look(admin, &shares).await;
        let happenings = activity::show(&seen, &elections, &changes);
        parts.extend([("changes", changes), ("happenings", happenings)]);
        parts.push(("queue", queue));
        (parts, lines)
    }

    /// Polls all hosts concurrently and returns their new log lines.
    async fn ask(&mut self, admin: &Arc<Admin>) -> Vec<Value> {
        let clock = admin.os.clock.as_ref();
        let until = clock.monotonic().saturating_add(WITHIN);
        let after = |name: &str| self.heard.get(name).map_or(0, |(_, share)| share.next);
        let others = admin.config.hosts.iter();
        for host in others.filter(|host| host.name != admin.host) {
            let (os, place, name) = (admin.os.clone(), admin.place(host), host.name.to_string());
            let after = after(&name);
            self.asked.entry(name).or_insert_with_key(|name| {
                let name = name.clone();
                task::spawn(async move { host_report::ask(&os, place, &name, after).await })
            });
        }
        let mut shares = vec![host_report::own(admin, after(admin.host.as_str())).await];
        for (name, mut asked) in std::mem::take(&mut self.asked) {
            match timeout_at(clock, until, &mut asked).await {
                // A task that panicked counts as no response.
                Ok(answer) => shares.extend(answer.ok().flatten()),
                Err(Elapsed) => drop(self.asked.insert(name, asked)),
            }
        }
        let now = admin.os.clock.monotonic();
        let mut lines = Vec::new();
        for mut share in shares {
            lines.append(&mut share.lines);
            self.heard
                .insert(share.part.host.name.clone(), (now, share));
        }
        lines.sort_by_key(|line| line.wall_ms);
        let shown = lines.into_iter().map(|line| {
            let service = line.service.as_deref().unwrap_or("host");
            json!({ "at_ms": line.wall_ms, "level": line.level, "host": line.host, "service": service, "text": line.message })
        });
        shown.collect()
    }

    fn count(&mut self, now: Duration) {
        let mut figures = BTreeMap::new();
        let mut recent = BTreeMap::new();
        let mut recent_s = 0;
        let mut writes: BTreeMap<&str, u64> = BTreeMap::new();
        for (host, (_, share)) in &self.heard {
            for service in &share.part.services {
                let counted = CounterKey::Service {
                    host: host.clone(),
                    service: service.name.clone(),
                };
                recent.insert(counted.clone(), service.figures.since(&service.recent));
                recent_s = recent_s.max(service.recent_s);
                figures.insert(counted, service.figures.clone());
            }
            for calls in &share.calls {
                let counted = CounterKey::Calls {
                    host: host.clone(),
                    from: calls.from.clone(),
                    to: calls.to.clone(),
                };
                figures.insert(counted, calls.figures.clone());
            }
            for (service, position) in &share.logged {
                let newest = writes.entry(service).or_default();
                *newest = (*newest).max(*position);
            }
        }
        for (service, calls) in writes {
            let service = service.to_owned();
            let entries = CallStatsSnapshot {
                calls,
                ..CallStatsSnapshot::default()
            };
            figures.insert(CounterKey::Writes { service }, entries);
        }
        // Seed the window so that a newly opened console shows the last minute immediately.
        if self.window.is_new() && recent_s > 0 {
            let earlier = now.saturating_sub(Duration::from_secs(recent_s));
            self.window.add(earlier, recent);
        }
        self.window.add(now, figures);
    }
}
