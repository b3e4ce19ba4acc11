//! The cluster's own state, as commands need it: with a revision that is active. Right after a start that takes an election and a write, for which they wait.

use crate::admin::registry::ControlPart;
use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::control::registry::Value;
use crate::os::clock::sleep;
use crate::os::{Os, console};
use std::time::Duration;

/// How long the host that is asked may take: it asks the leader, who may have to be elected, several things.
pub const WITHIN: Duration = Duration::from_secs(30);
/// How long to wait for the first revision: an election, and handing the components to a majority of the hosts.
const FIRST_WITHIN: Duration = Duration::from_secs(30);
/// How often the cluster is asked for it.
const POLL: Duration = Duration::from_millis(200);
/// Whoever waits for longer is told what for.
const SILENT: Duration = Duration::from_secs(1);

/// The cluster's state, once a revision is active; without one if the host says why there is none, or after 30 s.
///
/// # Errors
/// No host answers, or the cluster keeps no state of its own.
pub async fn state(admin: &Admin, os: &Os) -> Result<ControlPart, Failure> {
    let clock = os.clock.as_ref();
    let until = clock.monotonic().saturating_add(FIRST_WITHIN);
    let asked = async {
        loop {
            let state: ControlPart = admin.get(os, "/v1/control", WITHIN).await?;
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
        "waiting for the cluster's own state: its hosts elect a leader, or write the first revision",
    );
    asked.await
}

/// The cluster's state, and the revision that is active.
///
/// # Errors
/// As for [`state`]; or there is none.
pub async fn active(admin: &Admin, os: &Os) -> Result<(ControlPart, Value), Failure> {
    let mut state = state(admin, os).await?;
    match state.current.take() {
        Some(current) => Ok((state, current)),
        None => Err(Failure::failed(match obstacle(&state) {
            Some(obstacle) => format!("the cluster has no active revision yet: {obstacle}"),
            None => {
                "the cluster has no active revision yet; `bookshop-host logs host` says why".into()
            }
        })),
    }
}

/// Why the host cannot write the first revision.
fn obstacle(state: &ControlPart) -> Option<&str> {
    state.started_with.as_ref()?.obstacle.as_deref()
}

/// What to say of a service that the active cluster file does not have.
pub fn no_service<'a>(service: &str, known: impl Iterator<Item = &'a str>) -> Failure {
    let known: Vec<&str> = known.collect();
    Failure::usage(format!(
        "no service {service} in the active cluster file; it has {}",
        known.join(", ")
    ))
}
