//! Fetches a snapshot from another replica and installs it.

use super::{ReplicaTask, TaskExit};
use crate::journal::JournalCommand;
use crate::snapshots::{Fetch, StagedSnapshot};
use bookshop_config::HostName;
use bookshop_os::task;
use bookshop_replica::identity::Position;
use bookshop_replica::member::{Input, InstallDecision};
use bookshop_storage::state::{Base, Staging, StoreError, View};
use bookshop_types::error_chain::chain;
use tokio::sync::oneshot;

impl ReplicaTask {
    pub(super) fn fetch(&mut self, from: HostName, at: Position) {
        let Some(asking) = self.parts.asking.clone() else {
            return;
        };
        self.parts.group_log().with("peer", &from).info(
            None,
            &format!(
                "{} is too far behind to catch up from the log: fetching a snapshot as of entry {} from {from}",
                self.parts.name, at.index
            ),
        );
        let fetch = Fetch {
            service: self.parts.name.clone(),
            from,
            at,
            pause: self.snapshot.pause(),
            store: self.parts.store.clone(),
            group: self.parts.id,
            asking,
            shown: self.parts.fetching.clone(),
            os: self.parts.os.clone(),
        };
        self.snapshot.fetch(fetch);
    }

    pub(super) fn fetched(&mut self, staged: StagedSnapshot) -> Result<(), TaskExit> {
        match staged.staging {
            Ok(staging) => {
                if self.snapshot.staged().is_some_and(Staging::is_in_place) {
                    return Err(self.half_installed());
                }
                self.snapshot.stage(staged.at, staging);
                Ok(())
            }
            Err(reason) => {
                self.snapshot.note_failure(staged.at.index);
                let line = format!(
                    "cannot fetch a snapshot of {}: {reason}; retrying",
                    self.parts.name
                );
                self.parts.group_log().warn(None, &line);
                Ok(self.step(Input::NotFetched)?)
            }
        }
    }

    /// Stops the host after a partial install: the snapshot is in the store, the disk was too full
    /// to record that, and a new leader now offers a different one. The replica is behind the
    /// store. Its identity record allows for this, so the next start reconciles them.
    fn half_installed(&self) -> TaskExit {
        self.parts.fatal.report(&format!(
            "a snapshot of {} was installed on a full disk and is no longer wanted; the next start continues from it",
            self.parts.name
        ));
        TaskExit::Alone
    }

    /// Clears the fetch status, because the replica is up to date or can catch up from the log.
    fn has_caught_up(&mut self) {
        self.snapshot.forget_failures();
        self.parts.fetching.send_replace(None);
    }

    /// Clears the fetch status if a replica whose fetch failed has received entries instead.
    pub(super) fn look_at_fetching(&mut self) {
        let is_shown = self.parts.fetching.borrow().is_some();
        if is_shown && self.snapshot.is_needless(self.member.group().committed().2) {
            self.has_caught_up();
        }
    }

    /// Installs a fetched snapshot. The replica does nothing else during the install.
    pub(super) async fn install(&mut self, at: Position, staging: Staging) -> Result<(), TaskExit> {
        match self.member.wants(at) {
            InstallDecision::Now => {}
            InstallDecision::Later => {
                self.snapshot.postpone(at, staging, self.now().monotonic);
                return Ok(());
            }
            InstallDecision::Never => {
                if staging.is_in_place() {
                    return Err(self.half_installed());
                }
                self.has_caught_up();
                self.step(Input::NotFetched)?;
                return Ok(());
            }
        }
        // This record lets recovery handle a crash from here on.
        let record = self.member.installing(at);
        let (done, recorded) = oneshot::channel();
        self.parts
            .journal
            .order(JournalCommand::Record(self.parts.id, record, done));
        recorded.await.map_err(|_| self.log_ended())?;
        let (reply, installed) = oneshot::channel();
        let thread = task::thread("install", move || {
            let mut staging: Staging = staging;
            let installed: Result<Base, StoreError> = staging.install(at.index);
            // The receiver is gone if the host is stopping.
            let _ = reply.send((staging, installed));
        });
        let failed = |reason: String| {
            self.parts
                .fatal
                .report(&format!("the state store: {reason}"));
            TaskExit::Alone
        };
        thread.map_err(|error| failed(format!("cannot start a thread: {error}")))?;
        let gone = |_| failed("the snapshot install thread exited unexpectedly".into());
        match installed.await.map_err(gone)? {
            (_, Ok(base)) => {
                self.has_caught_up();
                // The last checkpoint belongs to the replaced state.
                self.compaction = super::compaction::Compaction::default();
                self.step(Input::Installed(Box::new(View::new(base))))?;
                self.alarm(None);
                let line = format!(
                    "{} installed a snapshot as of entry {}, and follows the log from there",
                    self.parts.name, at.index
                );
                self.parts.group_log().info(None, &line);
            }
            (staging, Err(StoreError::Full { .. })) => {
                self.snapshot.postpone(at, staging, self.now().monotonic);
            }
            (_, Err(error)) => return Err(failed(chain(&error))),
        }
        Ok(())
    }
}
