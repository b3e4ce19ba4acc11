//! Queries waiting for the leader's read index. Queries that arrive together share one numbered
//! request.

use bookshop_services::group::read_barrier::Reader;
use std::collections::BTreeMap;

/// The pending read index requests of one replica.
#[derive(Default)]
pub(super) struct PendingReads {
    readers: BTreeMap<u64, Vec<Reader>>,
    next_number: u64,
    /// Requests that found no leader.
    failed: Vec<u64>,
}

impl PendingReads {
    /// Registers `readers` and returns the number of their request.
    pub(super) fn add(&mut self, readers: Vec<Reader>) -> u64 {
        let number = self.next_number;
        self.next_number += 1;
        self.readers.insert(number, readers);
        number
    }

    /// Releases the readers of a request, because the published state is recent enough.
    pub(super) fn release(&mut self, number: u64) {
        for reader in self.readers.remove(&number).into_iter().flatten() {
            // The caller may be gone.
            let _ = reader.send(());
        }
    }

    pub(super) fn fail(&mut self, number: u64) {
        self.failed.push(number);
    }

    pub(super) fn has_failed(&self) -> bool {
        !self.failed.is_empty()
    }

    /// Returns the failed requests that still have a waiting reader, and drops the others.
    pub(crate) fn take_retries(&mut self) -> Vec<u64> {
        let mut retries = Vec::new();
        for number in self.failed.drain(..) {
            let mut readers = self.readers.remove(&number).unwrap_or_default();
            readers.retain(|reader| !reader.is_closed());
            if !readers.is_empty() {
                self.readers.insert(number, readers);
                retries.push(number);
            }
        }
        retries
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    #[test]
    fn a_failed_question_is_asked_again_only_while_a_reader_waits() {
        let mut reads = PendingReads::default();
        let (patient, mut released) = oneshot::channel();
        let (gone, _) = oneshot::channel();
        let (patient, gone) = (reads.add(vec![patient]), reads.add(vec![gone]));
        reads.fail(patient);
        reads.fail(gone);
        assert_eq!(reads.take_retries(), [patient]);
        assert!(!reads.has_failed() && released.try_recv().is_err());
        reads.release(patient);
        assert_eq!(released.try_recv(), Ok(()));
        assert!(reads.readers.is_empty());
    }
}
