//! Replaces a database with the pages of a SQLite file, for `bookshop-host sql --load`.
//!
//! Two page areas alternate. A load fills the inactive one in many commands, while the database
//! keeps serving, and one last command switches the header. Until then a load changes nothing that
//! SQL can see.
//!
//! The inactive area belongs to the load whose [`Upload`] record is stored. A new load takes the area
//! over, so a client that has died blocks nobody, and a superseded one cannot mix its pages in.

use crate::engine::{Context, Done, Engine};
use crate::file::{Header, PAGE_BYTES, Snapshot, Write, set_counters};
use crate::migrations::Migration;
use crate::protocol::{Encoded, Request};
use crate::types::{Error, Outcome, Statement};
use bookshop_os::task;
use bytes::Bytes;
use rusqlite::ffi;

/// Maximum pages per [`Load::Pages`], so that the request and its log entry stay below 1 MiB.
pub const PAGES_MAX: usize = 512;
/// Maximum pages that one command deletes.
const DELETIONS_MAX: usize = 4096;
/// The start of a file with 1 KiB pages and no write-ahead log.
const FILE_START: &[u8] = b"SQLite format 3\0\x04\x00\x01\x01";
/// The position of the page count in page 1.
const PAGE_COUNT_OFFSET: usize = 28;
/// Follows the database's key in the key of the [`Upload`]. No area has this number.
const UPLOAD_SUFFIX: u8 = 0xff;

/// A step of a load. Each has the load's random `id`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Load {
    /// Cancels any other load and deletes leftover pages. Repeat it until it deletes none.
    Begin {
        /// The load.
        id: u64,
    },
    /// Stores the next pages of the file.
    Pages {
        /// The load.
        id: u64,
        /// The number of the first page, counted from 1.
        first: u64,
        /// Up to [`PAGES_MAX`] whole pages.
        bytes: Vec<u8>,
    },
    /// Applies pending migrations to the uploaded file, and switches the database to it.
    Finish {
        /// The load.
        id: u64,
        /// Whether the database may have tables.
        replace: bool,
    },
    /// Deletes inactive pages, unless they belong to another load. Repeat it until it deletes none.
    Discard {
        /// The load.
        id: u64,
    },
}

/// The progress of the load that owns the inactive area.
struct Upload {
    id: u64,
    received: u64,
    /// The page count in page 1, or 0 before that page.
    expected: u64,
}

impl Upload {
    fn key(snapshot: &Snapshot) -> Bytes {
        [&snapshot.key, &[UPLOAD_SUFFIX][..]].concat().into()
    }

    fn read(snapshot: &Snapshot) -> Result<Option<Self>, Error> {
        let stored = snapshot.view.get(&Self::key(snapshot));
        let stored = stored.map_err(|error| Error::unavailable(&error))?;
        let numbers = stored.and_then(|it| Vec::<u64>::decode(str::from_utf8(&it).ok()?));
        Ok(match numbers.as_deref() {
            Some(&[id, received, expected]) => Some(Self {
                id,
                received,
                expected,
            }),
            _ => None,
        })
    }

    /// Returns the record of the load `id`, if it still owns the area.
    fn resume(snapshot: &Snapshot, id: u64) -> Result<Self, Error> {
        Self::read(snapshot)?
            .filter(|it| it.id == id)
            .ok_or_else(|| {
                Error::Aborted(
                    "another load of this database has started, and has cancelled this one".into(),
                )
            })
    }

    fn write(&self, snapshot: &Snapshot) -> Write {
        let value = vec![self.id, self.received, self.expected].encode();
        (Self::key(snapshot), Some(value.into()))
    }
}

impl Engine {
    /// Runs a step of a load. The `affected` of its outcome is the number of deleted pages.
    ///
    /// Pages bypass the authorizer, and a crafted file can attack SQLite itself. Call this only for
    /// operators.
    ///
    /// # Errors
    /// The load was superseded, its pages are invalid, the database is not empty, or a migration
    /// fails.
    pub async fn load(
        &self,
        context: Context,
        step: Load,
        migrations: Vec<Migration>,
    ) -> Result<Done, Error> {
        if context.limits.writes_bytes.is_none() {
            return Err(Error::NeedsWrite);
        }
        let snapshot = &context.snapshot;
        let (deleted, writes) = match step {
            Load::Begin { id } => match clear(snapshot).await? {
                (0, _) => (
                    0,
                    vec![
                        Upload {
                            id,
                            received: 0,
                            expected: 0,
                        }
                        .write(snapshot),
                    ],
                ),
                cleared => cleared,
            },
            Load::Pages { id, first, bytes } => (0, store(snapshot, id, first, bytes)?),
            Load::Finish { id, replace } => {
                (0, self.switch(context, id, replace, migrations).await?)
            }
            Load::Discard { id } => match Upload::read(snapshot)? {
                Some(other) if other.id != id => (0, Vec::new()),
                _ => clear(snapshot).await?,
            },
        };
        let outcomes = vec![Outcome {
            affected: deleted,
            ..Outcome::default()
        }];
        Ok(Done { outcomes, writes })
    }

