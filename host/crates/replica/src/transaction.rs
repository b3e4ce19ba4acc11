//! One call's transaction on its service's state: reads from a snapshot, and changes that stay
//! private until the call completes.
//!
//! The code that runs a call creates it, and the guest's imports operate on it. It becomes
//! [`Effects`] when the call succeeds. Dropping it rolls everything back.

use super::entry::{ENTRY_BYTES_MAX, Write, write_bytes};
use super::keyspace::{DATA, MIGRATED, Meta, SQL, TIMER, is_data, prefixed, sliced};
use bookshop_storage::quota::Change;
use bookshop_storage::state::View;
use bytes::Bytes;
use std::collections::BTreeMap;

mod effects;
mod error;
mod scan;
mod sql;

pub use effects::{Effects, Message, TimerRequest};
pub use error::TransactionError;

/// Maximum length of a service key in bytes: the state store's limit minus the group's prefix.
pub const KEY_BYTES_MAX: usize = 4_000;
/// Maximum length of a timer key in bytes.
pub(crate) const TIMER_KEY_BYTES_MAX: usize = 256;
/// Maximum length of a timer payload in bytes.
pub(crate) const TIMER_PAYLOAD_BYTES_MAX: usize = 64 << 10;
/// Maximum pending timers per service: as many as fit in about 100 MiB of memory on the host that
/// fires them.
pub(crate) const TIMERS_MAX: u64 = 200_000;
/// Maximum length of a message tag in bytes.
pub(crate) const TAG_BYTES_MAX: usize = 256;
/// Maximum bytes of pending messages. During a long outage of a callee, a service hits this limit
/// instead of filling the disk.
pub(crate) const MESSAGES_BYTES_MAX: u64 = 64 << 20;
/// Space reserved in each entry for the group: the session's keys, and the evictions that make
/// space for them.
pub(super) const ENTRY_BYTES_RESERVED: usize = 16 << 10;
/// Maximum bytes of a call's changes that fit in one entry.
const CHANGES_BYTES_MAX: usize = ENTRY_BYTES_MAX - ENTRY_BYTES_RESERVED;
/// Approximate overhead per pair. Counts towards `limits.storage`.
const PAIR_BYTES: u64 = 64;

/// Whether a call may write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// A command, which has exclusive access to the state.
    Write,
    /// A query, which runs concurrently with others.
    Read,
}

/// A call's last write to a key.
struct Written {
    value: Option<Bytes>,
    /// Whether the key existed before the call.
    was_stored: bool,
}

/// One call's transaction.
pub struct CallTransaction {
    view: View,
    meta: Meta,
    access: Access,
    time_ms: u64,
    data_bytes_max: u64,
    /// The service's `limits.writes`.
    writes_bytes_max: usize,
    writes: BTreeMap<Bytes, Written>,
    /// The effect of `writes` on the service's storage usage.
    change: Change,
    /// `view` with this call's SQL writes, except for `sql_unapplied`.
    sql_view: Option<View>,
    sql_unapplied: Vec<Write>,
    timers: BTreeMap<String, Option<TimerRequest>>,
    messages: Vec<Message>,
    /// The new form of the state, if this call migrates it.
    form: Option<u64>,
    /// The size of the changes in the entry.
    bytes: usize,
}

impl CallTransaction {
    /// Starts a transaction on `view` at group time `time_ms`, for a service with a quota of
    /// `data_bytes_max`. Its changes must fit in one entry, unless
    /// [`with_writes_limit`](Self::with_writes_limit) allows more.
    #[must_use]
    pub fn new(view: View, meta: Meta, time_ms: u64, data_bytes_max: u64, access: Access) -> Self {
        Self {
            view,
            meta,
            access,
            time_ms,
            data_bytes_max,
            writes_bytes_max: ENTRY_BYTES_MAX,
            writes: BTreeMap::new(),
            change: Change {
                before: meta.data_bytes,
                after: meta.data_bytes,
                ..Change::default()
            },
            sql_view: None,
            sql_unapplied: Vec::new(),
            timers: BTreeMap::new(),
            messages: Vec::new(),
            form: None,
            bytes: 0,
        }
    }

    /// Sets the service's `limits.writes`.
    #[must_use]
    pub fn with_writes_limit(mut self, bytes_max: u64) -> Self {
        self.writes_bytes_max = usize::try_from(bytes_max).unwrap_or(usize::MAX);
        self
    }

    /// Returns the bytes that this call may still write. A write takes the length of its key and
    /// its value, plus 8.
    #[must_use]
    pub fn writes_room(&self) -> usize {
        if self.may_write() {
            self.changes_bytes_max().saturating_sub(self.bytes)
        } else {
            0
        }
    }

    /// Returns a fresh transaction on the same state, without this one's changes.
    #[must_use]
    pub fn begin_anew(&self) -> Self {
        let (view, meta) = (self.view.clone(), self.meta);
        Self {
            writes_bytes_max: self.writes_bytes_max,
            ..Self::new(view, meta, self.time_ms, self.data_bytes_max, self.access)
        }
    }

