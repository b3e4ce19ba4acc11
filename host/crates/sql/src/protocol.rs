//! Requests to a database and their responses, encoded as strings for `bookshop:database/requests`.
//!
//! A number is a sequence of ASCII characters with six bits each, lowest first; bit 6 means that
//! more follow. Text is its length and its bytes, and a blob is base64 text. Hosts of different
//! versions exchange these strings and store responses, so only add new tags.

use crate::rows::EncodedRows;
use crate::transfer::Load;
use crate::types::{Column, Error, Mode, Outcome, Statement, Value};
use data_encoding::BASE64;

/// A request to a database.
#[derive(Debug, Clone, PartialEq)]
pub enum Request {
    /// Runs statements in one transaction.
    Run(Vec<Statement>),
    /// Succeeds if the write lock is free. A writer that got [`Error::Locked`] polls with this.
    Turn {
        /// Identifies the waiting writer.
        ticket: u64,
    },
    /// Runs statements in an interactive transaction. Step 0 begins it.
    Step {
        /// The transaction's random ID.
        id: u64,
        /// The number of earlier steps that did not end in [`Error::Locked`].
        sequence: u64,
        /// The transaction's mode.
        mode: Mode,
        /// The statements, which succeed or fail together.
        statements: Vec<Statement>,
    },
    /// Commits an interactive transaction.
    Commit {
        /// The transaction's ID.
        id: u64,
        /// The number of its steps.
        sequence: u64,
        /// Whether the request has an idempotency key. Without one, a transaction that has written
        /// stays open, and the response is [`Error::NeedsWrite`].
        has_key: bool,
    },
    /// Rolls back an interactive transaction, if it is open.
    Rollback {
        /// The transaction's ID.
        id: u64,
    },
    /// Runs a step of an operator's load.
    Load(Load),
}

/// The outcome of each statement of a request.
pub type Response<Rows = Vec<Vec<Value>>> = Result<Vec<Outcome<Rows>>, Error>;

/// A value with an encoding.
pub trait Encoded: Sized {
    /// Appends the value to `output`.
    fn write(&self, output: &mut String);

    /// Removes a value from the start of `input`.
    fn read(input: &mut &str) -> Option<Self>;

    /// Encodes the value.
    fn encode(&self) -> String {
        let mut output = String::new();
        self.write(&mut output);
        output
    }

    /// Decodes a value. Returns `None` if `input` is anything else.
    fn decode(mut input: &str) -> Option<Self> {
        Self::read(&mut input).filter(|_| input.is_empty())
    }
}

impl Encoded for u64 {
    fn write(&self, output: &mut String) {
        let mut rest = *self;
        while rest >= 0x40 {
            output.push(char::from(rest as u8 & 0x3f | 0x40));
            rest >>= 6;
        }
        output.push(char::from(rest as u8));
    }

    fn read(input: &mut &str) -> Option<Self> {
        let mut number = 0;
        for (place, byte) in input.bytes().enumerate().take(11) {
            number |= u64::from(byte & 0x3f) << (6 * place);
            match byte {
                ..0x40 => {
                    *input = &input[place + 1..];
                    return Some(number);
                }
                0x40..0x80 => {}
                0x80.. => return None,
            }
        }
        None
    }
}

/// Encodes a type as a number.
macro_rules! as_number {
    ($($type:ty: $to:expr, $from:expr;)*) => {$(
        impl Encoded for $type {
            fn write(&self, output: &mut String) {
                let to: fn($type) -> u64 = $to;
                to(*self).write(output);
            }

            fn read(input: &mut &str) -> Option<Self> {
                u64::read(input).and_then($from)
            }
        }
    )*};
}

as_number! {
    bool: u64::from, |it| Some(it != 0);
    usize: |it| it as u64, |it| it.try_into().ok();
    i32: |it| it.cast_unsigned().into(), |it| u32::try_from(it).ok().map(u32::cast_signed);
    i64: i64::cast_unsigned, |it| Some(it.cast_signed());
    f64: f64::to_bits, |it| Some(f64::from_bits(it));
}

