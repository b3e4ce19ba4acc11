//! The log thread and checkpoints of simulated hosts, which determine when data becomes durable.

use super::events::HostEvent;
use super::invariants::durable::Change;
use super::plan::{AnyMutant, HostMutant};
use super::world::{Step, Stop, World, violated};
use bookshop_groups::backlog::{self, LogWrite};
use bookshop_groups::snapshots::PIN_TIME;
use bookshop_replica::member::{self, Input, LogRetention, Save};
use bookshop_storage::state::{Fold, GroupId, StoreError};
use bookshop_storage::wal::{AppendError, Log, SyncError};
use std::time::Duration;

/// The retry delay after a full disk.
const RETRY: Duration = Duration::from_millis(50);
/// The delay before a replica is notified of a full disk.
const TOLD: Duration = Duration::from_micros(100);
/// Maximum log bytes retained for lagging followers. Kept small to force snapshots.
const KEPT_BYTES: u64 = 6_000;
/// The ratio of bytes retained in memory to bytes retained in the log.
const KEPT_PER_LOGGED: usize = 8;
/// How long a snapshot stays pinned after its last request, during which the state store does not
/// reuse its pages. Shorter than in production, like all times here.
const PIN: Duration = Duration::from_secs(1);

impl World<'_> {
    pub(super) fn checkpoint(&mut self, host: usize) -> Step {
        self.soon_on(host, 400_000, HostEvent::Checkpoint);
        let plan = self.plan;
        let now = self.hosts[host].now().monotonic;
        let state = &mut self.hosts[host];
        let Some(node) = &mut state.node else {
            return Ok(());
        };
        if node.is_folding {
            return Ok(());
        }
        node.pins.expire(now + PIN_TIME - PIN);
        let folds: Vec<Fold> = node.freeze(plan);
        if folds.is_empty() {
            return Ok(());
        }
        node.is_folding = true;
        let through: Vec<(GroupId, u64)> = folds
            .iter()
            .map(|fold| (fold.group, fold.applied))
            .collect();
        let folded = node.store.fold(&folds);
        if folded.is_ok() {
            // Sweep incrementally, as in production. Any error recurs at the next checkpoint.
            while let Ok(true) = node.store.sweep() {}
        }
        let took = state.disk.take_elapsed();
        let is_done = match folded {
            Ok(()) => true,
            Err(StoreError::Full { .. }) => false,
            // The disk failed, or the machine has just crashed.
            Err(_) => return Err(Stop::Ended),
        };
        self.tell_of(host, || format!("checkpoint {through:?} {is_done}"));
        self.alive(
            host,
            self.timeline.now() + took,
            HostEvent::Folded(through, is_done),
        );
        Ok(())
    }

    pub(super) fn folded(
        &mut self,
        host: usize,
        through: &[(GroupId, u64)],
        is_done: bool,
    ) -> Step {
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(());
        };
        node.is_folding = false;
        for (group, index) in through {
            let kept = usize::try_from(self.random.below(KEPT_BYTES)).unwrap_or(0);
            let kept = LogRetention {
                in_memory: kept,
                in_log: kept / KEPT_PER_LOGGED,
            };
            let Some(node) = &mut self.hosts[host].node else {
                return Ok(());
            };
            let Some(replica) = node.replicas.get_mut(group) else {
                continue;
            };
            if !is_done {
                replica.member.group_mut().unfreeze();
                continue;
            }
            let base = node.store.base(*group).map_err(|_| Stop::Ended)?;
            replica.member.group_mut().folded(base);
            self.compact(host, *group, *index, kept)?;
        }
        self.report.checkpoints += u64::from(is_done);
        for (group, _) in through {
            self.hosts[host].publish(*group);
            self.compare(host, *group)?;
            if self.hosts[host]
                .replica(*group)
                .is_some_and(|replica| replica.member.is_waiting())
            {
                self.turn(host, *group)?;
            }
        }
        self.retry(host)?;
        self.sync_soon(host);
        Ok(())
    }

    /// Compares a replica's state with the group's history.
    pub(super) fn compare(&mut self, host: usize, group: GroupId) -> Step {
        let state = &self.hosts[host];
        let (Some(replica), Some((name, history))) =
            (state.replica(group), self.histories.get(&group))
        else {
            return Ok(());
        };
        let (view, _, index) = replica.member.group().committed();
        match history.check_state(view, index) {
            Ok(()) => Ok(()),
            Err(_) if state.disk.is_down() => Err(Stop::Ended),
            Err(_) if state.is_damaged() => {
                self.report.found_damage = true;
                Err(Stop::Ended)
            }
            Err(what) => violated(format!("{name} on {}: {what}", self.names[host])),
        }
    }

    /// Compacts the log after a checkpoint at index `folded`.
    fn compact(&mut self, host: usize, group: GroupId, folded: u64, kept: LogRetention) -> Step {
        let mutant = self.plan.mutant;
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(());
        };
        let Some(replica) = node.replicas.get_mut(&group) else {
            return Ok(());
        };
        let (through, record) = if mutant == Some(AnyMutant::Host(HostMutant::CompactBeyondFold)) {
            replica.member.compact(u64::MAX, LogRetention::NOTHING)
        } else {
            replica.member.compact(folded, kept)
        };
        // Mirrors the journal's behaviour.
        if replica.stuck.begins_anew() {
            return Ok(());
        }
        let mut changes = Changes { node };
        if changes.append(|log| log.set_state(group.0, &record))? {
            let node = changes.node;
            if let Some(replica) = node.replicas.get_mut(&group) {
                replica.stuck.outdate_records();
            }
            if through > 1 {
                node.log.compact(group.0, through);
            }
        }
        Ok(())
    }

    /// Handles a replica's save request.
    pub(super) fn save(&mut self, host: usize, group: GroupId, save: Save) -> Step {
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return Ok(());
        };
        if !replica.stuck.is_empty() {
            replica.stuck.push(save);
            return Ok(());
        }
        if let Some(rest) = self.write(host, group, save)? {
            self.report.stuck += 1;
            if let Some(replica) = self.hosts[host].replica_mut(group) {
                replica.stuck.push(rest);
            }
            self.tell_of(host, || format!("no disk space for group {}", group.0));
            self.alive(
                host,
                self.timeline.now() + TOLD,
                HostEvent::Full(group, true),
            );
            self.alive(host, self.timeline.now() + RETRY, HostEvent::Retry);
        }
        self.sync_soon(host);
        Ok(())
    }

    /// Retries saves that failed on a full disk.
    pub(super) fn retry(&mut self, host: usize) -> Step {
        let groups: Vec<GroupId> = match &self.hosts[host].node {
            Some(node) => node.replicas.keys().copied().collect(),
            None => return Ok(()),
        };
        let mut is_stuck = false;
        for group in groups {
            let mut was_stuck = false;
            while let Some(replica) = self.hosts[host].replica_mut(group) {
                let Some(save) = replica.stuck.pop() else {
                    break;
                };
                was_stuck = true;
                if let Some(rest) = self.write(host, group, save)? {
                    if let Some(replica) = self.hosts[host].replica_mut(group) {
                        replica.stuck.put_back(rest);
                    }
                    (was_stuck, is_stuck) = (false, true);
                    break;
                }
            }
            let is_stalled = (self.hosts[host].node.as_ref()).is_some_and(|node| node.is_stalled);
            if was_stuck && !is_stalled {
                self.alive(
                    host,
                    self.timeline.now() + TOLD,
                    HostEvent::Full(group, false),
                );
            }
        }
        let node = self.hosts[host].node.as_ref();
        if is_stuck || node.is_some_and(|node| node.is_stalled) {
            self.alive(host, self.timeline.now() + RETRY, HostEvent::Retry);
        }
        self.sync_soon(host);
        Ok(())
    }

    /// Handles a sync result as the log thread does. Returns whether there was space, and schedules
    /// a retry if not.
    fn is_written(&mut self, host: usize, synced: Result<(), SyncError>) -> Result<bool, Stop> {
        let is_stalled = match synced {
            Ok(()) => false,
            Err(SyncError::Full { .. }) => true,
            Err(_) => return Err(Stop::Ended),
        };
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(!is_stalled);
        };
        if std::mem::replace(&mut node.is_stalled, is_stalled) != is_stalled {
            let groups = node.replicas.iter();
            let groups: Vec<(GroupId, bool)> = groups
                .map(|(group, replica)| (*group, is_stalled || !replica.stuck.is_empty()))
                .collect();
            for (group, is_full) in groups {
                self.alive(
                    host,
                    self.timeline.now() + TOLD,
                    HostEvent::Full(group, is_full),
                );
            }
            if is_stalled {
                self.report.stuck += 1;
                self.tell_of(host, || "no disk space for the log's pending writes".into());
                self.alive(host, self.timeline.now() + RETRY, HostEvent::Retry);
            }
        }
        Ok(!is_stalled)
    }

    fn sync_soon(&mut self, host: usize) {
        if let Some(node) = &mut self.hosts[host].node
            && !node.is_syncing
            && node.log.is_pending()
        {
            node.is_syncing = true;
            self.soon_alive(host, 60, HostEvent::Sync);
        }
    }

    /// Writes a save to the log. Returns the part that did not fit.
    fn write(&mut self, host: usize, group: GroupId, mut save: Save) -> Result<Option<Save>, Stop> {
        let mutant = self.plan.mutant;
        let durable = &mut self.invariants.durable;
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(None);
        };
        if mutant == Some(AnyMutant::Host(HostMutant::TruncateLate))
            && let Some((first, _)) = save.entries.first()
            && node.log.last(group.0).is_some_and(|last| last >= *first)
        {
            save.entries.remove(0);
        }
        let replica = node
            .replicas
            .get(&group)
            .map_or(0, |replica| replica.member.id());
        let mut written = Change {
            group,
            replica,
            restart: None,
            entries: Vec::new(),
        };
        let token = save.token;
        let mut changes = Changes { node };
        let rest = backlog::write(save, |piece| {
            let has_room = changes.append(|log| match &piece {
                LogWrite::Restart(through) => log.restart(group.0, *through),
                LogWrite::Identity(record) => log.set_state(group.0, record),
                LogWrite::Entry(index, record) => log.append(group.0, *index, record),
            })?;
            // A full batch is synced immediately, so this may be durable earlier than recorded,
            // which is harmless.
            match piece {
                _ if !has_room => {}
                LogWrite::Restart(through) => written.restart = Some(through),
                LogWrite::Identity(_) => {}
                LogWrite::Entry(index, record) => {
                    let entry = member::decode_record((index, record.clone()))
                        .map_err(|error| Stop::Violated(error.to_string()))?;
                    written.entries.push((index, entry.term));
                }
            }
            Ok(has_room)
        })?;
        durable.orders(&written);
        let node = changes.node;
        node.changes.push(written);
        if rest.is_none() {
            node.touched.insert(group, token);
        }
        Ok(rest)
    }

    /// Makes the batch durable. Returns whether there was space for it.
    pub(super) fn flush(&mut self, host: usize) -> Result<bool, Stop> {
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(true);
        };
        let synced = node.log.sync();
        if !self.is_written(host, synced)? {
            return Ok(false);
        }
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(true);
        };
        let changes = std::mem::take(&mut node.changes);
        self.invariants.durable.synced(&changes);
        if changes.iter().any(|change| !change.entries.is_empty()) {
            self.hosts[host].unproven.clear();
        }
        for change in changes {
            if let Some((first, _)) = change.entries.first() {
                let unproven = self.hosts[host].unproven.entry(change.group);
                let before = unproven.or_insert(first - 1);
                *before = (*before).min(first - 1);
            }
        }
        Ok(true)
    }

    pub(super) fn sync(&mut self, host: usize) -> Step {
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(());
        };
        let touched = std::mem::take(&mut node.touched);
        if !self.flush(host)? {
            if let Some(node) = &mut self.hosts[host].node {
                node.touched = touched;
                node.is_syncing = false;
            }
            return Ok(());
        }
        let durable: Vec<(GroupId, u64)> = touched.into_iter().collect();
        let took = self.hosts[host].disk.take_elapsed();
        self.alive(host, self.timeline.now() + took, HostEvent::Synced(durable));
        Ok(())
    }

    pub(super) fn synced(&mut self, host: usize, durable: &[(GroupId, u64)]) -> Step {
        if let Some(node) = &mut self.hosts[host].node {
            node.is_syncing = false;
            if node.log.maintain().is_err() {
                return Err(Stop::Ended);
            }
        }
        for (group, token) in durable {
            self.step(host, *group, Input::Persisted(*token))?;
        }
        self.sync_soon(host);
        if self.random.chance(100)
            && let Some(node) = &mut self.hosts[host].node
            && !node.log.is_pending()
        {
            let marked = node.log.mark();
            self.is_written(host, marked)?;
        }
        Ok(())
    }
}

/// A host's log and its pending changes.
struct Changes<'a> {
    node: &'a mut super::node::Node,
}

impl Changes<'_> {
    /// Appends one record. Returns false if the disk is full.
    fn append(
        &mut self,
        mut append: impl FnMut(&mut Log) -> Result<(), AppendError>,
    ) -> Result<bool, Stop> {
        let mut appended = append(&mut self.node.log);
        if appended == Err(AppendError::BatchFull) {
            // Sync as the log thread would. Waiters on this batch are notified with the next one.
            match self.node.log.sync() {
                Ok(()) => appended = append(&mut self.node.log),
                Err(SyncError::Full { .. }) => return Ok(false),
                Err(_) => return Err(Stop::Ended),
            }
        }
        match appended {
            Ok(()) => Ok(true),
            Err(AppendError::Full) => Ok(false),
            Err(AppendError::Failed | AppendError::BatchFull) => Err(Stop::Ended),
            Err(error @ AppendError::TooLarge { .. }) => violated(error.to_string()),
        }
    }
}
