//! Fetches the cluster's control state for commands that need an active revision. Right after
//! startup, they wait for an election and the first write.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use bookshop_admin::control::ControlStatus;
use bookshop_control::registry::Value;
use bookshop_os::clock::sleep;
use bookshop_os::{Os, console};
use std::time::Duration;

/// Request timeout. The host sends several requests to the leader, which may need electing first.
pub(super) const WITHIN: Duration = Duration::from_secs(30);
/// Time to wait for the first revision, which needs an election and the replication of the
/// components to a majority.
const FIRST_WITHIN: Duration = Duration::from_secs(30);
/// Polling interval.
const POLL: Duration = Duration::from_millis(200);
/// Delay before a waiting message is printed.
const SILENT: Duration = Duration::from_secs(1);

/// Returns the control state once a revision is active. Returns it without one if the host reports
/// an obstacle, or after 30 s.
///
/// # Errors
/// The host does not respond, or the cluster has no control state.
pub(super) async fn state(admin: &Admin, os: &Os) -> Result<ControlStatus, Failure> {
    let clock = os.clock.as_ref();
    let until = clock.monotonic().saturating_add(FIRST_WITHIN);
    let asked = async {
        loop {
            let state: ControlStatus = admin.get(os, "/v1/control", WITHIN).await?;
            if state.current.is_some() || obstacle(&state).is_some() || clock.monotonic() >= until {
                return Ok::<_, Failure>(state);
            }
            sleep(clock, POLL).await;
        }
    };
    tokio::pin!(asked);
    tokio::select! {
        biased;
        state = &mut asked => return state,
        () = sleep(clock, SILENT) => {}
    }
    console::line(
        "waiting for the cluster's control state: the hosts are electing a leader or writing the first revision",
    );
    asked.await
}

/// Returns the control state and the active revision.
///
/// # Errors
/// See [`state`]. Also fails if no revision is active.
pub(super) async fn active(admin: &Admin, os: &Os) -> Result<(ControlStatus, Value), Failure> {
    let mut state = state(admin, os).await?;
    match state.current.take() {
        Some(current) => Ok((state, current)),
        None => Err(Failure::failed(match obstacle(&state) {
            Some(obstacle) => format!("the cluster has no active revision yet: {obstacle}"),
            None => {
                "the cluster has no active revision yet; see `bookshop-host logs host` for the cause".into()
            }
        })),
    }
}

/// Returns the reason why the host cannot write the first revision.
fn obstacle(state: &ControlStatus) -> Option<&str> {
    state.started_with.as_ref()?.obstacle.as_deref()
}

/// Returns the error for a service that is not in the active cluster file.
pub(crate) fn no_service<'a>(service: &str, known: impl Iterator<Item = &'a str>) -> Failure {
    let known: Vec<&str> = known.collect();
    Failure::usage(format!(
        "no service {service} in the active cluster file; it has {}",
        known.join(", ")
    ))
}
