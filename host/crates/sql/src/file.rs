//! A SQLite file as keys of a group's state.
//!
//! | key, after the state's SQL prefix and the name with its length | value |
//! |---|---|
//! | nothing | the [`Header`] |
//! | area (1 byte), page number from 1 (4 bytes, big-endian) | the page |
//!
//! Page 1 is stored without its counters, so most commits do not write it. A missing page is zeros.

use crate::types::Error;
use bookshop_storage::state::View;
use bytes::Bytes;

/// The page size. With SQLite's default of 4 KiB, an insert would write four times as much log.
pub const PAGE_BYTES: usize = 1024;
/// Maximum length of a database's name.
pub const NAME_BYTES_MAX: usize = 255;
/// Positions in page 1: the change counter, the page count, and a copy of the counter.
const COUNTERS: [usize; 3] = [24, 28, 92];
const HEADER_FORMAT: u8 = 1;

/// A key and its new value, or `None` for a deletion.
pub type Write = (Bytes, Option<Bytes>);

/// The record that every commit writes. All zeros for a database that does not exist.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Header {
    /// A random number that identifies the content. A counter would repeat with other content
    /// after a leader has dropped uncommitted entries.
    pub stamp: u64,
    /// The stamp of the last commit that changed the schema.
    pub schema_stamp: u64,
    /// The number of pages.
    pub pages: u32,
    /// The area that holds the pages. A load fills another area and then switches to it.
    pub area: u8,
}

impl Header {
    /// Encodes the header for storage.
    #[must_use]
    pub fn to_bytes(self) -> Bytes {
        let parts = [
            &[HEADER_FORMAT, self.area][..],
            &self.stamp.to_be_bytes(),
            &self.schema_stamp.to_be_bytes(),
            &self.pages.to_be_bytes(),
        ];
        parts.concat().into()
    }

    /// Decodes the output of [`to_bytes`](Self::to_bytes).
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let [HEADER_FORMAT, area, rest @ ..] = bytes else {
            return None;
        };
        let (stamp, rest) = rest.split_first_chunk()?;
        let (schema_stamp, pages) = rest.split_first_chunk()?;
        Some(Self {
            stamp: u64::from_be_bytes(*stamp),
            schema_stamp: u64::from_be_bytes(*schema_stamp),
            pages: u32::from_be_bytes(pages.try_into().ok()?),
            area: *area,
        })
    }
}

/// One database at one moment.
#[derive(Clone)]
pub struct Snapshot {
    /// The group's state.
    pub view: View,
    /// The key of the header, and the start of the keys of the pages.
    pub key: Bytes,
    /// The header.
    pub header: Header,
}

impl Snapshot {
    /// Finds the database `name` among the keys that start with `prefix`. A `[database.NAME]` has
    /// one database, with an empty name.
    ///
    /// # Errors
    /// The name is too long, or the state cannot be read.
    pub fn open(view: View, prefix: &[u8], name: &str) -> Result<Self, Error> {
        let length = u8::try_from(name.len()).map_err(|_| {
            Error::LimitExceeded(format!(
                "the database's name has {} bytes, but at most {NAME_BYTES_MAX} are allowed",
                name.len()
            ))
        })?;
        let key = Bytes::from([prefix, &[length], name.as_bytes()].concat());
        let stored = view.get(&key).map_err(|error| Error::unavailable(&error))?;
        let header = stored.map_or(Some(Header::default()), |it| Header::from_bytes(&it));
        let header = header.ok_or_else(|| Error::Unavailable {
            message: "a newer version of the host wrote the database; run that version".into(),
            maybe_executed: false,
        })?;
        Ok(Self { view, key, header })
    }

    /// Returns the key of a page.
    #[must_use]
    pub fn page_key(&self, area: u8, number: u32) -> Vec<u8> {
        [&self.key, &[area][..], &number.to_be_bytes()].concat()
    }

    /// Returns a page as it is stored.
    pub(crate) fn page(&self, number: u32) -> Result<Option<Bytes>, Error> {
        let page = self.view.get(&self.page_key(self.header.area, number));
        page.map_err(|error| Error::unavailable(&error))
    }

    /// Returns `count` pages as they are stored, starting with `first`.
    pub(crate) fn pages(&self, first: u32, count: usize) -> Result<Vec<Option<Bytes>>, Error> {
        let end = first.saturating_add(count as u32);
        let [low, high] = [first, end].map(|number| self.page_key(self.header.area, number));
        let mut pages = vec![None; count];
        for pair in self.view.scan(&low, Some(&high), false) {
            let (key, page) = pair.map_err(|error| Error::unavailable(&error))?;
            let number = u32::from_be_bytes(*key.last_chunk().expect("keys end with a number"));
            pages[(number - first) as usize] = Some(page);
        }
        Ok(pages)
    }

    /// Returns the writes that delete the database.
    pub fn deletions(&self) -> impl Iterator<Item = Write> {
        let pages = (1..=self.header.pages).map(|it| self.page_key(self.header.area, it).into());
        pages.chain([self.key.clone()]).map(|key| (key, None))
    }
}

/// Sets the counters in page 1. With zeros, the page is ready to be stored.
pub fn set_counters(page: &mut [u8], change_counter: u32, pages: u32) {
    for (at, value) in COUNTERS
        .into_iter()
        .zip([change_counter, pages, change_counter])
    {
        page[at..at + 4].copy_from_slice(&value.to_be_bytes());
    }
}
