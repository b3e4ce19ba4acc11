//! Cluster-wide settings: `[cluster]`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::error::LocatedValue;
use super::name::{ClusterName, HostName};
use super::path;
use super::section::Section;

/// Cluster-wide settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cluster {
    /// Name, shown in status and telemetry.
    pub name: ClusterName,
    /// The data directory, with one subdirectory per host. Defaults to `bookshop-data` next to the
    /// cluster file.
    pub data: PathBuf,
    /// If `data` begins with `~/`: the literal `~/…` directory next to the cluster file, which
    /// older versions used.
    pub data_called_home: Option<PathBuf>,
    /// Directory of the cluster's certificates. See [`Cluster::certificates_folder`] for the
    /// default.
    pub certificates: Option<PathBuf>,
    /// Maximum depth of a call chain: 1 to 255, default 16.
    pub hops_max: u8,
    /// How long a stopping host waits for calls in flight: 1 ms to 1 h, default 10 s.
    pub drain_timeout: Duration,
    /// How long an idle HTTP client connection stays open: 1 s to 24 h, default 620 s.
    pub idle_timeout: Duration,
    /// Interval between probes of a peer: 10 ms to 1 min, default 250 ms.
    pub probe_interval: Duration,
    /// How long a peer may take to respond to a probe before it is excluded: 10 ms to 1 min,
    /// default 1 s.
    pub probe_timeout: Duration,
    /// Interval between a leader's heartbeats: 1 ms to 10 s, default 20 ms.
    pub heartbeat_interval: Duration,
    /// How long replicas go without a message from the leader before they start an election: 10 ms
    /// to 1 min, default 200 ms, and at least [`HEARTBEATS_MIN`] heartbeats.
    pub election_timeout: Duration,
    /// Threads that serve requests, at most 1024. The default, 0, means one per processor core.
    pub workers: u32,
    /// Threads that run the commands of replicated services, at most 64. The default, 0, derives
    /// the number from the core count.
    pub state_threads: u32,
    /// Maximum time until committed entries are checkpointed to the state store: 1 s to 1 h,
    /// default 1 min.
    pub checkpoint_interval: Duration,
    /// Log growth that triggers an earlier checkpoint: 1 MiB to 16 GiB, default 64 MiB.
    pub checkpoint_log_bytes: u64,
    /// Clients whose certificates allow changes through remotely reachable admin addresses. Empty
    /// by default.
    pub operators: Vec<HostName>,
    /// Clients whose certificates allow read-only access to those addresses. Empty by default.
    pub readers: Vec<HostName>,
    /// Whether the cluster stores its own state in the [`CONTROL`](super::builtin::CONTROL)
    /// service. Off by default.
    pub control: bool,
}

/// Minimum heartbeats per election timeout, so that one late heartbeat does not depose a leader.
pub(crate) const HEARTBEATS_MIN: u32 = 5;

/// The default of `checkpoint-log` in a file with databases. Bulk SQL fills the log quickly, and
/// pages stay in memory until a checkpoint has written them.
const DATABASE_CHECKPOINT_LOG_BYTES: u64 = 24 << 20;

impl Cluster {
    /// Reads the section. Reports the problem and returns `None` if the name is missing or invalid.
    pub(super) fn read(section: Section<'_>, folder: &Path, has_databases: bool) -> Option<Self> {
        let name: Option<LocatedValue<ClusterName>> = section.text("name", str::parse);
        let data = section.text_or_default("data", path::file);
        let certificates = section.text("certificates", path::file);
        let hops_max = section.count("hops-max");
        let drain_timeout = section.duration("drain-timeout");
        let idle_timeout = section.duration("idle-timeout");
        let probe_interval = section.duration("probe-interval");
        let probe_timeout = section.duration("probe-timeout");
        let heartbeat_interval = section.duration("heartbeat-interval");
        let election_timeout = section.duration("election-timeout");
        check_election(&section, heartbeat_interval, election_timeout);
        let workers = section.count("workers");
        let state_threads = section.count("state-threads");
        let checkpoint_interval = section.duration("checkpoint-interval");
        let mut checkpoint_log_bytes = section.size("checkpoint-log");
        if has_databases && !section.has("checkpoint-log") {
            checkpoint_log_bytes = DATABASE_CHECKPOINT_LOG_BYTES;
        }
        let clients = |key| {
            let names = section.list(key, str::parse).unwrap_or_default();
            names
                .into_iter()
                .map(|name: LocatedValue<HostName>| name.value)
                .collect()
        };
        let (operators, readers) = (clients("operators"), clients("readers"));
        let control = section.boolean("control");
        section.finish();
        Some(Self {
            name: name?.value,
            data: path::at(folder, &data.value),
            data_called_home: path::is_at_home(&data.value).then(|| folder.join(&data.value)),
            certificates: certificates.map(|path| path::at(folder, &path.value)),
            hops_max,
            drain_timeout,
            idle_timeout,
            probe_interval,
            probe_timeout,
            heartbeat_interval,
            election_timeout,
            workers,
            state_threads,
            checkpoint_interval,
            checkpoint_log_bytes,
            operators,
            readers,
            control,
        })
    }

    /// Returns the configured certificate directory, or `certs` below [`data`](Cluster::data).
    #[must_use]
    pub fn certificates_folder(&self) -> PathBuf {
        self.certificates
            .clone()
            .unwrap_or_else(|| self.data.join("certs"))
    }
}

fn check_election(section: &Section<'_>, heartbeat: Duration, election: Duration) {
    let least = heartbeat.saturating_mul(HEARTBEATS_MIN);
    let place = section
        .place_if_present("election-timeout")
        .or_else(|| section.place_if_present("heartbeat-interval"));
    if election < least
        && let Some(place) = place
    {
        let message = format!(
            "election-timeout ({election:?}) is less than {HEARTBEATS_MIN} times heartbeat-interval ({heartbeat:?}), so one late heartbeat would trigger an election; write election-timeout = \"{}ms\" or more, or a shorter heartbeat-interval",
            least.as_millis().max(10)
        );
        section.problem(&place, message);
    }
}
