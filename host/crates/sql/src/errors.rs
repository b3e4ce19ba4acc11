//! Conversion of SQLite's errors, and the names of its result codes.

use crate::types::Error;
use rusqlite::ffi;

macro_rules! names {
    ($($name:ident)*) => { &[$((ffi::$name, stringify!($name))),*] };
}

/// The codes that a statement can cause.
const NAMES: &[(i32, &str)] = names! {
    SQLITE_ERROR SQLITE_INTERNAL SQLITE_ABORT SQLITE_BUSY SQLITE_LOCKED SQLITE_NOMEM SQLITE_READONLY
    SQLITE_INTERRUPT SQLITE_IOERR SQLITE_CORRUPT SQLITE_FULL SQLITE_CANTOPEN SQLITE_SCHEMA
    SQLITE_TOOBIG SQLITE_CONSTRAINT SQLITE_MISMATCH SQLITE_MISUSE SQLITE_AUTH SQLITE_RANGE
    SQLITE_NOTADB SQLITE_CONSTRAINT_CHECK SQLITE_CONSTRAINT_DATATYPE SQLITE_CONSTRAINT_FOREIGNKEY
    SQLITE_CONSTRAINT_NOTNULL SQLITE_CONSTRAINT_PRIMARYKEY SQLITE_CONSTRAINT_ROWID
    SQLITE_CONSTRAINT_TRIGGER SQLITE_CONSTRAINT_UNIQUE SQLITE_CONSTRAINT_VTAB
};

impl Error {
    /// Returns the name of an extended result code, or of its primary code.
    #[must_use]
    pub fn name(code: i32) -> &'static str {
        let find = |code| NAMES.iter().find(|(known, _)| *known == code);
        let found = find(code).or_else(|| find(code & 0xff));
        found.map_or("SQLITE_ERROR", |(_, name)| name)
    }

    pub(crate) fn refused(code: i32, message: impl Into<String>) -> Self {
        let message = message.into();
        Self::Refused { code, message }
    }

    /// Reports a failure of the host, before anything took effect.
    #[must_use]
    pub fn unavailable(cause: &dyn std::error::Error) -> Self {
        Self::Unavailable {
            message: cause.to_string(),
            maybe_executed: false,
        }
    }
}

impl From<rusqlite::Error> for Error {
    fn from(error: rusqlite::Error) -> Self {
        use rusqlite::Error::{Empty, MultipleStatement, SqlInputError, SqliteFailure};
        match error {
            SqliteFailure(error, message) => {
                let code = error.extended_code.get();
                Self::refused(code, message.unwrap_or(ffi::code_to_str(code).into()))
            }
            SqlInputError { error, msg, .. } => Self::refused(error.extended_code.get(), msg),
            MultipleStatement => Self::refused(
                ffi::SQLITE_MISUSE,
                "the text has several statements; send them as a batch or a script",
            ),
            Empty => Self::refused(ffi::SQLITE_MISUSE, "the text has no statement"),
            other => Self::refused(ffi::SQLITE_MISUSE, other.to_string()),
        }
    }
}
