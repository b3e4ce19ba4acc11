//! The log thread. It appends the writes of all groups, and fsyncs once per batch.

use super::backlog::{self, Backlog, LogWrite};
use bookshop_os::task;
use bookshop_replica::member::Save;
use bookshop_services::group::fatal::FatalSignal;
use bookshop_storage::state::GroupId;
use bookshop_storage::wal::{AppendError, Excerpt, Log, SyncError};
use bookshop_telemetry::LogCounters;
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;
use tokio::sync::{mpsc, oneshot, watch};

/// Maximum bytes per write and fsync. A longer batch would make its first entries wait for its
/// last.
const BATCH_BYTES_MAX: usize = 4 << 20;

/// A group's initial state counts as its first entry, and is not in any log.
const BEGINNING: u64 = 1;

/// The log's progress for one group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Progress {
    /// The token of the last durable save.
    pub durable: u64,
    /// Number of durability notifications. Needed because tokens restart when a replica does.
    pub count: u64,
    /// Whether a save is waiting for disk space.
    pub is_full: bool,
}

/// A command for the log thread. The channel is unbounded, but
/// [`Group`](bookshop_replica::group::Group) and the leader's message window limit each group's
/// bytes in flight.
pub enum JournalCommand {
    /// Persist a replica's save.
    Save(GroupId, Save),
    /// Persist a replica's identity record, then acknowledge.
    Record(GroupId, Bytes, oneshot::Sender<()>),
    /// Drop all entries and pending saves of a group, so that its next entry is the first.
    /// Acknowledge once that and the replica's record are durable.
    Forget(GroupId, Bytes, oneshot::Sender<()>),
    /// Ensure that a loss of the last batch would be detected. Sent periodically, and free if
    /// already ensured.
    Mark,
    /// Drop a group's entries up to and including this index, with the identity record that
    /// reflects that.
    Compact(GroupId, u64, Bytes),
    /// Report where a group's entries are in this many of the newest segments.
    Locate(GroupId, usize, oneshot::Sender<Excerpt>),
}

/// A handle to the log thread. The thread exits when the last handle is dropped.
#[derive(Clone)]
pub struct Journal {
    orders: mpsc::UnboundedSender<JournalCommand>,
    written_bytes: Arc<AtomicU64>,
}

impl Journal {
    /// Starts the thread on an open log. Each group's progress is published to its sender, and
    /// writes are added to `counters`.
    ///
    /// # Errors
    /// The operating system cannot start the thread.
    pub fn start(
        log: Log,
        groups: BTreeMap<GroupId, watch::Sender<Progress>>,
        counters: Arc<LogCounters>,
        fatal: FatalSignal,
    ) -> io::Result<(Self, JoinHandle<()>)> {
        let (orders, receiver) = mpsc::unbounded_channel();
        let written_bytes = Arc::new(AtomicU64::new(log.written_bytes()));
        let keeper = JournalWriter {
            counted: (log.syncs(), log.written_bytes()),
            counters,
            log,
            groups,
            touched: BTreeMap::new(),
            waiting: Vec::new(),
            stuck: BTreeMap::new(),
            records: VecDeque::new(),
            forgetting: Vec::new(),
            is_stalled: false,
            written_bytes: Arc::clone(&written_bytes),
        };
        let thread = task::thread("log", move || {
            if let Err(reason) = keeper.run(receiver) {
                fatal.report(&reason);
            }
        })?;
        let journal = Self {
            orders,
            written_bytes,
        };
        Ok((journal, thread))
    }

    /// Sends an order. Orders are ignored after the thread has failed.
    pub fn order(&self, order: JournalCommand) {
        let _ = self.orders.send(order);
    }

    /// Returns the log's size at startup plus the bytes written since.
    #[must_use]
    pub fn written_bytes(&self) -> u64 {
        self.written_bytes.load(Ordering::Relaxed)
    }
}

