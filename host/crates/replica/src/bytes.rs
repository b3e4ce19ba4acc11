//! Binary encoding of integers and byte strings in log entries and a group's internal records.
//!
//! Integers are minimal-length LEB128, and byte strings are length-prefixed. The reader returns
//! zero-copy slices of its input. It never allocates for a length before checking that the input
//! has that many bytes.

use bytes::Bytes;

/// The input is not a valid record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the record is damaged")]
pub struct InvalidRecord;

/// Encodes a record.
#[derive(Default)]
pub struct Writer(Vec<u8>);

impl Writer {
    /// Creates an empty record with capacity for about `bytes`.
    #[must_use]
    pub fn with_capacity(bytes: usize) -> Self {
        Self(Vec::with_capacity(bytes))
    }

    /// Appends a byte.
    pub fn byte(&mut self, byte: u8) {
        self.0.push(byte);
    }

    /// Appends an integer.
    pub fn number(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.0.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.0.push(number as u8);
    }

    /// Appends bytes without a length prefix.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    /// Appends length-prefixed bytes.
    pub fn text(&mut self, bytes: impl AsRef<[u8]>) {
        let bytes = bytes.as_ref();
        self.number(bytes.len() as u64);
        self.raw(bytes);
    }

    /// Returns the encoded record.
    #[must_use]
    pub fn finish(self) -> Bytes {
        self.0.into()
    }
}

/// Returns the encoded size of `bytes` bytes written with [`Writer::text`].
#[must_use]
pub(crate) fn text_bytes(bytes: usize) -> usize {
    // Seven bits per byte, and one byte for 0.
    let bits = usize::BITS - bytes.leading_zeros();
    bytes + bits.div_ceil(7).max(1) as usize
}

/// Decodes a record from the start.
pub struct Reader(Bytes);

impl Reader {
    /// Creates a reader for `record`.
    #[must_use]
    pub fn new(record: Bytes) -> Self {
        Self(record)
    }

    /// Reads a byte.
    ///
    /// # Errors
    /// [`InvalidRecord`] at the end of the input.
    pub fn byte(&mut self) -> Result<u8, InvalidRecord> {
        let byte = *self.0.first().ok_or(InvalidRecord)?;
        let _ = self.0.split_to(1);
        Ok(byte)
    }

    /// Reads an integer.
    ///
    /// # Errors
    /// [`InvalidRecord`] if it is truncated or exceeds 64 bits.
    pub fn number(&mut self) -> Result<u64, InvalidRecord> {
        let mut number = 0_u64;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            let part = u64::from(byte & 0x7f);
            if shift == 63 && part > 1 {
                return Err(InvalidRecord);
            }
            number |= part << shift;
            if byte & 0x80 == 0 {
                return Ok(number);
            }
        }
        Err(InvalidRecord)
    }

    /// Reads exactly `bytes` bytes.
    ///
    /// # Errors
    /// [`InvalidRecord`] if the input is too short.
    pub fn raw(&mut self, bytes: usize) -> Result<Bytes, InvalidRecord> {
        if bytes > self.0.len() {
            return Err(InvalidRecord);
        }
        Ok(self.0.split_to(bytes))
    }

    /// Reads exactly `N` bytes into an array.
    ///
    /// # Errors
    /// [`InvalidRecord`] if the input is too short.
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], InvalidRecord> {
        let bytes = self.raw(N)?;
        bytes.as_ref().try_into().map_err(|_| InvalidRecord)
    }

    /// Reads length-prefixed bytes.
    ///
    /// # Errors
    /// [`InvalidRecord`] if the input is too short.
    pub fn text(&mut self) -> Result<Bytes, InvalidRecord> {
        let bytes = usize::try_from(self.number()?).map_err(|_| InvalidRecord)?;
        self.raw(bytes)
    }

    /// Reads a length-prefixed string.
    ///
    /// # Errors
    /// [`InvalidRecord`] if the input is too short or is not UTF-8.
    pub fn string(&mut self) -> Result<String, InvalidRecord> {
        String::from_utf8(self.text()?.into()).map_err(|_| InvalidRecord)
    }

    /// Whether everything was read.
    #[must_use]
    pub fn is_at_end(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the unread remainder.
    #[must_use]
    pub fn rest(self) -> Bytes {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_written_is_read_back() {
        let numbers = [0, 1, 127, 128, 300, u64::from(u32::MAX), u64::MAX];
        let mut writer = Writer::default();
        for number in numbers {
            writer.number(number);
        }
        writer.text("text");
        writer.raw(&[1, 2, 3]);
        let mut reader = Reader::new(writer.finish());
        for number in numbers {
            assert_eq!(reader.number(), Ok(number));
        }
        assert_eq!(reader.string(), Ok("text".to_owned()));
        assert_eq!(reader.array(), Ok([1, 2, 3]));
        assert!(reader.is_at_end());
    }

    #[test]
    fn a_text_takes_what_is_said() {
        for bytes in [0, 1, 127, 128, 16_383, 16_384, 2_097_151, 2_097_152] {
            let mut writer = Writer::default();
            writer.text(vec![7; bytes]);
            assert_eq!(writer.finish().len(), text_bytes(bytes), "{bytes}");
        }
    }

    #[test]
    fn what_is_cut_off_or_too_long_is_refused() {
        let check = |bytes: &[u8]| {
            assert_eq!(
                Reader::new(Bytes::copy_from_slice(bytes)).text(),
                Err(InvalidRecord)
            );
        };
        check(&[]);
        check(&[5, 1, 2]);
        check(&[0x80]);
        check(&[0xff; 11]);
        check(&[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02]);
    }
}
