//! Runs statements in one transaction, and prints their results.

use super::database::Database;
use super::render;
use super::statements::{self, Kind, Statement};
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style};
use bookshop_admin::databases::json::{SqlRequest, SqlResponse, StatementRequest};
use std::io::BufRead;

/// Maximum size of a script. The host keeps it in memory until it commits.
const BYTES_MAX: usize = 1 << 20;
/// A request is already a transaction, so the transactions within it become savepoints.
const BEGIN: &str = "SAVEPOINT _bookshop_script;";
const RELEASE: &str = "RELEASE _bookshop_script;";
const ROLLBACK: &str = "ROLLBACK TO _bookshop_script;";

/// Reads all statements of `input`.
///
/// # Errors
/// The input is not text, or is too large.
pub(super) fn read(input: impl BufRead) -> Result<Vec<Statement>, Failure> {
    let (mut all, mut bytes) = (Vec::new(), 0);
    let read = statements::for_each(input, |statement| {
        bytes += statement.text.len();
        all.push(statement);
        match bytes <= BYTES_MAX {
            true => Ok(()),
            false => Err("the script exceeds 1 MiB; split it, or use --load for a dump".to_owned()),
        }
    });
    read.map(|()| all).map_err(not_run)
}

/// Runs statements, and prints the result of each.
///
/// # Errors
/// A transaction among them is incomplete, or a statement fails.
pub(super) async fn run_batch(
    database: &Database<'_>,
    statements: &[Statement],
) -> Result<(), Failure> {
    let batch = with_savepoints(statements).map_err(not_run)?;
    let is_read = statements.iter().all(|it| it.kind == Kind::Read);
    let route = if is_read { "query" } else { "execute" };
    let request = |&(sql, _): &(&str, usize)| StatementRequest {
        sql: sql.into(),
        parameters: Vec::new(),
    };
    let mut response = database
        .run(route, batch.iter().map(request).collect())
        .await?;
    let mut is_added = batch
        .iter()
        .map(|(sql, _)| [BEGIN, RELEASE, ROLLBACK].contains(sql));
    response.results.retain(|_| is_added.next() == Some(false));
    print(database, &response)
}

/// Runs the statements of a file. Unless one returns rows, they go as one script: the host then
/// names the line of an error, and does not store thousands of results.
///
/// # Errors
/// See [`run_batch`].
pub(super) async fn run_file(
    database: &Database<'_>,
    statements: &[Statement],
) -> Result<(), Failure> {
    if statements.iter().any(|it| it.may_return_rows) {
        return run_batch(database, statements).await;
    }
    let (mut script, mut current_line) = (String::new(), 1);
    for (sql, line) in with_savepoints(statements).map_err(not_run)? {
        script.push_str(&"\n".repeat(line.saturating_sub(current_line)));
        script.push_str(sql);
        current_line = current_line.max(line) + sql.matches('\n').count();
    }
    let request = SqlRequest {
        statements: None,
        script: Some(script),
    };
    print(database, &database.post("execute", &request).await?)
}

fn print(database: &Database<'_>, response: &SqlResponse) -> Result<(), Failure> {
    if database.is_json {
        return Ok(output::json(response)?);
    }
    let style = Style::of_stdout();
    let mut texts = response
        .results
        .iter()
        .map(|result| render::text(result, style));
    Ok(texts.try_for_each(|text| output::line(&text))?)
}

/// Returns the statements to send, each with its line.
fn with_savepoints(statements: &[Statement]) -> Result<Vec<(&str, usize)>, String> {
    let (mut batch, mut begun_on) = (Vec::new(), None);
    for statement in statements {
        let line = statement.line;
        match (statement.kind, begun_on) {
            (Kind::Read | Kind::Other, _) => batch.push((statement.text.as_str(), line)),
            (Kind::Begin, None) => {
                batch.push((BEGIN, line));
                begun_on = Some(line);
            }
            (Kind::Commit | Kind::Rollback, Some(_)) => {
                batch.extend((statement.kind == Kind::Rollback).then_some((ROLLBACK, line)));
                batch.push((RELEASE, line));
                begun_on = None;
            }
            (Kind::Begin, Some(_)) => {
                return Err(format!("line {line}: a transaction is already open"));
            }
            (Kind::Commit | Kind::Rollback, None) => {
                return Err(format!("line {line}: no transaction is open"));
            }
        }
    }
    begun_on.map_or(Ok(batch), |line| {
        Err(format!("line {line}: this BEGIN has no COMMIT"))
    })
}

fn not_run(reason: String) -> Failure {
    Failure::usage(format!("{reason}; nothing was run"))
}
