//! Reports commits and reads to the workload, in their serialization order.

use super::history::{Caller, Cause, HistoryEntry};
use super::workload::{CommittedEntry, ObservedRead, Request};
use super::world::{Step, Stop, World, violated};
use bookshop_config::GroupName;
use bookshop_replica::wit::EntryKind;
use bookshop_storage::state::GroupId;
use serde_json::Value;
use std::sync::Arc;

/// The observation made by a command that changed nothing.
pub(super) struct Observation {
    pub caller: Caller,
    pub request: Arc<Request>,
    pub time_ms: u64,
    pub result: Value,
}

/// A read of a state that may not be committed yet.
pub(super) struct PendingRead {
    pub host: usize,
    pub group: GroupId,
    /// The index and term of the last entry in that state.
    pub seen: (u64, u64),
    pub sight: Observation,
}

/// Reads of still uncommitted state by commands that changed nothing.
#[derive(Default)]
pub(super) struct PendingReads(Vec<PendingRead>);

impl PendingReads {
    pub(super) fn forget_host(&mut self, host: usize) {
        self.0.retain(|look| look.host != host);
    }

    pub(super) fn forget_replica(&mut self, host: usize, group: GroupId) {
        self.0
            .retain(|look| (look.host, look.group) != (host, group));
    }

    /// Discards a replica's reads of entries after `last`, which were dropped and never commit.
    fn truncate(&mut self, host: usize, group: GroupId, last: u64) {
        self.0
            .retain(|look| (look.host, look.group) != (host, group) || look.seen.0 <= last);
    }

    /// Removes and returns the reads of the state at `index`, in their order.
    fn take(&mut self, group: GroupId, index: u64) -> Vec<PendingRead> {
        let is_due = |look: &mut PendingRead| look.group == group && look.seen.0 == index;
        self.0.extract_if(.., is_due).collect()
    }
}

impl World<'_> {
    /// Processes the entries that a replica has newly applied.
    pub(super) fn settle(&mut self, host: usize, group: GroupId) -> Step {
        loop {
            let Some(replica) = self.hosts[host].replica_mut(group) else {
                return Ok(());
            };
            if replica.applied >= replica.member.group().committed().2 {
                let last = replica.member.group().last_index();
                self.looks.truncate(host, group, last);
                return Ok(());
            }
            replica.applied += 1;
            let index = replica.applied;
            let Some(term) = replica.terms.get(&index).copied() else {
                return violated(format!(
                    "{} applies entry {index} of group {}, which it does not have",
                    self.names[host], group.0
                ));
            };
            self.applied(host, group, index, term)?;
        }
    }

    /// Handles an entry that a replica has applied. The first replica to apply an index defines
    /// what is committed.
    fn applied(&mut self, host: usize, group: GroupId, index: u64, term: u64) -> Step {
        let durable = &self.invariants.durable;
        let Some(replica) = self.hosts[host].replica(group) else {
            return Ok(());
        };
        let (id, roster) = (replica.member.id(), replica.member.roster());
        let is_durable = durable.applies(group, id, index, term);
        is_durable.map_err(Stop::Violated)?;
        let Some((name, history)) = self.histories.get_mut(&group) else {
            return violated("a group without a history applies entries");
        };
        if index <= history.through {
            let known = history.term(index);
            if known == Some(term) {
                return Ok(());
            }
            return violated(format!(
                "{name} on {}: entry {index} of term {term} is applied, but one of term {known:?} was committed",
                self.names[host]
            ));
        }
        // A membership change takes effect when its leader applies it, so entries in flight at that
        // point may be committed by the previous members. The two majorities overlap, and the next
        // change does not start earlier.
        let members = history.members().map_err(Stop::Violated)?;
        let by = |members| durable.commits(group, members, index, term);
        let is_common = by(&members).or_else(|error| match &history.members_before {
            Some(before) => by(before),
            None => Err(error),
        });
        is_common.map_err(Stop::Violated)?;
        let Some(entry) = self.invariants.entries.get(group, index, term) else {
            return violated(format!(
                "{name}: entry {index} of term {term} was never in any log"
            ));
        };
        if entry.kind == EntryKind::Change {
            history.commit_change(term, &roster.to_bytes());
            return self.settle_looks(group, index);
        }
        let origin = self.origins.get(&(group, index, term)).cloned();
        let made = history
            .commit(term, &entry.data, origin)
            .map_err(|what| Stop::Violated(format!("{name}: {what}")))?;
        self.trace(&[u64::from(group.0), index, term]);
        if let Some(made) = made {
            self.report.entries += 1;
            self.committed(group, &made)?;
        }
        self.settle_looks(group, index)
    }

    fn committed(&mut self, group: GroupId, made: &HistoryEntry) -> Step {
        let Some((name, _)) = self.histories.get(&group) else {
            return Ok(());
        };
        let (mut request, mut message, mut timer, mut reply) = (None, None, None, None);
        match &made.origin.cause {
            Cause::Client(caller, attempt, client) => {
                let outcomes = &mut self.invariants.outcomes;
                if !outcomes.agrees(caller.0, *attempt, true) {
                    return violated(format!(
                        "{name}.{} took effect, although its caller was informed that it did not",
                        client.function
                    ));
                }
                outcomes.produced(*caller, made.origin.result.clone());
                request = Some((caller.0, client.as_ref()));
            }
            Cause::Message {
                function,
                arguments,
                ..
            } => message = Some((function.as_str(), arguments.as_str())),
            // A migration is invisible to callers.
            Cause::Migration => return Ok(()),
            Cause::Timer(key, _) => timer = Some(key.as_str()),
            Cause::Reply { tag, .. } => reply = Some(tag.as_str()),
        }
        let committed = CommittedEntry {
            service: GroupName::service_of(name),
            index: made.index,
            kind: made.kind,
            time_ms: made.time_ms,
            request,
            message,
            timer,
            reply,
            result: &made.origin.result,
        };
        self.workload.committed(&committed).map_err(Stop::Violated)
    }

    /// Handles a command that changed nothing. Its read is reported when exactly the entries that
    /// it saw are committed. If more is already committed, its replica has been deposed, and its
    /// caller must not get the result.
    pub(super) fn looked(&mut self, look: PendingRead) -> Step {
        let through = self
            .histories
            .get(&look.group)
            .map(|(_, history)| history.through);
        match through {
            Some(through) if through == look.seen.0 => self.look(look),
            Some(through) if through < look.seen.0 => {
                self.looks.0.push(look);
                Ok(())
            }
            Some(_) | None => Ok(()),
        }
    }

    fn look(&mut self, look: PendingRead) -> Step {
        let PendingRead {
            group, seen, sight, ..
        } = look;
        let Some((name, history)) = self.histories.get(&group) else {
            return Ok(());
        };
        if history.term(seen.0) != Some(seen.1) {
            return Ok(());
        }
        let looked = ObservedRead {
            service: GroupName::service_of(name),
            client: sight.caller.0,
            request: &sight.request,
            is_query: false,
            time_ms: sight.time_ms,
            result: &sight.result,
        };
        self.workload.looked(&looked).map_err(Stop::Violated)?;
        let outcomes = &mut self.invariants.outcomes;
        outcomes.produced(sight.caller, sight.result);
        Ok(())
    }

    /// Reports the reads that saw exactly what is now committed.
    fn settle_looks(&mut self, group: GroupId, index: u64) -> Step {
        for look in self.looks.take(group, index) {
            self.look(look)?;
        }
        Ok(())
    }
}
