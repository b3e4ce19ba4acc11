//! Batches consecutive proposals into one message, and limits the amount of uncommitted data.

use crate::convert::change_in;
use crate::{ChangeProposal, Proposal};
use protobuf::Message as _;
use raft::prelude as pb;
use std::collections::VecDeque;

/// Maximum size of an entry's data.
pub const DATA_BYTES_MAX: usize = 1 << 20;

/// Maximum context size of a membership change, and maximum number of changes in it, which exceeds
/// the size of any group.
pub const CONTEXT_BYTES_MAX: usize = 64 << 10;
pub const CHANGES_MAX: usize = 64;

/// Maximum size of uncommitted entries. `raft` could track this itself, but would need to re-read
/// the data of every committed entry.
const UNCOMMITTED_BYTES_MAX: usize = 64 << 20;

/// Maximum batch size. A batch fits in one message per follower, so no part of it waits for a
/// response.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// Approximate per-entry overhead.
const ENTRY_BYTES: usize = 32;

/// A leader's proposals.
#[derive(Default)]
pub struct Proposals {
    /// Entries accepted in this step but not yet passed to `raft`.
    batch: Vec<pb::Entry>,
    batch_bytes: usize,
    /// Index and size of each uncommitted entry.
    uncommitted: VecDeque<(u64, usize)>,
    uncommitted_bytes: usize,
}

impl Proposals {
    /// Returns the number of entries waiting to be passed to `raft`.
    pub fn waiting(&self) -> u64 {
        self.batch.len() as u64
    }

    /// Returns whether a proposal fits in the current batch.
    pub fn has_room(&self, bytes: usize) -> bool {
        self.batch.is_empty() || self.batch_bytes + ENTRY_BYTES + bytes <= BATCH_BYTES_MAX
    }

    /// Accepts a proposal at `proposal.index`. Returns false if it is too large or too much is
    /// uncommitted.
    pub fn add(&mut self, proposal: Proposal) -> bool {
        let bytes = proposal.data.len();
        if bytes > DATA_BYTES_MAX || !self.count(proposal.index, bytes) {
            return false;
        }
        self.batch_bytes += ENTRY_BYTES + bytes;
        self.batch.push(pb::Entry {
            data: proposal.data.into(),
            ..Default::default()
        });
        true
    }

    /// Accepts a membership change, which is passed to `raft` separately. Returns `None` if it is
    /// too large or too much is uncommitted.
    pub fn add_change(&mut self, proposal: ChangeProposal) -> Option<pb::Entry> {
        if proposal.context.len() > CONTEXT_BYTES_MAX || proposal.changes.len() > CHANGES_MAX {
            return None;
        }
        let change = change_in(&proposal.changes, proposal.context);
        let data = change.write_to_bytes().ok()?;
        if !self.count(proposal.index, data.len()) {
            return None;
        }
        let mut entry = pb::Entry {
            data: data.into(),
            ..Default::default()
        };
        entry.set_entry_type(pb::EntryType::EntryConfChangeV2);
        Some(entry)
    }

    /// Takes the batch to pass to `raft`.
    pub fn take(&mut self) -> Vec<pb::Entry> {
        self.batch_bytes = 0;
        std::mem::take(&mut self.batch)
    }

    /// Marks all entries up to `index` as committed.
    pub fn committed(&mut self, index: u64) {
        while let Some((_, bytes)) = self.uncommitted.pop_front_if(|(at, _)| *at <= index) {
            self.uncommitted_bytes -= bytes;
        }
    }

    /// Discards the entries from `index` on, which were not appended to the log.
    pub fn refused(&mut self, index: u64) {
        while let Some((_, bytes)) = self.uncommitted.pop_back_if(|(at, _)| *at >= index) {
            self.uncommitted_bytes -= bytes;
        }
    }

    /// Resets the state when this replica loses leadership.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    fn count(&mut self, index: u64, bytes: usize) -> bool {
        let bytes = ENTRY_BYTES + bytes;
        if self.uncommitted_bytes + bytes > UNCOMMITTED_BYTES_MAX {
            return false;
        }
        self.uncommitted_bytes += bytes;
        self.uncommitted.push_back((index, bytes));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proposal(index: u64, bytes: usize) -> Proposal {
        Proposal {
            term: 1,
            index,
            data: vec![0; bytes],
        }
    }

    #[test]
    fn what_is_not_committed_is_bounded() {
        let mut proposals = Proposals::default();
        let accepted = (1..100)
            .take_while(|index| proposals.add(proposal(*index, DATA_BYTES_MAX)))
            .count();
        assert_eq!(accepted, 63, "64 MiB, including the per-entry overhead");
        proposals.committed(10);
        let accepted = (64..100)
            .take_while(|index| proposals.add(proposal(*index, DATA_BYTES_MAX)))
            .count();
        assert_eq!(accepted, 10);
        proposals.refused(64);
        assert!(proposals.add(proposal(64, DATA_BYTES_MAX)));
    }

    #[test]
    fn too_long_an_entry_is_refused() {
        let mut proposals = Proposals::default();
        assert!(!proposals.add(proposal(1, DATA_BYTES_MAX + 1)));
        assert!(proposals.add(proposal(1, DATA_BYTES_MAX)));
        assert!(!proposals.has_room(0));
        assert_eq!(proposals.take().len(), 1);
        assert!(proposals.has_room(DATA_BYTES_MAX));
    }
}
