//! The key layout of a group's state: the service's own keys, and the keys for sessions, timers and
//! messages.
//!
//! | first byte | key | value |
//! |---|---|---|
//! | `d` | the service's key | the service's value |
//! | `q` | a key of the SQL database | a page, or the database's header |
//! | `m` | | [`Meta`] |
//! | `r` | | [`Roster`](super::roster::Roster) |
//! | `s` | hash of an idempotency key, 16 bytes | a session |
//! | `S` | time in ms (8 bytes, big-endian), hash | size of the session |
//! | `X` | time in ms, hash | empty: a session whose result has expired |
//! | `t` | the timer's key | a timer |
//! | `T` | time in ms, the timer's key | empty |
//! | `v` | | digest of the version that last migrated the state |
//! | `o` | entry index (8 bytes), ordinal in the entry (4 bytes) | a message |
//! | `p` | a slice | its [`Record`](super::slices::Record) |
//! | `c` | a number (8 bytes) | a [chunk](super::chunks) of a large command's writes |
//! | `f` | | the IDs of the members that read entry format 2 |
//!
//! In a partition, the slice byte follows `d`, `q`, `t`, `v` and `o`, and is the first byte of a
//! session's hash. A message's key ends with the partition that created it.
//!
//! Integers in keys are big-endian, so keys sort in numeric order.

use super::bytes::{InvalidRecord, Reader, Writer};
use bookshop_types::slice::Slice;
use bytes::{BufMut, Bytes, BytesMut};

/// Key prefix of the digest of the version that last migrated the state.
pub const MIGRATED: u8 = b'v';
/// Key prefix of a partition's slice records.
pub const SLICE: u8 = b'p';
/// Key prefix of the service's own keys.
pub const DATA: u8 = b'd';
/// Key prefix of the service's SQL database.
pub const SQL: u8 = b'q';
/// Key prefix of the chunks of a large command.
pub const CHUNK: u8 = b'c';
/// The key of the list of members that read entry format 2.
pub const READERS: &[u8] = b"f";
/// The key of [`Meta`].
pub const META: &[u8] = b"m";
/// The key of the group's roster.
pub const ROSTER: &[u8] = b"r";
/// Key prefix of sessions, by key hash.
pub const SESSION: u8 = b's';
/// Key prefix of sessions with a stored result, by time.
pub const SESSION_ORDER: u8 = b'S';
/// Key prefix of sessions whose result has expired, by time.
pub const EXPIRED_ORDER: u8 = b'X';
/// Key prefix of timers, by key.
pub const TIMER: u8 = b't';
/// Key prefix of timers, by time.
pub const TIMER_ORDER: u8 = b'T';
/// Key prefix of messages.
pub const MESSAGE: u8 = b'o';

/// The first half of the SHA-256 of an idempotency key. Sessions are looked up by it.
pub type KeyHash = [u8; 16];

/// Whether `key` holds the service's data, which counts towards `limits.storage`.
#[must_use]
pub fn is_data(key: &[u8]) -> bool {
    matches!(key.first(), Some(&(DATA | SQL)))
}

/// Builds a key from a prefix byte and `key`.
#[must_use]
pub(crate) fn prefixed(prefix: u8, key: &[u8]) -> Bytes {
    sliced(prefix, None, key)
}

/// Builds a key from a prefix byte, an optional slice byte and `key`.
#[must_use]
pub(crate) fn sliced(prefix: u8, slice: Option<Slice>, key: &[u8]) -> Bytes {
    let mut bytes = BytesMut::with_capacity(1 + usize::from(slice.is_some()) + key.len());
    bytes.put_u8(prefix);
    bytes.extend(slice.map(Slice::byte));
    bytes.put_slice(key);
    bytes.freeze()
}

/// Builds a key from a prefix byte, an integer and `key`.
#[must_use]
pub fn numbered(prefix: u8, number: u64, key: &[u8]) -> Bytes {
    let mut bytes = BytesMut::with_capacity(9 + key.len());
    bytes.put_u8(prefix);
    bytes.put_u64(number);
    bytes.put_slice(key);
    bytes.freeze()
}

/// Splits a key built by [`numbered`] into its integer and the remainder.
///
/// # Errors
/// [`InvalidRecord`] if the key is too short.
pub fn split_numbered(key: &Bytes) -> Result<(u64, Bytes), InvalidRecord> {
    let number = key.get(1..9).ok_or(InvalidRecord)?;
    let number = number.try_into().map_err(|_| InvalidRecord)?;
    Ok((u64::from_be_bytes(number), key.slice(9..)))
}

/// Length of the key of a message without an origin.
const MESSAGE_KEY_BYTES: usize = 13;

/// Identifies a message by the entry that sent it and its position among that entry's messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MessageId {
    /// Index of the entry.
    pub index: u64,
    /// Position within the entry, starting at 0.
    pub ordinal: u32,
    /// For a partitioned service, the slice and the partition that created the entry. The message
    /// keeps its identity when the slice moves.
    pub origin: Option<(Slice, u32)>,
}

impl MessageId {
    /// Returns the key under which the message is stored.
    #[must_use]
    pub fn key(self) -> Bytes {
        let ordinal = self.ordinal.to_be_bytes();
        let Some((slice, partition)) = self.origin else {
            return numbered(MESSAGE, self.index, &ordinal);
        };
        let rest = [
            &self.index.to_be_bytes()[..],
            &ordinal,
            &partition.to_be_bytes(),
        ];
        sliced(MESSAGE, Some(slice), &rest.concat())
    }

