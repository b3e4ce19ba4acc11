//! Database-wide metadata, available without scanning the keys.

use crate::bindings::exports::bookshop::shop::database::AccessError;
use crate::bounds::unreadable;
use keys::Keys;
use keys::bytes::{Reader, Unreadable, Writer};

/// Storage key of the totals.
const TOTALS: &[u8] = b"t";

/// Version of the overall storage layout. Increment it whenever the layout changes.
const FORM: u64 = 1;

/// The database's revision and size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Totals {
    /// The current revision.
    pub revision: u64,
    /// Number of keys that have values.
    pub keys: u64,
    /// Total size of those keys and their values, in bytes.
    pub bytes: u64,
    /// The oldest revision in the history, or `revision + 1` if the history is empty.
    pub first: u64,
    /// Total number of changes in the history.
    pub changes: u64,
}

impl Totals {
    /// Totals of a database that has never been written to.
    const EMPTY: Self = Self {
        revision: 0,
        keys: 0,
        bytes: 0,
        first: 1,
        changes: 0,
    };

    /// Reads the totals.
    ///
    /// # Errors
    /// [`AccessError::Unusable`]: the stored totals are in an unknown format.
    pub fn load<K: Keys>(keys: &K) -> Result<Self, AccessError> {
        match keys.get(TOTALS) {
            Some(bytes) => Self::read(Reader::new(&bytes)).map_err(unreadable("the database")),
            None => Ok(Self::EMPTY),
        }
    }

    fn read(mut reader: Reader) -> Result<Self, Unreadable> {
        if reader.number()? != FORM {
            return Err(Unreadable);
        }
        Ok(Self {
            revision: reader.number()?,
            keys: reader.number()?,
            bytes: reader.number()?,
            first: reader.number()?,
            changes: reader.number()?,
        })
    }

    /// Writes the totals.
    pub fn save<K: Keys>(&self, keys: &K) {
        let mut writer = Writer::with_capacity(32);
        writer.number(FORM);
        writer.number(self.revision);
        writer.number(self.keys);
        writer.number(self.bytes);
        writer.number(self.first);
        writer.number(self.changes);
        keys.set(TOTALS, &writer.finish());
    }
}
