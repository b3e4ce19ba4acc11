//! Converts between the types of `bookshop:platform/sql` and those of the engine.

use super::sql as wit;
use bookshop_sql::{Error, Mode, Outcome, Statement, Value};

/// SQLite's code for a write to a read-only database.
const SQLITE_READONLY: i32 = 8;

impl From<wit::Statement> for Statement {
    fn from(statement: wit::Statement) -> Self {
        let value = |value| match value {
            wit::Value::Null => Value::Null,
            wit::Value::Integer(number) => Value::Integer(number),
            wit::Value::Real(number) => Value::Real(number),
            wit::Value::Text(text) => Value::Text(text),
            wit::Value::Blob(bytes) => Value::Blob(bytes),
        };
        Self {
            text: statement.text,
            parameters: statement.parameters.into_iter().map(value).collect(),
            names: statement.names,
            is_script: false,
        }
    }
}

impl From<wit::Mode> for Mode {
    fn from(mode: wit::Mode) -> Self {
        match mode {
            wit::Mode::Deferred => Self::Deferred,
            wit::Mode::Immediate => Self::Immediate,
            wit::Mode::ReadOnly => Self::ReadOnly,
        }
    }
}

impl From<Outcome> for wit::Outcome {
    fn from(outcome: Outcome) -> Self {
        let value = |value| match value {
            Value::Null => wit::Value::Null,
            Value::Integer(number) => wit::Value::Integer(number),
            Value::Real(number) => wit::Value::Real(number),
            Value::Text(text) => wit::Value::Text(text),
            Value::Blob(bytes) => wit::Value::Blob(bytes),
        };
        let row = |row: Vec<Value>| row.into_iter().map(value).collect();
        let columns = outcome.columns.into_iter().map(|column| wit::Column {
            name: column.name,
            declared_type: column.declared_type,
        });
        Self {
            columns: columns.collect(),
            rows: outcome.rows.into_iter().map(row).collect(),
            affected: outcome.affected,
            last_insert_id: outcome.last_insert_id,
        }
    }
}

impl From<Error> for wit::Error {
    fn from(error: Error) -> Self {
        let refused = |code, message| {
            let name = Error::name(code).into();
            Self::Refused(wit::Refusal {
                code,
                name,
                message,
            })
        };
        match error {
            Error::Refused { code, message } => refused(code, message),
            Error::NeedsWrite => refused(SQLITE_READONLY, error.to_string()),
            Error::Locked => Self::Busy(error.to_string()),
            Error::Busy(message) => Self::Busy(message),
            Error::Aborted(message) => Self::Aborted(message),
            Error::LimitExceeded(message) => Self::LimitExceeded(message),
            Error::Unavailable {
                message,
                maybe_executed,
            } => Self::Unavailable(wit::Outage {
                message,
                maybe_executed,
            }),
        }
    }
}
