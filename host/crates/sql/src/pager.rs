//! The file that one connection sees: a snapshot under the pages that the connection has written.

use crate::file::{Header, PAGE_BYTES, Snapshot, Write, set_counters};
use crate::meter::Meter;
use crate::mutant::Mutant;
use crate::read_ahead::ReadAhead;
use crate::types::Error;
use bookshop_sqlite::{File, FileError};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::Range;

/// Positions in page 1.
const CHANGE_COUNTER: Range<usize> = 24..28;
const SCHEMA_COOKIE: Range<usize> = 40..44;
/// The size of a page in a log entry, without the database's key.
const PAGE_WRITE_BYTES: usize = PAGE_BYTES + 16;

#[derive(Default)]
pub(crate) struct Pager {
    /// `None` while the connection is idle, so that it does not pin old state.
    snapshot: Option<Snapshot>,
    /// The state that SQLite's caches describe.
    pub header: Header,
    /// Page 1 of that state, which SQLite reads at the start of every transaction.
    first_page: Option<Bytes>,
    /// SQLite drops its page cache when this differs from the value that it last saw.
    change_counter: u32,
    read_ahead: ReadAhead,
    written: BTreeMap<u32, Bytes>,
    pages: u32,
    /// The most bytes that `written` may take in a command.
    pub writes_bytes_max: usize,
    pub meter: Meter,
    /// The engine's deliberate bug.
    pub mutant: Option<Mutant>,
}

impl Pager {
    /// Shows `snapshot` to the connection, which must not be in a transaction.
    pub(crate) fn show(&mut self, snapshot: Snapshot, mutant: Option<Mutant>) {
        self.mutant = mutant;
        if snapshot.header.stamp != self.header.stamp && mutant != Some(Mutant::TrustCache) {
            self.change_counter = self.change_counter.wrapping_add(1);
            self.first_page = None;
        }
        (self.header, self.pages) = (snapshot.header, snapshot.header.pages);
        self.snapshot = Some(snapshot);
        self.read_ahead.clear();
    }

    /// Releases the snapshot. Returns whether SQLite's caches still describe it.
    pub(crate) fn release(&mut self) -> bool {
        self.snapshot = None;
        self.read_ahead.clear();
        self.written.is_empty()
    }

    /// Returns the writes of the transaction that SQLite has just committed, under a new `stamp`.
    pub(crate) fn take_writes(&mut self, stamp: impl FnOnce() -> u64) -> Result<Vec<Write>, Error> {
        if self.written.is_empty() {
            return Ok(Vec::new());
        }
        let (stamp, before) = (stamp(), self.stored(1)?);
        let mut written = std::mem::take(&mut self.written);
        if let Some(page) = written.get(&1).cloned() {
            if before.as_ref().map(|it| &it[SCHEMA_COOKIE]) != Some(&page[SCHEMA_COOKIE]) {
                self.header.schema_stamp = stamp;
            }
            if before.as_ref() == Some(&page) || self.forgets(Mutant::ForgetFirstPage, stamp) {
                written.remove(&1);
            }
            self.first_page = Some(page);
        }
        let snapshot = self.snapshot.as_ref().expect("only idle pagers have none");
        let key = |number| Bytes::from(snapshot.page_key(self.header.area, number));
        let removed = (self.pages + 1..=self.header.pages).map(|number| (key(number), None));
        let pages = written.into_iter().map(|(it, page)| (key(it), Some(page)));
        let mut writes: Vec<Write> = pages.chain(removed).collect();
        self.header.stamp = stamp;
        if !self.forgets(Mutant::ForgetPageCount, stamp) {
            self.header.pages = self.pages;
        }
        writes.push((snapshot.key.clone(), Some(self.header.to_bytes())));
        Ok(writes)
    }

    /// Whether `mutant` is enabled, and the commit with `stamp` leaves the schema unchanged.
    fn forgets(&self, mutant: Mutant, stamp: u64) -> bool {
        self.mutant == Some(mutant) && self.header.schema_stamp != stamp
    }

    fn stored(&mut self, number: u32) -> Result<Option<Bytes>, Error> {
        let Some(snapshot) = &self.snapshot else {
            return Ok(None);
        };
        let mut read = || {
            let page = self.read_ahead.page(snapshot, number)?;
            Ok(page.filter(|it| it.len() == PAGE_BYTES))
        };
        if number != 1 {
            return read();
        }
        if self.first_page.is_none() {
            self.first_page = read()?;
        }
        Ok(self.first_page.clone())
    }

    fn fail(&mut self, error: Error) -> FileError {
        self.meter.stop(error);
        FileError
    }
}

/// Returns the number of the page at `offset`, and the position within it.
fn locate(offset: u64) -> Result<(u32, usize), FileError> {
    let number = u32::try_from(offset / PAGE_BYTES as u64 + 1).map_err(|_| FileError)?;
    Ok((number, (offset % PAGE_BYTES as u64) as usize))
}

impl File for Pager {
    fn size(&self) -> u64 {
        u64::from(self.pages) * PAGE_BYTES as u64
    }

    fn read(&mut self, offset: u64, bytes: &mut [u8]) -> Result<(), FileError> {
        // One instruction, such as that of `count(*)`, can read a whole table.
        if !self.meter.spend(1) {
            return Err(FileError);
        }
        let (number, start) = locate(offset)?;
        let page = match self.written.get(&number) {
            Some(page) => Some(page.clone()),
            None => self.stored(number).map_err(|error| self.fail(error))?,
        };
        let Some(page) = page else {
            return Ok(());
        };
        let mut first;
        let page = if number == 1 {
            first = page.to_vec();
            set_counters(&mut first, self.change_counter, self.pages);
            &first[..]
        } else {
            &page[..]
        };
        bytes.copy_from_slice(page.get(start..start + bytes.len()).ok_or(FileError)?);
        Ok(())
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), FileError> {
        let (number, start) = locate(offset)?;
        if start != 0 || bytes.len() != PAGE_BYTES || !self.meter.spend(1) {
            return Err(FileError);
        }
        let mut page = bytes.to_vec();
        if number == 1 {
            let counter = page[CHANGE_COUNTER].try_into().expect("four bytes");
            self.change_counter = u32::from_be_bytes(counter);
            set_counters(&mut page, 0, 0);
        }
        self.written.insert(number, page.into());
        self.pages = self.pages.max(number);
        if self.written.len() * PAGE_WRITE_BYTES > self.writes_bytes_max {
            return Err(self.fail(Error::LimitExceeded(format!(
                "the transaction changes more than {} bytes; change fewer rows at once, or raise limits.writes",
                self.writes_bytes_max
            ))));
        }
        Ok(())
    }

    fn truncate(&mut self, size: u64) {
        if let Ok((first_removed, _)) = locate(size) {
            self.pages = self.pages.min(first_removed - 1);
            self.written.split_off(&first_removed);
        }
    }
}
