//! The reference history of a group: the committed entries, as reported by the first replica to
//! apply each, and the service-independent invariants on them. All other replicas are compared with
//! it.

use super::workload::Request;
use bookshop_replica::chunks;
use bookshop_replica::entry::{Entry, Kind, Write};
use bookshop_replica::keyspace::{
    KeyHash, MESSAGE, MessageId, ROSTER, TIMER_ORDER, split_numbered,
};
use bookshop_replica::roster::Roster;
use bookshop_replica::wit::Members;
use bookshop_storage::state::{GroupId, View};
use bookshop_types::slice::Slice;
use bytes::Bytes;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// Identifies a call by its client and its simulation-wide number.
pub(crate) type Caller = (usize, u64);

/// The cause of an entry.
#[derive(Debug, Clone)]
pub(crate) enum Cause {
    /// A client's command, with the client's attempt number.
    Client(Caller, u64, Arc<Request>),
    /// A message from another service.
    Message {
        /// The sending group and the message ID.
        from: (GroupId, MessageId),
        /// The function called.
        function: String,
        /// The arguments, as a JSON array.
        arguments: String,
    },
    /// A new version on the leader migrates the state of another version.
    Migration,
    /// A timer and its slice.
    Timer(String, Option<Slice>),
    /// The response to a message.
    Reply {
        /// The message's ID.
        id: MessageId,
        /// The sender's reply tag.
        tag: String,
    },
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client((client, _), _, request) => {
                write!(f, "client {client} called {}", request.function)
            }
            Self::Message { from, function, .. } => {
                let (group, MessageId { index, ordinal, .. }) = from;
                write!(
                    f,
                    "group {} sent {function} with entry {index}, message {ordinal}",
                    group.0
                )
            }
            Self::Migration => write!(f, "a migration"),
            Self::Timer(key, _) => write!(f, "timer {key}"),
            Self::Reply { tag, .. } => write!(f, "the response for {tag}"),
        }
    }
}

/// Metadata about an entry, recorded on the replica that created it.
#[derive(Debug, Clone)]
pub(crate) struct Origin {
    /// The entry's cause.
    pub cause: Cause,
    /// The idempotency key of its call.
    pub key: Option<KeyHash>,
    /// The result.
    pub result: Value,
}

/// A committed entry.
#[derive(Debug)]
pub(crate) struct HistoryEntry {
    /// The log index.
    pub index: u64,
    /// The kind of call.
    pub kind: Kind,
    /// The group's time.
    pub time_ms: u64,
    /// The entry's origin.
    pub origin: Origin,
}

/// The history of one group.
pub(crate) struct History {
    /// The state at `through`.
    state: BTreeMap<Bytes, Bytes>,
    /// The last committed index.
    pub through: u64,
    /// The members before the last membership change.
    pub members_before: Option<Members>,
    /// The terms of all entries, from index 1 on.
    terms: Vec<u64>,
    /// The state's checksum after each entry, from index 1 on.
    sums: Vec<u64>,
    /// The last index that any external response depended on.
    pub acknowledged: u64,
    /// The group time and index at which each idempotency key took effect.
    used: BTreeMap<KeyHash, (u64, u64)>,
    /// Messages from other groups that took effect.
    received: BTreeMap<(GroupId, MessageId), u64>,
    /// The time of the last entry.
    time_ms: u64,
    /// How long a used key must be remembered.
    remembered_ms: u64,
    /// Pending timers.
    pub timers: BTreeSet<(u64, Bytes)>,
    /// Pending messages.
    pub messages: BTreeSet<MessageId>,
    /// The origin of the first chunk of a large command that has not taken effect.
    staged: Option<Origin>,
}

/// Returns a pair's contribution to the state's checksum.
fn pair_sum(key: &[u8], value: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    (key, value).hash(&mut hasher);
    hasher.finish()
}

impl History {
    /// Creates the history of a new group that must remember used keys for `remembered_ms`.
    #[must_use]
    pub(crate) fn new(remembered_ms: u64, roster: &Bytes) -> Self {
        let key = Bytes::from_static(ROSTER);
        Self {
            sums: vec![pair_sum(&key, roster)],
            state: BTreeMap::from([(key, roster.clone())]),
            through: 1,
            members_before: None,
            terms: vec![1],
            acknowledged: 0,
            used: BTreeMap::new(),
            received: BTreeMap::new(),
            time_ms: 0,
            remembered_ms,
            timers: BTreeSet::new(),
            messages: BTreeSet::new(),
            staged: None,
        }
    }