    /// Adds the changes that another call made to the same state.
    ///
    /// # Errors
    /// [`TransactionError::TooLarge`] or [`TransactionError::Read`].
    pub fn go_on(&mut self, effects: Effects) -> Result<(), TransactionError> {
        for (key, value) in effects.writes {
            self.write(key, value)?;
        }
        for (key, alarm) in effects.timers {
            self.change_timer(key, alarm)?;
        }
        for message in effects.messages {
            self.send(message)?;
        }
        Ok(())
    }

    /// Returns the form of the state at the start of the call.
    #[must_use]
    pub fn form(&self) -> u64 {
        self.meta.form
    }

    /// Returns the digest of the version that last migrated the state.
    ///
    /// # Errors
    /// [`TransactionError::Read`].
    pub fn migrated(&self) -> Result<Option<String>, TransactionError> {
        let digest = self.view.get(&self.key(MIGRATED, &[]))?;
        Ok(digest.map(|digest| String::from_utf8_lossy(&digest).into_owned()))
    }

    /// Records that the version with `digest` has migrated the state to `form`.
    ///
    /// # Errors
    /// See [`TransactionError`].
    pub fn set_migrated(&mut self, digest: &str, form: u64) -> Result<(), TransactionError> {
        self.form = Some(form);
        let digest = Bytes::copy_from_slice(digest.as_bytes());
        self.write(self.key(MIGRATED, &[]), Some(digest))?;
        Ok(())
    }

    /// Returns the group time, which is constant throughout the call.
    #[must_use]
    pub fn time_ms(&self) -> u64 {
        self.time_ms
    }

    /// Whether this is a command.
    #[must_use]
    pub fn may_write(&self) -> bool {
        self.access == Access::Write
    }

    /// Returns the service's storage usage at the start of the call and its quota, in bytes.
    #[must_use]
    pub fn usage(&self) -> (u64, u64) {
        (self.meta.data_bytes, self.data_bytes_max)
    }

    /// Returns the value of `key`, including this call's writes.
    ///
    /// # Errors
    /// [`TransactionError::Read`].
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, TransactionError> {
        let key = self.key(DATA, key);
        if let Some(written) = self.writes.get(&key) {
            return Ok(written.value.clone());
        }
        Ok(self.view.get(&key)?)
    }

    /// Sets `key`.
    ///
    /// # Errors
    /// See [`TransactionError`].
    pub fn set(&mut self, key: &[u8], value: Vec<u8>) -> Result<(), TransactionError> {
        check_length("the key", key.len(), KEY_BYTES_MAX)?;
        self.write(self.key(DATA, key), Some(value.into()))?;
        Ok(())
    }

    /// Deletes `key` and returns whether it existed.
    ///
    /// # Errors
    /// See [`TransactionError`].
    pub fn delete(&mut self, key: &[u8]) -> Result<bool, TransactionError> {
        self.check_writable()?;
        if self.get(key)?.is_none() {
            return Ok(false);
        }
        self.write(self.key(DATA, key), None)?;
        Ok(true)
    }

    /// Sets a timer.
    ///
    /// # Errors
    /// See [`TransactionError`].
    pub fn set_timer(
        &mut self,
        key: String,
        after_ms: u64,
        payload: Vec<u8>,
    ) -> Result<(), TransactionError> {
        check_length("the timer's key", key.len(), TIMER_KEY_BYTES_MAX)?;
        check_length(
            "the timer's payload",
            payload.len(),
            TIMER_PAYLOAD_BYTES_MAX,
        )?;
        let alarm = TimerRequest {
            due_ms: self.time_ms.saturating_add(after_ms),
            payload: payload.into(),
        };
        self.change_timer(self.timer_key(key), Some(alarm))
    }

    /// Cancels a timer and returns whether it was set.
    ///
    /// # Errors
    /// See [`TransactionError`].
    pub fn cancel_timer(&mut self, key: String) -> Result<bool, TransactionError> {
        self.check_writable()?;
        let key = self.timer_key(key);
        let was_set = match self.timers.get(&key) {
            Some(changed) => changed.is_some(),
            None => self.view.get(&prefixed(TIMER, key.as_bytes()))?.is_some(),
        };
        if was_set {
            self.change_timer(key, None)?;
        }
        Ok(was_set)
    }

    /// Queues a message, which is sent when the call takes effect.
    ///
    /// # Errors
    /// See [`TransactionError`].
    pub fn send(&mut self, message: Message) -> Result<(), TransactionError> {
        self.check_writable()?;
        check_length("the reply tag", message.tag.len(), TAG_BYTES_MAX)?;
        self.change_room(0, message.bytes())?;
        self.messages.push(message);
        Ok(())
    }

