//! `GET /v1/console?scope=host`: one host's complete console report in a single response.

use super::role_history::RoleChange;
use crate::chaos::{self, FaultyLink};
use crate::client::AdminEndpoint;
use crate::status::{self, HostStatusReport};
use crate::{Admin, AdminError, client, logs};
use bookshop_os::clock::timeout;
use bookshop_os::usage::{self, Usage};
use bookshop_services::canary::Canary;
use bookshop_telemetry::CallStatsSnapshot;
use bookshop_telemetry::histogram::Snapshot;
use bookshop_telemetry::log_ring::LogRecord;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// Request timeout. The request runs in the background and does not block the feed.
const WITHIN: Duration = Duration::from_secs(10);
/// Timeout for reading a group's log position. A group executes one command at a time, so it may be
/// busy.
const POSITION_WITHIN: Duration = Duration::from_millis(100);
/// Maximum number of log lines per report. The newest are kept.
const LINES_MAX: u64 = 200;

/// One host's console report.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct HostReport {
    /// The data that `status` shows.
    pub part: HostStatusReport,
    /// The host's start time, in Unix milliseconds.
    pub began_ms: u64,
    /// The host's resource usage.
    pub usage: Option<Usage>,
    /// Last log index of each replica on the host.
    pub logged: BTreeMap<String, u64>,
    /// Role changes of the host's replicas.
    pub steps: Vec<RoleChange>,
    /// Calls that originated on the host.
    pub calls: Vec<Calls>,
    /// Canary versions.
    pub trials: Vec<CanaryLatencies>,
    /// Faults on the host's outgoing links. `None` if chaos is not enabled.
    pub faults: Option<Vec<FaultyLink>>,
    /// The host's newest log lines.
    pub lines: Vec<LogRecord>,
    /// The `after` value for the next request.
    pub next: u64,
}

/// Statistics for one caller and callee pair since the host started.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Calls {
    /// A service, or an entry point: `http`, `api`.
    pub from: String,
    /// The called service.
    pub to: String,
    /// Call statistics.
    pub figures: CallStatsSnapshot,
}

/// Latencies of a canary and of the stable version.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CanaryLatencies {
    /// The service.
    pub service: String,
    /// The canary's version number.
    pub ordinal: u32,
    /// Latencies of the canary.
    pub next: Snapshot,
    /// Latencies of the stable version.
    pub now: Snapshot,
}

/// Handles a peer's request for this host's report.
///
/// # Errors
/// [`AdminError::Invalid`]: `after` is not a number.
pub(crate) async fn answer(
    admin: &Admin,
    query: &BTreeMap<String, String>,
) -> Result<Value, AdminError> {
    let after = logs::number(query, "after")?.unwrap_or(0);
    Ok(json!(own(admin, after).await))
}

/// Returns this host's report, with the log lines after sequence number `after`.
pub(crate) async fn own(admin: &Admin, after: u64) -> HostReport {
    let (lines, next) = lines(admin, after);
    let now = admin.os.clock.monotonic();
    let uptime = now.saturating_sub(admin.started);
    let began = admin.os.clock.wall().saturating_sub(uptime);
    HostReport {
        part: status::own(admin),
        began_ms: u64::try_from(began.as_millis()).unwrap_or(u64::MAX),
        usage: usage::own().ok(),
        logged: logged(admin).await,
        steps: admin.console.record.steps(),
        calls: calls(admin),
        trials: trials(admin),
        faults: chaos::faults(admin).ok().map(|faults| faults.links),
        lines,
        next,
    }
}

fn lines(admin: &Admin, after: u64) -> (Vec<LogRecord>, u64) {
    let ring = admin.log.lock();
    let last = ring.last_sequence();
    // Sequence numbers start from 1 again after a host restarts.
    let after = if after > last { 0 } else { after };
    let from = after.max(last.saturating_sub(LINES_MAX));
    (ring.after(from, usize::MAX, |_| true), last)
}

async fn logged(admin: &Admin) -> BTreeMap<String, u64> {
    let mut logged = BTreeMap::new();
    for slot in admin.services.iter() {
        for (name, group) in slot.service.config.groups().zip(&slot.groups) {
            let positions = timeout(admin.os.clock.as_ref(), POSITION_WITHIN, group.positions());
            if let Ok(Some(positions)) = positions.await {
                logged.insert(name.to_string(), positions.log_last);
            }
        }
    }
    logged
}

/// Returns statistics for calls that originated on this host, by caller and callee.
pub(crate) fn calls(admin: &Admin) -> Vec<Calls> {
    let of = |slot: &bookshop_services::Slot| {
        let to = slot.service.name.to_string();
        let calls = slot.service.callers.snapshot().into_iter();
        calls.map(move |(from, figures)| Calls {
            from: from.to_string(),
            to: to.clone(),
            figures,
        })
    };
    admin.services.iter().flat_map(of).collect()
}

fn trials(admin: &Admin) -> Vec<CanaryLatencies> {
    let trial = |slot: &bookshop_services::Slot| {
        let canary = slot.canary().filter(|canary| !canary.is_former)?;
        let Canary { version, sides, .. } = &*canary;
        Some(CanaryLatencies {
            service: slot.service.name.to_string(),
            ordinal: version.ordinal,
            next: sides.canary.snapshot().latency,
            now: sides.stable.snapshot().latency,
        })
    };
    admin.services.iter().filter_map(trial).collect()
}

/// Fetches a peer's report. Returns `None` if no valid report arrives in time.
pub(crate) async fn ask(
    os: &bookshop_os::Os,
    place: AdminEndpoint,
    name: &str,
    after: u64,
) -> Option<HostReport> {
    let path = format!("/v1/console?scope=host&after={after}");
    let answered = client::request(os, place, &path, None, WITHIN).await;
    let (status, value) = answered.ok()?;
    let share: HostReport = serde_json::from_value(value).ok()?;
    (status.is_success() && share.part.host.name == name).then_some(share)
}
