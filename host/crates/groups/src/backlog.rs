//! Pending writes of replicas: the order in which a save enters the log, and the queue used while
//! the disk is full.

use bookshop_replica::member::Save;
use bytes::Bytes;
use std::collections::VecDeque;

/// One write to the log.
pub enum LogWrite<'a> {
    /// Drop all entries. The next entry follows this index.
    Restart(u64),
    /// The replica's identity record.
    Identity(&'a Bytes),
    /// An entry's index and record.
    Entry(u64, &'a Bytes),
}

/// Writes a save to the log with `put`, which returns whether the piece fit. Returns the unwritten
/// remainder, if any.
///
/// # Errors
/// The error from `put`.
pub fn write<E>(
    mut save: Save,
    mut put: impl FnMut(LogWrite<'_>) -> Result<bool, E>,
) -> Result<Option<Save>, E> {
    // Restart the log before writing the record that reflects the restart. After a crash in
    // between, the older record still refers to the state being installed, and the next start
    // finishes the job.
    if let Some(through) = save.restart {
        if !put(LogWrite::Restart(through))? {
            return Ok(Some(save));
        }
        save.restart = None;
    }
    if let Some(record) = &save.identity {
        if !put(LogWrite::Identity(record))? {
            return Ok(Some(save));
        }
        save.identity = None;
    }
    for (written, (index, record)) in save.entries.iter().enumerate() {
        if !put(LogWrite::Entry(*index, record))? {
            save.entries.drain(..written);
            return Ok(Some(save));
        }
    }
    Ok(None)
}

/// The saves of one replica that are waiting for disk space, in order.
#[derive(Default)]
pub struct Backlog(VecDeque<Save>);

impl Backlog {
    /// Returns whether no save is waiting.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Appends a save.
    pub fn push(&mut self, save: Save) {
        if save.restart.is_some() {
            // A restart drops all entries and has a newer record. Earlier saves are obsolete, and
            // it must not wait for the space that they would need.
            self.0.clear();
        }
        self.0.push_back(save);
    }

    /// Removes the first save for writing.
    pub fn pop(&mut self) -> Option<Save> {
        self.0.pop_front()
    }

    /// Requeues the unwritten remainder of the first save.
    pub fn put_back(&mut self, rest: Save) {
        self.0.push_front(rest);
    }

    /// Returns whether a log restart is pending. Until it is written, a checkpoint cannot compact
    /// the log.
    #[must_use]
    pub fn begins_anew(&self) -> bool {
        self.0.iter().any(|save| save.restart.is_some())
    }

    /// Discards the queued identity records, because the log has a newer one. If written later,
    /// they would record an outdated start of the log.
    pub fn outdate_records(&mut self) {
        for save in &mut self.0 {
            save.identity = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::convert::Infallible;

    fn save(token: u64, restart: Option<u64>, entries: &[u64]) -> Save {
        Save {
            token,
            identity: Some(Bytes::from_static(b"record")),
            restart,
            entries: entries
                .iter()
                .map(|index| (*index, Bytes::from_static(b"entry")))
                .collect(),
        }
    }

    /// Writes up to `room` pieces. Returns the pieces written and the remainder.
    fn write_some(save: Save, mut room: usize) -> (Vec<String>, Option<Save>) {
        let mut written = Vec::new();
        let left = write(save, |piece| {
            if room == 0 {
                return Ok::<_, Infallible>(false);
            }
            room -= 1;
            written.push(match piece {
                LogWrite::Restart(through) => format!("restart {through}"),
                LogWrite::Identity(_) => "identity".to_owned(),
                LogWrite::Entry(index, _) => index.to_string(),
            });
            Ok(true)
        });
        let Ok(left) = left;
        (written, left)
    }

    #[test]
    fn a_save_is_written_in_one_order_however_often_there_is_no_room() {
        let (all, left) = write_some(save(1, Some(7), &[8, 9]), usize::MAX);
        assert_eq!(all, ["restart 7", "identity", "8", "9"]);
        assert_eq!(left, None);
        for room in 0..all.len() {
            let (mut written, left) = write_some(save(1, Some(7), &[8, 9]), room);
            let (rest, left) = write_some(left.expect("not all pieces fit"), usize::MAX);
            written.extend(rest);
            assert_eq!(written, all, "{room}");
            assert_eq!(left, None);
        }
    }

    #[test]
    fn a_log_that_begins_anew_waits_for_nothing_and_is_not_compacted() {
        let mut backlog = Backlog::default();
        backlog.push(save(1, None, &[101, 102]));
        assert!(!backlog.begins_anew());
        backlog.push(save(2, Some(118), &[]));
        backlog.push(save(3, None, &[119]));
        assert!(backlog.begins_anew());
        let first = backlog.pop().expect("two saves are queued");
        assert_eq!((first.token, first.restart), (2, Some(118)));
        assert!(!backlog.begins_anew());
        backlog.put_back(first);
        assert!(backlog.begins_anew());
    }
}