pub(crate) fn write_text(text: &str, output: &mut String) {
    text.len().write(output);
    output.push_str(text);
}

pub(crate) fn write_blob(bytes: &[u8], output: &mut String) {
    BASE64.encode_len(bytes.len()).write(output);
    BASE64.encode_append(bytes, output);
}

impl Encoded for String {
    fn write(&self, output: &mut String) {
        write_text(self, output);
    }

    fn read(input: &mut &str) -> Option<Self> {
        let length = usize::read(input)?;
        let (text, rest) = input.split_at_checked(length)?;
        *input = rest;
        Some(text.to_owned())
    }
}

impl Encoded for Vec<u8> {
    fn write(&self, output: &mut String) {
        write_blob(self, output);
    }

    fn read(input: &mut &str) -> Option<Self> {
        BASE64.decode(String::read(input)?.as_bytes()).ok()
    }
}

/// The most items of a list, which bounds the memory that a short input can claim.
const ITEMS_MAX: usize = 1 << 20;

impl<T: Encoded> Encoded for Vec<T> {
    fn write(&self, output: &mut String) {
        self.len().write(output);
        self.iter().for_each(|item| item.write(output));
    }

    fn read(input: &mut &str) -> Option<Self> {
        let count = usize::read(input).filter(|count| *count <= input.len().min(ITEMS_MAX))?;
        let mut items = Vec::with_capacity(count);
        for _ in 0..count {
            items.push(T::read(input)?);
        }
        Some(items)
    }
}

/// Encodes structs as their fields in order.
macro_rules! structs {
    ($($type:ty { $($field:ident)* })*) => {$(
        impl Encoded for $type {
            fn write(&self, output: &mut String) {
                $(self.$field.write(output);)*
            }

            fn read(input: &mut &str) -> Option<Self> {
                Some(Self { $($field: Encoded::read(input)?),* })
            }
        }
    )*};
}

structs! {
    Statement { text parameters names is_script }
    Column { name declared_type }
    Outcome { columns rows affected last_insert_id }
    Outcome<EncodedRows> { columns rows affected last_insert_id }
}

/// Encodes enums as a tag and the variant's fields in order.
macro_rules! enums {
    ($($type:ty { $($tag:literal $case:ident $(($one:ident))? $({ $($field:ident)* })?,)* })*) => {$(
        impl Encoded for $type {
            fn write(&self, output: &mut String) {
                match self {$(
                    Self::$case $(($one))? $({ $($field),* })? => {
                        u64::write(&$tag, output);
                        $($one.write(output);)?
                        $($($field.write(output);)*)?
                    }
                )*}
            }

            fn read(input: &mut &str) -> Option<Self> {
                match u64::read(input)? {
                    $($tag => {
                        $(let $one = Encoded::read(input)?;)?
                        $($(let $field = Encoded::read(input)?;)*)?
                        Some(Self::$case $(($one))? $({ $($field),* })?)
                    })*
                    _ => None,
                }
            }
        }
    )*};
}

enums! {
    Value { 0 Null, 1 Integer(number), 2 Real(number), 3 Text(text), 4 Blob(bytes), }
    Mode { 0 Deferred, 1 Immediate, 2 ReadOnly, }
    Request {
        0 Run(statements),
        1 Turn { ticket },
        2 Step { id sequence mode statements },
        3 Commit { id sequence has_key },
        4 Rollback { id },
        5 Load(step),
    }
    Load { 0 Begin { id }, 1 Pages { id first bytes }, 2 Finish { id replace }, 3 Discard { id }, }
    Response { 0 Ok(outcomes), 1 Err(error), }
    Response<EncodedRows> { 0 Ok(outcomes), 1 Err(error), }
    Error {
        0 Refused { code message },
        1 Busy(message),
        2 Aborted(message),
        3 LimitExceeded(message),
        4 Unavailable { message maybe_executed },
        5 Locked,
        6 NeedsWrite,
    }
}
