//! The records that a batch contains, stored back to back.
//!
//! ```text
//! 0   kind   u8
//! 1   group  u32
//! 5   index  u64   0 for a state
//! 13  bytes  u32   payload length
//! ```

/// Size of a record's header.
pub(super) const HEADER_BYTES: usize = 17;

/// A log record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredRecord<'a> {
    /// A group's entry. It replaces the group's entries at and after its index.
    Entry {
        /// The group ID.
        group: u32,
        /// The entry's index.
        index: u64,
        /// The appended bytes.
        payload: &'a [u8],
    },
    /// A group's state. It replaces earlier states.
    State {
        /// The group ID.
        group: u32,
        /// The state's bytes.
        bytes: &'a [u8],
    },
    /// A group's entries up to an index are no longer needed.
    Compacted {
        /// The group ID.
        group: u32,
        /// The last compacted index.
        through: u64,
    },
    /// All of a group's entries are dropped.
    Restarted {
        /// The group ID.
        group: u32,
        /// The next entry has index `through + 1`.
        through: u64,
    },
    /// A group's position at the start of a segment.
    Positions {
        /// The group ID.
        group: u32,
        /// The index of the last entry, or 0 if the group never had one.
        last: u64,
        /// The last compacted index.
        compacted: u64,
    },
}

impl<'a> StoredRecord<'a> {
    /// Appends the record to `batch` and returns the offset of its payload.
    pub(super) fn encode(&self, batch: &mut Vec<u8>) -> usize {
        let positions;
        let (kind, group, index, bytes): (u8, u32, u64, &[u8]) = match self {
            Self::Entry {
                group,
                index,
                payload,
            } => (1, *group, *index, payload),
            Self::State { group, bytes } => (2, *group, 0, bytes),
            Self::Compacted { group, through } => (3, *group, *through, &[]),
            Self::Positions {
                group,
                last,
                compacted,
            } => {
                positions = compacted.to_le_bytes();
                (4, *group, *last, &positions)
            }
            Self::Restarted { group, through } => (5, *group, *through, &[]),
        };
        let length = u32::try_from(bytes.len()).expect("records are smaller than segments");
        batch.push(kind);
        batch.extend_from_slice(&group.to_le_bytes());
        batch.extend_from_slice(&index.to_le_bytes());
        batch.extend_from_slice(&length.to_le_bytes());
        let start = batch.len();
        batch.extend_from_slice(bytes);
        start
    }

    /// Decodes the record at the start of `bytes` and returns it with its encoded length. Returns
    /// `None` if the bytes are not a valid record.
    pub(super) fn decode(bytes: &'a [u8]) -> Option<(Self, usize)> {
        let (kind, rest) = bytes.split_first()?;
        let (group, rest) = rest.split_first_chunk()?;
        let (index, rest) = rest.split_first_chunk()?;
        let (length, rest) = rest.split_first_chunk()?;
        let payload = rest.get(..usize::try_from(u32::from_le_bytes(*length)).ok()?)?;
        let (group, index) = (u32::from_le_bytes(*group), u64::from_le_bytes(*index));
        let record = match kind {
            1 if index > 0 => Self::Entry {
                group,
                index,
                payload,
            },
            2 => Self::State {
                group,
                bytes: payload,
            },
            3 => Self::Compacted {
                group,
                through: index,
            },
            4 => Self::Positions {
                group,
                last: index,
                compacted: u64::from_le_bytes(payload.try_into().ok()?),
            },
            5 => Self::Restarted {
                group,
                through: index,
            },
            _ => return None,
        };
        Some((record, HEADER_BYTES + payload.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_as_they_were_written() {
        let records = [
            StoredRecord::Entry {
                group: 3,
                index: 9,
                payload: b"abc",
            },
            StoredRecord::State {
                group: 4,
                bytes: b"",
            },
            StoredRecord::Compacted {
                group: 5,
                through: 7,
            },
            StoredRecord::Positions {
                group: 6,
                last: 8,
                compacted: 2,
            },
            StoredRecord::Restarted {
                group: 7,
                through: 1 << 40,
            },
        ];
        let mut batch = Vec::new();
        for record in records {
            record.encode(&mut batch);
        }
        let mut rest = &batch[..];
        for record in records {
            let (found, bytes) = StoredRecord::decode(rest).unwrap();
            assert_eq!(found, record);
            rest = &rest[bytes..];
        }
        assert!(rest.is_empty());
    }

    #[test]
    fn what_is_cut_short_or_unknown_is_no_record() {
        let mut batch = Vec::new();
        StoredRecord::Positions {
            group: 6,
            last: 8,
            compacted: 2,
        }
        .encode(&mut batch);
        for length in 0..batch.len() {
            assert_eq!(StoredRecord::decode(&batch[..length]), None);
        }
        batch[0] = 9;
        assert_eq!(StoredRecord::decode(&batch), None);
    }
}
