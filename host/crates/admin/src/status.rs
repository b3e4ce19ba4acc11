//! `GET /v1/status`: the cluster's hosts and services, aggregated over all hosts that respond.

use crate::client::AdminEndpoint;
use crate::groups::{self, ReplicaStatus};
use crate::parent::HostStatus;
use crate::{Admin, chaos, client};
use bookshop_control::rollout_status::RolloutStatus;
use bookshop_groups::discovery::LocalReplica;
use bookshop_os::task::{self, Task};
use bookshop_os::{Os, process};
use bookshop_services::canary::Canary;
use bookshop_services::daemon::{DaemonState, Phase};
use bookshop_services::{Slot, State};
use bookshop_storage::volatile::Storage;
use bookshop_telemetry::{CallStatsSnapshot, CountersSnapshot, LogSnapshot};
use bookshop_transport::peers::Health;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::time::Duration;

mod merge;
pub(super) mod problems;
mod readiness;

pub use problems::{Problem, Severity};
pub use readiness::waits;

/// Timeout for a peer's status report.
const PEER_TIMEOUT: Duration = Duration::from_millis(500);

/// One host's status report. The host that handles the request aggregates these.
#[derive(Debug, Serialize, Deserialize)]
pub struct HostStatusReport {
    pub(super) host: HostStatus,
    pub(super) services: Vec<ServiceStatus>,
    pub(super) links: Vec<LinkStatus>,
    #[serde(default)]
    pub(super) groups: Vec<ReplicaStatus>,
    /// Reasons why the host does not yet serve everything placed on it, after startup or an
    /// election.
    #[serde(default)]
    pub waits: Vec<String>,
    /// Write-ahead log counters since startup.
    #[serde(default)]
    pub(super) log: LogSnapshot,
    /// All local replicas, including those of services missing from the host's cluster file. Older
    /// versions do not list them.
    #[serde(default)]
    pub(super) replicas: Option<Vec<LocalReplica>>,
    /// Local groups that have not been founded.
    #[serde(default)]
    unfounded: Vec<String>,
    /// Rollout progress of the active revision.
    #[serde(default)]
    rollout: RolloutStatus,
}

impl HostStatusReport {
    /// Returns the host's replicas.
    pub fn groups(&self) -> impl Iterator<Item = &ReplicaStatus> + Clone {
        self.groups.iter()
    }
}

/// One host's view of a peer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LinkStatus {
    pub(super) from: String,
    pub(super) to: String,
    /// `up`, `down` (receives no calls from this host) or `unknown` (not probed yet).
    pub(super) state: String,
    /// The reason why the peer is down.
    pub(super) reason: Option<String>,
    /// Seconds since the peer went down.
    pub(super) since_s: Option<u64>,
    /// Round-trip time of the last probe.
    pub(super) round_trip_us: Option<u64>,
    /// How far the peer's wall clock is ahead.
    pub(super) skew_ms: Option<i64>,
    /// Whether `chaos` injects a fault into this link.
    #[serde(default)]
    has_fault: bool,
}

/// Call counts of a canary and the stable version since the canary started.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CanaryStatus {
    /// SHA-256 of the canary's component.
    pub digest: String,
    /// The canary's share of the calls.
    pub percent: u32,
    /// Calls to the canary, including failed calls.
    pub calls: u64,
    /// Failed calls to the canary.
    pub errors: u64,
    /// Calls to the stable version, including failed calls.
    pub stable_calls: u64,
    /// Failed calls to the stable version.
    pub stable_errors: u64,
}

impl CanaryStatus {
    fn of(canary: &Canary) -> Self {
        let sides = &canary.sides;
        let (its, stable) = (sides.canary.snapshot(), sides.stable.snapshot());
        Self {
            digest: canary.version.digest.clone(),
            percent: canary.percent,
            calls: its.calls,
            errors: its.errors,
            stable_calls: stable.calls,
            stable_errors: stable.errors,
        }
    }

