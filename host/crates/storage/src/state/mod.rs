//! The state of all groups on a host: checkpointed data on disk, and later changes in memory.
//!
//! A [`View`] is the state of one group: a [`Base`] (a snapshot of the [`Store`]) under two layers
//! of persistent maps. A clone is an immutable snapshot and costs three reference counts. The
//! replica applies entries to the view, and periodically hands a frozen layer to [`Store::fold`].
//! That writes the layers of all groups in one durable transaction, on a dedicated thread,
//! concurrently with readers. Store writes are therefore never on a command's path.
//!
//! A state can be sent in chunks ([`View::chunk`]) and received in chunks on another host
//! ([`Store::stage`]). The receiver writes it to a staging table, which one commit makes the
//! group's table.
//!
//! The store is one file, `state.redb`: a header block (`identity`) followed by a redb database,
//! accessed only through [`BlockFile`](bookshop_os::BlockFile) (`pages`). Each group has a separate
//! table. Next to a group of 200,000 keys, a read from a group of 1,000 was measured at 0.16 µs,
//! against 0.34 µs in one shared table with group-prefixed keys. The large group costs the same
//! either way.
//!
//! # Detected corruption
//! Everything that this module returns has been verified:
//! - Every [`Store::open`] forces redb to recover, even after a clean close. redb walks its whole
//!   tree, in which each page carries the checksums of its children. A corrupt, unwritten or
//!   misplaced page is [`OpenError::Damaged`]. This costs two passes over the pages in use, one of
//!   them mostly from memory.
//! - Each page's checksum is then kept in memory (4 bytes per page) and verified on every page
//!   read. A flipped bit, or a lost or misdirected write, is [`ReadError::Damaged`], and the store
//!   then fails until it is reopened.
//! - Each value carries a CRC32C over its group, key and value, verified on every read. This covers
//!   corruption inside the host between the write and the read.
//! - The first block records how many commits were acknowledged (`identity`). A file that is intact
//!   but older, because the write that validated a commit was lost, is also [`OpenError::Damaged`].
//!
//! # Undetected corruption
//! - Two faults that mask each other: both a commit's write and the write of its count are lost.
//!   The caller must detect this by checking whether a group's log starts after
//!   [`Group::applied`] + 1. The same check covers a file that is missing or was replaced by an old
//!   copy.
//! - Corruption in free pages, which is harmless.

use bytes::Bytes;

mod base;
mod check;
mod chunk;
mod error;
mod hash;
mod held;
mod holes;
mod identity;
mod key;
mod open;
mod pages;
mod scan;
mod staging;
mod stash;
mod store;
#[cfg(test)]
mod tests;
mod value;
mod view;

pub use base::Base;
pub use check::{GroupReport, PairVisitor, Report, check, dump};
pub use chunk::Chunk;
pub use error::{OpenError, ReadError, StoreError};
pub use hash::ViewHash;
pub use held::HeldView;
pub use key::Key;
pub use scan::Scan;
pub use staging::Staging;
pub use store::{Fold, Group, Store};
pub use view::View;

/// Writes that are not yet in the store: a value, or `None` for a deletion.
pub type Layer = imbl::OrdMap<Key, Option<Bytes>>;

/// A group's number in this host's store. It has no meaning on other hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupId(pub u32);
