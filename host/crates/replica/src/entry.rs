//! An entry of a group's log: everything that one call changed, as writes to ordered keys.
//!
//! Applying an entry only writes bytes. It runs no guest code, and no host logic that could differ
//! between versions. Sessions, timers and messages are ordinary keys (see
//! [`keyspace`](super::keyspace)).

use super::bytes::{InvalidRecord, Reader, Writer};
use bytes::Bytes;

/// The format of ordinary entries, which every host reads.
const FORMAT_PLAIN: u8 = 1;
/// The format of an entry that applies [chunks](super::chunks). A host reads all formats up to its
/// own.
pub(crate) const FORMAT: u8 = 2;

/// Maximum entry size in bytes. An entry of this size fits in a log record and in a message between
/// replicas.
pub(crate) const ENTRY_BYTES_MAX: usize = 1 << 20;

/// Maximum size of an entry without its writes.
pub(crate) const HEADER_BYTES_MAX: usize = 32;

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
    /// No call: a step in moving slices between partitions, a chunk of a large command, or the
    /// group's own bookkeeping.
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
    /// The number of stored chunks whose writes take effect before `writes`.
    pub chunks: u64,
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
    /// Creates an entry that belongs to no call.
    #[must_use]
    pub(crate) fn internal(time_ms: u64, writes: Vec<Write>) -> Self {
        Self {
            kind: Kind::Move,
            time_ms,
            version: [0; 8],
            chunks: 0,
            writes,
        }
    }

    /// Encodes the entry for the log.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let bytes: usize = write_sizes(&self.writes).sum();
        let mut writer = Writer::with_capacity(bytes + HEADER_BYTES_MAX);
        writer.byte(match self.chunks {
            0 => FORMAT_PLAIN,
            _ => FORMAT,
        });
        writer.byte(match self.kind {
            Kind::Command => 0,
            Kind::Timer => 1,
            Kind::Reply => 2,
            Kind::Move => 3,
        });
        writer.number(self.time_ms);
        writer.raw(&self.version);
        if self.chunks > 0 {
            writer.number(self.chunks);
        }
        encode_writes(&mut writer, &self.writes);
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
        let chunks = match format {
            FORMAT => reader.number()?,
            _ => 0,
        };
        Ok(Self {
            kind,
            time_ms,
            version,
            chunks,
            writes: decode_writes(reader)?,
        })
    }
}

/// Appends `writes` to a record, as its last field.
pub(crate) fn encode_writes(writer: &mut Writer, writes: &[Write]) {
    writer.number(writes.len() as u64);
    for (key, value) in writes {
        writer.text(key);
        match value {
            None => writer.number(0),
            Some(value) => {
                writer.number(value.len() as u64 + 1);
                writer.raw(value);
            }
        }
    }
}

/// Decodes the output of [`encode_writes`] without copying keys or values.
pub(crate) fn decode_writes(mut reader: Reader) -> Result<Vec<Write>, InvalidRecord> {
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
    reader.is_at_end().then_some(writes).ok_or(InvalidRecord)
}

/// Returns an upper bound on the encoded size of each write.
pub(crate) fn write_sizes(writes: &[Write]) -> impl Iterator<Item = usize> {
    let size = |(key, value): &Write| write_bytes(key, value.as_ref());
    writes.iter().map(size)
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
            chunks: 0,
            writes: vec![
                ("da".into(), Some("1".into())),
                ("db".into(), None),
                ("dc".into(), Some(Bytes::new())),
            ],
        }
    }

    #[test]
    fn an_entry_is_read_as_it_was_written() {
        for (chunks, format) in [(0, 1), (300, 2)] {
            let entry = Entry { chunks, ..entry() };
            assert_eq!(entry.to_bytes()[0], format);
            assert_eq!(Entry::from_bytes(entry.to_bytes()), Ok(entry));
        }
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
