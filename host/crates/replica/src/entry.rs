//! An entry of a group's log: everything that one call changed, as writes to ordered keys.
//!
//! Applying an entry only writes bytes. It runs no guest code, and no host logic that could differ
//! between versions. Sessions, timers and messages are ordinary keys (see
//! [`keyspace`](super::keyspace)).

use super::bytes::{InvalidRecord, Reader, Writer};
use bytes::Bytes;

/// The only format so far. A host reads all formats up to its own.
const FORMAT: u8 = 1;

/// Maximum entry size in bytes. An entry of this size fits in a log record and in a message between
/// replicas.
pub(crate) const ENTRY_BYTES_MAX: usize = 1 << 20;

/// A key and its new value, or `None` for a deletion.
pub type Write = (Bytes, Option<Bytes>);

/// The kind of call that produced an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A caller's command.
    Command,
    /// A timer's handler.
    Timer,
    /// The reply handler of an outbox message, or the completion of a message that has no handler.
    Reply,
    /// A step in moving slices between partitions.
    Move,
}

/// The changes made by one call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The kind of call.
    pub kind: Kind,
    /// Group time of the call, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// SHA-256 prefix of the component that ran, or zeros if none did.
    pub version: [u8; 8],
    /// The writes, with each key at most once.
    pub writes: Vec<Write>,
}

/// The reason an entry cannot be applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    /// The bytes passed their checksum but are not an entry: either a bug, or data from other
    /// software.
    #[error(transparent)]
    Unreadable(#[from] InvalidRecord),
    /// A newer host version wrote the entry.
    #[error(
        "the entry has format {0}, but this binary reads formats up to {FORMAT}; run the newer binary"
    )]
    Newer(u8),
}

impl Entry {
    /// Encodes the entry for the log.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let bytes: usize = {
            let writes = self.writes.iter();
            writes
                .map(|(key, value)| write_bytes(key, value.as_ref()))
                .sum()
        };
        let mut writer = Writer::with_capacity(bytes + 32);
        writer.byte(FORMAT);
        writer.byte(match self.kind {
            Kind::Command => 0,
            Kind::Timer => 1,
            Kind::Reply => 2,
            Kind::Move => 3,
        });
        writer.number(self.time_ms);
        writer.raw(&self.version);
        writer.number(self.writes.len() as u64);
        for (key, value) in &self.writes {
            writer.text(key);
            match value {
                None => writer.number(0),
                Some(value) => {
                    writer.number(value.len() as u64 + 1);
                    writer.raw(value);
                }
            }
        }
        writer.finish()
    }

    /// Decodes the output of [`to_bytes`](Self::to_bytes). Keys and values are slices of `bytes`.
    ///
    /// # Errors
    /// See [`EntryError`].
    pub fn from_bytes(bytes: Bytes) -> Result<Self, EntryError> {
        let mut reader = Reader::new(bytes);
        let format = reader.byte()?;
        if format > FORMAT {
            return Err(EntryError::Newer(format));
        }
        let kind = match reader.byte()? {
            0 => Kind::Command,
            1 => Kind::Timer,
            2 => Kind::Reply,
            3 => Kind::Move,
            _ => return Err(InvalidRecord.into()),
        };
        let time_ms = reader.number()?;
        let version = reader.array()?;
        let count = reader.number()?;
        let mut writes = Vec::new();
        for _ in 0..count {
            let key = reader.text()?;
            let value = match reader.number()? {
                0 => None,
                more => {
                    let length = usize::try_from(more - 1).map_err(|_| InvalidRecord)?;
                    Some(reader.raw(length)?)
                }
            };
            writes.push((key, value));
        }
        if !reader.is_at_end() {
            return Err(InvalidRecord.into());
        }
        Ok(Self {
            kind,
            time_ms,
            version,
            writes,
        })
    }
}

/// Returns an upper bound on the encoded size of a write.
#[must_use]
pub(crate) fn write_bytes(key: &Bytes, value: Option<&Bytes>) -> usize {
    /// Maximum size of the two length prefixes.
    const LENGTHS: usize = 8;
    LENGTHS + key.len() + value.map_or(0, Bytes::len)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry() -> Entry {
        Entry {
            kind: Kind::Timer,
            time_ms: 1_700_000_000_000,
            version: [7; 8],
            writes: vec![
                ("da".into(), Some("1".into())),
                ("db".into(), None),
                ("dc".into(), Some(Bytes::new())),
            ],
        }
    }

    #[test]
    fn an_entry_is_read_as_it_was_written() {
        assert_eq!(Entry::from_bytes(entry().to_bytes()), Ok(entry()));
    }

    #[test]
    fn an_entry_that_is_cut_off_anywhere_is_refused() {
        let bytes = entry().to_bytes();
        for length in 0..bytes.len() {
            assert_eq!(
                Entry::from_bytes(bytes.slice(..length)),
                Err(InvalidRecord.into()),
                "{length}"
            );
        }
    }

    #[test]
    fn an_entry_of_a_newer_host_is_told_apart_from_damage() {
        let mut bytes = entry().to_bytes().to_vec();
        bytes[0] = 9;
        assert_eq!(Entry::from_bytes(bytes.into()), Err(EntryError::Newer(9)));
    }
}
