//! Converts parameters and rows.
//!
//! Parameters are sent as text, which the server converts and validates. Columns are received as
//! text too, so every type is supported. The types in [`BINARY`] are the exception: they have a
//! dedicated [`Value`] variant, or their text form depends on session settings.

use super::Value;
use bytes::BytesMut;
use fallible_iterator::FallibleIterator;
use postgres_protocol::message::backend::{DataRowBody, Message};
use postgres_protocol::message::frontend::{self, BindError};
use postgres_protocol::{IsNull, Oid};
use postgres_types::Type;
use std::fmt::Write;
use std::io;
use time::{Date, Duration};

/// The types that are read in binary format.
const BINARY: [Type; 12] = [
    Type::BOOL,
    Type::INT2,
    Type::INT4,
    Type::INT8,
    Type::OID,
    Type::FLOAT4,
    Type::FLOAT8,
    Type::BYTEA,
    Type::VOID,
    Type::DATE,
    Type::TIMESTAMP,
    Type::TIMESTAMPTZ,
];

/// The parameters and columns of a statement, as the server describes them.
#[derive(Default)]
pub(super) struct Description {
    parameters: Vec<Oid>,
    columns: Vec<Column>,
}

struct Column {
    name: String,
    /// The column's type, if it is in [`BINARY`].
    binary: Option<Type>,
    /// Whether the server sends the column in binary format. Only a portal's description reports
    /// this.
    is_sent_binary: bool,
}