struct JournalWriter {
    log: Log,
    groups: BTreeMap<GroupId, watch::Sender<Progress>>,
    /// The last save of each group in the batch.
    touched: BTreeMap<GroupId, u64>,
    /// Acknowledgements to send once the batch is durable.
    waiting: Vec<oneshot::Sender<()>>,
    /// Saves waiting for disk space. Later saves of the same group queue behind them.
    stuck: BTreeMap<GroupId, Backlog>,
    /// Identity records waiting for disk space, or queued behind stuck saves.
    records: VecDeque<(GroupId, Bytes, oneshot::Sender<()>)>,
    /// `Forget` orders waiting for disk space, with the groups' new records.
    forgetting: Vec<(GroupId, Bytes, oneshot::Sender<()>)>,
    /// Whether the batch is waiting for disk space. No other writes are accepted until it is
    /// written.
    is_stalled: bool,
    written_bytes: Arc<AtomicU64>,
    counters: Arc<LogCounters>,
    /// The log's sync and byte counts that have already been reported.
    counted: (u64, u64),
}

impl JournalWriter {
    fn run(mut self, mut orders: mpsc::UnboundedReceiver<JournalCommand>) -> Result<(), String> {
        while let Some(order) = orders.blocking_recv() {
            let mut bytes = self.take(order)?;
            while bytes < BATCH_BYTES_MAX
                && let Ok(order) = orders.try_recv()
            {
                bytes += self.take(order)?;
            }
            self.sync()?;
            // All waiters have been notified, so prepare the next segment now.
            self.log.maintain().map_err(|error| chain(&error))?;
            self.count();
        }
        Ok(())
    }

