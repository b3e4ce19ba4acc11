//! What replicas want to be on the disk: in which order a save gets into the log, and what waits while there is no room.

use crate::replica::member::Save;
use bytes::Bytes;
use std::collections::VecDeque;

/// One thing that goes into the log.
pub enum Piece<'a> {
    /// Drop all entries; the next one follows this.
    Restart(u64),
    /// The replica's own record.
    Identity(&'a Bytes),
    /// An entry and its record.
    Entry(u64, &'a Bytes),
}

/// Puts a save into the log with `put`, which says whether there was room. Returns what is left without any.
///
/// # Errors
/// As `put`.
pub fn write<E>(
    mut save: Save,
    mut put: impl FnMut(Piece<'_>) -> Result<bool, E>,
) -> Result<Option<Save>, E> {
    // The log begins anew before the record says so. If the host ends in between, the older record still has the state that was being put in place, and
    // the next start does the rest.
    if let Some(through) = save.restart {
        if !put(Piece::Restart(through))? {
            return Ok(Some(save));
        }
        save.restart = None;
    }
    if let Some(record) = &save.identity {
        if !put(Piece::Identity(record))? {
            return Ok(Some(save));
        }
        save.identity = None;
    }
    for (written, (index, record)) in save.entries.iter().enumerate() {
        if !put(Piece::Entry(*index, record))? {
            save.entries.drain(..written);
            return Ok(Some(save));
        }
    }
    Ok(None)
}

/// Saves of one replica that wait for room, in order.
#[derive(Default)]
pub struct Backlog(VecDeque<Save>);

impl Backlog {
    /// Whether nothing waits.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds a save behind the others.
    pub fn push(&mut self, save: Save) {
        if save.restart.is_some() {
            // It drops all entries, and its record is newer: nothing before it is needed, and it must not wait for the room that those would take.
            self.0.clear();
        }
        self.0.push_back(save);
    }

    /// Takes the first save out, to be written.
    pub fn pop(&mut self) -> Option<Save> {
        self.0.pop_front()
    }

    /// Puts back what was left of the first one.
    pub fn put_back(&mut self, rest: Save) {
        self.0.push_front(rest);
    }

    /// Whether the log is about to start over: until it does, it has nothing that a checkpoint could let go of.
    #[must_use]
    pub fn begins_anew(&self) -> bool {
        self.0.iter().any(|save| save.restart.is_some())
    }

    /// The log has a newer record than those that wait. Written after it, they would say that the log begins where it does no more.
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

    /// Writes as much as there is room for; returns what was written, and what is left.
    fn write_some(save: Save, mut room: usize) -> (Vec<String>, Option<Save>) {
        let mut written = Vec::new();
        let left = write(save, |piece| {
            if room == 0 {
                return Ok::<_, Infallible>(false);
            }
            room -= 1;
            written.push(match piece {
                Piece::Restart(through) => format!("restart {through}"),
                Piece::Identity(_) => "identity".to_owned(),
                Piece::Entry(index, _) => index.to_string(),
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
            let (rest, left) = write_some(left.expect("there was no room for all"), usize::MAX);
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
        let first = backlog.pop().expect("two wait");
        assert_eq!((first.token, first.restart), (2, Some(118)));
        assert!(!backlog.begins_anew());
        backlog.put_back(first);
        assert!(backlog.begins_anew());
    }
}
