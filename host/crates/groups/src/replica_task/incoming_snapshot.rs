//! An incoming snapshot from another replica: being fetched, or staged for installation.

use crate::snapshots::{self, Fetch, StagedSnapshot};
use bookshop_os::task::{self, Task};
use bookshop_replica::identity::Position;
use bookshop_storage::state::Staging;
use std::time::Duration;
use tokio::sync::mpsc;

/// Retry interval for an install that is blocked by a full disk or a group without a leader.
const INSTALL_PAUSE: Duration = Duration::from_millis(250);
/// Exponential backoff after a failed fetch. Each failure wastes everything written so far, and the
/// cause, such as a full disk, may need an operator.
const FETCH_PAUSE_MIN: Duration = Duration::from_millis(500);
const FETCH_PAUSE_MAX: Duration = Duration::from_secs(30);

pub(super) struct IncomingSnapshot {
    fetching: Option<Task<()>>,
    sender: mpsc::UnboundedSender<StagedSnapshot>,
    inbox: mpsc::UnboundedReceiver<StagedSnapshot>,
    /// A fetched snapshot that is waiting for a checkpoint to end or for disk space.
    staged: Option<(Position, Staging)>,
    install_not_before: Duration,
    /// Number of consecutive failed fetches.
    failures: u32,
    /// The entry index of the last failed fetch.
    failed_index: u64,
}

impl IncomingSnapshot {
    pub(super) fn new() -> Self {
        let (sender, inbox) = mpsc::unbounded_channel();
        Self {
            fetching: None,
            sender,
            inbox,
            staged: None,
            install_not_before: Duration::ZERO,
            failures: 0,
            failed_index: 0,
        }
    }

    /// Starts a fetch, replacing any fetch in progress.
    pub(super) fn fetch(&mut self, fetch: Fetch) {
        let sender = self.sender.clone();
        self.fetching = Some(task::spawn(async move {
            // The replica's task may have ended.
            let _ = sender.send(snapshots::fetch(fetch).await);
        }));
    }

    /// Waits for a fetch to finish. Cancel-safe.
    pub(super) async fn fetched(&mut self) -> StagedSnapshot {
        let staged = self.inbox.recv().await.expect("self holds a sender");
        self.fetching = None;
        staged
    }

    pub(crate) fn note_failure(&mut self, index: u64) {
        self.failures = self.failures.saturating_add(1);
        self.failed_index = index;
    }

    pub(crate) fn forget_failures(&mut self) {
        (self.failures, self.failed_index) = (0, 0);
    }

    /// Returns the backoff before the next fetch.
    pub(super) fn pause(&self) -> Duration {
        match self.failures.checked_sub(1) {
            None => Duration::ZERO,
            Some(more) => FETCH_PAUSE_MAX.min(FETCH_PAUSE_MIN * (1 << more.min(10))),
        }
    }

    /// Returns whether no snapshot is pending and a replica at `applied` has caught up with the
    /// last failed fetch.
    pub(crate) fn is_needless(&self, applied: u64) -> bool {
        self.fetching.is_none() && self.staged.is_none() && applied >= self.failed_index
    }

    pub(super) fn stage(&mut self, at: Position, staging: Staging) {
        self.staged = Some((at, staging));
    }

    /// Restages a snapshot that could not be installed `now`.
    pub(crate) fn postpone(&mut self, at: Position, staging: Staging, now: Duration) {
        self.stage(at, staging);
        self.install_not_before = now + INSTALL_PAUSE;
    }

    pub(super) fn staged(&self) -> Option<&Staging> {
        self.staged.as_ref().map(|(_, staging)| staging)
    }

    /// Takes the staged snapshot if it is due for installation.
    pub(crate) fn take_due(&mut self, now: Duration) -> Option<(Position, Staging)> {
        self.staged.take_if(|_| now >= self.install_not_before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_a_bound_until_the_replica_has_caught_up() {
        let mut snapshot = IncomingSnapshot::new();
        let mut pauses_ms = Vec::new();
        for _ in 0..100 {
            pauses_ms.push(snapshot.pause().as_millis());
            snapshot.note_failure(7);
        }
        assert_eq!(pauses_ms[..4], [0, 500, 1000, 2000]);
        assert_eq!(snapshot.pause(), FETCH_PAUSE_MAX);
        assert!(!snapshot.is_needless(6) && snapshot.is_needless(7));
        snapshot.forget_failures();
        assert_eq!(snapshot.pause(), Duration::ZERO);
    }
}