    async fn switch(
        &self,
        mut context: Context,
        id: u64,
        replace: bool,
        migrations: Vec<Migration>,
    ) -> Result<Vec<Write>, Error> {
        let Upload {
            received, expected, ..
        } = Upload::resume(&context.snapshot, id)?;
        let pages = u32::try_from(received)
            .ok()
            .filter(|_| received == expected && received > 0);
        let pages = pages
            .ok_or_else(|| misuse(format!("only {received} of {expected} pages were uploaded")))?;
        if !replace && self.has_schema(&context).await? {
            return Err(Error::Aborted(
                "the database is not empty; use --replace to overwrite it".into(),
            ));
        }
        // The new stamp aborts open transactions and invalidates every cache.
        let stamp = context.os.entropy.next();
        let area = inactive_area(&context.snapshot);
        let header = Header {
            stamp,
            schema_stamp: stamp,
            pages,
            area,
        };
        context.snapshot.header = header;
        // A schema beyond the host's limits would make every statement fail.
        self.has_schema(&context).await?;
        let (key, upload) = (context.snapshot.key.clone(), Upload::key(&context.snapshot));
        let mut writes = self.migrate(context, migrations).await?;
        // A commit of migrations includes the header.
        if writes.is_empty() {
            writes.push((key, Some(header.to_bytes())));
        }
        writes.push((upload, None));
        Ok(writes)
    }

    async fn has_schema(&self, context: &Context) -> Result<bool, Error> {
        let mut context = context.clone();
        context.limits.writes_bytes = None;
        let query = Statement::new("SELECT 1 FROM sqlite_schema LIMIT 1", Vec::new());
        let done = self.handle(context, Request::Run(vec![query])).await?;
        Ok(done.outcomes.iter().any(|it| !it.rows.is_empty()))
    }
}

fn inactive_area(snapshot: &Snapshot) -> u8 {
    u8::from(snapshot.header.area == 0)
}

/// Returns the writes that store the next pages of a load.
fn store(
    snapshot: &Snapshot,
    id: u64,
    first: u64,
    mut bytes: Vec<u8>,
) -> Result<Vec<Write>, Error> {
    let mut upload = Upload::resume(snapshot, id)?;
    let (pages, rest) = bytes.as_chunks_mut::<PAGE_BYTES>();
    if first != upload.received + 1 || !rest.is_empty() || pages.len() > PAGES_MAX {
        return Err(misuse(format!(
            "expected up to {PAGES_MAX} whole pages, starting with page {}",
            upload.received + 1
        )));
    }
    let mut writes = Vec::new();
    for page in pages {
        if upload.received == 0 {
            if !page.starts_with(FILE_START) {
                return Err(misuse(
                    "expected a SQLite file with 1 KiB pages that is not in WAL mode".into(),
                ));
            }
            let count = page[PAGE_COUNT_OFFSET..]
                .first_chunk()
                .expect("a page is longer");
            upload.expected = u32::from_be_bytes(*count).into();
            set_counters(page, 0, 0);
        }
        upload.received += 1;
        let number = u32::try_from(upload.received)
            .ok()
            .filter(|_| upload.received <= upload.expected);
        let number =
            number.ok_or_else(|| misuse(format!("the file has only {} pages", upload.expected)))?;
        let key = snapshot.page_key(inactive_area(snapshot), number);
        writes.push((key.into(), Some(Bytes::copy_from_slice(page))));
    }
    writes.push(upload.write(snapshot));
    Ok(writes)
}

/// Returns the writes that delete the [`Upload`] and some inactive pages, and the number of pages.
async fn clear(snapshot: &Snapshot) -> Result<(u64, Vec<Write>), Error> {
    let (view, area) = (snapshot.view.clone(), inactive_area(snapshot));
    let (low, high) = (snapshot.page_key(area, 0), snapshot.page_key(area + 1, 0));
    let scan = move || -> Result<Vec<Write>, _> {
        let pages = view.scan(&low, Some(&high), false).take(DELETIONS_MAX);
        pages.map(|page| page.map(|(key, _)| (key, None))).collect()
    };
    let scanned = task::blocking(scan)
        .await
        .map_err(|error| Error::unavailable(&error))?;
    let mut writes = scanned.map_err(|error| Error::unavailable(&error))?;
    let deleted = writes.len() as u64;
    writes.push((Upload::key(snapshot), None));
    Ok((deleted, writes))
}

fn misuse(message: String) -> Error {
    Error::refused(ffi::SQLITE_MISUSE, message)
}