    /// Returns the term of a committed entry.
    #[must_use]
    pub(crate) fn term(&self, index: u64) -> Option<u64> {
        let position = usize::try_from(index.checked_sub(1)?).ok()?;
        self.terms.get(position).copied()
    }

    /// Returns the index of the entry created by a key's call, if any.
    #[must_use]
    pub(crate) fn entry_of(&self, key: &KeyHash) -> Option<u64> {
        self.used.get(key).map(|(_, index)| *index)
    }

    /// Records an external response that depends on this entry.
    ///
    /// # Errors
    /// The entry is not committed, or another entry was committed in its place.
    pub(crate) fn acknowledge(&mut self, index: u64, term: Option<u64>) -> Result<(), String> {
        if index > self.through {
            return Err(format!(
                "entry {index} is acknowledged to a caller, but only {} are committed",
                self.through
            ));
        }
        if term.is_some() && self.term(index) != term {
            return Err(format!(
                "entry {index} of term {term:?} is acknowledged to a caller, but one of term {:?} was committed in its place",
                self.term(index)
            ));
        }
        self.acknowledged = self.acknowledged.max(index);
        Ok(())
    }

    /// Records the next committed entry. Returns `None` if it is not a service call.
    ///
    /// # Errors
    /// The violated invariant.
    pub(crate) fn commit(
        &mut self,
        term: u64,
        data: &Bytes,
        mut origin: Option<Origin>,
    ) -> Result<Option<HistoryEntry>, String> {
        self.through += 1;
        let index = self.through;
        self.terms.push(term);
        if data.is_empty() {
            self.sums.extend(self.sums.last().copied());
            return Ok(None);
        }
        let Entry {
            kind,
            time_ms,
            chunks,
            mut writes,
            ..
        } = Entry::from_bytes(data.clone()).map_err(|error| error.to_string())?;
        if kind == Kind::Move {
            match &writes[..] {
                [(key, Some(_))] if *key == chunks::key(0) => self.staged = origin,
                [(key, Some(_))] if chunks::number(key).is_some() => {}
                _ => self.staged = None,
            }
            return self.apply(&writes).map(|()| None);
        }
        let staged = self.staged.take();
        if chunks > 0 {
            origin = staged;
            writes = [self.staged_writes(chunks)?, writes].concat();
        }
        let Some(origin) = origin else {
            return Err(format!(
                "entry {index} of term {term} was not created by any replica"
            ));
        };
        if time_ms < self.time_ms {
            return Err(format!(
                "the group's time went back from {} to {time_ms} at entry {index}",
                self.time_ms
            ));
        }
        self.time_ms = time_ms;
        self.check(index, time_ms, &origin)?;
        self.apply(&writes)?;
        Ok(Some(HistoryEntry {
            index,
            kind,
            time_ms,
            origin,
        }))
    }

    /// Returns the writes in the first `count` stored chunks.
    fn staged_writes(&self, count: u64) -> Result<Vec<Write>, String> {
        let mut writes = Vec::new();
        for number in 0..count {
            let chunk = self.state.get(&chunks::key(number)).cloned();
            let decoded = chunk.and_then(|chunk| chunks::decode(chunk).ok());
            writes.extend(decoded.ok_or_else(|| format!("chunk {number} is missing or damaged"))?);
        }
        Ok(writes)
    }

    /// Whether the state holds chunks of a large command.
    #[must_use]
    pub(crate) fn has_chunks(&self) -> bool {
        let first = self.state.range(chunks::key(0)..).next();
        first.is_some_and(|(key, _)| chunks::number(key).is_some())
    }

    /// Returns the members.
    ///
    /// # Errors
    /// The state has no valid roster.
    pub(crate) fn members(&self) -> Result<Members, String> {
        let roster = self.state.get(ROSTER).cloned().unwrap_or_default();
        let roster = Roster::from_bytes(roster).map_err(|error| error.to_string())?;
        Ok(roster.members)
    }

    /// Records the next committed entry as a membership change to `roster`.
    pub(crate) fn commit_change(&mut self, term: u64, roster: &Bytes) {
        self.members_before = self.members().ok();
        self.through += 1;
        self.terms.push(term);
        let key = Bytes::from_static(ROSTER);
        let mut sum = self.sums.last().copied().unwrap_or(0);
        sum = sum.wrapping_add(pair_sum(&key, roster));
        if let Some(before) = self.state.insert(key.clone(), roster.clone()) {
            sum = sum.wrapping_sub(pair_sum(&key, &before));
        }
        self.sums.push(sum);
    }

