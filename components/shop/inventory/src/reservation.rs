//! Database format of an order's reservation.

use crate::basket::Line;
use checkout::bytes::{Reader, Unreadable, Writer};

/// Format version.
const FORM: u64 = 1;

/// Encodes a reservation.
pub fn to_bytes(lines: &[Line]) -> Vec<u8> {
    let mut writer = Writer::with_capacity(256);
    writer.number(FORM);
    writer.list(lines, |writer, line| {
        writer.text(&line.book_id);
        writer.number(line.copies);
    });
    writer.finish()
}

/// Decodes the output of [`to_bytes`].
///
/// # Errors
/// The bytes are not in this format.
pub fn from_bytes(bytes: &[u8]) -> Result<Vec<Line>, Unreadable> {
    let mut reader = Reader::new(bytes);
    if reader.number()? != FORM {
        return Err(Unreadable);
    }
    reader.list(|reader| {
        Ok(Line {
            book_id: reader.text()?.into(),
            copies: reader.number()?,
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reservation_is_read_as_it_was_written_and_no_part_of_it_is() {
        let line = |book_id: &str, copies| Line {
            book_id: book_id.into(),
            copies,
        };
        let lines = vec![line("emma", 1), line("jane-eyre", 100_000_000)];
        let bytes = to_bytes(&lines);
        assert_eq!(from_bytes(&bytes), Ok(lines));
        for length in 0..bytes.len() {
            assert!(from_bytes(&bytes[..length]).is_err());
        }
        assert!(from_bytes(&[&[2], &bytes[1..]].concat()).is_err());
    }
}
