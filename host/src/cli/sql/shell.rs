//! The interactive shell.
//!
//! It collects the statements between `BEGIN` and `COMMIT` and sends them as one batch. A real
//! transaction would hold the write lock while a person types, and exceed `limits.transaction`.

use super::database::Database;
use super::script;
use super::statements::{self, Kind, Splitter, Statement};
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style};
use bookshop_os::signal::StopSignals;
use bookshop_os::{console, stream, task};
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use tokio::sync::mpsc;

const HELP: &str = "\
End each statement with a semicolon. It may span several lines.
Statements after BEGIN are collected, and COMMIT runs them in one transaction.

.tables [PATTERN]  list the tables and views, optionally those that are LIKE the pattern
.schema [PATTERN]  show their definitions, with their indexes and triggers
.help              show this text
.quit              leave; so does Ctrl-D

Ctrl-C discards an unfinished statement, or else the collected ones, or else leaves.";

/// Reads and runs statements until the user leaves.
///
/// # Errors
/// The database is unreachable at the start, or the terminal fails.
pub(super) async fn run(database: &Database<'_>, signals: &mut StopSignals) -> Result<(), Failure> {
    super::until_stopped(signals, database.ping()).await?;
    console::line("Enter .help for help, and .quit to leave.");
    let mut lines = read_lines().map_err(|error| Failure::operation(&error))?;
    let mut shell = Shell {
        database,
        splitter: Splitter::default(),
        collected: Vec::new(),
    };
    loop {
        shell.prompt()?;
        let line = tokio::select! {
            () = signals.next() => {
                console::line("");
                match shell.cancel() {
                    true => continue,
                    false => return Ok(()),
                }
            }
            line = lines.recv() => line,
        };
        let is_quit = |line: &str| {
            shell.splitter.is_empty() && matches!(line.trim(), ".quit" | ".exit" | ".q")
        };
        let result = match line {
            None => {
                console::line("");
                break;
            }
            Some(Ok(line)) if is_quit(&line) => break,
            Some(Ok(line)) => tokio::select! {
                () = signals.next() => Err(Failure::failed("stopped waiting; a write may still take effect")),
                result = shell.enter(&line) => result,
            },
            Some(Err(_)) => {
                // Without this line, the statement might lack its WHERE clause.
                shell.splitter.take();
                Err(Failure::usage(
                    "the line is not UTF-8, so its statement was discarded",
                ))
            }
        };
        for message in result.as_ref().err().map_or(&[][..], Failure::messages) {
            let message = console::visible(message, console::IN_TEXT);
            console::line(&format!("{} {message}", Style::of_stderr().bad("error:")));
        }
    }
    while shell.cancel() {}
    Ok(())
}

type Line = Result<String, std::string::FromUtf8Error>;

/// Reads the terminal on a thread, so that Ctrl-C can interrupt the wait.
fn read_lines() -> io::Result<mpsc::Receiver<Line>> {
    let (sender, receiver) = mpsc::channel(1);
    task::thread("input", move || -> io::Result<()> {
        for line in BufReader::new(stream::input(Path::new(stream::STANDARD))?).split(b'\n') {
            if sender.blocking_send(String::from_utf8(line?)).is_err() {
                break;
            }
        }
        Ok(())
    })?;
    Ok(receiver)
}

struct Shell<'a> {
    database: &'a Database<'a>,
    splitter: Splitter,
    /// The open transaction's statements, starting with its `BEGIN`.
    collected: Vec<Statement>,
}

impl Shell<'_> {
    fn prompt(&self) -> io::Result<()> {
        let mark = if self.collected.is_empty() { "" } else { "*" };
        let name = format!("{}{mark}", self.database.name);
        let shown = if self.splitter.is_empty() {
            &name
        } else {
            "..."
        };
        let mut output = stream::output();
        write!(output, "{shown:>width$}> ", width = name.len())?;
        output.flush()
    }

    /// Discards the unfinished statement, or else the transaction. Returns whether there was one.
    fn cancel(&mut self) -> bool {
        if !self.splitter.is_empty() {
            self.splitter.take();
            console::line("discarded the unfinished statement");
            return true;
        }
        let was_open = !std::mem::take(&mut self.collected).is_empty();
        if was_open {
            console::line("discarded the transaction; nothing was run");
        }
        was_open
    }

    async fn enter(&mut self, line: &str) -> Result<(), Failure> {
        if self.splitter.is_empty() && line.trim_start().starts_with('.') {
            return command(self.database, line).await;
        }
        for statement in self.splitter.push(&format!("{line}\n")) {
            match (statement.kind, self.collected.is_empty()) {
                (Kind::Begin, true) => {
                    console::line(
                        "collecting statements: COMMIT runs them in one transaction and shows their results",
                    );
                    self.collected.push(statement);
                }
                (Kind::Begin, false) => {
                    return Err(Failure::usage("a transaction is already open"));
                }
                (Kind::Commit | Kind::Rollback, true) => {
                    return Err(Failure::usage("no transaction is open"));
                }
                (Kind::Rollback, false) => {
                    self.collected.clear();
                    console::line("discarded the transaction; nothing was run");
                }
                (Kind::Read | Kind::Other, false) => self.collected.push(statement),
                (Kind::Read | Kind::Other, true) | (Kind::Commit, false) => {
                    let mut batch = std::mem::take(&mut self.collected);
                    batch.push(statement);
                    script::run_batch(self.database, &batch).await?;
                }
            }
        }
        Ok(())
    }
}

/// Runs a line that starts with a dot.
///
/// # Errors
/// The command is unknown, or its query fails.
pub(super) async fn command(database: &Database<'_>, line: &str) -> Result<(), Failure> {
    let line = line.trim().trim_end_matches(';');
    let (name, pattern) = line.split_once(' ').unwrap_or((line, "%"));
    let query = |column: &str, rest: &str| {
        format!(
            "SELECT {column} FROM sqlite_schema WHERE tbl_name LIKE ?1 AND name NOT GLOB 'sqlite_*' {rest}"
        )
    };
    let pattern = [pattern.trim()];
    let lines = match name {
        ".help" => vec![HELP.to_owned()],
        ".tables" => {
            let query = query("name", "AND type IN ('table', 'view') ORDER BY name");
            database.texts(&query, &pattern).await?
        }
        ".schema" => {
            let definitions = database
                .texts(&query("sql", "ORDER BY rowid"), &pattern)
                .await?;
            definitions
                .iter()
                .map(|it| statements::terminated(it))
                .collect()
        }
        _ => {
            return Err(Failure::usage(format!(
                "unknown command {name}; .help lists the commands"
            )));
        }
    };
    if database.is_json {
        return Ok(output::json(&lines)?);
    }
    let kept = if name == ".tables" {
        &[]
    } else {
        console::IN_TEXT
    };
    Ok(lines
        .iter()
        .try_for_each(|line| output::line(&console::visible(line, kept)))?)
}
