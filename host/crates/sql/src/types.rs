//! Statements, results and errors. `wit/platform/sql.wit` documents them for guests.

/// A value of a column, or a parameter.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// `NULL`.
    Null,
    /// `INTEGER`.
    Integer(i64),
    /// `REAL`.
    Real(f64),
    /// `TEXT`. Invalid UTF-8 in a column is replaced.
    Text(String),
    /// `BLOB`.
    Blob(Vec<u8>),
}

/// SQL with its parameters.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Statement {
    /// The SQL.
    pub text: String,
    /// The values of the placeholders.
    pub parameters: Vec<Value>,
    /// The name of each parameter, or empty to bind them by position.
    pub names: Vec<String>,
    /// Whether `text` may have several statements. Their rows are discarded.
    pub is_script: bool,
}

impl Statement {
    /// Creates one statement with positional parameters.
    #[must_use]
    pub fn new(text: impl Into<String>, parameters: Vec<Value>) -> Self {
        Self {
            text: text.into(),
            parameters,
            ..Self::default()
        }
    }

    /// Creates a script.
    #[must_use]
    pub fn script(text: impl Into<String>) -> Self {
        Self {
            is_script: true,
            ..Self::new(text, Vec::new())
        }
    }

    /// Whether the statement may only read. This is a hint for routing, and SQLite decides.
    #[must_use]
    pub fn may_be_read(&self) -> bool {
        const WRITES: [&str; 7] = [
            "insert", "update", "delete", "replace", "create", "drop", "alter",
        ];
        let mut words = self.text.trim_start().split(|it: char| !it.is_alphabetic());
        let first = words.next().unwrap_or_default();
        !WRITES.iter().any(|word| first.eq_ignore_ascii_case(word))
    }

    /// Returns the approximate size in memory.
    pub(crate) fn bytes(&self) -> usize {
        let parameters: usize = self.parameters.iter().map(Value::bytes).sum();
        let names: usize = self.names.iter().map(String::len).sum();
        size_of::<Self>() + self.text.len() + parameters + names
    }
}

impl Value {
    /// Returns the approximate size in memory.
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>()
            + match self {
                Self::Null | Self::Integer(_) | Self::Real(_) => 0,
                Self::Text(text) => text.len(),
                Self::Blob(bytes) => bytes.len(),
            }
    }
}

/// A column of a result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    /// The column's name or alias.
    pub name: String,
    /// The type in the table's definition, or empty.
    pub declared_type: String,
}

/// The result of a statement. The engine returns it with [encoded rows](crate::EncodedRows).
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Outcome<Rows = Vec<Vec<Value>>> {
    /// The columns.
    pub columns: Vec<Column>,
    /// The rows, each with a value for each column.
    pub rows: Rows,
    /// The number of inserted, updated or deleted rows.
    pub affected: u64,
    /// The rowid of the transaction's last insert, or 0.
    pub last_insert_id: i64,
}

/// When a transaction takes the write lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// At its first write.
    Deferred,
    /// At its start.
    Immediate,
    /// Never.
    ReadOnly,
}

/// The reason that a request failed. Only [`Unavailable`](Self::Unavailable) can have had an effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// SQLite refused a statement.
    #[error("{message} ({})", Self::name(*.code))]
    Refused {
        /// SQLite's extended result code.
        code: i32,
        /// SQLite's message.
        message: String,
    },
    /// A concurrent transaction prevented this one.
    #[error("{0}")]
    Busy(String),
    /// The transaction has ended.
    #[error("{0}")]
    Aborted(String),
    /// A limit was reached.
    #[error("{0}")]
    LimitExceeded(String),
    /// The database cannot be reached or read.
    #[error("{message}")]
    Unavailable {
        /// The reason.
        message: String,
        /// Whether the request may have taken effect.
        maybe_executed: bool,
    },
    /// The request must wait for a transaction, and can be repeated unchanged.
    #[error("the database is locked by another transaction")]
    Locked,
    /// The request writes, but was sent as a read.
    #[error("attempt to write in a read-only query or transaction")]
    NeedsWrite,
}

impl Error {
    /// Whether a transaction can continue after a step that failed with this error.
    #[must_use]
    pub fn keeps_transaction(&self) -> bool {
        matches!(self, Self::Refused { .. } | Self::NeedsWrite)
    }
}
