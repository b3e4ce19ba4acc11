//! `bookshop-host sql`: runs SQL on a database, and checks, exports and loads it.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use bookshop_config::ServiceName;
use bookshop_os::signal::StopSignals;
use bookshop_os::{Os, stream};
use clap::Args;
use database::Database;
use std::io::BufReader;
use std::path::{Path, PathBuf};

mod adopt;
mod convert;
mod database;
mod dump;
mod export;
mod load;
mod local;
mod progress;
mod render;
mod script;
mod shell;
mod statements;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// The database: the name of a [database.NAME] section
    #[arg(value_name = "NAME", value_parser = str::parse::<ServiceName>)]
    database: ServiceName,
    /// Statements to run in one transaction; defaults to standard input, or a shell on a terminal
    #[arg(value_name = "STATEMENT", group = "action")]
    statement: Option<String>,
    /// Run SQLite's integrity_check and foreign_key_check on a copy
    #[arg(long, group = "action")]
    check: bool,
    /// Write a snapshot to a new SQLite file, or an SQL dump if FILE ends in .sql or is -
    #[arg(long, value_name = "FILE", group = "action")]
    export: Option<PathBuf>,
    /// Fill the database from a SQLite file or an SQL dump; - for standard input
    #[arg(long, value_name = "FILE", group = "action")]
    load: Option<PathBuf>,
    /// With --load, overwrite a database that is not empty
    #[arg(long, requires = "load", conflicts_with_all = ["statement", "check", "export"])]
    replace: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

/// Runs the command.
///
/// # Errors
/// The host does not respond, the database is unknown, or the operation fails.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let database = &Database {
        name: arguments.database.as_str(),
        admin: &arguments.admin,
        os,
        is_json: arguments.json,
    };
    if let Some(file) = &arguments.load {
        return load::run(database, file, arguments.replace, &mut stop_signals()?).await;
    }
    if let Some(file) = &arguments.export {
        return until_stopped(&mut stop_signals()?, export::run(database, file)).await;
    }
    if arguments.check {
        return until_stopped(&mut stop_signals()?, export::check(database)).await;
    }
    match &arguments.statement {
        Some(text) if text.starts_with('.') => shell::command(database, text).await,
        Some(text) => script::run_batch(database, &script::read(text.as_bytes())?).await,
        None if stream::is_input_typed() => shell::run(database, &mut stop_signals()?).await,
        None => {
            let input = BufReader::new(stream::input(Path::new(stream::STANDARD))?);
            script::run_file(database, &script::read(input)?).await
        }
    }
}

fn stop_signals() -> Result<StopSignals, Failure> {
    StopSignals::install().map_err(|error| Failure::operation(&error))
}

/// Runs `work` until Ctrl-C. Dropping it then removes its temporary files.
async fn until_stopped<T>(
    signals: &mut StopSignals,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    tokio::select! {
        biased;
        () = signals.next() => Err(Failure::failed("interrupted")),
        result = work => result,
    }
}
