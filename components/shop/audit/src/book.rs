//! The audit log in the service's storage: entries keyed by number, plus the two ends of the log.

use crate::bindings::exports::bookshop::shop::audit::{Entry, Fact, Page, Report};
use crate::chain;
use crate::form::{Ends, Kept, Mark};
use checkout::bytes::Unreadable;
use keys::{Bytes, Direction, Keys};

/// Maximum number of entries that one call verifies.
const VERIFIED_MAX: u64 = 10_000;

/// Number of entries held in memory at a time during verification.
const CHUNK: u32 = 1_000;

/// Maximum number of archived entries that one call deletes, to keep its write set small. Later
/// calls delete the rest.
const REMOVED_MAX: u32 = 2_000;

/// Key of the record that holds both ends of the log.
const ENDS: &[u8] = b"b";

/// Prefix of entry keys, followed by the big-endian entry number.
const ENTRY: u8 = b'e';

/// The reason an append or archive operation was refused.
#[derive(Debug, PartialEq, Eq)]
pub enum Refusal {
    /// Storage is full.
    Full,
    /// The hash does not match the entry, or the entry does not exist. Holds the first and last
    /// entry numbers.
    WrongHash(u64, u64),
    /// The stored data is in an unknown format.
    Unreadable,
}

impl From<Unreadable> for Refusal {
    fn from(_: Unreadable) -> Self {
        Self::Unreadable
    }
}

/// The audit log.
pub struct Book<'a, K>(pub &'a K);