    /// Returns the call's changes.
    ///
    /// # Errors
    /// [`TransactionError::Full`] if the service's usage would grow and exceed a quota.
    pub fn finish(self) -> Result<Effects, TransactionError> {
        self.check_storage()?;
        let set = self.timers.values().flatten().count() as u64;
        if set > 0 && self.meta.timers.saturating_add(set) > TIMERS_MAX {
            let timers = self.meta.timers;
            return Err(TransactionError::Full(format!(
                "the service has {timers} timers set, and its limit is {TIMERS_MAX}"
            )));
        }
        let sent: usize = self.messages.iter().map(Message::bytes).sum();
        if sent > 0 && self.meta.message_bytes.saturating_add(sent as u64) > MESSAGES_BYTES_MAX {
            return Err(TransactionError::Full(format!(
                "the service has {} pending messages, and the new ones would exceed the limit of {MESSAGES_BYTES_MAX} bytes; check the services that receive them",
                self.meta.messages
            )));
        }
        let writes = self.writes.into_iter();
        Ok(Effects {
            writes: writes.map(|(key, written)| (key, written.value)).collect(),
            data_bytes: self.change.after,
            timers: self.timers.into_iter().collect(),
            messages: self.messages,
            form: self.form,
        })
    }

    fn key(&self, prefix: u8, key: &[u8]) -> Bytes {
        sliced(prefix, self.meta.slice, key)
    }

    fn timer_key(&self, mut key: String) -> String {
        if let Some(slice) = self.meta.slice {
            key.insert(0, slice.byte().into());
        }
        key
    }

    /// Returns the call's previous write to `key`. A failed write changes nothing.
    fn write(
        &mut self,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<Option<Written>, TransactionError> {
        self.check_writable()?;
        // The host's own records do not count towards the service's quota.
        let counts = is_data(&key);
        // An overwritten key counts once.
        let (old, was_stored, room) = match self.writes.get(&key) {
            Some(Written { value, was_stored }) => {
                let room = write_bytes(&key, value.as_ref());
                (value.clone(), *was_stored, room)
            }
            None if counts => {
                let stored = self.view.get(&key)?;
                let was_stored = stored.is_some();
                (stored, was_stored, 0)
            }
            None => (None, false, 0),
        };
        self.change_room(room, write_bytes(&key, value.as_ref()))?;
        if counts {
            let size = |value: &Option<Bytes>| value.as_ref().map_or(0, |it| pair_bytes(&key, it));
            let change = &mut self.change;
            change.after = (change.after + size(&value)).saturating_sub(size(&old));
            let keys = if was_stored {
                &mut change.removed
            } else {
                &mut change.added
            };
            let differs = |value: &Option<Bytes>| u64::from(value.is_some() != was_stored);
            *keys = *keys + differs(&value) - differs(&old);
        }
        if key.first() == Some(&SQL) {
            self.sql_unapplied.push((key.clone(), value.clone()));
        }
        Ok(self.writes.insert(key, Written { value, was_stored }))
    }

    fn change_timer(
        &mut self,
        key: String,
        alarm: Option<TimerRequest>,
    ) -> Result<(), TransactionError> {
        self.check_writable()?;
        // The key appears in two writes, and in two deletions for the timer that it replaces.
        let room = |alarm: &Option<TimerRequest>| {
            64 + 4 * key.len() + alarm.as_ref().map_or(0, |alarm| alarm.payload.len())
        };
        let before = self.timers.get(&key).map_or(0, room);
        self.change_room(before, room(&alarm))?;
        self.timers.insert(key, alarm);
        Ok(())
    }

    /// Updates the entry size when an item changes from `before` to `after` bytes.
    fn change_room(&mut self, before: usize, after: usize) -> Result<(), TransactionError> {
        let bytes = self.bytes.saturating_sub(before).saturating_add(after);
        let max = self.changes_bytes_max();
        if bytes > max {
            return Err(TransactionError::TooLarge { bytes, max });
        }
        // Snapshots and slice moves never split an item.
        check_length("a single value or message", after, CHANGES_BYTES_MAX)?;
        self.bytes = bytes;
        Ok(())
    }

    /// A limit of at most one entry includes the group's share of that entry.
    fn changes_bytes_max(&self) -> usize {
        match self.writes_bytes_max {
            max @ ..=ENTRY_BYTES_MAX => max.min(CHANGES_BYTES_MAX),
            max => max,
        }
    }

    fn check_storage(&self) -> Result<(), TransactionError> {
        let (data, max) = (self.change.after, self.data_bytes_max);
        if self.change.is_within(max) {
            return Ok(());
        }
        Err(TransactionError::Full(format!(
            "the service would store {data} bytes, but its limit is {max}; raise limits.storage, or delete data"
        )))
    }

    fn check_writable(&self) -> Result<(), TransactionError> {
        if self.may_write() {
            Ok(())
        } else {
            Err(TransactionError::ReadOnly)
        }
    }
}

fn check_length(what: &'static str, bytes: usize, max: usize) -> Result<(), TransactionError> {
    if bytes <= max {
        Ok(())
    } else {
        Err(TransactionError::TooLong { what, bytes, max })
    }
}

/// Returns the size that a pair counts towards `limits.storage`. `key` includes its prefix.
#[must_use]
pub fn pair_bytes(key: &Bytes, value: &Bytes) -> u64 {
    PAIR_BYTES + (key.len() + value.len()) as u64
}

#[cfg(test)]
mod tests;