impl Description {
    /// Records a message that describes parameters or columns, and ignores other messages.
    pub(super) fn read(&mut self, message: &Message) -> io::Result<()> {
        match message {
            Message::ParameterDescription(body) => self.parameters = body.parameters().collect()?,
            Message::RowDescription(body) => {
                let columns = body.fields().map(|field| {
                    Ok(Column {
                        name: field.name().to_owned(),
                        binary: Type::from_oid(field.type_oid()).filter(|ty| BINARY.contains(ty)),
                        is_sent_binary: field.format() == 1,
                    })
                });
                self.columns = columns.collect()?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Checks that the statement can run with these parameters.
    ///
    /// # Errors
    /// A human-readable description of the mismatch.
    pub(super) fn check(&self, parameters: &[Value]) -> Result<(), String> {
        if self.parameters.len() != parameters.len() {
            return Err(format!(
                "the statement has {} parameters, but {} values were given",
                self.parameters.len(),
                parameters.len()
            ));
        }
        for (number, (oid, value)) in (1..).zip(self.parameters.iter().zip(parameters)) {
            let is_bytes = matches!(value, Value::Bytes(_));
            if *value != Value::Null && is_bytes != (*oid == Type::BYTEA.oid()) {
                let ty = Type::from_oid(*oid).map_or(format!("OID {oid}"), |ty| ty.to_string());
                let given = if is_bytes { "bytes" } else { "not bytes" };
                return Err(format!(
                    "parameter ${number} is of type {ty}, but its value is {given}"
                ));
            }
        }
        Ok(())
    }

    /// Decodes the values of a row.
    ///
    /// # Errors
    /// The row does not match this description.
    pub(super) fn row(&self, row: &DataRowBody) -> io::Result<Vec<Value>> {
        let mut ranges = row.ranges();
        let value = |column: &Column| {
            let value = ranges.next()?.and_then(|range| match range {
                Some(range) => column.decode(&row.buffer()[range]),
                None => Some(Value::Null),
            });
            value.ok_or_else(|| {
                io::Error::other(format!(
                    "the server sent a malformed value in the column {}",
                    column.name
                ))
            })
        };
        self.columns.iter().map(value).collect()
    }

    /// Returns the column names.
    pub(crate) fn into_names(self) -> Vec<String> {
        self.columns.into_iter().map(|column| column.name).collect()
    }
}

impl Column {
    fn decode(&self, raw: &[u8]) -> Option<Value> {
        match self.is_sent_binary {
            true => binary(self.binary.as_ref()?, raw),
            false => Some(Value::Text(str::from_utf8(raw).ok()?.to_owned())),
        }
    }
}

/// Writes the `Bind` message for the unnamed statement, with parameters that [`Description::check`]
/// has accepted.
pub(super) fn bind(
    description: &Description,
    parameters: &[Value],
    out: &mut BytesMut,
) -> io::Result<()> {
    let formats = parameters
        .iter()
        .map(|value| i16::from(matches!(value, Value::Bytes(_))));
    let columns = description.columns.iter();
    let results = columns.map(|column| i16::from(column.binary.is_some()));
    let bound = frontend::bind(
        "",
        "",
        formats,
        parameters,
        |value, out| Ok(encode(value, out)?),
        results,
        out,
    );
    bound.map_err(|error| match error {
        BindError::Conversion(error) => io::Error::other(error),
        BindError::Serialization(error) => error,
    })
}

fn encode(value: &Value, out: &mut BytesMut) -> Result<IsNull, std::fmt::Error> {
    match value {
        Value::Null => return Ok(IsNull::Yes),
        Value::Boolean(value) => write!(out, "{value}")?,
        Value::Integer(value) => write!(out, "{value}")?,
        Value::Float(f64::INFINITY) => out.write_str("Infinity")?,
        Value::Float(f64::NEG_INFINITY) => out.write_str("-Infinity")?,
        Value::Float(value) => write!(out, "{value}")?,
        Value::Text(value) => out.extend_from_slice(value.as_bytes()),
        Value::Bytes(value) => out.extend_from_slice(value),
    }
    Ok(IsNull::No)
}

fn binary(ty: &Type, raw: &[u8]) -> Option<Value> {
    Some(match *ty {
        Type::BOOL => Value::Boolean(raw != [0]),
        Type::INT2 => Value::Integer(i16::from_be_bytes(raw.try_into().ok()?).into()),
        Type::INT4 => Value::Integer(i32::from_be_bytes(raw.try_into().ok()?).into()),
        Type::OID => Value::Integer(u32::from_be_bytes(raw.try_into().ok()?).into()),
        Type::INT8 => Value::Integer(i64::from_be_bytes(raw.try_into().ok()?)),
        Type::FLOAT4 => Value::Float(f32::from_be_bytes(raw.try_into().ok()?).into()),
        Type::FLOAT8 => Value::Float(f64::from_be_bytes(raw.try_into().ok()?)),
        Type::BYTEA => Value::Bytes(raw.to_owned()),
        Type::VOID => Value::Null,
        Type::DATE => Value::Text(match i32::from_be_bytes(raw.try_into().ok()?) {
            i32::MAX => "infinity".into(),
            i32::MIN => "-infinity".into(),
            days => date(days.into(), "")?,
        }),
        Type::TIMESTAMP | Type::TIMESTAMPTZ => {
            let zone = if *ty == Type::TIMESTAMPTZ { "+00" } else { "" };
            Value::Text(match i64::from_be_bytes(raw.try_into().ok()?) {
                i64::MAX => "infinity".into(),
                i64::MIN => "-infinity".into(),
                at => {
                    let time = time(at.rem_euclid(DAY_MICROS));
                    date(at.div_euclid(DAY_MICROS), &format!(" {time}{zone}"))?
                }
            })
        }
        _ => return None,
    })
}

const DAY_MICROS: i64 = 86_400_000_000;
/// The calendar repeats every 400 years. PostgreSQL's date range is far wider than that of
/// [`Date`].
const CYCLE_DAYS: i64 = 146_097;

/// Formats the date `days` after 2000-01-01, with `time` between the date and the era.
fn date(days: i64, time: &str) -> Option<String> {
    let first = Date::from_ordinal_date(2000, 1).ok()?;
    let in_cycle = first.checked_add(Duration::days(days.rem_euclid(CYCLE_DAYS)))?;
    let (year, month, day) = in_cycle.to_calendar_date();
    let (year, era) = match i64::from(year) + 400 * days.div_euclid(CYCLE_DAYS) {
        year @ 1.. => (year, ""),
        year => (1 - year, " BC"),
    };
    let month = u8::from(month);
    Some(format!("{year:04}-{month:02}-{day:02}{time}{era}"))
}

/// Formats a time of day from microseconds since midnight.
fn time(micros: i64) -> String {
    let (seconds, fraction) = (micros / 1_000_000, micros % 1_000_000);
    let (hours, minutes, seconds) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    let text = format!("{hours:02}:{minutes:02}:{seconds:02}.{fraction:06}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(ty: &Type, raw: &[u8], expected: &str) {
        assert_eq!(binary(ty, raw), Some(Value::Text(expected.into())));
    }

    #[test]
    fn days_and_times_are_written_as_the_server_writes_them() {
        check(&Type::DATE, &(-1_i32).to_be_bytes(), "1999-12-31");
        check(&Type::DATE, &(-730_120_i32).to_be_bytes(), "0001-12-31 BC");
        check(&Type::DATE, &i32::MIN.to_be_bytes(), "-infinity");
        let at = (DAY_MICROS + 1_500_000).to_be_bytes();
        check(&Type::TIMESTAMP, &at, "2000-01-02 00:00:01.5");
        check(&Type::TIMESTAMPTZ, &at, "2000-01-02 00:00:01.5+00");
        let before = (-1_i64).to_be_bytes();
        check(&Type::TIMESTAMP, &before, "1999-12-31 23:59:59.999999");
        check(&Type::TIMESTAMPTZ, &i64::MAX.to_be_bytes(), "infinity");
    }
}