    /// Sums the reports of several hosts. If their shares differ during a step, the first host's
    /// share is used.
    pub(super) fn merged<'a>(mut parts: impl Iterator<Item = &'a Self>) -> Option<Self> {
        let first = parts.next()?.clone();
        let add = |mut sum: Self, part: &Self| {
            sum.calls += part.calls;
            sum.errors += part.errors;
            sum.stable_calls += part.stable_calls;
            sum.stable_errors += part.stable_errors;
            sum
        };
        Some(parts.fold(first, add))
    }
}

/// A service on one host.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ServiceStatus {
    pub(super) name: String,
    pub(super) kind: String,
    pub(super) state: String,
    pub(super) reason: Option<String>,
    pub(super) version: Option<VersionStatus>,
    /// The service's canary, if any.
    #[serde(default)]
    pub(super) canary: Option<CanaryStatus>,
    /// Daemon status, if the service is a daemon.
    pub(super) daemon: Option<DaemonStatus>,
    /// Calls in flight.
    pub(super) running: u32,
    /// Calls waiting for admission.
    pub(super) waiting: u32,
    /// Call statistics since the host started.
    pub(super) figures: CallStatsSnapshot,
    /// Call statistics for the last `recent_s` seconds.
    #[serde(default)]
    pub(super) recent: CallStatsSnapshot,
    #[serde(default)]
    pub(super) recent_s: u64,
    /// Call counts for the last 10 to 20 seconds.
    #[serde(default)]
    latest: CallCounts,
    /// Storage usage on this host.
    #[serde(default)]
    pub(super) storage: Option<StorageStatus>,
    /// Outbox messages abandoned since the host started.
    #[serde(default)]
    pub(super) given_up: u64,
    /// Seconds since the last message was abandoned.
    #[serde(default)]
    given_up_s: u64,
    /// Resource counters since the host started.
    #[serde(default)]
    pub(super) counters: CountersSnapshot,
}

/// Numbers of calls and failures.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct CallCounts {
    calls: u64,
    errors: u64,
    /// The errors that the service caused.
    faults: u64,
}

/// A service's storage usage on one host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageStatus {
    /// Bytes stored.
    pub(super) bytes: u64,
    /// The limit in bytes: `limits.storage`.
    pub(super) limit: u64,
    /// Percentage of the limit used by the fullest partition.
    #[serde(default)]
    fullest_percent: u64,
}

impl StorageStatus {
    fn of(slot: &Slot) -> Option<Self> {
        let volatile = slot.service.storage.as_ref().map(Storage::bytes);
        let kept = slot.groups.iter().map(|it| Some(it.status()?.data_bytes));
        let parts: Vec<u64> = match volatile {
            Some(bytes) => vec![bytes],
            None => kept.collect::<Option<_>>()?,
        };
        // The limit applies to each partition separately.
        let limit = slot.service.config.limits.storage_bytes;
        Some(Self {
            fullest_percent: parts.iter().max()?.saturating_mul(100) / limit.max(1),
            bytes: parts.iter().sum(),
            limit: limit.saturating_mul(parts.len() as u64),
        })
    }
}

/// A daemon's entry in the status.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DaemonStatus {
    /// `starting`, `running`, `waiting` (failed and will restart), `finished`, `stopping` or
    /// `stopped`.
    state: String,
    /// Seconds in this state.
    since_s: Option<u64>,
    /// Restarts after a failure since the service was started.
    restarts: u64,
    /// The most recent failure since the service was started.
    last_error: Option<String>,
}

/// A version's entry in the status.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionStatus {
    /// SHA-256 of the component.
    pub digest: String,
    /// The version's number on its host.
    pub ordinal: u32,
}

