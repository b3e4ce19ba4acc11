//! Follows the rollout of the active revision, host by host.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use bookshop_admin::control::ControlStatus;
use bookshop_config::{Config, duration};
use bookshop_control::registry::{HostProgress, Outcome, Withdrawal};
use bookshop_os::clock::sleep;
use bookshop_os::{Os, console};
use clap::Args;
use std::collections::BTreeSet;
use std::time::Duration;

/// Polling interval.
const POLL: Duration = Duration::from_millis(250);
/// Request timeout. A restarting host is briefly unresponsive, so the next host is tried.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// Default time to wait for a rollout.
const PATIENCE: Duration = Duration::from_secs(120);

/// Whether and how long a command waits for the hosts.
#[derive(Debug, Args)]
pub(crate) struct Waiting {
    /// How long to wait for the rollout to all hosts
    #[arg(long, value_name = "TIME", default_value = "2min", value_parser = duration::parse)]
    wait: Duration,
    /// Do not wait for the rollout
    #[arg(long, conflicts_with = "wait")]
    no_wait: bool,
}

impl Default for Waiting {
    fn default() -> Self {
        Self {
            wait: PATIENCE,
            no_wait: false,
        }
    }
}

impl Waiting {
    /// Returns whether to wait.
    #[must_use]
    pub(crate) fn is_wanted(&self) -> bool {
        !self.no_wait
    }

    /// Returns the same patience for a step that must finish before the next one starts.
    #[must_use]
    pub(crate) fn always(&self) -> Self {
        Self {
            wait: self.wait,
            no_wait: false,
        }
    }

    /// Returns how long to wait for the hosts.
    #[must_use]
    pub(crate) fn patience(&self) -> Duration {
        self.wait
    }

    /// Waits until all hosts in `config` run `revision`. Returns immediately if waiting is
    /// disabled.
    ///
    /// # Errors
    /// A host cannot run the revision, or some hosts did not switch in time.
    pub(crate) async fn wait(
        &self,
        config: &Config,
        revision: u64,
        admin: &Admin,
        os: &Os,
    ) -> Result<(), Failure> {
        if self.no_wait {
            return Ok(());
        }
        wait(config, revision, self.wait, admin, os).await
    }
}

/// Rollout progress of a revision across the hosts.
#[derive(Debug, PartialEq, Eq)]
struct Progress {
    /// Hosts that run the revision or a newer one.
    running: BTreeSet<String>,
    /// Hosts that are ready and waiting for their turn.
    ready: BTreeSet<String>,
    /// Hosts that cannot run it, with the reason.
    failed: Vec<(String, String)>,
    /// Hosts that have not reported yet.
    missing: Vec<String>,
}

/// Waits until all hosts in `config` run `revision`, printing progress to standard error.
///
/// # Errors
/// A host cannot run the revision, or some hosts did not switch within `patience`.
async fn wait(
    config: &Config,
    revision: u64,
    patience: Duration,
    admin: &Admin,
    os: &Os,
) -> Result<(), Failure> {
    let until = os.clock.monotonic().saturating_add(patience);
    let (mut said, mut were_ready, mut is_begun) = (BTreeSet::new(), BTreeSet::new(), false);
    // Keep the last known progress while no host responds.
    let mut standings = Vec::new();
    loop {
        let state = state(config, admin, os).await;
        if let Some(withdrawal) = state.as_ref().and_then(|it| withdrawn(it, revision)) {
            return Err(Failure::failed(withdrawal.to_string()));
        }
        if let Some(state) = state {
            standings = state.standings;
        }
        let progress = progress(config, revision, &standings);
        if !std::mem::replace(&mut is_begun, true) && !progress.missing.is_empty() {
            let hosts = progress.missing.join(", ");
            console::line(&format!("fetching and compiling new components on {hosts}"));
        }
        for host in &progress.ready {
            if were_ready.insert(host.clone()) {
                console::line(&format!(
                    "{host} is ready for revision {revision} and waiting for its turn"
                ));
            }
        }
        for host in &progress.running {
            if said.insert(host.clone()) {
                console::line(&format!("{host} runs revision {revision}"));
            }
        }
        if let Some((host, reason)) = progress.failed.first() {
            let stays = match said.is_empty() {
                true => "the other hosts are unchanged".into(),
                false => format!(
                    "{} already switched to it; to roll back: bookshop-host apply --revision {}",
                    said.into_iter().collect::<Vec<_>>().join(", "),
                    revision.saturating_sub(1)
                ),
            };
            return Err(Failure::failed(format!(
                "{host} cannot run revision {revision} ({reason}); {stays}"
            )));
        }
        if progress.missing.is_empty() && progress.ready.is_empty() {
            return Ok(());
        }
        if os.clock.monotonic() >= until {
            return Err(Failure::failed(format!(
                "revision {revision} is active, but {} did not switch to it within {} s; `bookshop-host revisions` shows their progress",
                (progress.ready.into_iter().chain(progress.missing))
                    .collect::<Vec<_>>()
                    .join(", "),
                patience.as_secs()
            )));
        }
        sleep(os.clock.as_ref(), POLL).await;
    }
}

