//! Creates and recovers a store, including recovery after a failed sync.
//!
//! # After a failed sync
//! A failed sync stops the host. If the machine keeps running, the next process reads the writes
//! from before that sync from the page cache, although none of them may be on disk. The kernel
//! treats those pages as clean and never writes them again, and a later sync reports no error. A
//! commit built on such pages is lost at the next power failure, along with the previous commit,
//! whose pages it reused.
//!
//! Nothing is therefore built on a commit until it is known to be on disk. The count of
//! acknowledged commits (`identity`) identifies that commit. The count is written only after the
//! commit's sync has succeeded. It may itself exist only in the page cache, but the newer count is
//! still true, since its commit was synced first. These syncs can have failed:
//! - The sync of a commit, or of writes that waited for disk space. redb then has one more commit
//!   than was acknowledged, in the page cache or on disk. After a power loss, that commit is either
//!   complete or absent. If the extra commit exists, every page in use is rewritten as read, and
//!   synced. Only then are redb's header and the count written. This is unnecessary after a power
//!   loss, when everything read is on disk, but the two cases cannot be distinguished. It happens
//!   if power failed between a commit and its count, and costs as much again as the reading did.
//! - The sync of the count. Its commit is on disk, and the next count replaces it.
//! - A sync while a store is being opened. redb then writes only its header, one sector, with the
//!   same roots. Its writes are held in memory until the pages are safe, because they overwrite the
//!   previous commit's slot. A later process finds either what this one found or an equivalent
//!   header.
//! - The sync of a new file. The file does not have its final name yet, and is recreated. If the
//!   sync of its name failed, opening syncs the directory.
//!
//! Pages that no commit uses may have any content. A process that was killed without a failed sync
//! therefore costs nothing extra, and its last writes reach the disk with the next sync.

use super::error::{Fault, OpenError, guarded};
use super::identity;
use super::pages::Pages;
use super::staging::UnusedTables;
use super::store::{COMMITS, COUNT, GROUPS, Group, Store, read_group, write_count};
use bookshop_os::BlockDisk;
use redb::{Database, ReadableDatabase, ReadableTable, TableHandle};
use std::path::Path;

/// The file name in the store's directory.
pub(super) const FILE: &str = "state.redb";
/// The file's name during creation. A leftover file was never finished.
const UNFINISHED: &str = "state.redb.new";

/// redb's cache size, for all groups on the host. Half of it also bounds the unwritten pages of a
/// checkpoint. The operating system caches the file too, and a page from there costs about 2 µs.
const CACHE_BYTES: usize = 16 << 20;

/// Creates the store if it is missing. The file gets its final name only when complete, so a file
/// with that name is either complete or corrupt.
pub(super) fn make_if_missing(
    disk: &dyn BlockDisk,
    folder: &Path,
    path: &Path,
) -> Result<(), OpenError> {
    let unfinished = folder.join(UNFINISHED);
    let make = || -> Result<(), Fault> {
        disk.create_folder(folder).map_err(Fault::of_io)?;
        let files = disk.list(folder).map_err(Fault::of_io)?;
        if files.contains(&unfinished) {
            disk.remove(&unfinished).map_err(Fault::of_io)?;
        }
        if files.iter().any(|file| file == path) {
            // The process that created it may have exited before its name was durable.
            return disk.sync_folder(folder).map_err(Fault::of_io);
        }
        let file = disk.create(&unfinished).map_err(Fault::of_io)?;
        identity::write_new(file.as_ref()).map_err(Fault::of_io)?;
        let pages = Pages::new(file.clone()).map_err(Fault::of_io)?;
        guarded(|| fill_new(&pages))?;
        disk.rename(&unfinished, path).map_err(Fault::of_io)?;
        disk.sync_folder(folder).map_err(Fault::of_io)
    };
    make().map_err(|fault| fault.opening(path))
}

/// Durably creates an empty database.
fn fill_new(pages: &Pages) -> Result<(), Fault> {
    let fill = || -> Result<Database, redb::Error> {
        let database = builder().create_with_backend(pages.clone())?;
        let transaction = database.begin_write()?;
        transaction.open_table(GROUPS)?;
        write_count(&transaction, 0)?;
        transaction.commit()?;
        Ok(database)
    };
    let database = fill().map_err(|error| pages.explain(error))?;
    let settled = pages.settle();
    pages.seal();
    drop(database);
    settled
}

fn builder() -> redb::Builder {
    let mut builder = Database::builder();
    builder.set_cache_size(CACHE_BYTES);
    builder
}

/// Whether changes reach the file. redb writes when it opens a store, which an inspection must not
/// do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    ReadWrite,
    ReadOnly,
}

/// Opens an existing file.
pub(super) fn open_file(
    disk: &dyn BlockDisk,
    path: &Path,
    access: Access,
) -> Result<Store, OpenError> {
    let opening = |fault: Fault| fault.opening(path);
    let file = disk
        .open(path)
        .map_err(|error| opening(Fault::of_io(error)))?;
    let acknowledged = identity::read(file.as_ref(), path)?;
    let pages = Pages::new(file.clone()).map_err(|error| opening(Fault::of_io(error)))?;
    pages.seal();
    let database = guarded(|| {
        let opened = builder().create_with_backend(pages.clone());
        opened.map_err(|error| pages.explain(error))
    });
    let database = database.map_err(opening)?;
    let contents = guarded(|| read_contents(&database, &pages, acknowledged));
    let contents = contents.map_err(opening)?;
    let is_acknowledged = contents.count == acknowledged;
    if access == Access::ReadWrite {
        if !is_acknowledged {
            pages.write_back().map_err(opening)?;
        }
        pages.unseal();
    }
    let store = Store::new(database, pages, path, file, contents);
    if access == Access::ReadWrite {
        match store.begin(is_acknowledged) {
            // On a full disk, the write waits for space like any other.
            Ok(()) | Err(Fault::Full) => {}
            Err(fault) => return Err(opening(fault)),
        }
    }
    Ok(store)
}

/// The metadata read when a store is opened.
pub(super) struct Contents {
    /// The number of commits.
    pub(super) count: u64,
    pub(super) groups: Vec<Group>,
    pub(super) unused: UnusedTables,
}

/// Reads the metadata of a database that redb has recovered.
fn read_contents(database: &Database, pages: &Pages, acknowledged: u64) -> Result<Contents, Fault> {
    let explain = |error: redb::Error| pages.explain(error);
    let open = || -> Result<_, redb::Error> {
        let transaction = database.begin_read()?;
        let names = transaction.list_tables()?;
        let unused = UnusedTables::of(names.map(|table| table.name().to_owned()));
        Ok((
            transaction.open_table(COMMITS)?,
            transaction.open_table(GROUPS)?,
            unused,
        ))
    };
    let (count, groups, unused) = open().map_err(explain)?;
    let count = count
        .get(COUNT)
        .map_err(|error| explain(error.into()))?
        .ok_or_else(|| Fault::Damaged("it has no commit count".to_owned()))?
        .value();
    if count < acknowledged {
        return Err(Fault::Damaged(format!(
            "it is at commit {count}, but commit {acknowledged} was acknowledged"
        )));
    }
    let groups = groups
        .iter()
        .map_err(|error| explain(error.into()))?
        .map(|row| {
            let (id, stored) = row.map_err(|error| explain(error.into()))?;
            read_group(id.value(), stored.value())
        })
        .collect::<Result<Vec<_>, Fault>>()?;
    Ok(Contents {
        count,
        groups,
        unused,
    })
}
