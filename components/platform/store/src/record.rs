//! A key's stored record: its expiry time, and its value or the value's size.

use keys::Bytes;
use keys::bytes::{Reader, Unreadable, Writer};

/// Format version of records.
const VERSION: u64 = 1;

/// Maximum size of an inline value. Larger values use a separate key, so that scans do not load
/// them.
pub const BYTES_BESIDE_KEY_MAX: usize = 1 << 10;

/// A key's stored record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The expiry time in the store's time, or 0 for never.
    pub expires_ms: u64,
    /// The value.
    pub value: Kept,
}

/// The location of a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kept {
    /// Inline.
    Here(Bytes),
    /// Under a separate key. Holds the size in bytes.
    Apart(u32),
}

impl Record {
    /// Returns the size of the value, in bytes.
    pub fn size(&self) -> u32 {
        match &self.value {
            // The size of inline values is bounded.
            Kept::Here(value) => value.len() as u32,
            Kept::Apart(size) => *size,
        }
    }

    /// Encodes the record.
    pub fn write(&self) -> Bytes {
        let mut writer = Writer::with_capacity(BYTES_BESIDE_KEY_MAX);
        writer.number(VERSION);
        writer.number(self.expires_ms);
        match &self.value {
            Kept::Here(value) => {
                writer.flag(false);
                writer.rest(value);
            }
            Kept::Apart(size) => {
                writer.flag(true);
                writer.number(u64::from(*size));
            }
        }
        writer.finish()
    }

    /// Decodes a record written by this version. Any other record comes from a later version and
    /// aborts the call, because guessing could discard that version's data.
    pub fn read(bytes: &[u8]) -> Self {
        Self::try_read(bytes).unwrap_or_else(|Unreadable| {
            panic!("a key was written by a later version of the host; upgrade this host")
        })
    }

    fn try_read(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        if reader.number()? != VERSION {
            return Err(Unreadable);
        }
        let expires_ms = reader.number()?;
        let value = match reader.flag()? {
            false => Kept::Here(reader.rest().to_vec()),
            true => Kept::Apart(reader.small()?),
        };
        Ok(Self { expires_ms, value })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_as_it_was_written() {
        for value in [
            Kept::Here(Vec::new()),
            Kept::Here(vec![0, 255]),
            Kept::Apart(1_000_000),
        ] {
            for expires_ms in [0, 1, u64::MAX] {
                let value = value.clone();
                let record = Record { expires_ms, value };
                assert_eq!(Record::read(&record.write()), record);
            }
        }
    }

    #[test]
    fn what_a_later_version_wrote_is_no_record() {
        assert_eq!(Record::try_read(&[2, 0, 0]), Err(Unreadable));
        assert_eq!(Record::try_read(&[]), Err(Unreadable));
    }
}
