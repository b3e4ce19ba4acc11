//! The console's `changes` section: cluster file revisions, rollout progress per host, and canaries
//! compared with their stable versions.

use super::host_report::HostReport;
use crate::status::CanaryStatus;
use crate::{Admin, control};
use bookshop_control::registry::{Canary, Component, Outcome};
use bookshop_telemetry::histogram::Snapshot;
use serde_json::{Value, json};
use std::time::Duration;

/// Polling interval. Each poll needs a response from the leader of the `control` service.
const EVERY: Duration = Duration::from_secs(2);
/// Maximum number of revisions shown.
const REVISIONS_MAX: usize = 30;

/// The most recent poll result.
#[derive(Default)]
pub(super) struct ChangesPoll {
    at: Option<Duration>,
    said: Option<Result<control::ControlStatus, String>>,
}

impl ChangesPoll {
    /// Returns the section, polling the cluster if a poll is due.
    pub(super) async fn look(&mut self, admin: &Admin, shares: &[&HostReport]) -> Value {
        let now = admin.os.clock.monotonic();
        let is_due = self.at.is_none_or(|at| now.saturating_sub(at) >= EVERY);
        if is_due && admin.config.cluster.control {
            self.at = Some(now);
            let said = control::show(admin).await;
            self.said = Some(said.map_err(|error| error.to_string()));
        }
        match &self.said {
            None => json!({ "revisions": [], "trials": [], "problem": null, "is_kept": false }),
            Some(Err(problem)) => {
                json!({ "revisions": [], "trials": [], "problem": problem, "is_kept": true })
            }
            Some(Ok(control)) => show(control, shares),
        }
    }
}

fn show(control: &control::ControlStatus, shares: &[&HostReport]) -> Value {
    let active = control.current.as_ref().map(|value| value.revision);
    let revisions = control.history.iter().take(REVISIONS_MAX).map(|entry| {
        json!({
            "revision": entry.revision, "at_ms": entry.applied_at_ms, "by": entry.applied_by, "summary": entry.changes(),
            "state": if active == Some(entry.revision) { "active" } else { "past" }, "has_config": entry.has_config,
        })
    });
    let standings = control.standings.iter().map(|standing| {
        let (outcome, reason) = match &standing.outcome {
            Outcome::Running => ("running", None),
            Outcome::Ready => ("ready", None),
            Outcome::Failed(reason) => ("failed", Some(reason)),
        };
        json!({ "host": standing.host, "revision": standing.revision, "outcome": outcome, "reason": reason })
    });
    let current = control.current.iter();
    let trials = current.flat_map(|value| {
        let since_ms = value.applied_at_ms;
        let components = value.components.iter();
        components.filter_map(move |component| {
            let canary = component.canary.as_ref()?;
            Some(trial(component, canary, since_ms, shares))
        })
    });
    json!({
        "revisions": revisions.collect::<Vec<_>>(),
        "standings": standings.collect::<Vec<_>>(),
        "trials": trials.collect::<Vec<_>>(),
        "problem": null,
        "is_kept": true,
    })
}

fn trial(component: &Component, canary: &Canary, since_ms: u64, shares: &[&HostReport]) -> Value {
    let service = &component.service;
    let parts = shares.iter().flat_map(|share| &share.part.services);
    let parts: Vec<_> = parts.filter(|part| part.name == *service).collect();
    let counted = CanaryStatus::merged(parts.iter().filter_map(|part| part.canary.as_ref()));
    let stable = parts.iter().filter_map(|part| part.version.as_ref());
    let stable = stable.map(|version| version.ordinal).max();
    let (mut next, mut now, mut ordinal) = (Snapshot::default(), Snapshot::default(), None);
    let trials = shares.iter().flat_map(|share| &share.trials);
    for trial in trials.filter(|trial| trial.service == *service) {
        next.merge(&trial.next);
        now.merge(&trial.now);
        ordinal = ordinal.max(Some(trial.ordinal));
    }
    let side = |ordinal: Option<u32>, digest: &str, latency: &Snapshot, counts: (u64, u64)| {
        let of = |percent| {
            let latency = latency.percentile(percent).unwrap_or_default();
            u64::try_from(latency.as_micros()).unwrap_or(u64::MAX)
        };
        json!({ "ordinal": ordinal, "digest": digest, "calls": counts.0, "failed": counts.1, "p50_us": of(50.0), "p99_us": of(99.0) })
    };
    let counts = |of: fn(&CanaryStatus) -> (u64, u64)| counted.as_ref().map(of).unwrap_or_default();
    let (its, others) = (
        counts(|it| (it.calls, it.errors)),
        counts(|it| (it.stable_calls, it.stable_errors)),
    );
    let has_next = !canary.then.is_empty();
    json!({
        "service": service, "since_ms": since_ms, "percent": canary.percent, "then": canary.then,
        "step_ends_ms": has_next.then(|| since_ms.saturating_add(canary.every_ms)),
        "now": side(stable, &component.digest, &now, others),
        "next": side(ordinal, &canary.digest, &next, its),
    })
}
