//! The cluster's latest status and its rates. Counters are cumulative, so a rate needs two samples.

use bookshop_admin::QueueSize;
use bookshop_admin::groups::GroupSummary;
use bookshop_admin::status::Problem;
use bookshop_telemetry::CountersSnapshot;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::time::Duration;

/// One sample of the whole cluster.
pub(super) struct ClusterSample {
    pub status: Status,
    pub queues: Vec<QueueSize>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Status {
    pub cluster: String,
    #[serde(default)]
    pub problems: Vec<Problem>,
    pub hosts: Vec<Host>,
    pub services: Vec<Service>,
    #[serde(default)]
    pub groups: Vec<GroupSummary>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Host {
    pub name: String,
    pub state: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct Service {
    pub name: String,
    pub state: Option<String>,
    pub calls: u64,
    pub errors: u64,
    #[serde(default)]
    pub recent: LatencySample,
    #[serde(default)]
    pub counters: CountersSnapshot,
}

/// Latencies over the last minute.
#[derive(Debug, Default, Deserialize)]
pub(super) struct LatencySample {
    pub p50_us: Option<u64>,
    pub p99_us: Option<u64>,
}

/// One service's row.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Row {
    pub name: String,
    pub state: String,
    /// Calls per second, including failed calls.
    pub rate: f64,
    /// Failed calls per second.
    pub errors: f64,
    pub p50_us: Option<u64>,
    pub p99_us: Option<u64>,
    /// CPU usage in cores.
    pub cores: f64,
    pub memory_bytes: u64,
}

/// The latest sample and the rates derived from it.
#[derive(Default)]
pub(super) struct ClusterStats {
    pub answer: Option<ClusterSample>,
    pub rows: Vec<Row>,
    /// The error from the last poll, if it failed.
    pub problem: Option<String>,
    /// Time and counters of the previous sample: calls, errors and CPU nanoseconds per service.
    before: Option<(Duration, BTreeMap<String, [u64; 3]>)>,
}

impl ClusterStats {
    /// Adds a sample taken at `now`.
    pub(super) fn add(&mut self, answer: ClusterSample, now: Duration) {
        let counted = |service: &Service| {
            let counts = [service.calls, service.errors, service.counters.cpu_ns];
            (service.name.clone(), counts)
        };
        let counts: BTreeMap<_, _> = answer.status.services.iter().map(counted).collect();
        let before = self.before.take();
        let rates = |name: &str| {
            let (at, before) = before.as_ref()?;
            let seconds = now.saturating_sub(*at).as_secs_f64();
            let (now, before) = (counts.get(name)?, before.get(name)?);
            // A total decreases when a host and its counts disappear.
            let rate = |index: usize| now[index].saturating_sub(before[index]) as f64 / seconds;
            (seconds > 0.0).then(|| [rate(0), rate(1), rate(2)])
        };
        let row = |service: &Service| {
            let [rate, errors, cpu_ns] = rates(&service.name).unwrap_or_default();
            Row {
                name: service.name.clone(),
                state: service.state.clone().unwrap_or_default(),
                rate,
                errors,
                p50_us: service.recent.p50_us,
                p99_us: service.recent.p99_us,
                cores: cpu_ns / 1e9,
                memory_bytes: service.counters.memory_bytes,
            }
        };
        self.rows = answer.status.services.iter().map(row).collect();
        self.before = Some((now, counts));
        self.answer = Some(answer);
        self.problem = None;
    }

    /// Records a failed poll, keeping the last data.
    pub(super) fn fail(&mut self, problem: String) {
        self.problem = Some(problem);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn rates_are_of_the_time_between_two_looks() {
        let answer = |calls: u64, errors: u64, cpu_ns: u64| {
            let counters = CountersSnapshot {
                cpu_ns,
                memory_bytes: 5,
                ..CountersSnapshot::default()
            };
            let status = json!({ "cluster": "shop", "hosts": [], "services": [
                { "name": "orders", "state": "running", "calls": calls, "errors": errors, "counters": counters }
            ] });
            ClusterSample {
                status: serde_json::from_value(status).expect("a status"),
                queues: Vec::new(),
            }
        };
        let mut figures = ClusterStats::default();
        let mut check = |at_s: u64, answer, expected: [f64; 3]| {
            figures.add(answer, Duration::from_secs(at_s));
            let row = &figures.rows[0];
            assert_eq!([row.rate, row.errors, row.cores], expected);
            assert_eq!(row.memory_bytes, 5);
        };
        check(1, answer(1_000, 10, 7), [0.0, 0.0, 0.0]);
        check(3, answer(1_100, 14, 3_000_000_007), [50.0, 2.0, 1.5]);
        // A host has restarted.
        check(4, answer(20, 0, 0), [0.0, 0.0, 0.0]);
    }
}
