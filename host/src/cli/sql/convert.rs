//! Converts the input of `--load` to a checked SQLite file with the host's page size. It never
//! writes to the input.

use super::dump;
use super::local::{self, identifier, message};
use bookshop_os::{Os, disk, stream};
use bookshop_sql::file::PAGE_BYTES;
use rusqlite::OpenFlags;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

/// The start of every SQLite file.
const MAGIC: &[u8] = b"SQLite format 3\0";
/// Offset of the header byte that is 2 in WAL mode.
const JOURNAL_MODE_OFFSET: usize = 18;

/// Writes the database or dump `input` to a new file in `scratch`, and returns its path.
///
/// # Errors
/// The input is unreadable, invalid or inconsistent.
pub(super) fn convert(input: &Path, scratch: &Path, os: &Os) -> Result<PathBuf, String> {
    let source = readable(input, &scratch.join("source.db"), os)?;
    let target = scratch.join("converted.db");
    let name = target.to_str().ok_or("TMPDIR is not UTF-8")?;
    let rewrite = || {
        let source = local::open_with(&source, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        source.execute_batch(&format!(
            "PRAGMA page_size={PAGE_BYTES}; PRAGMA auto_vacuum=NONE"
        ))?;
        // Unlike a plain VACUUM, this keeps every rowid.
        source.execute("VACUUM INTO ?1", [name])?;
        let converted = local::open(&target)?;
        // Only reading a virtual table shows whether the host has its module.
        let virtual_tables =
            "SELECT name FROM sqlite_schema WHERE type = 'table' AND ifnull(rootpage, 0) = 0";
        for table in local::texts(&converted, virtual_tables, [])? {
            converted.prepare(&format!("SELECT * FROM {}", identifier(&table)))?;
        }
        Ok(local::findings(&converted))
    };
    match rewrite().map_err(message)?.as_slice() {
        [] => Ok(target),
        [first, ..] => Err(format!(
            "{first}; `PRAGMA integrity_check` and `PRAGMA foreign_key_check` in sqlite3 list what to repair"
        )),
    }
}

/// Returns an SQLite file with the content of `input`: the input itself, or else `copy`.
fn readable(input: &Path, copy: &Path, os: &Os) -> Result<PathBuf, String> {
    let text = |error: io::Error| error.to_string();
    let (mut rest, mut header) = (stream::input(input).map_err(text)?, Vec::new());
    let start = rest
        .by_ref()
        .take(JOURNAL_MODE_OFFSET as u64 + 1)
        .read_to_end(&mut header);
    start.map_err(text)?;
    let content = header.as_slice().chain(rest);
    if !header.starts_with(MAGIC) {
        dump::restore(BufReader::new(content), copy)?;
        return Ok(copy.to_owned());
    }
    let is_wal = header.get(JOURNAL_MODE_OFFSET) == Some(&2);
    let file = disk::resolved(input);
    // A program that has the database open keeps a `-shm` file, and only SQLite's locks then give a
    // consistent view. Otherwise SQLite would create that file next to the input.
    let is_open = os.disk.entry(&suffixed(&file, "-shm")).is_ok();
    if !stream::is_stream(input) && (!is_wal || is_open) {
        return Ok(file);
    }
    save(content, copy, os).map_err(text)?;
    match stream::input(&suffixed(&file, "-wal")) {
        Ok(log) => save(log, &suffixed(copy, "-wal"), os).map_err(text)?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(format!("cannot read its -wal file: {error}")),
    }
    Ok(copy.to_owned())
}

fn save(mut content: impl Read, path: &Path, os: &Os) -> io::Result<()> {
    os.blocks.create(path)?;
    io::copy(&mut content, &mut stream::output_to(path)?).map(drop)
}

/// Appends `suffix` to a file's name.
pub(super) fn suffixed(file: &Path, suffix: &str) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}
