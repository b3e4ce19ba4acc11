//! Bounds the built-in functions whose time is the product of their arguments' lengths.
//!
//! SQLite cannot be stopped inside a function, and one call on large values could run for hours. A
//! wrapper of the same name estimates the work first. It then calls the original on a separate,
//! empty connection, so the results are exactly SQLite's.

use crate::pager::Pager;
use crate::types::Error;
use crate::{guard, lock};
use bookshop_sqlite::without_refusals;
use rusqlite::functions::{Context, FunctionFlags, SubType};
use rusqlite::types::{Assign, ToSql, Value, ValueRef};
use rusqlite::{Connection, ffi};
use std::ops::Range;
use std::sync::{Arc, Mutex};

/// The most steps of one call. A step takes up to about 4 ns, so this is about a second.
const STEPS_MAX: u64 = 1 << 28;
const STEPS_PER_FUEL: u64 = 512;
/// Marks a result as JSON, so that other JSON functions embed it instead of quoting it.
const JSON: SubType = Some(b'J' as _);

/// A function's name, its number of arguments, the worst-case steps for the first two arguments, and
/// the subtype of its result.
type Wrapped = (&'static str, i32, fn(&[u8], &[u8]) -> u64, SubType);

const WRAPPED: [Wrapped; 8] = [
    ("instr", 2, search_steps, None),
    ("replace", 3, search_steps, None),
    ("ltrim", 2, set_steps, None),
    ("rtrim", 2, set_steps, None),
    ("trim", 2, set_steps, None),
    ("unhex", 2, set_steps, None),
    ("json_patch", 2, patch_steps, JSON),
    ("jsonb_patch", 2, patch_steps, None),
];

/// Compares the needle at each position, many bytes in a step.
fn search_steps(text: &[u8], needle: &[u8]) -> u64 {
    text.len() as u64 * (1 + needle.len() as u64 / 256)
}

/// Compares each character with each one in the set.
fn set_steps(text: &[u8], set: &[u8]) -> u64 {
    text.len() as u64 * set.len() as u64
}

/// Looks up each member of the patch in the growing target, and moves the bytes after it.
fn patch_steps(target: &[u8], patch: &[u8]) -> u64 {
    let members = |json: &[u8]| match json.trim_ascii_start().first() {
        Some(b'{') => json.iter().filter(|byte| **byte == b':').count() as u64,
        // A member in the binary format has at least two bytes.
        _ => json.len() as u64 / 2,
    };
    let moved = (target.len() + patch.len()) as u64 / 64;
    (members(target) + members(patch) + moved) * members(patch)
}

/// Returns whether a function that has no wrapper can take long on small values. Wrapping `like` or
/// `glob` would stop them from using indexes, and the others work only on a full-text cursor.
pub(crate) fn is_costly(name: &str) -> bool {
    const NAMES: [&str; 7] = [
        "bm25",
        "glob",
        "highlight",
        "like",
        "matchinfo",
        "offsets",
        "snippet",
    ];
    NAMES.iter().any(|it| name.eq_ignore_ascii_case(it))
}

/// `snippet` compares all pairs of matches in a row, and FTS5 offers no way to wrap it. But it first
/// collects them in an array that doubles, with 12 bytes for each. Refusing this growth stops it.
pub(crate) const TOO_MANY_MATCHES: Range<usize> = 12 * MATCHES_MAX..24 * MATCHES_MAX;
const MATCHES_MAX: usize = 8192;

pub(crate) fn too_many_matches() -> Error {
    Error::LimitExceeded(format!(
        "a row has more than {MATCHES_MAX} matches, which is too many for snippet(); search for rarer words, or use highlight()"
    ))
}

/// Replaces the functions with wrappers that charge the meter of `pager`.
pub(crate) fn register(connection: &Connection, pager: &Arc<Mutex<Pager>>) -> rusqlite::Result<()> {
    let originals = Arc::new(Mutex::new(None));
    for (name, count, steps, subtype) in WRAPPED {
        let mut flags = FunctionFlags::SQLITE_UTF8
            | FunctionFlags::SQLITE_DETERMINISTIC
            | FunctionFlags::SQLITE_INNOCUOUS;
        flags.set(FunctionFlags::SQLITE_RESULT_SUBTYPE, subtype.is_some());
        let sql = format!("SELECT {name}({})", vec!["?"; count as usize].join(","));
        let (pager, originals) = (Arc::clone(pager), Arc::clone(&originals));
        connection.create_scalar_function(name, count, flags, move |call: &mut Context<'_>| {
            let arguments = (0..call.len()).map(|index| call.get_raw(index));
            let arguments: Vec<_> = without_refusals(|| arguments.collect());
            let [first, second] = [0, 1].map(|it| arguments[it].as_bytes().unwrap_or(b"0"));
            charge(&pager, name, steps(first, second))?;
            let result = call_original(&mut lock(&originals), &sql, &arguments)?;
            Ok((result, subtype))
        })?;
    }
    Ok(())
}

fn charge(pager: &Mutex<Pager>, name: &str, steps: u64) -> rusqlite::Result<()> {
    let meter = &mut lock(pager).meter;
    if steps > STEPS_MAX {
        meter.stop(Error::LimitExceeded(format!(
            "the arguments of {name}() are so long that it could need more than {STEPS_MAX} steps; shorten the second one"
        )));
    }
    match meter.spend(steps / STEPS_PER_FUEL) {
        true => Ok(()),
        // The connection replaces this error with the meter's reason.
        false => Err(rusqlite::Error::SqliteFailure(
            ffi::Error::new(ffi::SQLITE_INTERRUPT),
            None,
        )),
    }
}

fn call_original(
    originals: &mut Option<Connection>,
    sql: &str,
    arguments: &[ValueRef<'_>],
) -> rusqlite::Result<Output> {
    let connection = match originals {
        Some(connection) => connection,
        closed => {
            let connection = Connection::open_in_memory()?;
            guard::restrict(&connection)?;
            closed.insert(connection)
        }
    };
    let mut statement = connection.prepare_cached(sql)?;
    statement.query_row(rusqlite::params_from_iter(arguments), |row| {
        Ok(match without_refusals(|| row.get_ref(0))? {
            ValueRef::Text(text) => Output::Text(text.to_vec()),
            _ => Output::Other(row.get(0)?),
        })
    })
}

/// A function's result. SQLite's text need not be valid UTF-8, unlike that of a [`Value`].
enum Output {
    Text(Vec<u8>),
    Other(Value),
}

impl ToSql for Output {
    fn to_sql(&self, target: Assign) -> rusqlite::Result<()> {
        match self {
            Self::Text(text) => ValueRef::Text(text).to_sql(target),
            Self::Other(value) => value.to_sql(target),
        }
    }
}