    /// Adds the writes since the last call to the counters.
    fn count(&mut self) {
        let (syncs, bytes) = (self.log.syncs(), self.log.written_bytes());
        self.counters
            .written(syncs - self.counted.0, bytes - self.counted.1);
        self.counted = (syncs, bytes);
        self.written_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Makes the batch durable, and notifies its groups.
    fn sync(&mut self) -> Result<(), String> {
        if !self.log.is_pending() {
            return Ok(());
        }
        let synced = self.log.sync();
        if !self.is_written(synced)? {
            return Ok(());
        }
        // Count before notifying, so that a caller with a response also sees its write in the
        // metrics.
        self.count();
        for (group, token) in std::mem::take(&mut self.touched) {
            if let Some(progress) = self.groups.get(&group) {
                progress.send_modify(|progress| {
                    progress.durable = token;
                    progress.count += 1;
                });
            }
        }
        for waiting in self.waiting.drain(..) {
            // The receiver is gone if the host is stopping.
            let _ = waiting.send(());
        }
        Ok(())
    }

    /// Returns whether the write succeeded. If the disk is full, waiters keep waiting and all
    /// groups are notified.
    fn is_written(&mut self, synced: Result<(), SyncError>) -> Result<bool, String> {
        let is_stalled = match synced {
            Ok(()) => false,
            Err(SyncError::Full { .. }) => true,
            Err(error) => return Err(chain(&error)),
        };
        if self.is_stalled != is_stalled {
            self.is_stalled = is_stalled;
            self.groups.keys().for_each(|group| self.tell_room(*group));
        }
        Ok(!is_stalled)
    }

    fn take(&mut self, order: JournalCommand) -> Result<usize, String> {
        match order {
            JournalCommand::Save(group, save) => {
                if let Some(stuck) = self.stuck.get_mut(&group) {
                    stuck.push(save);
                    return Ok(0);
                }
                let bytes = bytes(&save);
                if let Some(rest) = self.save(group, save)? {
                    self.stuck.entry(group).or_default().push(rest);
                    self.tell_room(group);
                }
                Ok(bytes)
            }
            JournalCommand::Record(group, record, done) => {
                let bytes = record.len();
                self.records.push_back((group, record, done));
                self.note_records()?;
                Ok(bytes)
            }
            JournalCommand::Forget(group, record, done) => {
                self.stuck.remove(&group);
                self.tell_room(group);
                self.touched.remove(&group);
                let bytes = record.len();
                self.forgetting.push((group, record, done));
                self.forget()?;
                Ok(bytes)
            }
            JournalCommand::Locate(group, segments_max, reply) => {
                // The replica may no longer need it.
                let _ = reply.send(self.log.excerpt(group.0, segments_max));
                Ok(0)
            }
            JournalCommand::Mark => {
                self.retry()?;
                if !self.log.is_pending() {
                    let marked = self.log.mark();
                    self.is_written(marked)?;
                }
                Ok(0)
            }
            JournalCommand::Compact(group, through, record) => {
                let begins_anew = self.stuck.get(&group).is_some_and(Backlog::begins_anew);
                // If the record does not fit, skip compaction until next time.
                if !begins_anew && self.append(|log| log.set_state(group.0, &record))? {
                    if let Some(stuck) = self.stuck.get_mut(&group) {
                        stuck.outdate_records();
                    }
                    if through > BEGINNING {
                        self.log.compact(group.0, through);
                    }
                }
                self.retry()?;
                Ok(record.len())
            }
        }
    }

    /// Appends the pieces of a save. Returns the remainder that did not fit.
    fn save(&mut self, group: GroupId, save: Save) -> Result<Option<Save>, String> {
        let (token, wanted) = (save.token, save.entries.len());
        let rest = backlog::write(save, |piece| {
            self.append(|log| match &piece {
                LogWrite::Restart(through) => log.restart(group.0, *through),
                LogWrite::Identity(record) => log.set_state(group.0, record),
                LogWrite::Entry(index, record) => log.append(group.0, *index, record),
            })
        })?;
        let left = rest.as_ref().map_or(0, |rest| rest.entries.len());
        self.counters.appended((wanted - left) as u64);
        if rest.is_none() {
            self.touched.insert(group, token);
        }
        Ok(rest)
    }

    /// Appends one piece. Returns `false` if it does not fit.
    fn append(
        &mut self,
        mut append: impl FnMut(&mut Log) -> Result<(), AppendError>,
    ) -> Result<bool, String> {
        let mut appended = append(&mut self.log);
        if appended == Err(AppendError::BatchFull) {
            self.sync()?;
            appended = append(&mut self.log);
        }
        match appended {
            Ok(()) => Ok(true),
            Err(AppendError::Full) => Ok(false),
            Err(
                error @ (AppendError::Failed
                | AppendError::BatchFull
                | AppendError::TooLarge { .. }),
            ) => Err(chain(&error)),
        }
    }

    /// Executes pending `Forget` orders.
    fn forget(&mut self) -> Result<(), String> {
        for (group, record, done) in std::mem::take(&mut self.forgetting) {
            let is_noted = self.append(|log| log.restart(group.0, 0))?
                && self.append(|log| log.set_state(group.0, &record))?;
            if is_noted {
                self.waiting.push(done);
            } else {
                self.forgetting.push((group, record, done));
            }
        }
        Ok(())
    }

    /// Appends identity records, each after its group's earlier saves.
    fn note_records(&mut self) -> Result<(), String> {
        for (group, record, done) in std::mem::take(&mut self.records) {
            let is_next = !self.stuck.contains_key(&group);
            if is_next && self.append(|log| log.set_state(group.0, &record))? {
                self.waiting.push(done);
            } else {
                self.records.push_back((group, record, done));
            }
        }
        Ok(())
    }

    /// Retries the writes that did not fit.
    fn retry(&mut self) -> Result<(), String> {
        for (group, mut saves) in std::mem::take(&mut self.stuck) {
            while let Some(save) = saves.pop() {
                if let Some(rest) = self.save(group, save)? {
                    saves.put_back(rest);
                    break;
                }
            }
            if !saves.is_empty() {
                self.stuck.insert(group, saves);
            }
            self.tell_room(group);
        }
        self.forget()?;
        self.note_records()
    }

    /// Notifies a group whether its saves are blocked by a full disk.
    fn tell_room(&self, group: GroupId) {
        let is_full = self.is_stalled || self.stuck.contains_key(&group);
        if let Some(progress) = self.groups.get(&group) {
            progress.send_if_modified(|progress| {
                std::mem::replace(&mut progress.is_full, is_full) != is_full
            });
        }
    }
}

fn bytes(save: &Save) -> usize {
    let entries = save.entries.iter().map(|(_, record)| record.len());
    entries.sum::<usize>() + save.identity.as_ref().map_or(0, Bytes::len)
}