    /// Checks that an entry's cause takes effect exactly once.
    fn check(&mut self, index: u64, time_ms: u64, origin: &Origin) -> Result<(), String> {
        let is_second = |earlier: Option<u64>| {
            earlier.is_some_and(|at_ms| time_ms < at_ms.saturating_add(self.remembered_ms))
        };
        if let Some(key) = origin.key {
            let earlier = self.used.insert(key, (time_ms, index));
            if is_second(earlier.map(|(at_ms, _)| at_ms)) {
                return Err(format!(
                    "entry {index} is the second effect of one idempotency key"
                ));
            }
        }
        match &origin.cause {
            Cause::Timer(key, slice) => {
                let slice = slice.iter().map(|slice| char::from(slice.byte()));
                let kept: String = slice.chain(key.chars()).collect();
                let due = made_due(&self.timers, &kept, time_ms);
                if !due.is_some_and(|due| self.timers.remove(&due)) {
                    return Err(format!(
                        "timer {key:?} fired without being set, at entry {index}"
                    ));
                }
            }
            Cause::Reply { id, .. } => {
                if !self.messages.contains(id) {
                    return Err(format!(
                        "the response to a message was handled twice, at entry {index}"
                    ));
                }
            }
            Cause::Message { from, .. } => {
                let earlier = self.received.insert(*from, time_ms);
                if is_second(earlier) {
                    return Err(format!(
                        "message {:?} has a second effect, at entry {index}",
                        from.1
                    ));
                }
            }
            Cause::Client(..) | Cause::Migration => {}
        }
        Ok(())
    }

    fn apply(&mut self, writes: &[Write]) -> Result<(), String> {
        let mut sum = self.sums.last().copied().unwrap_or(0);
        for (key, value) in writes {
            match key.first() {
                Some(&TIMER_ORDER) => {
                    let timer = split_numbered(key).map_err(|error| error.to_string())?;
                    match value {
                        Some(_) => drop(self.timers.insert(timer)),
                        None => drop(self.timers.remove(&timer)),
                    }
                }
                Some(&MESSAGE) => {
                    let id = MessageId::from_key(key).map_err(|error| error.to_string())?;
                    match value {
                        Some(_) => drop(self.messages.insert(id)),
                        None => drop(self.messages.remove(&id)),
                    }
                }
                Some(_) | None => {}
            }
            let before = match value {
                Some(value) => {
                    sum = sum.wrapping_add(pair_sum(key, value));
                    self.state.insert(key.clone(), value.clone())
                }
                None => self.state.remove(key),
            };
            if let Some(before) = before {
                sum = sum.wrapping_sub(pair_sum(key, &before));
            }
        }
        self.sums.push(sum);
        Ok(())
    }

    /// Compares a replica's state at `index` with the history.
    ///
    /// # Errors
    /// The states differ.
    pub(crate) fn check_state(&self, view: &View, index: u64) -> Result<(), String> {
        if index == 0 {
            // The replica was just added and is still empty.
            return Ok(());
        }
        if index > self.through {
            return Err(format!(
                "a replica is at entry {index}, although only {} are committed",
                self.through
            ));
        }
        if index == self.through {
            return self.compare(view);
        }
        let mut sum = 0_u64;
        for pair in view.scan(&[], None, false) {
            let (key, value) = pair.map_err(|error| error.to_string())?;
            sum = sum.wrapping_add(pair_sum(&key, &value));
        }
        let position = index.checked_sub(1).and_then(|it| usize::try_from(it).ok());
        let expected = position.and_then(|position| self.sums.get(position));
        if expected == Some(&sum) {
            return Ok(());
        }
        Err(format!(
            "the state at entry {index} differs from that of other replicas"
        ))
    }

    /// Compares a state with the newest one, pair by pair.
    fn compare(&self, view: &View) -> Result<(), String> {
        let index = self.through;
        let mut expected = self.state.iter();
        for pair in view.scan(&[], None, false) {
            let (key, value) = pair.map_err(|error| error.to_string())?;
            match expected.next() {
                Some((other, wanted)) if *other == key && *wanted == value => {}
                other => {
                    return Err(format!(
                        "the state at entry {index} has {key:?} = {value:?}, expected {other:?}"
                    ));
                }
            }
        }
        match expected.next() {
            None => Ok(()),
            Some((key, _)) => Err(format!("the state at entry {index} has lost {key:?}")),
        }
    }
}

/// Finds the timer with `key` that is due at `time_ms`. At most one timer has a given key.
fn made_due(timers: &BTreeSet<(u64, Bytes)>, key: &str, time_ms: u64) -> Option<(u64, Bytes)> {
    timers
        .iter()
        .take_while(|(due_ms, _)| *due_ms <= time_ms)
        .find(|(_, other)| other == key.as_bytes())
        .cloned()
}
