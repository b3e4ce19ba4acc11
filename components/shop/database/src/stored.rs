//! A key's storage row: its revisions, and either its value or the value's size.
//!
//! Small values are inline, so a single read fetches them. Large values are stored separately, so
//! that scans do not have to load them.

use crate::bindings::exports::bookshop::shop::database::{AccessError, Entry};
use crate::bounds::{unreadable, unusable};
use keys::bytes::{Reader, Unreadable, Writer};
use keys::{Bytes, Keys};

/// Storage key prefix of rows, followed by the key.
const LINE: u8 = b'k';

/// Storage key prefix of large values, followed by the key.
const VALUE: u8 = b'v';

/// Format version of a row.
const FORM: u64 = 1;

/// Maximum size of an inline value, in bytes. It limits the rows of the largest page to a few
/// megabytes.
const INLINE_BYTES_MAX: usize = 1_024;

/// Name of a row in error messages.
const WHAT: &str = "a key's row";

/// The stored record of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stored {
    /// The revision that created the key.
    pub created: u64,
    /// The revision that set the current value.
    pub revision: u64,
    /// Number of revisions that have set the key since its creation.
    pub version: u64,
    /// The value.
    pub value: Value,
}

/// A value that may not have been loaded yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Value {
    /// The loaded value.
    Here(Bytes),
    /// The size in bytes of a value that is stored separately.
    Apart(u64),
}

impl Value {
    /// Returns the size in bytes.
    pub fn bytes(&self) -> u64 {
        match self {
            Self::Here(value) => value.len() as u64,
            Self::Apart(bytes) => *bytes,
        }
    }

    /// Decodes the value as an 8-byte little-endian integer. Returns `None` for any other length.
    pub fn number(&self) -> Option<u64> {
        match self {
            Self::Here(value) => value.as_slice().try_into().ok().map(u64::from_le_bytes),
            Self::Apart(_) => None,
        }
    }

    /// Returns the value, loading it if necessary.
    ///
    /// # Errors
    /// [`AccessError::Unusable`]: the value is missing, or its size does not match its row.
    pub fn read<K: Keys>(self, key: &str, keys: &K) -> Result<Bytes, AccessError> {
        match self {
            Self::Here(value) => Ok(value),
            Self::Apart(bytes) => keys
                .get(&prefixed(VALUE, key))
                .filter(|value| value.len() as u64 == bytes)
                .ok_or_else(|| unusable("a value")),
        }
    }
}

impl Stored {
    /// Reads a key's record without loading a separately stored value.
    ///
    /// # Errors
    /// [`AccessError::Unusable`]: the row is in an unknown format.
    pub fn find<K: Keys>(key: &str, keys: &K) -> Result<Option<Self>, AccessError> {
        let line = keys.get(&prefixed(LINE, key));
        line.map(|line| Self::from_line(&line)).transpose()
    }

    /// Decodes a row.
    ///
    /// # Errors
    /// [`AccessError::Unusable`]: the row is in an unknown format.
    pub fn from_line(line: &[u8]) -> Result<Self, AccessError> {
        Self::read(Reader::new(line)).map_err(unreadable(WHAT))
    }

    fn read(mut reader: Reader) -> Result<Self, Unreadable> {
        if reader.number()? != FORM {
            return Err(Unreadable);
        }
        Ok(Self {
            created: reader.number()?,
            revision: reader.number()?,
            version: reader.number()?,
            value: if reader.flag()? {
                Value::Here(reader.rest().into())
            } else {
                Value::Apart(reader.number()?)
            },
        })
    }

    /// Writes the record, replacing `before`. A value that was never loaded is unchanged and stays
    /// in place.
    pub fn write<K: Keys>(&self, key: &str, before: Option<&Self>, keys: &K) {
        let is_inline = match &self.value {
            Value::Here(value) if value.len() > INLINE_BYTES_MAX => {
                keys.set(&prefixed(VALUE, key), value);
                false
            }
            Value::Here(_) => {
                delete_value(key, before, keys);
                true
            }
            Value::Apart(_) => false,
        };
        keys.set(&prefixed(LINE, key), &self.line(is_inline));
    }

    /// Deletes the key's row and value.
    pub fn delete<K: Keys>(&self, key: &str, keys: &K) {
        delete_value(key, Some(self), keys);
        keys.delete(&prefixed(LINE, key));
    }

    fn line(&self, is_inline: bool) -> Bytes {
        let mut writer = Writer::with_capacity(32);
        writer.number(FORM);
        writer.number(self.created);
        writer.number(self.revision);
        writer.number(self.version);
        writer.flag(is_inline);
        match &self.value {
            Value::Here(value) if is_inline => writer.rest(value),
            value => writer.number(value.bytes()),
        }
        writer.finish()
    }

    /// Converts the record into an entry.
    ///
    /// # Errors
    /// See [`Value::read`].
    pub fn into_entry<K: Keys>(self, key: String, keys: &K) -> Result<Entry, AccessError> {
        Ok(Entry {
            created_revision: self.created,
            revision: self.revision,
            version: self.version,
            value: self.value.read(&key, keys)?,
            key,
        })
    }
}

fn delete_value<K: Keys>(key: &str, before: Option<&Stored>, keys: &K) {
    if before.is_some_and(|before| matches!(before.value, Value::Apart(_))) {
        keys.delete(&prefixed(VALUE, key));
    }
}

/// Returns the storage key of a key's row. Rows sort in key order.
pub fn line_key(key: &str) -> Bytes {
    prefixed(LINE, key)
}

/// Returns the exclusive upper bound of all row keys.
pub fn lines_end() -> Bytes {
    vec![LINE + 1]
}

/// Extracts the key from a row's storage key.
///
/// # Errors
/// [`AccessError::Unusable`]: the key is not valid UTF-8.
pub fn key_of(line_key: &[u8]) -> Result<String, AccessError> {
    let key = line_key.get(1..).and_then(|key| str::from_utf8(key).ok());
    key.map(str::to_owned).ok_or_else(|| unusable("a key"))
}

fn prefixed(prefix: u8, key: &str) -> Bytes {
    let mut prefixed = Vec::with_capacity(1 + key.len());
    prefixed.push(prefix);
    prefixed.extend_from_slice(key.as_bytes());
    prefixed
}
