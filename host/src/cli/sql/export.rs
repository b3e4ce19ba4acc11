//! `--export` and `--check`, which copy a snapshot of the database to this machine.

use super::convert::suffixed;
use super::database::Database;
use super::progress::Transfer;
use super::{dump, local};
use crate::cli::failure::Failure;
use crate::cli::{backup, output};
use bookshop_os::{Os, console, disk, stream};
use bookshop_replica::keyspace;
use bookshop_sql::file::{Header, PAGE_BYTES, set_counters};
use serde_json::json;
use std::fmt::Display;
use std::io::BufWriter;
use std::path::{Path, PathBuf};

/// The key of the header. The database of a `[database.NAME]` has a name of length 0.
const HEADER_KEY: [u8; 2] = [keyspace::SQL, 0];

/// A file that is removed on drop, unless it has been renamed.
struct Partial<'a>(PathBuf, &'a Os);

impl Drop for Partial<'_> {
    fn drop(&mut self) {
        let _ = self.1.blocks.remove(&self.0);
    }
}

/// Exports the database to `file`.
///
/// # Errors
/// The file exists or cannot be written, or the snapshot cannot be read.
pub(super) async fn run(database: &Database<'_>, file: &Path) -> Result<(), Failure> {
    let os = database.os;
    if file == Path::new(stream::STANDARD) {
        if stream::is_output_read() {
            return Err(Failure::usage(
                "refusing to write a dump to a terminal; specify a file, or pipe it",
            ));
        }
        return write_dump(database, file).await;
    }
    refuse_existing(file, os)?;
    let failed = |error| cannot_write(file, &error);
    let part = suffixed(file, &format!(".{:08x}.part", os.entropy.next() >> 32));
    let written = os.blocks.create(&part).map_err(failed)?;
    let part = Partial(part, os);
    match file
        .extension()
        .is_some_and(|it| it.eq_ignore_ascii_case("sql"))
    {
        true => write_dump(database, &part.0).await?,
        false => download(database, &part.0).await?,
    }
    written.sync().map_err(failed)?;
    refuse_existing(file, os)?;
    os.blocks.rename(&part.0, file).map_err(failed)?;
    if let Some(folder) = disk::resolved(file).parent() {
        os.blocks.sync_folder(folder).map_err(failed)?;
    }
    let text = format!("exported {} to {}", database.name, file.display());
    database.report(&text, file, written.len().map_err(failed)?)
}

/// Checks a copy of the database, which takes longer than a host allows a statement.
///
/// # Errors
/// The checks find something, or the snapshot cannot be read.
pub(super) async fn check(database: &Database<'_>) -> Result<(), Failure> {
    let findings = with_copy(database, |copy| Ok(local::findings(copy))).await?;
    if database.is_json {
        output::json(&json!({ "database": database.name, "findings": findings }))?;
    } else if findings.is_empty() {
        output::line("ok")?;
    } else {
        output::line(&findings.join("\n"))?;
    }
    match findings.is_empty() {
        true => Ok(()),
        false => Err(Failure::reported(false)),
    }
}

fn refuse_existing(file: &Path, os: &Os) -> Result<(), Failure> {
    // SQLite would apply the journal of an earlier file with this name to the new one.
    let mut names = ["", "-wal", "-journal"]
        .into_iter()
        .map(|suffix| suffixed(file, suffix));
    names
        .find(|name| os.disk.entry(name).is_ok())
        .map_or(Ok(()), |name| {
            Err(Failure::usage(format!(
                "{} already exists; choose another file name",
                name.display()
            )))
        })
}

async fn write_dump(database: &Database<'_>, file: &Path) -> Result<(), Failure> {
    let file = file.to_owned();
    with_copy(database, move |copy| {
        let output = stream::output_to(&file).map_err(|error| cannot_write(&file, &error))?;
        let written = dump::write(copy, &mut BufWriter::new(output));
        written.map_err(|error| Failure::failed(format!("cannot write the dump: {error}")))
    })
    .await
}

/// Runs `work` on a temporary copy of the database.
async fn with_copy<T: Send + 'static>(
    database: &Database<'_>,
    work: impl FnOnce(&rusqlite::Connection) -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let scratch = local::scratch()?;
    let path = scratch.path().join("copy.db");
    database
        .os
        .blocks
        .create(&path)
        .map_err(|error| cannot_write(&path, &error))?;
    download(database, &path).await?;
    if console::is_watched() {
        console::line("reading the copy");
    }
    let open = move || local::open(&path).map_err(|error| Failure::operation(&error));
    local::in_background(move || work(&open()?)).await?
}

/// Writes the pages of one snapshot to the empty file `path`.
async fn download(database: &Database<'_>, path: &Path) -> Result<(), Failure> {
    let Database {
        name, admin, os, ..
    } = *database;
    // Any other replicated service would look like an empty database.
    database.ping().await?;
    let failed = |error| cannot_write(path, &error);
    let file = os.blocks.open(path).map_err(failed)?;
    let (pinned, chunk) =
        backup::begin(name, Some(hex::encode([keyspace::SQL])), admin, os).await?;
    let pairs = backup::decode(&chunk, name)?;
    let Some((_, header)) = pairs.first().filter(|(key, _)| key[..] == HEADER_KEY) else {
        return Ok(());
    };
    let header = Header::from_bytes(header).ok_or_else(|| {
        Failure::failed(
            "a newer version of the host wrote the database; use that version of this command",
        )
    })?;
    let length = u64::from(header.pages) * PAGE_BYTES as u64;
    file.set_len(length).map_err(failed)?;
    let (area, progress) = (
        [&HEADER_KEY[..], &[header.area]].concat(),
        Transfer::new("downloading", length),
    );
    let mut after = hex::encode(&area);
    loop {
        let chunk = backup::chunk(name, &pinned, Some(after.clone()), admin, os).await?;
        for (key, page) in backup::decode(&chunk, name)? {
            let number = key
                .strip_prefix(&area[..])
                .and_then(|it| it.try_into().ok());
            let number = number
                .map(u32::from_be_bytes)
                .filter(|it| (1..=header.pages).contains(it));
            let Some(number) = number else {
                return Ok(());
            };
            let (mut page, offset) = (page.to_vec(), u64::from(number - 1) * PAGE_BYTES as u64);
            if number == 1 && page.len() == PAGE_BYTES {
                set_counters(&mut page, 1, header.pages);
            }
            file.write_at(offset, &page).map_err(failed)?;
            progress.reach(offset);
        }
        match chunk.pairs.last() {
            Some((key, _)) if !chunk.is_last => after.clone_from(key),
            _ => return Ok(()),
        }
    }
}

fn cannot_write(file: &Path, error: &dyn Display) -> Failure {
    Failure::failed(format!("cannot write {}: {error}", file.display()))
}
