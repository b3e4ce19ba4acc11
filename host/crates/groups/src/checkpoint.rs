//! Periodically writes applied entries to the state store, which keeps the log short and startup
//! fast.

use super::journal::{Journal, JournalCommand};
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_os::task;
use bookshop_services::group::fatal::FatalSignal;
use bookshop_services::group::{CheckpointRequest, Request};
use bookshop_storage::state::{Fold, GroupId, Store, StoreError};
use bookshop_telemetry::Log;
use bookshop_types::error_chain::chain;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// How often the log's growth is checked.
const LOOK: Duration = Duration::from_millis(250);

/// Inputs of the checkpoint task.
pub(crate) struct Checkpoints {
    /// The state store to write to.
    pub store: Store,
    /// The log being checkpointed.
    pub journal: Journal,
    /// The groups.
    pub groups: Vec<(GroupId, mpsc::WeakSender<Request>)>,
    /// Maximum time between checkpoints, if anything changed.
    pub interval: Duration,
    /// Log growth, in bytes, that triggers a checkpoint.
    pub log_bytes: u64,
    /// Requests for an immediate checkpoint.
    pub asked: mpsc::Receiver<CheckpointRequest>,
    /// The host's diagnostic log.
    pub log: Log,
    /// Reports errors that must stop the host.
    pub fatal: FatalSignal,
    /// Access to the operating system.
    pub os: Os,
}

/// Runs checkpoints until the future is dropped.
pub(crate) async fn run(mut checkpoints: Checkpoints) {
    let clock = std::sync::Arc::clone(&checkpoints.os.clock);
    let mut last = clock.monotonic();
    let mut saved = 0;
    let mut is_late = false;
    loop {
        let asked = tokio::select! {
            biased;
            Some(asked) = checkpoints.asked.recv() => Some(asked),
            () = sleep(clock.as_ref(), LOOK) => None,
        };
        checkpoints.journal.order(JournalCommand::Mark);
        let is_due = clock.monotonic().saturating_sub(last) >= checkpoints.interval;
        let written = checkpoints.journal.written_bytes();
        if asked.is_none() && !is_due && written.saturating_sub(saved) < checkpoints.log_bytes {
            continue;
        }
        last = clock.monotonic();
        let made = checkpoints.make().await;
        if let Some(asked) = asked {
            // The caller may be gone.
            let _ = asked.send(match &made {
                Ok(()) => Ok(()),
                Err(CheckpointFailure::Later(reason) | CheckpointFailure::Broken(reason)) => {
                    Err(reason.clone())
                }
            });
        }
        match made {
            Ok(()) => (is_late, saved) = (false, written),
            Err(CheckpointFailure::Later(reason)) => {
                if !is_late {
                    let line = format!(
                        "{reason}: the checkpoint failed; commands will be rejected once the log is full too"
                    );
                    checkpoints.log.warn(None, &line);
                }
                is_late = true;
            }
            Err(CheckpointFailure::Broken(reason)) => {
                checkpoints
                    .fatal
                    .report(&format!("the state store: {reason}"));
                return;
            }
        }
    }
}

enum CheckpointFailure {
    /// A transient failure, such as a full disk. Memory and the log still hold all data.
    Later(String),
    /// The host must stop.
    Broken(String),
}

impl Checkpoints {
    async fn make(&self) -> Result<(), CheckpointFailure> {
        let mut folds = Vec::new();
        for (group, requests) in &self.groups {
            let Some(requests) = requests.upgrade() else {
                continue;
            };
            let (reply, frozen) = oneshot::channel();
            if requests.send(Request::Freeze(reply)).await.is_err() {
                continue;
            }
            if let Ok(Some((applied, layer))) = frozen.await {
                folds.push(Fold {
                    group: *group,
                    applied,
                    layer,
                });
            }
        }
        let groups: Vec<GroupId> = folds.iter().map(|fold| fold.group).collect();
        if self.store.has_all(&folds) {
            self.unfreeze(&groups).await;
            return Ok(());
        }
        let (reply, folded) = oneshot::channel();
        let store = self.store.clone();
        let thread = task::thread("checkpoint", move || {
            // The receiver is gone if the host is stopping. The next start repeats the fold.
            let _ = reply.send(store.fold(&folds));
            // Free abandoned and replaced state incrementally. Any error recurs in the next fold.
            while let Ok(true) = store.sweep() {}
        });
        if let Err(error) = thread {
            self.unfreeze(&groups).await;
            return Err(CheckpointFailure::Later(format!(
                "cannot start a thread ({error})"
            )));
        }
        let folded = folded
            .await
            .map_err(|_| CheckpointFailure::Broken("the checkpoint thread panicked".into()))?;
        match folded {
            Ok(()) => {
                // Notify idle groups too. While any group holds the state of an earlier checkpoint,
                // the store cannot reuse pages that any group has freed since.
                for group in &groups {
                    let base = self
                        .store
                        .base(*group)
                        .map_err(|error| CheckpointFailure::Broken(chain(&error)))?;
                    self.tell(*group, Request::Folded(base)).await;
                }
                Ok(())
            }
            Err(StoreError::Full { .. }) => {
                self.unfreeze(&groups).await;
                Err(CheckpointFailure::Later("the disk is full".into()))
            }
            Err(error) => Err(CheckpointFailure::Broken(chain(&error))),
        }
    }

    async fn unfreeze(&self, groups: &[GroupId]) {
        for group in groups {
            self.tell(*group, Request::Unfreeze).await;
        }
    }

    async fn tell(&self, group: GroupId, request: Request) {
        let known = self.groups.iter().find(|(id, _)| *id == group);
        if let Some(requests) = known.and_then(|(_, requests)| requests.upgrade()) {
            let _ = requests.send(request).await;
        }
    }
}

#[cfg(test)]
mod tests;
