//! `bookshop-host store`: lets an operator read and change the keys of a store.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_admin::stores::{
    DeleteRequest, Entry, GetRequest, GetResponse, ListRequest, ListResponse, SetRequest,
    WriteResponse,
};
use bookshop_config::ServiceName;
use bookshop_os::{Os, console, stream};
use clap::{Args, Subcommand};
use serde_json::json;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

mod entries;
mod json;

pub use entries::batches;

/// Request timeout. The host may wait for an election.
const WITHIN: Duration = Duration::from_secs(15);
/// Read limit, above the maximum value size so that the store reports oversized values.
const VALUE_BYTES_MAX: u64 = 2 << 20;

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// List the keys of a store
    #[command(
        after_help = "Prints one key per line, in byte order. With --json, each line is an object with `key` and, with --values, `text` or `base64` for binary values. `store load` accepts this output.\n\nExamples:\n  bookshop-host store list sessions\n  bookshop-host store list sessions user/ --values --json > users.json"
    )]
    List(ListArguments),
    /// Print the value of a key
    #[command(
        after_help = "Prints the raw bytes. The exit code is 1 if the key does not exist.\n\nExamples:\n  bookshop-host store get sessions greeting\n  bookshop-host store get sessions logo > logo.png"
    )]
    Get(Get),
    /// Set the value of a key
    #[command(
        after_help = "Examples:\n  bookshop-host store set sessions greeting Tere\n  bookshop-host store set sessions logo --file logo.png"
    )]
    Set(Set),
    /// Delete keys
    #[command(after_help = "Example:\n  bookshop-host store delete sessions greeting logo")]
    Delete(Delete),
    /// Set many keys from a JSON file
    #[command(
        after_help = "The file contains either an object of keys and values, or the output of `store list --values --json`. In an object, strings are stored as they are, and other values as JSON with their numbers exactly as written. Existing keys are overwritten, and other keys are unchanged. A file in any other format, such as another store's export, is refused before anything is set.\n\nExamples:\n  bookshop-host store load sessions preset.json\n  echo '{\"greeting\": \"Tere\", \"limit\": 3}' | bookshop-host store load sessions -"
    )]
    Load(Load),
}

/// Selects a store and the host to connect to.
#[derive(Debug, Args)]
struct Store {
    /// The store
    #[arg(value_name = "STORE", value_parser = str::parse::<ServiceName>)]
    store: ServiceName,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct ListArguments {
    #[command(flatten)]
    store: Store,
    /// List only keys with this prefix
    #[arg(value_name = "PREFIX", default_value = "")]
    prefix: String,
    /// Print their values too
    #[arg(long, requires = "json")]
    values: bool,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Args)]
pub(super) struct Get {
    #[command(flatten)]
    store: Store,
    /// The key
    #[arg(value_name = "KEY")]
    key: String,
    /// Print key and value as a JSON object
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Args)]
pub(super) struct Set {
    #[command(flatten)]
    store: Store,
    /// The key
    #[arg(value_name = "KEY")]
    key: String,
    /// The value
    #[arg(
        value_name = "VALUE",
        allow_hyphen_values = true,
        required_unless_present = "file",
        conflicts_with = "file"
    )]
    value: Option<String>,
    /// Read the value from this file; - for standard input
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Args)]
pub(super) struct Delete {
    #[command(flatten)]
    store: Store,
    /// The keys
    #[arg(value_name = "KEY", required = true)]
    keys: Vec<String>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Args)]
pub(super) struct Load {
    #[command(flatten)]
    store: Store,
    /// The file; - for standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs a `store` subcommand.
///
/// # Errors
/// The host does not respond, the store is unknown, or the operation is refused.
pub(super) async fn run(command: Command, os: &Os) -> Result<(), Failure> {
    match command {
        Command::List(arguments) => arguments.run(os).await,
        Command::Get(get) => get.run(os).await,
        Command::Set(set) => set.run(os).await,
        Command::Delete(delete) => delete.run(os).await,
        Command::Load(load) => load.run(os).await,
    }
}

impl Store {
    async fn ask<T: serde::de::DeserializeOwned>(
        &self,
        os: &Os,
        verb: &str,
        body: &impl serde::Serialize,
    ) -> Result<T, Failure> {
        let path = format!("/v1/stores/{}/{verb}", self.store);
        self.admin.post(os, &path, &json!(body), WITHIN).await
    }

