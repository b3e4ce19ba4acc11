//! Assembles the component of a database that has migrations: the built-in component, followed by
//! one embedded file for each migration.
//!
//! This module only checks names and encodings. The database compares the files with those that it
//! has applied.

use bookshop_config::{ServiceConfig, builtin};
use bookshop_os::Disk;
use bookshop_os::disk::Entry;
use bookshop_runtime::check_header;
use bookshop_runtime::files::embedded::{MIGRATIONS, append};
use bookshop_sql::migrations::number;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

/// Maximum number of migrations of one database.
const FILES_MAX: usize = 10_000;
/// Maximum total size of those migrations. Every host keeps them in memory.
const BYTES_MAX: u64 = 32 << 20;
/// The file that Prisma and later versions of drizzle-kit write into a numbered directory.
const IN_FOLDER: &str = "migration.sql";
/// The lines with which goose, sql-migrate and dbmate start the part that undoes a migration.
const DOWN_MARKERS: [&str; 3] = ["+goose down", "+migrate down", "migrate:down"];

/// The migrations of a database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum MigrationsError {
    /// A file or directory is not acceptable.
    #[error("{} {problem}", .path.display())]
    Invalid {
        /// The file or directory.
        path: PathBuf,
        /// What is wrong with it, and the fix.
        problem: String,
    },
    /// A file or directory cannot be read or written.
    #[error("cannot access {}", .path.display())]
    Access {
        /// The file or directory.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
}

fn invalid(path: &Path, problem: impl Into<String>) -> MigrationsError {
    MigrationsError::Invalid {
        path: path.to_owned(),
        problem: problem.into(),
    }
}

fn access(path: &Path) -> impl FnOnce(io::Error) -> MigrationsError {
    let path = path.to_owned();
    |source| MigrationsError::Access { path, source }
}

/// Writes the component of `service` to the file from which hosts load it. Does nothing unless the
/// service is a database with migrations whose component is not pinned.
///
/// # Errors
/// See [`MigrationsError`].
pub fn write(service: &ServiceConfig, disk: &dyn Disk) -> Result<(), MigrationsError> {
    let Some(folder) = service.migrations().filter(|_| service.pinned.is_none()) else {
        return Ok(());
    };
    // Cargo does not build it, so the target directory is irrelevant.
    let path = service.wasm_path(Path::new(""));
    crate::code::update(&path, &component(folder, disk)?, disk).map_err(access(&path))
}

/// Returns the component for the migrations in `folder`. In a packed application, `folder` names
/// the assembled component instead.
///
/// # Errors
/// See [`MigrationsError`].
pub fn component(folder: &Path, disk: &dyn Disk) -> Result<Vec<u8>, MigrationsError> {
    let paths = match disk.list(folder) {
        Ok(paths) => paths,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let problem = "does not exist; create this directory, or correct the key migrations";
            return Err(invalid(folder, problem));
        }
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => {
            let packed = read(folder, 2 * BYTES_MAX, disk)?;
            let problem = "is a file; set migrations to the directory that contains the SQL files";
            check_header(folder, &packed).map_err(|_| invalid(folder, problem))?;
            return Ok(packed);
        }
        Err(error) => return Err(access(folder)(error)),
    };
    let mut component = builtin::DATABASE.bytes.to_vec();
    let mut left_bytes = BYTES_MAX;
    for (name, path) in find(folder, paths, disk)?.into_values() {
        let bytes = read(&path, left_bytes, disk)?;
        left_bytes -= bytes.len() as u64;
        let sql = normalize(&bytes).map_err(|problem| invalid(&path, problem))?;
        // Otherwise `dev` would apply a file as soon as an editor creates it, and refuse its edits.
        if has_statement(&sql) {
            append(
                &mut component,
                &format!("/{MIGRATIONS}/{name}"),
                sql.as_bytes(),
            );
        }
    }
    Ok(component)
}

/// Returns the name and path of each migration among `paths`, by number.
fn find(
    folder: &Path,
    paths: Vec<PathBuf>,
    disk: &dyn Disk,
) -> Result<BTreeMap<u64, (String, PathBuf)>, MigrationsError> {
    let mut found = BTreeMap::new();
    for path in paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let (mut name, mut path) = (name.into_owned(), path);
        if disk.list(&path).is_ok() {
            path.push(IN_FOLDER);
            if !name.starts_with(|c: char| c.is_ascii_digit()) || disk.entry(&path).is_err() {
                continue;
            }
            name += ".sql";
        }
        let lower = name.to_ascii_lowercase();
        let stem = lower.strip_suffix(".sql");
        if name.starts_with('.') || stem.is_none_or(|stem| stem.ends_with(".down")) {
            continue;
        }
        if name.contains(char::is_control) {
            let problem = format!("contains {name:?}, which has a control character; rename it");
            return Err(invalid(folder, problem));
        }
        let Some(number) = number(&name) else {
            let problem = "does not start with a number of up to 19 digits; rename it like 0001_users.sql, or move it out of this directory";
            return Err(invalid(&path, problem));
        };
        if let Some((other, _)) = found.insert(number, (name, path.clone())) {
            let problem = format!(
                "has the same number as {other}; give the one that is not applied yet a higher number"
            );
            return Err(invalid(&path, problem));
        }
    }
    if found.len() > FILES_MAX {
        let problem = format!("has more than {FILES_MAX} migrations; combine the new ones");
        return Err(invalid(folder, problem));
    }
    Ok(found)
}

fn read(path: &Path, bytes_max: u64, disk: &dyn Disk) -> Result<Vec<u8>, MigrationsError> {
    let too_large = || {
        let problem =
            "makes the migrations larger than 32 MiB; load large data with `bookshop-host sql`";
        invalid(path, problem)
    };
    match disk.entry(path).map_err(access(path))? {
        Entry::File { bytes } if bytes > bytes_max => return Err(too_large()),
        // Reading a pipe may block forever.
        Entry::Other => return Err(invalid(path, "is not a regular file; remove it")),
        Entry::File { .. } | Entry::Folder | Entry::Link => {}
    }
    let bytes = disk.read(path).map_err(access(path))?;
    match bytes.len() as u64 > bytes_max {
        true => Err(too_large()),
        false => Ok(bytes),
    }
}

/// Returns the SQL that applies a migration. The result is the same whichever line endings an
/// editor or git has chosen.
fn normalize(bytes: &[u8]) -> Result<String, String> {
    if bytes.starts_with(&[0xff, 0xfe]) || bytes.starts_with(&[0xfe, 0xff]) || bytes.contains(&0) {
        return Err("is UTF-16 or contains a NUL byte; save it as UTF-8".into());
    }
    let text = str::from_utf8(bytes).map_err(|error| {
        let line = bytes[..error.valid_up_to()]
            .split(|byte| *byte == b'\n')
            .count();
        format!("has invalid UTF-8 on line {line}; save it as UTF-8")
    })?;
    let is_down = |line: &str| {
        let comment = line.trim().strip_prefix("--").unwrap_or_default();
        let comment = comment.trim_start().to_ascii_lowercase();
        DOWN_MARKERS.iter().any(|it| comment.starts_with(it))
    };
    let lines = text.trim_start_matches('\u{feff}').lines();
    let lines: Vec<&str> = lines.take_while(|line| !is_down(line)).collect();
    Ok(lines.join("\n").trim_end().to_owned())
}

fn has_statement(sql: &str) -> bool {
    let mut lines = sql.lines().map(str::trim);
    lines.any(|line| !line.is_empty() && !line.starts_with("--"))
}

#[cfg(test)]
mod tests;
