//! Parts of a call: sub-spans that the service names and times itself.

use super::Notes;
use crate::metrics::clean;
use crate::statements::StatementText;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Maximum parts recorded per call. Further ones are dropped.
const PARTS_MAX: usize = 64;
/// Longer names are truncated.
const NAME_BYTES_MAX: usize = 64;
/// The same for SQL, whose first words rarely identify it.
const STATEMENT_BYTES_MAX: usize = 256;

/// The parts of one recorded call.
#[derive(Debug, Default)]
pub struct Parts(Mutex<PartList>);

#[derive(Debug, Default)]
struct PartList {
    all: Vec<TimedPart>,
    /// Whether the call and its parts have already been recorded.
    is_over: bool,
}

/// A part of a call. Times are on the monotonic clock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimedPart {
    /// The name given by the service, masked like a log line.
    pub name: Box<str>,
    /// The index of the enclosing part.
    pub within: Option<u32>,
    /// The start time.
    pub began: Duration,
    /// The end time, or `None` while the part is open.
    pub ended: Option<Duration>,
}

/// An open part.
#[derive(Debug)]
pub struct Part {
    notes: Arc<Notes>,
    place: usize,
}

impl PartList {
    fn innermost(&self) -> Option<u32> {
        let place = self.all.iter().rposition(|part| part.ended.is_none());
        place.and_then(|place| u32::try_from(place).ok())
    }
}

impl Parts {
    /// Returns the index of the most recently started open part, to which the call's current
    /// activity belongs.
    #[must_use]
    pub fn innermost(&self) -> Option<u32> {
        self.lock().innermost()
    }

    fn lock(&self) -> MutexGuard<'_, PartList> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes all parts. No more can be added afterwards.
    #[must_use]
    pub fn take(&self) -> Vec<TimedPart> {
        let mut known = self.lock();
        known.is_over = true;
        std::mem::take(&mut known.all)
    }
}

impl Part {
    /// Starts a part, unless the call has too many or has ended.
    #[must_use]
    pub fn begin(notes: &Arc<Notes>, name: &str, now: Duration) -> Option<Self> {
        Self::named(notes, || clean(name, NAME_BYTES_MAX), now)
    }

    /// Like [`Self::begin`], for a part that runs SQL.
    #[must_use]
    pub fn statement(notes: &Arc<Notes>, text: &StatementText, now: Duration) -> Option<Self> {
        Self::named(notes, || text.redacted(STATEMENT_BYTES_MAX), now)
    }

    fn named(notes: &Arc<Notes>, name: impl FnOnce() -> String, now: Duration) -> Option<Self> {
        let mut known = notes.parts.lock();
        if known.is_over || known.all.len() == PARTS_MAX {
            return None;
        }
        let within = known.innermost();
        known.all.push(TimedPart {
            name: name().into(),
            within,
            began: now,
            ended: None,
        });
        Some(Self {
            notes: Arc::clone(notes),
            place: known.all.len() - 1,
        })
    }

    /// Ends the part.
    pub fn end(self, now: Duration) {
        if let Some(part) = self.notes.parts.lock().all.get_mut(self.place) {
            part.ended = Some(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_overlap_and_are_over_with_their_call() {
        let second = Duration::from_secs;
        let notes = Arc::new(Notes::new(second(1)));
        let begin = |name: &str, now: u64| Part::begin(&notes, name, second(now));
        let first = begin("score", 2).expect("the limit is not reached");
        let _open = begin("mail ann@example.org", 3);
        assert_eq!(notes.parts.innermost(), Some(1));
        first.end(second(4));
        for _ in 2..PARTS_MAX {
            assert!(begin("more", 5).is_some());
        }
        assert!(begin("too many", 5).is_none());
        let parts = notes.parts.take();
        assert_eq!(parts.len(), PARTS_MAX);
        assert_eq!(
            (&*parts[0].name, parts[0].ended),
            ("score", Some(second(4)))
        );
        assert_eq!((&*parts[1].name, parts[1].ended), ("mail [e-mail]", None));
        assert_eq!((parts[0].within, parts[1].within), (None, Some(0)));
        assert!(begin("late", 6).is_none());
    }
}