impl<K: Keys> Book<'_, K> {
    /// Appends facts in order and returns the number of the last entry.
    ///
    /// # Errors
    /// Storage is full, or another version wrote the log.
    pub fn append(&self, facts: Vec<Fact>) -> Result<u64, Refusal> {
        let mut ends = self.ends()?;
        let removed = self.remove_archived(&ends);
        if self.0.usage().is_tight() && removed < facts.len() {
            return Err(Refusal::Full);
        }
        for fact in facts {
            let number = ends.last.number + 1;
            let hash = chain::hash(ends.last.hash, number, &fact);
            self.0.set(&key(number), &Kept { fact, hash }.to_bytes());
            ends.last = Mark { number, hash };
        }
        self.0.set(ENDS, &ends.to_bytes());
        Ok(ends.last.number)
    }

    /// Verifies the hash chain and checks that no entry is missing.
    ///
    /// # Errors
    /// Another version wrote the ends of the log.
    pub fn verify(&self, after: Option<u64>) -> Result<Report, Unreadable> {
        let ends = self.ends()?;
        let (first, last) = (ends.archived.number, ends.last.number);
        let start = after.unwrap_or(0).clamp(first, last);
        let (upto, problem) = match self.mark(&ends, start) {
            Some(mark) => self.follow(mark, last.min(start + VERIFIED_MAX)),
            None => (ends.archived, Some(format!("entry {start} is missing"))),
        };
        let is_other = upto.number == last && upto != ends.last;
        let other = || format!("entry {last} is not the last entry that was appended");
        let problem = problem.or_else(|| is_other.then(other));
        Ok(Report {
            is_intact: problem.is_none(),
            first: first + 1,
            upto: upto.number,
            last,
            hash: hex::encode(ends.last.hash),
            problem,
        })
    }

    /// Returns up to `limit` entries.
    ///
    /// # Errors
    /// Another version wrote one of the entries.
    pub fn list(&self, after: Option<u64>, limit: u32) -> Result<Page, Unreadable> {
        let ends = self.ends()?;
        let start = after
            .unwrap_or(0)
            .clamp(ends.archived.number, ends.last.number);
        let entries = self.entries(start, ends.last.number, limit).into_iter();
        let entry = |(number, value): (u64, Bytes)| {
            let Kept { fact, hash } = Kept::from_bytes(&value)?;
            let hash = hex::encode(hash);
            Ok(Entry { number, fact, hash })
        };
        let entries = entries.map(entry).collect::<Result<Vec<_>, _>>()?;
        let upto = entries.last().map(|entry| entry.number);
        Ok(Page {
            next: upto.filter(|upto| *upto < ends.last.number),
            entries,
        })
    }

    /// Removes all entries up to and including `upto`.
    ///
    /// # Errors
    /// `hash` does not match that entry, or another version wrote the log.
    pub fn archive(&self, upto: u64, hash: &str) -> Result<(), Refusal> {
        let mut ends = self.ends()?;
        let is_there = (ends.archived.number..=ends.last.number).contains(&upto);
        let mark = self.mark(&ends, upto).filter(|_| is_there);
        match mark {
            Some(mark) if hex::encode(mark.hash).eq_ignore_ascii_case(hash) => {
                ends.archived = mark;
                self.0.set(ENDS, &ends.to_bytes());
                self.remove_archived(&ends);
                Ok(())
            }
            Some(_) | None => {
                let first = ends.archived.number + 1;
                Err(Refusal::WrongHash(first, ends.last.number))
            }
        }
    }

    /// Follows the chain up to the first invalid entry. Returns the last valid entry and the
    /// problem with the next one.
    fn follow(&self, mut mark: Mark, end: u64) -> (Mark, Option<String>) {
        while mark.number < end {
            let entries = self.entries(mark.number, end, CHUNK);
            if entries.is_empty() {
                return (mark, Some(missing(mark)));
            }
            for (number, value) in entries {
                match next(mark, number, &value) {
                    Ok(next) => mark = next,
                    Err(problem) => return (mark, Some(problem)),
                }
            }
        }
        (mark, None)
    }

    /// Returns the number and hash of an entry, to which the next entry chains.
    fn mark(&self, ends: &Ends, number: u64) -> Option<Mark> {
        if let Some(end) = [ends.archived, ends.last]
            .into_iter()
            .find(|end| end.number == number)
        {
            return Some(end);
        }
        let kept = Kept::from_bytes(&self.0.get(&key(number))?).ok()?;
        let hash = kept.hash;
        Some(Mark { number, hash })
    }

    /// Returns the entries after `after`, up to and including `upto`.
    fn entries(&self, after: u64, upto: u64, limit: u32) -> Vec<(u64, Bytes)> {
        let (low, high) = (key(after + 1), key(upto + 1));
        let entries = self.0.scan(&low, Some(&high), limit, Direction::Forward);
        let number = |key: &[u8]| key.last_chunk().map_or(0, |it| u64::from_be_bytes(*it));
        let entries = entries.into_iter();
        entries.map(|(key, value)| (number(&key), value)).collect()
    }

    /// Deletes archived entries and returns how many were deleted.
    fn remove_archived(&self, ends: &Ends) -> usize {
        let archived = self.entries(0, ends.archived.number, REMOVED_MAX);
        for (number, _) in &archived {
            self.0.delete(&key(*number));
        }
        archived.len()
    }

    fn ends(&self) -> Result<Ends, Unreadable> {
        let ends = self.0.get(ENDS);
        ends.map_or(Ok(Ends::EMPTY), |bytes| Ends::from_bytes(&bytes))
    }
}

/// Returns the mark of the entry after `mark`, if that entry is valid.
fn next(mark: Mark, number: u64, value: &[u8]) -> Result<Mark, String> {
    if number != mark.number + 1 {
        return Err(missing(mark));
    }
    let Ok(Kept { fact, hash }) = Kept::from_bytes(value) else {
        return Err(format!("entry {number} cannot be read"));
    };
    let expected = chain::hash(mark.hash, number, &fact);
    if hash == expected {
        return Ok(Mark { number, hash });
    }
    let [hash, expected] = [hash, expected].map(hex::encode);
    Err(format!(
        "entry {number} was changed, or does not follow the one before it: its hash is {hash}, and should be {expected}"
    ))
}

fn missing(mark: Mark) -> String {
    format!("entry {} is missing", mark.number + 1)
}

fn key(number: u64) -> [u8; 9] {
    let mut key = [ENTRY; 9];
    key[1..].copy_from_slice(&number.to_be_bytes());
    key
}

#[cfg(test)]
mod tests;
