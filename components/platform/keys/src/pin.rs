//! Pins, with which an order's coordinator stops a participant from evicting its entry for that
//! order.
//!
//! The coordinator passes the revision of its record of the order. Revisions only increase, so a
//! participant that has evicted an entry can still recognise late calls about it: see
//! [`Ledger::fence`](crate::Ledger::fence).

use crate::Retention;
use crate::bytes::{Reader, Writer};

/// An entry's pin state. It is stored after the entry's own fields, where earlier versions ignore
/// it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Pin {
    /// The highest revision with which the entry was pinned or unpinned, or 0 if it never was.
    pub revision: u64,
    /// Whether the entry is currently pinned.
    pub is_pinned: bool,
}

impl Pin {
    /// Returns the state after pinning with `revision`. Stale calls have no effect.
    #[must_use]
    pub fn pinned(self, revision: u64) -> Self {
        Self {
            revision: revision.max(self.revision),
            is_pinned: self.is_pinned || revision > self.revision,
        }
    }

    /// Returns the state after unpinning with `revision`. Stale calls have no effect.
    #[must_use]
    pub fn unpinned(self, revision: u64) -> Self {
        Self {
            revision: revision.max(self.revision),
            is_pinned: self.is_pinned && revision < self.revision,
        }
    }

    /// Returns the entry's retention, assuming that the service itself no longer needs it.
    pub fn retention(self) -> Retention {
        match self.is_pinned {
            true => Retention::Needed,
            false => Retention::Evictable(self.revision),
        }
    }

    /// Appends the pin to an entry and pads it to `bytes`. An entry that never grows can be updated
    /// even when storage is full.
    pub fn finish(self, mut writer: Writer, bytes: usize) -> Vec<u8> {
        writer.number(self.revision);
        writer.flag(self.is_pinned);
        let mut entry = writer.finish();
        entry.resize(entry.len().max(bytes), 0);
        entry
    }

    /// Reads the pin at the end of an entry. Entries from earlier versions have no pin.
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
