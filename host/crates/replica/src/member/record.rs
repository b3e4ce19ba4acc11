//! The log encoding of a Raft entry: kind and term, followed by the data.

use crate::bytes::{InvalidRecord, Reader, Writer};
use crate::window::Entry;
use crate::wit::{self, EntryKind};
use bytes::Bytes;

/// A log record is not a valid entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("log entry {index} cannot be decoded, although its checksum is valid")]
pub struct RecordError {
    /// The entry's index.
    pub index: u64,
}

/// An encoded entry with its log index.
pub type Record = (u64, Bytes);

/// Encodes an entry for the log.
#[must_use]
pub(super) fn encode(entry: &wit::Entry) -> Record {
    let mut writer = Writer::with_capacity(entry.data.len() + 12);
    writer.byte(match entry.kind {
        EntryKind::Normal => 0,
        EntryKind::Change => 1,
    });
    writer.number(entry.term);
    writer.raw(&entry.data);
    (entry.index, writer.finish())
}

/// Decodes the output of [`encode`]. The data is a slice of the record.
///
/// # Errors
/// See [`RecordError`].
pub fn decode((index, record): Record) -> Result<Entry, RecordError> {
    let read = || -> Result<Entry, InvalidRecord> {
        let mut reader = Reader::new(record);
        let kind = match reader.byte()? {
            0 => EntryKind::Normal,
            1 => EntryKind::Change,
            _ => return Err(InvalidRecord),
        };
        Ok(Entry {
            index,
            term: reader.number()?,
            kind,
            data: reader.rest(),
        })
    };
    read().map_err(|_| RecordError { index })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_read_as_it_was_written() {
        for kind in [EntryKind::Normal, EntryKind::Change] {
            let entry = wit::Entry {
                index: 7,
                term: 300,
                kind,
                data: vec![1, 2, 3],
            };
            let read = decode(encode(&entry)).unwrap();
            assert_eq!((read.index, read.term, read.kind), (7, 300, kind));
            assert_eq!(read.data, [1, 2, 3].as_slice());
        }
        assert_eq!(
            decode((9, Bytes::from_static(&[7]))).err(),
            Some(RecordError { index: 9 })
        );
    }
}