/// Returns this host's status report.
#[must_use]
pub fn own(admin: &Admin) -> HostStatusReport {
    let now = admin.os.clock.monotonic();
    let uptime = now.saturating_sub(admin.started);
    HostStatusReport {
        host: HostStatus {
            name: admin.host.to_string(),
            state: "running".into(),
            pid: Some(process::id()),
            uptime_s: Some(uptime.as_secs()),
        },
        services: admin
            .services
            .iter()
            .map(|slot| service(slot, now))
            .collect(),
        links: admin
            .peers
            .indexes()
            .map(|index| link(admin, index))
            .collect(),
        groups: admin
            .services
            .iter()
            .flat_map(|slot| groups::own(slot, &admin.host))
            .collect(),
        waits: readiness::starting(admin),
        replicas: Some(admin.replicas.replicas()),
        unfounded: readiness::unfounded(admin),
        rollout: admin.rollout.borrow().clone(),
        log: admin.log_counters.snapshot(),
    }
}

fn link(admin: &Admin, index: usize) -> LinkStatus {
    let (peer, now) = (admin.peers.get(index), admin.os.clock.monotonic());
    let view = peer.view();
    let faults = chaos::faults(admin).map(|it| it.links).unwrap_or_default();
    let (state, reason, since_s) = match &view.health {
        Health::Unknown => ("unknown", None, None),
        Health::Up => ("up", None, None),
        Health::Down { reason, since } => (
            "down",
            Some(reason.clone()),
            Some(now.saturating_sub(*since).as_secs()),
        ),
    };
    LinkStatus {
        from: admin.host.to_string(),
        to: peer.name.to_string(),
        state: state.into(),
        reason,
        since_s,
        round_trip_us: view
            .round_trip
            .map(|time| u64::try_from(time.as_micros()).unwrap_or(u64::MAX)),
        skew_ms: view.skew_ms,
        has_fault: faults.iter().any(|it| it.to == peer.name.as_str()),
    }
}

fn daemon(condition: DaemonState, now: Duration) -> DaemonStatus {
    let since = match condition.phase {
        Phase::Running { since }
        | Phase::Waiting { since }
        | Phase::Finished { since }
        | Phase::Stopping { since } => Some(since),
        Phase::Absent | Phase::Starting | Phase::Stopped => None,
    };
    DaemonStatus {
        state: condition.phase.name().into(),
        since_s: since.map(|since| now.saturating_sub(since).as_secs()),
        restarts: condition.restarts,
        last_error: condition.last_error,
    }
}

fn service(slot: &Slot, now: Duration) -> ServiceStatus {
    let state = slot.state();
    let condition = slot.daemon.condition();
    let (kind, version) = match &*state {
        State::Running(version) => (
            version.kind(),
            Some(VersionStatus {
                digest: version.digest.clone(),
                ordinal: version.ordinal,
            }),
        ),
        State::Elsewhere
        | State::Starting
        | State::Stopped
        | State::Failed { .. }
        | State::Stopping => (
            if condition.is_some() {
                "daemon"
            } else if slot.service.config.http.is_some() {
                "http"
            } else if slot.service.config.is_database() {
                "database"
            } else {
                "service"
            },
            None,
        ),
    };
    let reason = match &*state {
        State::Failed { reason } => Some(reason.clone()),
        State::Running(version) => version.migration_failure.load_full().as_deref().cloned(),
        State::Elsewhere | State::Starting | State::Stopped | State::Stopping => None,
    };
    let recent = slot.service.figures.recent(now);
    let latest = slot.service.figures.latest(now);
    ServiceStatus {
        name: slot.service.name.to_string(),
        kind: kind.into(),
        state: state.name().into(),
        reason,
        version,
        canary: slot
            .canary()
            .filter(|canary| !canary.is_former)
            .map(|canary| CanaryStatus::of(&canary)),
        daemon: condition.map(|condition| daemon(condition, now)),
        running: slot.admission.running(),
        waiting: slot.admission.waiting(),
        figures: slot.service.figures.snapshot(),
        recent: recent.figures,
        recent_s: recent.within.as_secs(),
        latest: CallCounts {
            calls: latest.calls,
            errors: latest.errors,
            faults: latest.faults,
        },
        storage: StorageStatus::of(slot),
        given_up_s: slot.service.figures.since_giving_up(now).as_secs(),
        given_up: slot.service.figures.given_up(),
        counters: slot.service.figures.counters.snapshot(),
    }
}

