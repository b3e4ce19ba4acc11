//! Storage format of the entries and of the log's metadata.

use crate::bindings::exports::bookshop::shop::audit::Fact;
use crate::chain::{EMPTY, Hash};
use checkout::bytes::{Reader, Unreadable, Writer};

/// Format version of both entries and metadata.
const FORM: u64 = 1;

/// An entry without its number, which is in its key.
#[derive(Debug, Clone, PartialEq)]
pub struct Kept {
    /// The fact.
    pub fact: Fact,
    /// The hash of the entry.
    pub hash: Hash,
}

impl Kept {
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(128);
        writer.number(FORM);
        writer.bytes(&self.hash);
        writer.number(self.fact.at_ms);
        writer.text(&self.fact.order_id);
        writer.rest(self.fact.what.as_bytes());
        writer.finish()
    }

    /// Decodes the output of [`Kept::to_bytes`].
    ///
    /// # Errors
    /// The bytes are not in this format.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        check_form(&mut reader)?;
        let hash = reader.bytes()?.try_into().map_err(|_| Unreadable)?;
        let fact = Fact {
            at_ms: reader.number()?,
            order_id: reader.text()?.into(),
            what: str::from_utf8(reader.rest())
                .map_err(|_| Unreadable)?
                .into(),
        };
        Ok(Self { fact, hash })
    }
}

/// A reference to an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    /// The entry number, or 0 for the position before the first entry.
    pub number: u64,
    /// The entry's hash.
    pub hash: Hash,
}

/// The two ends of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ends {
    /// The last archived entry.
    pub archived: Mark,
    /// The last entry.
    pub last: Mark,
}

impl Ends {
    /// The ends of an empty log.
    pub const EMPTY: Self = {
        let none = Mark {
            number: 0,
            hash: EMPTY,
        };
        Self {
            archived: none,
            last: none,
        }
    };

    pub fn to_bytes(self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(80);
        writer.number(FORM);
        for mark in [self.archived, self.last] {
            writer.number(mark.number);
            writer.bytes(&mark.hash);
        }
        writer.finish()
    }

    /// Decodes the output of [`Ends::to_bytes`].
    ///
    /// # Errors
    /// The bytes are not in this format.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        check_form(&mut reader)?;
        let mut mark = || {
            Ok(Mark {
                number: reader.number()?,
                hash: reader.bytes()?.try_into().map_err(|_| Unreadable)?,
            })
        };
        Ok(Self {
            archived: mark()?,
            last: mark()?,
        })
    }
}

fn check_form(reader: &mut Reader) -> Result<(), Unreadable> {
    if reader.number()? == FORM {
        Ok(())
    } else {
        Err(Unreadable)
    }
}