/// Returns the withdrawal, if a host rolled back part of `revision`.
fn withdrawn(state: &ControlStatus, revision: u64) -> Option<&Withdrawal> {
    let mut history = state.history.iter();
    let next = history.find(|it| it.revision == revision + 1)?;
    next.withdrawal.as_ref()
}

/// Returns the control state from the first host that responds, or `None` if no host does.
async fn state(config: &Config, admin: &Admin, os: &Os) -> Option<ControlStatus> {
    let own = config.hosts.iter().map(|host| Admin::of(config, host));
    for admin in std::iter::once(admin.clone()).chain(own) {
        let state: Result<ControlStatus, Failure> =
            admin.get(os, "/v1/control", ANSWER_WITHIN).await;
        if let Ok(state) = state {
            return Some(state);
        }
    }
    None
}

fn progress(config: &Config, revision: u64, standings: &[HostProgress]) -> Progress {
    let mut progress = Progress {
        running: BTreeSet::new(),
        ready: BTreeSet::new(),
        failed: Vec::new(),
        missing: Vec::new(),
    };
    for host in &config.hosts {
        let name = host.name.to_string();
        let standing = standings.iter().find(|standing| standing.host == name);
        match standing.filter(|standing| standing.revision >= revision) {
            Some(HostProgress {
                outcome: Outcome::Failed(reason),
                revision: failed,
                ..
            }) if *failed == revision => progress.failed.push((name, reason.clone())),
            Some(HostProgress {
                outcome: Outcome::Ready,
                revision: ready,
                ..
            }) if *ready == revision => {
                progress.ready.insert(name);
            }
            Some(_) => {
                progress.running.insert(name);
            }
            None => progress.missing.push(name),
        }
    }
    progress
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[test]
    fn hosts_run_it_are_ready_cannot_or_have_said_nothing() {
        let hosts = ["a", "b", "c", "d", "f"].map(|name| {
            let ports: [usize; 4] = std::array::from_fn(|port| port + 1 + 4 * usize::from(name.as_bytes()[0]));
            format!("[[host]]\nname = \"{name}\"\nhttp = \"127.0.0.1:{}\"\npeer = \"127.0.0.1:{}\"\napi = \"127.0.0.1:{}\"\nadmin = \"127.0.0.1:{}\"\n", ports[0], ports[1], ports[2], ports[3])
        });
        let text = format!("[cluster]\nname = \"shop\"\n{}", hosts.concat());
        let config = Config::parse(Path::new("shop.toml"), &text).expect("a valid cluster file");
        let standing = |host: &str, revision, outcome| HostProgress {
            host: host.into(),
            revision,
            outcome,
            at_ms: 0,
        };
        let standings = [
            standing("a", 3, Outcome::Running),
            standing("b", 2, Outcome::Running),
            standing("c", 3, Outcome::Failed("no such import".into())),
            standing("e", 3, Outcome::Running),
            standing("f", 3, Outcome::Ready),
        ];
        let expected = Progress {
            running: BTreeSet::from(["a".into()]),
            ready: BTreeSet::from(["f".into()]),
            failed: vec![("c".into(), "no such import".into())],
            missing: vec!["b".into(), "d".into()],
        };
        assert_eq!(progress(&config, 3, &standings), expected);
        let old = progress(&config, 2, &standings);
        assert_eq!(old.failed, []);
        assert_eq!(old.missing, ["d"]);
    }
}