/// Queries all hosts concurrently and returns the reports of those that respond, in configuration
/// order.
pub async fn parts(admin: &Admin) -> Vec<HostStatusReport> {
    let others = admin
        .config
        .hosts
        .iter()
        .filter(|host| host.name != admin.host);
    let asked: Vec<Task<Option<HostStatusReport>>> = others
        .map(|host| {
            let (os, place, name) = (admin.os.clone(), admin.place(host), host.name.clone());
            task::spawn(async move { ask(&os, place, name.as_str()).await })
        })
        .collect();
    let mut parts = vec![own(admin)];
    for task in asked {
        // A task that panicked counts as no response.
        parts.extend(task.await.ok().flatten());
    }
    let place = |part: &HostStatusReport| {
        let hosts = &admin.config.hosts;
        hosts
            .iter()
            .position(|host| host.name.as_str() == part.host.name)
    };
    parts.sort_by_key(place);
    parts
}

async fn ask(os: &Os, place: AdminEndpoint, name: &str) -> Option<HostStatusReport> {
    let path = "/v1/status?scope=host";
    let answered = client::request(os, place, path, None, PEER_TIMEOUT).await;
    let (status, value) = answered.ok()?;
    let part: HostStatusReport = serde_json::from_value(value).ok()?;
    (status.is_success() && part.host.name == name).then_some(part)
}

/// Returns the status of the whole cluster, as seen by this host.
pub async fn cluster(admin: &Admin) -> serde_json::Value {
    let parts = parts(admin).await;
    let problems = problems::of(admin, parts.iter().collect()).await;
    let groups = groups::all(
        &admin.config.services,
        parts.iter().flat_map(HostStatusReport::groups),
    );
    let all = admin.config.hosts.iter();
    let hosts: Vec<HostStatus> = all
        .clone()
        .map(|host| {
            let name = host.name.as_str();
            let part = parts.iter().find(|part| part.host.name == name);
            host_status(admin, name, part.map(|part| part.host.clone()))
        })
        .collect();
    let shown = all.zip(&hosts).map(|(host, status)| {
        let mut shown = json!(status);
        for (use_of, address) in [
            ("http", host.http),
            ("api", host.api),
            ("admin", host.admin),
        ] {
            shown[use_of] = json!(address);
        }
        let part = parts.iter().find(|part| part.host.name == status.name);
        shown["log"] = json!(part.map(|part| part.log));
        shown
    });
    json!({
        "cluster": admin.config.cluster.name.as_str(),
        "control": admin.config.cluster.control,
        "problems": problems,
        "hosts": shown.collect::<Vec<_>>(),
        "services": merge::services(&parts),
        "links": parts.iter().flat_map(|part| &part.links).collect::<Vec<_>>(),
        "groups": groups,
    })
}

/// Returns a host's status according to the parent process, or else the host's own report, or else
/// `unknown`.
pub(super) fn host_status(admin: &Admin, name: &str, own: Option<HostStatus>) -> HostStatus {
    let said = admin
        .parent
        .hosts()
        .into_iter()
        .find(|host| host.name == name);
    match (said, own) {
        // The host knows its exact uptime, and the parent knows whether it should be running.
        (Some(said), Some(own)) => HostStatus {
            uptime_s: own.uptime_s,
            ..said
        },
        (Some(status), None) | (None, Some(status)) => status,
        (None, None) => HostStatus {
            name: name.into(),
            state: "unknown".into(),
            pid: None,
            uptime_s: None,
        },
    }
}
