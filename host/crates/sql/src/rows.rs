//! Rows that are encoded as SQLite produces them. Most results are sent to a caller, so building
//! their values first would allocate each one twice.

use crate::protocol::{Encoded, write_blob, write_text};
use crate::types::{Outcome, Value};
use rusqlite::types::ValueRef;

/// The tags of [`Value::Text`] and [`Value::Blob`] in the encoding.
const TEXT: u64 = 3;
const BLOB: u64 = 4;

/// The rows of a result. They have the same encoding as `Vec<Vec<Value>>`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EncodedRows {
    count: usize,
    text: String,
}

impl EncodedRows {
    pub(crate) fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Starts a row. Exactly `columns` values must follow.
    pub(crate) fn start_row(&mut self, columns: usize) {
        self.count += 1;
        columns.write(&mut self.text);
    }

    /// Appends a value, and returns its size as a [`Value`].
    pub(crate) fn push(&mut self, value: ValueRef<'_>) -> usize {
        let output = &mut self.text;
        let mut bytes = size_of::<Value>();
        match value {
            ValueRef::Null => Value::Null.write(output),
            ValueRef::Integer(number) => Value::Integer(number).write(output),
            ValueRef::Real(number) => Value::Real(number).write(output),
            ValueRef::Text(text) => {
                // The strict check is much faster than the lossy one.
                let text =
                    str::from_utf8(text).map_or_else(|_| String::from_utf8_lossy(text), Into::into);
                bytes += text.len();
                TEXT.write(output);
                write_text(&text, output);
            }
            ValueRef::Blob(blob) => {
                bytes += blob.len();
                BLOB.write(output);
                write_blob(blob, output);
            }
        }
        bytes
    }
}

impl Encoded for EncodedRows {
    fn write(&self, output: &mut String) {
        // Leave room for the fields after the rows, which would otherwise double the buffer.
        output.reserve(self.text.len() + 64);
        self.count.write(output);
        output.push_str(&self.text);
    }

    fn read(input: &mut &str) -> Option<Self> {
        let mut start = *input;
        Vec::<Vec<Value>>::read(input)?;
        let count = usize::read(&mut start)?;
        let text = start[..start.len() - input.len()].to_owned();
        Some(Self { count, text })
    }
}

impl From<Outcome<EncodedRows>> for Outcome {
    fn from(outcome: Outcome<EncodedRows>) -> Self {
        let mut text = outcome.rows.text.as_str();
        let row = |_| Vec::read(&mut text).expect("encoded rows are valid");
        Self {
            rows: (0..outcome.rows.count).map(row).collect(),
            columns: outcome.columns,
            affected: outcome.affected,
            last_insert_id: outcome.last_insert_id,
        }
    }
}