    async fn set(&self, os: &Os, entries: Vec<Entry>) -> Result<u64, Failure> {
        let changed: WriteResponse = self.ask(os, "set", &SetRequest { entries }).await?;
        Ok(changed.keys)
    }

    /// Prints the number of changed keys.
    fn report(&self, is_json: bool, verb: &str, keys: u64) -> Result<(), Failure> {
        if is_json {
            return Ok(output::json(&json!({ "store": self.store, "keys": keys }))?);
        }
        let count = output::count(usize::try_from(keys).unwrap_or(usize::MAX), "key");
        Ok(output::line(&format!("{count} {verb}"))?)
    }
}

impl ListArguments {
    async fn run(self, os: &Os) -> Result<(), Failure> {
        let mut list = ListRequest {
            prefix: self.prefix,
            after: None,
            values: self.values,
        };
        loop {
            let listed: ListResponse = self.store.ask(os, "list", &list).await?;
            for entry in &listed.entries {
                match self.json {
                    true => output::json_line(entry)?,
                    false => output::line(&console::visible(&entry.key, console::IN_LINE))?,
                }
            }
            list.after = listed.next;
            if list.after.is_none() {
                return Ok(());
            }
        }
    }
}

impl Get {
    async fn run(self, os: &Os) -> Result<(), Failure> {
        let Self { store, key, json } = self;
        let found: GetResponse = store
            .ask(os, "get", &GetRequest { key: key.clone() })
            .await?;
        let Some(entry) = found.entry else {
            let store = &store.store;
            return Err(Failure::failed(format!("{store} has no value for {key:?}")));
        };
        if json {
            return Ok(output::json(&entry)?);
        }
        match &entry.text {
            Some(text) if stream::is_output_read() => return Ok(output::line(text)?),
            None if stream::is_output_read() => {
                return Err(Failure::usage(
                    "the value is binary and cannot be shown on a terminal; redirect it with > FILE, or print it with --json",
                ));
            }
            Some(_) | None => {}
        }
        let mut output = stream::output();
        output.write_all(&entry.value().map_err(Failure::failed)?)?;
        Ok(output.flush()?)
    }
}

impl Set {
    async fn run(self, os: &Os) -> Result<(), Failure> {
        let value = match (self.value, &self.file) {
            (_, Some(file)) => read(file, VALUE_BYTES_MAX)?,
            (value, None) => value.unwrap_or_default().into_bytes(),
        };
        let entry = Entry::new(self.key, value);
        let keys = self.store.set(os, vec![entry]).await?;
        self.store.report(self.json, "set", keys)
    }
}

impl Delete {
    async fn run(self, os: &Os) -> Result<(), Failure> {
        let named = DeleteRequest { keys: self.keys };
        let changed: WriteResponse = self.store.ask(os, "delete", &named).await?;
        self.store.report(self.json, "deleted", changed.keys)
    }
}

impl Load {
    async fn run(self, os: &Os) -> Result<(), Failure> {
        let batches = batches(read(&self.file, u64::MAX)?).map_err(|error| {
            Failure::usage(format!(
                "{}: {error}; no keys were set",
                self.file.display()
            ))
        })?;
        let mut keys = 0;
        for batch in batches {
            let set = self.store.set(os, batch).await;
            keys += set.inspect_err(|_| {
                if keys > 0 {
                    console::line(&format!("the first {keys} keys were set"));
                }
            })?;
        }
        self.store.report(self.json, "set", keys)
    }
}

fn input(file: &Path) -> Result<Box<dyn Read>, Failure> {
    stream::input(file).map_err(|error| cannot_read(file, &error))
}

fn read(file: &Path, bytes_max: u64) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let read = input(file)?.take(bytes_max).read_to_end(&mut bytes);
    read.map_err(|error| cannot_read(file, &error))?;
    Ok(bytes)
}

fn cannot_read(file: &Path, error: &std::io::Error) -> Failure {
    Failure::usage(format!("cannot read {}: {error}", file.display()))
}
