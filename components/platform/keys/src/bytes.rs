//! A compact encoding for the services' stored data: variable-length integers, and length-prefixed
//! strings and lists.
//!
//! The encoding is not self-describing, so writers add a version prefix. Reading never panics:
//! unexpected bytes, such as those written by another version, yield [`Unreadable`].

/// The bytes are not in the expected format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Unreadable;

/// Appends values to a byte buffer.
#[derive(Debug, Default)]
pub struct Writer(Vec<u8>);

impl Writer {
    /// Creates an empty writer with the given capacity.
    pub fn with_capacity(bytes: usize) -> Self {
        Self(Vec::with_capacity(bytes))
    }

    /// Writes a varint: seven bits per byte, least significant first, with the high bit set on all
    /// but the last byte.
    pub fn number(&mut self, value: u64) {
        let mut rest = value;
        while rest >= 0x80 {
            self.0.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        self.0.push(rest as u8);
    }

    /// Writes a float as eight little-endian bytes.
    pub fn float(&mut self, value: f64) {
        self.0.extend_from_slice(&value.to_le_bytes());
    }

    /// Writes a boolean as one byte.
    pub fn flag(&mut self, value: bool) {
        self.0.push(u8::from(value));
    }

    /// Writes a length-prefixed byte string.
    pub fn bytes(&mut self, value: &[u8]) {
        self.number(value.len() as u64);
        self.0.extend_from_slice(value);
    }

    /// Writes a UTF-8 string, prefixed with its length in bytes.
    pub fn text(&mut self, value: &str) {
        self.bytes(value.as_bytes());
    }

    /// Writes a presence flag, followed by the value if present.
    pub fn option<T>(&mut self, value: Option<T>, write: impl FnOnce(&mut Self, T)) {
        self.flag(value.is_some());
        if let Some(value) = value {
            write(self, value);
        }
    }

    /// Writes the number of values, followed by the values.
    pub fn list<T>(&mut self, values: &[T], mut write: impl FnMut(&mut Self, &T)) {
        self.number(values.len() as u64);
        for value in values {
            write(self, value);
        }
    }

    /// Writes the remainder of the record as raw bytes.
    pub fn rest(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    /// Returns the written bytes.
    pub fn finish(self) -> Vec<u8> {
        self.0
    }
}

/// Reads values from a byte slice in the order in which they were written.
#[derive(Debug, Clone, Copy)]
pub struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    /// Creates a reader over `bytes`.
    pub fn new(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    /// See [`Writer::number`].
    ///
    /// # Errors
    /// The input is truncated, or the number has more than 64 bits.
    pub fn number(&mut self) -> Result<u64, Unreadable> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            let bits = u64::from(byte & 0x7f);
            value |= bits << shift;
            if byte < 0x80 {
                let fits = value >> shift == bits;
                return if fits { Ok(value) } else { Err(Unreadable) };
            }
        }
        Err(Unreadable)
    }

    /// Reads a [`Reader::number`] into a smaller type.
    ///
    /// # Errors
    /// The input is truncated, or the number is too large for the type.
    pub fn small<T: TryFrom<u64>>(&mut self) -> Result<T, Unreadable> {
        self.number()?.try_into().map_err(|_| Unreadable)
    }

    /// See [`Writer::float`].
    ///
    /// # Errors
    /// The input is truncated.
    pub fn float(&mut self) -> Result<f64, Unreadable> {
        let (bytes, rest) = self.0.split_first_chunk().ok_or(Unreadable)?;
        self.0 = rest;
        Ok(f64::from_le_bytes(*bytes))
    }

    /// See [`Writer::flag`].
    ///
    /// # Errors
    /// The input is truncated, or the byte is neither 0 nor 1.
    pub fn flag(&mut self) -> Result<bool, Unreadable> {
        match self.byte()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(Unreadable),
        }
    }

    /// See [`Writer::bytes`].
    ///
    /// # Errors
    /// The input is truncated.
    pub fn bytes(&mut self) -> Result<&'a [u8], Unreadable> {
        let length = self.small()?;
        let (bytes, rest) = self.0.split_at_checked(length).ok_or(Unreadable)?;
        self.0 = rest;
        Ok(bytes)
    }

    /// See [`Writer::text`].
    ///
    /// # Errors
    /// The input is truncated or not UTF-8.
    pub fn text(&mut self) -> Result<&'a str, Unreadable> {
        str::from_utf8(self.bytes()?).map_err(|_| Unreadable)
    }

    /// See [`Writer::option`].
    ///
    /// # Errors
    /// The flag or the value is unreadable.
    pub fn option<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, Unreadable>,
    ) -> Result<Option<T>, Unreadable> {
        if self.flag()? {
            read(self).map(Some)
        } else {
            Ok(None)
        }
    }

    /// See [`Writer::list`].
    ///
    /// # Errors
    /// The count or a value is unreadable.
    pub fn list<T>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Result<T, Unreadable>,
    ) -> Result<Vec<T>, Unreadable> {
        let count: usize = self.small()?;
        // Every value takes at least one byte, so this check keeps a corrupt count from causing an
        // oversized allocation.
        if count > self.0.len() {
            return Err(Unreadable);
        }
        (0..count).map(|_| read(self)).collect()
    }

    /// Returns the remaining bytes.
    pub fn rest(self) -> &'a [u8] {
        self.0
    }

    fn byte(&mut self) -> Result<u8, Unreadable> {
        let (&byte, rest) = self.0.split_first().ok_or(Unreadable)?;
        self.0 = rest;
        Ok(byte)
    }
}

/// Truncates a string to at most `bytes_max` bytes, at a character boundary.
pub fn cut(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

#[cfg(test)]
mod tests;
