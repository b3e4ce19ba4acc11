//! Follows a canary through its steps.

use super::How;
use crate::cli::cluster_state::WITHIN;
use crate::cli::failure::Failure;
use bookshop_admin::control::ControlStatus;
use bookshop_admin::status::CanaryStatus;
use bookshop_config::Config;
use bookshop_control::registry::Canary;
use bookshop_os::clock::sleep;
use bookshop_os::{Os, console};
use bookshop_runtime::short_digest;
use serde::Deserialize;
use std::time::Duration;

/// Polling interval.
const POLL: Duration = Duration::from_millis(500);

/// The relevant fields of `status`.
#[derive(Debug, Deserialize)]
struct Status {
    services: Vec<Service>,
}

#[derive(Debug, Deserialize)]
struct Service {
    name: String,
    canary: Option<CanaryStatus>,
}

/// Waits until the canary, whose first step is `revision`, has reached its last share on all hosts.
///
/// # Errors
/// The canary was withdrawn, or the hosts did not progress in time.
pub(super) async fn wait(
    config: &Config,
    service: &str,
    canary: &Canary,
    revision: u64,
    how: &How,
    os: &Os,
) -> Result<(), Failure> {
    let (clock, short) = (os.clock.as_ref(), short_digest(&canary.digest));
    let shares = u32::try_from(canary.then.len()).unwrap_or(u32::MAX);
    let takes = Duration::from_millis(canary.every_ms).saturating_mul(shares);
    let until = clock
        .monotonic()
        .saturating_add(takes)
        .saturating_add(how.waiting.patience());
    let last = canary.then.last().copied().unwrap_or(canary.percent);
    let mut told = None;
    loop {
        // Ignore errors, because a restarting host is briefly unresponsive.
        let state: Result<ControlStatus, Failure> = how.admin.get(os, "/v1/control", WITHIN).await;
        if let Ok(state) = state
            && let Some(current) = &state.current
            && current.revision >= revision
        {
            let component = current.components.iter().find(|it| it.service == service);
            let component = component.ok_or_else(|| {
                Failure::failed(format!("{service} was removed during the rollout"))
            })?;
            let share = match &component.canary {
                Some(now) if now.digest == canary.digest => now.percent,
                None if component.digest == canary.digest => 100,
                Some(_) | None => return Err(withdrawn(&state, service, revision)),
            };
            if share == last {
                let waited = how.waiting.wait(config, current.revision, &how.admin, os);
                waited.await?;
                return Ok(());
            }
            if let Some(split) = split(service, how, os).await
                && split.calls > 0
                && told != Some((split.percent, split.calls, split.stable_calls))
            {
                console::line(&format!(
                    "{service}: {short} with {} %: {} calls, {} failed; stable version: {} calls, {} failed",
                    split.percent,
                    split.calls,
                    split.errors,
                    split.stable_calls,
                    split.stable_errors
                ));
                told = Some((split.percent, split.calls, split.stable_calls));
            }
        }
        if clock.monotonic() >= until {
            return Err(Failure::failed(format!(
                "the canary {short} of {service} is not progressing; `bookshop-host revisions` shows each host's progress"
            )));
        }
        sleep(clock, POLL).await;
    }
}

/// Returns the error that explains why the canary is gone.
fn withdrawn(state: &ControlStatus, service: &str, revision: u64) -> Failure {
    let newer = state.history.iter().filter(|it| it.revision > revision);
    let mut withdrawals = newer.filter_map(|it| it.withdrawal.as_ref());
    let reason = withdrawals.find(|it| it.service == service).map_or_else(
        || format!("{service}: another revision was applied during the rollout"),
        ToString::to_string,
    );
    Failure::failed(reason)
}

async fn split(service: &str, how: &How, os: &Os) -> Option<CanaryStatus> {
    let status: Status = how.admin.get(os, "/v1/status", WITHIN).await.ok()?;
    let mut services = status.services.into_iter();
    services.find(|it| it.name == service)?.canary
}
