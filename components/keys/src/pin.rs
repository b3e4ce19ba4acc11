//! Pins: how the coordinator of an order keeps a participant from evicting what it knows of that order.
//!
//! The coordinator passes the revision of its own record of the order. Revisions only grow, so a participant that has evicted an entry can still
//! recognise late calls about it: see [`Ledger::fence`](crate::Ledger::fence).

use crate::Retention;
use crate::bytes::{Reader, Writer};

/// Whether an entry is pinned. It follows the entry's own fields, where earlier versions ignore it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Pin {
    /// The highest revision with which the entry was pinned or unpinned; 0 if it never was.
    pub revision: u64,
    /// Whether it is pinned now.
    pub is_pinned: bool,
}

impl Pin {
    /// The state after a call with this revision pinned the entry. Older calls change nothing.
    #[must_use]
    pub fn pinned(self, revision: u64) -> Self {
        Self {
            revision: revision.max(self.revision),
            is_pinned: self.is_pinned || revision > self.revision,
        }
    }

    /// The state after a call with this revision unpinned the entry. Older calls change nothing.
    #[must_use]
    pub fn unpinned(self, revision: u64) -> Self {
        Self {
            revision: revision.max(self.revision),
            is_pinned: self.is_pinned && revision < self.revision,
        }
    }

    /// Whether the entry may be evicted, if the service itself no longer needs it.
    pub fn retention(self) -> Retention {
        match self.is_pinned {
            true => Retention::Needed,
            false => Retention::Evictable(self.revision),
        }
    }

    /// Ends an entry with the pin, and pads it to `bytes`. An entry that never grows can be updated however full the storage is.
    pub fn finish(self, mut writer: Writer, bytes: usize) -> Vec<u8> {
        writer.number(self.revision);
        writer.flag(self.is_pinned);
        let mut entry = writer.finish();
        entry.resize(entry.len().max(bytes), 0);
        entry
    }

    /// Reads the end of an entry. Entries of earlier versions have no pin.
    pub fn read(mut reader: Reader) -> Self {
        Self {
            revision: reader.number().unwrap_or(0),
            is_pinned: reader.flag().unwrap_or(false),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_calls_neither_pin_nor_unpin() {
        let pinned = Pin::default().pinned(5);
        assert_eq!(pinned.unpinned(4).retention(), Retention::Needed);
        let unpinned = pinned.unpinned(6);
        assert_eq!(unpinned.pinned(6).retention(), Retention::Evictable(6));
        assert_eq!(unpinned.pinned(7).retention(), Retention::Needed);
    }

    #[test]
    fn a_pin_is_read_as_written_and_is_optional() {
        let pin = Pin::default().pinned(300);
        let bytes = pin.finish(Writer::default(), 16);
        assert_eq!((bytes.len(), Pin::read(Reader::new(&bytes))), (16, pin));
        assert_eq!(Pin::read(Reader::new(&[])), Pin::default());
    }
}
