//! What untrusted SQL may do: SQLite's limits, and the authorizer that checks each statement.

use rusqlite::config::DbConfig;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization, TransactionOperation};
use rusqlite::limits::Limit;
use rusqlite::{Connection, ffi};

/// The table in which the host records migrations.
pub(crate) const MIGRATIONS_TABLE: &str = "_bookshop_migrations";

const LIMITS: [(Limit, i32); 12] = [
    (Limit::SQLITE_LIMIT_LENGTH, 8 << 20),
    (Limit::SQLITE_LIMIT_SQL_LENGTH, 1 << 20),
    (Limit::SQLITE_LIMIT_COLUMN, 2000),
    (Limit::SQLITE_LIMIT_EXPR_DEPTH, 200),
    (Limit::SQLITE_LIMIT_COMPOUND_SELECT, 100),
    (Limit::SQLITE_LIMIT_VDBE_OP, 1_000_000),
    (Limit::SQLITE_LIMIT_FUNCTION_ARG, 127),
    (Limit::SQLITE_LIMIT_ATTACHED, 0),
    (Limit::SQLITE_LIMIT_LIKE_PATTERN_LENGTH, 1000),
    (Limit::SQLITE_LIMIT_VARIABLE_NUMBER, 32_766),
    (Limit::SQLITE_LIMIT_TRIGGER_DEPTH, 100),
    (Limit::SQLITE_LIMIT_WORKER_THREADS, 0),
];

/// Pragmas whose argument names an object, is stored in the file, or lasts for one transaction.
const PRAGMAS_WITH_VALUE: [&str; 13] = [
    "application_id",
    "defer_foreign_keys",
    "foreign_key_check",
    "foreign_key_list",
    "index_info",
    "index_list",
    "index_xinfo",
    "integrity_check",
    "quick_check",
    "table_info",
    "table_list",
    "table_xinfo",
    "user_version",
];

/// Pragmas that only report something when they have no argument.
const PRAGMAS_WITHOUT_VALUE: [&str; 16] = [
    "auto_vacuum",
    "collation_list",
    "compile_options",
    "data_version",
    "database_list",
    "encoding",
    "foreign_keys",
    "freelist_count",
    "function_list",
    "journal_mode",
    "module_list",
    "page_count",
    "page_size",
    "read_uncommitted",
    "recursive_triggers",
    "schema_version",
];

/// Functions that take a file or a pointer. Disabling `fts3_tokenizer` does not cover bound arguments.
const FUNCTIONS_DENIED: [&str; 2] = ["fts3_tokenizer", "load_extension"];

/// Applies the limits and disables the features that let SQL corrupt a file.
pub(crate) fn restrict(connection: &Connection) -> rusqlite::Result<()> {
    for (limit, value) in LIMITS {
        connection.set_limit(limit, value)?;
    }
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DEFENSIVE, true)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_FTS3_TOKENIZER, false)?;
    Ok(())
}

/// The author of the SQL that a connection is preparing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Author {
    #[default]
    Guest,
    /// A migration file. Its `BEGIN` and `COMMIT` are ignored, because the host runs it in one.
    Migration,
    Host,
}

/// The authorizer's state for one connection.
#[derive(Default)]
pub(crate) struct Guard {
    pub author: Author,
    /// The reason for the last denial. SQLite itself only reports "not authorized".
    pub denial: Option<String>,
    /// The connection has state that the next request must not see.
    pub is_private: bool,
    /// A statement was prepared that must not run on the calling thread.
    pub is_costly: bool,
    /// The current work calls `snippet`.
    pub has_snippet: bool,
}

impl Guard {
    pub(crate) fn authorize(&mut self, context: &AuthContext<'_>) -> Authorization {
        self.check(context).unwrap_or_else(|denial| {
            self.denial = Some(denial);
            Authorization::Deny
        })
    }

    fn check(&mut self, context: &AuthContext<'_>) -> Result<Authorization, String> {
        let is_migration = self.author == Author::Migration;
        match context.action {
            _ if self.author == Author::Host => {}
            AuthAction::Transaction {
                operation: TransactionOperation::Rollback,
            } if is_migration => return Err("ROLLBACK is not allowed in a migration".into()),
            AuthAction::Transaction { .. } if is_migration => return Ok(Authorization::Ignore),
            AuthAction::Transaction { .. } => {
                return Err("BEGIN, COMMIT and ROLLBACK are not allowed as SQL; use a batch or the driver's transactions".into());
            }
            // rusqlite does not recognize these two if their argument is an expression.
            AuthAction::Attach { .. }
            | AuthAction::Detach { .. }
            | AuthAction::Unknown {
                code: ffi::SQLITE_ATTACH | ffi::SQLITE_DETACH,
                ..
            } => {
                return Err("ATTACH and DETACH are not allowed".into());
            }
            AuthAction::Function { function_name }
                if FUNCTIONS_DENIED
                    .iter()
                    .any(|it| it.eq_ignore_ascii_case(function_name)) =>
            {
                return Err(format!("{function_name}() is not allowed"));
            }
            AuthAction::Pragma {
                pragma_name,
                pragma_value,
            } => {
                // The temporary database has its own `user_version` and `application_id`.
                self.is_private |= context.database_name == Some("temp");
                return pragma(
                    &pragma_name.to_ascii_lowercase(),
                    pragma_value,
                    is_migration,
                );
            }
            AuthAction::Insert { table_name }
            | AuthAction::Delete { table_name }
            | AuthAction::Update { table_name, .. }
            | AuthAction::AlterTable { table_name, .. }
            | AuthAction::DropTable { table_name }
            | AuthAction::CreateTable { table_name }
            | AuthAction::CreateIndex { table_name, .. }
            | AuthAction::CreateView {
                view_name: table_name,
            }
            | AuthAction::CreateVtable { table_name, .. }
            | AuthAction::CreateTrigger { table_name, .. }
            | AuthAction::CreateTempTable { table_name }
            | AuthAction::CreateTempTrigger { table_name, .. }
                if table_name.eq_ignore_ascii_case(MIGRATIONS_TABLE) =>
            {
                return Err(format!("only the host changes {MIGRATIONS_TABLE}"));
            }
            // Creating any temporary object inserts into the temporary schema.
            AuthAction::Insert { .. } if context.database_name == Some("temp") => {
                self.is_private = true;
            }
            _ => {}
        }
        Ok(Authorization::Allow)
    }
}

fn pragma(name: &str, value: Option<&str>, is_migration: bool) -> Result<Authorization, String> {
    let is_on = |value: &str| ["on", "1", "true", "yes"].contains(&&*value.to_ascii_lowercase());
    match value {
        _ if PRAGMAS_WITH_VALUE.contains(&name) => Ok(Authorization::Allow),
        None if PRAGMAS_WITHOUT_VALUE.contains(&name) => Ok(Authorization::Allow),
        Some(value) if name == "foreign_keys" && (is_migration || is_on(value)) => {
            Ok(Authorization::Ignore)
        }
        _ => Err(format!(
            "PRAGMA {name} is not allowed in this form, because the host configures the connection; remove it"
        )),
    }
}
