//! The desired and actual state of a service's daemon.

use crate::version::Version;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// A daemon's lifecycle phase. Times are on the host's monotonic clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Phase {
    /// The service has no daemon.
    #[default]
    Absent,
    /// The daemon is about to run.
    Starting,
    /// The daemon is running.
    Running {
        /// When the phase began.
        since: Duration,
    },
    /// The daemon failed and is waiting to be restarted.
    Waiting {
        /// When the phase began.
        since: Duration,
    },
    /// The daemon returned without an error. It runs again when the service is started.
    Finished {
        /// When the phase began.
        since: Duration,
    },
    /// The daemon was signalled to stop and is still running.
    Stopping {
        /// When the phase began.
        since: Duration,
    },
    /// The daemon stopped as requested.
    Stopped,
}

impl Phase {
    /// Returns the name shown by `status`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Absent => "absent",
            Self::Starting => "starting",
            Self::Running { .. } => "running",
            Self::Waiting { .. } => "waiting",
            Self::Finished { .. } => "finished",
            Self::Stopping { .. } => "stopping",
            Self::Stopped => "stopped",
        }
    }

    /// Whether the daemon is running or may run again.
    fn is_at_work(self) -> bool {
        match self {
            Self::Absent | Self::Stopped => false,
            Self::Starting
            | Self::Running { .. }
            | Self::Waiting { .. }
            | Self::Finished { .. }
            | Self::Stopping { .. } => true,
        }
    }
}

/// A daemon's status.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DaemonState {
    /// The current phase.
    pub phase: Phase,
    /// Restarts since the service was started.
    pub restarts: u64,
    /// The error from the last failed run.
    pub last_error: Option<String>,
}

/// The version to run until its service is stopped.
#[derive(Clone)]
pub(super) struct Run {
    pub(super) version: Arc<Version>,
    /// Signals the daemon to stop.
    pub(super) stop: watch::Sender<bool>,
}

/// The daemon of one service on one host, shared between the supervisor and the daemon's keeper.
#[derive(Default)]
pub struct Daemon {
    wanted: watch::Sender<Option<Run>>,
    condition: watch::Sender<DaemonState>,
}

impl Daemon {
    /// Requests that `version` runs.
    pub fn run(&self, version: Arc<Version>) {
        self.condition.send_replace(DaemonState {
            phase: Phase::Starting,
            ..DaemonState::default()
        });
        let stop = watch::Sender::new(false);
        self.want(Some(Run { version, stop }));
    }

    /// Reruns `version` if it is this service's daemon and has finished.
    pub(crate) fn run_again(&self, version: &Arc<Version>) {
        let is_finished = matches!(self.condition.borrow().phase, Phase::Finished { .. });
        if is_finished && version.run.is_some() {
            self.run(Arc::clone(version));
        }
    }

    /// Signals the daemon to stop. The signal is visible to the daemon when this returns.
    pub fn stop(&self) {
        self.want(None);
    }

    fn want(&self, run: Option<Run>) {
        if let Some(before) = self.wanted.send_replace(run) {
            before.stop.send_replace(true);
        }
    }

    /// Waits for the daemon to end after [`stop`](Self::stop).
    pub async fn ended(&self) {
        let mut condition = self.condition.subscribe();
        // The sender is borrowed from `self`, so this cannot fail.
        let _ = condition
            .wait_for(|condition| !condition.phase.is_at_work())
            .await;
    }

    /// Whether a shutdown must wait for the daemon.
    #[must_use]
    pub(crate) fn is_at_work(&self) -> bool {
        self.condition.borrow().phase.is_at_work()
    }

    /// Returns the status, or `None` if the service has no daemon.
    #[must_use]
    pub fn condition(&self) -> Option<DaemonState> {
        let condition = self.condition.borrow();
        (condition.phase != Phase::Absent).then(|| condition.clone())
    }

    /// Subscribes the keeper to the desired state.
    pub(super) fn wanted(&self) -> watch::Receiver<Option<Run>> {
        self.wanted.subscribe()
    }

    /// Updates the status. Only the keeper calls this.
    pub(super) fn note(&self, change: impl FnOnce(&mut DaemonState)) {
        self.condition.send_modify(change);
    }
}