    /// Parses a message key.
    ///
    /// # Errors
    /// [`InvalidRecord`] if it is not a message key.
    pub fn from_key(key: &Bytes) -> Result<Self, InvalidRecord> {
        let (origin, (index, ordinal)) = match key.split_last_chunk() {
            Some((rest, partition)) if key.len() > MESSAGE_KEY_BYTES => {
                let slice = Slice::of_key(&rest[1..]).ok_or(InvalidRecord)?;
                let origin = (slice, u32::from_be_bytes(*partition));
                (Some(origin), split_numbered(&key.slice(1..rest.len()))?)
            }
            Some(_) | None => (None, split_numbered(key)?),
        };
        let ordinal = ordinal.as_ref().try_into().map_err(|_| InvalidRecord)?;
        Ok(Self {
            index,
            ordinal: u32::from_be_bytes(ordinal),
            origin,
        })
    }
}

/// Metadata about a group's whole state. Every entry updates it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Meta {
    /// The time of the last entry, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// Size of the service's own keys and values.
    pub data_bytes: u64,
    /// Size of the sessions that have a stored result.
    pub session_bytes: u64,
    /// Number of sessions whose result has expired.
    pub expired_sessions: u64,
    /// Number of pending timers.
    pub timers: u64,
    /// Number of pending messages.
    pub messages: u64,
    /// Size of the pending messages.
    pub message_bytes: u64,
    /// The schema of the service's data: the mark of the version that last migrated it, or 0 if
    /// none did.
    pub form: u64,
    /// The slice that a call is confined to. If set, `form` is that of the slice. Never stored.
    pub slice: Option<Slice>,
}

/// The size of an expired session, and the approximate size of a timer.
const EXPIRED_BYTES: u64 = 171;
const TIMER_BYTES: u64 = 200;

const META_FORMAT: u8 = 1;
/// The format that includes `form`.
const META_FORMAT_FORMED: u8 = 2;

impl Meta {
    /// Returns the approximate size of all keys and values, including the group's internal ones,
    /// counted in the same way as service data.
    #[must_use]
    pub fn total_bytes(&self) -> u64 {
        let expired = self.expired_sessions.saturating_mul(EXPIRED_BYTES);
        let timers = self.timers.saturating_mul(TIMER_BYTES);
        [self.session_bytes, self.message_bytes, expired, timers]
            .into_iter()
            .fold(self.data_bytes, u64::saturating_add)
    }

    /// Encodes the metadata for storage.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let mut writer = Writer::with_capacity(32);
        // Hosts that predate `form` can still read metadata that has none.
        writer.byte(match self.form {
            0 => META_FORMAT,
            _ => META_FORMAT_FORMED,
        });
        for number in [
            self.time_ms,
            self.data_bytes,
            self.session_bytes,
            self.expired_sessions,
            self.timers,
            self.messages,
            self.message_bytes,
        ] {
            writer.number(number);
        }
        if self.form != 0 {
            writer.number(self.form);
        }
        writer.finish()
    }

    /// Decodes the output of [`to_bytes`](Self::to_bytes).
    ///
    /// # Errors
    /// [`InvalidRecord`] if the input is not valid metadata.
    pub fn from_bytes(bytes: Bytes) -> Result<Self, InvalidRecord> {
        let mut reader = Reader::new(bytes);
        let format = reader.byte()?;
        if !matches!(format, META_FORMAT | META_FORMAT_FORMED) {
            return Err(InvalidRecord);
        }
        Ok(Self {
            time_ms: reader.number()?,
            data_bytes: reader.number()?,
            session_bytes: reader.number()?,
            expired_sessions: reader.number()?,
            timers: reader.number()?,
            messages: reader.number()?,
            message_bytes: reader.number()?,
            form: match format {
                META_FORMAT => 0,
                _ => reader.number()?,
            },
            slice: None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_with_numbers_are_in_the_order_of_the_numbers() {
        let numbers = [0, 1, 255, 256, 70_000, u64::MAX];
        assert!(
            numbers
                .map(|number| numbered(b'T', number, b"z"))
                .is_sorted()
        );
        assert_eq!(
            split_numbered(&numbered(b'T', 70_000, b"key")),
            Ok((70_000, "key".into()))
        );
    }

    #[test]
    fn a_message_is_found_by_its_key() {
        for origin in [None, Some((Slice::of("a"), 5))] {
            let id = MessageId {
                index: 9,
                ordinal: 3,
                origin,
            };
            assert_eq!(MessageId::from_key(&id.key()), Ok(id));
        }
        assert_eq!(MessageId::from_key(&"o1".into()), Err(InvalidRecord));
    }

    #[test]
    fn meta_is_read_as_it_was_written() {
        let meta = Meta {
            time_ms: 1,
            data_bytes: 200,
            session_bytes: 3,
            expired_sessions: 4,
            timers: 5,
            messages: 6,
            message_bytes: 70_000,
            form: 0,
            slice: None,
        };
        for form in [0, 1, u64::MAX] {
            let meta = Meta { form, ..meta };
            assert_eq!(Meta::from_bytes(meta.to_bytes()), Ok(meta));
        }
        assert_eq!(Meta::from_bytes(Bytes::new()), Err(InvalidRecord));
    }
}
