//! redb's storage backend: the pages after the identity block. Each read is verified against the
//! checksum of what was written or first read.
//!
//! This module owns the checksums, the writes waiting for disk space (`stash`) and the first
//! failure. It is called only by redb, and by `store` to check that everything reached the disk.

use super::error::{Fault, sync};
use super::identity::IDENTITY_BYTES;
use super::stash::Stash;
use bookshop_os::BlockFile;
use bookshop_os::block::is_passing;
use bookshop_types::error_chain::chain;
use std::fmt;
use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock};

/// The checksum granularity, which is redb's smallest page.
pub(super) const BLOCK_BYTES: usize = 4096;
const BLOCK: u64 = BLOCK_BYTES as u64;

/// The offset of the flags in redb's header, and two of the flags (redb's `docs/design.md`, file
/// format 3).
const FLAGS_OFFSET: usize = 9;
const RECOVERY_REQUIRED: u8 = 2;
const TWO_PHASE_COMMIT: u8 = 4;

/// Blocks written back at a time: 1 MiB.
const WRITE_BACK_BLOCKS: usize = 256;

/// A file of pages. Clones share it.
#[derive(Clone)]
pub(super) struct Pages(Arc<Shared>);

struct Shared {
    file: Arc<dyn BlockFile>,
    /// The file length as seen by redb.
    length: AtomicU64,
    /// The checksum of each block, or 0 if unknown.
    checksums: RwLock<Vec<u32>>,
    stash: Mutex<Stash>,
    /// True until redb writes its header. Until then, header reads are patched to request recovery.
    is_opening: AtomicBool,
    /// Whether writes are withheld from the file.
    is_sealed: AtomicBool,
    /// Whether `stash` is non-empty, so that readers can skip its lock.
    is_stashing: AtomicBool,
    /// The first failure. redb reports only "previous error" for every later call.
    failure: OnceLock<(io::ErrorKind, String)>,
}

impl Pages {
    pub(super) fn new(file: Arc<dyn BlockFile>) -> io::Result<Self> {
        let length = file.len()?.saturating_sub(IDENTITY_BYTES);
        Ok(Self(Arc::new(Shared {
            file,
            length: AtomicU64::new(length),
            checksums: RwLock::new(vec![0; blocks(length)]),
            is_opening: AtomicBool::new(true),
            is_sealed: AtomicBool::new(false),
            is_stashing: AtomicBool::new(false),
            stash: Mutex::default(),
            failure: OnceLock::new(),
        })))
    }

    /// Withholds all further writes from the file, without redb noticing. Used while redb opens a
    /// file, because it writes before the contents can be inspected. Also used before redb closes a
    /// file, because those writes are useless (every open recovers) and it would not report their
    /// failure.
    pub(super) fn seal(&self) {
        self.0.stash().begin();
        self.0.is_sealed.store(true, Ordering::Release);
        self.0.is_stashing.store(true, Ordering::Release);
    }

    /// Lets writes reach the file again. Held writes follow at the next [`settle`](Self::settle).
    pub(super) fn unseal(&self) {
        self.0.is_sealed.store(false, Ordering::Release);
    }

    /// Rewrites every page that was read, unchanged, and returns once they are all on disk. Held
    /// pages stay held, since redb writes only its header while it opens a file.
    ///
    /// # Errors
    /// `Full` on file systems that need space for an overwrite, or the disk's error. Also fails if
    /// a page no longer matches what was read earlier.
    pub(super) fn write_back(&self) -> Result<(), Fault> {
        let written = self.0.write_back();
        written.map_err(|error| self.fail_unless_passing(error))
    }

    /// Whether writes are waiting for disk space.
    pub(super) fn is_stashing(&self) -> bool {
        self.0.is_stashing.load(Ordering::Acquire)
    }

    /// Tries to flush any writes that are waiting for disk space.
    ///
    /// # Errors
    /// `Full` if there is still no space. Any other disk error is permanent.
    pub(super) fn settle(&self) -> Result<(), Fault> {
        if let Some(failure) = self.failure() {
            return Err(failure);
        }
        if !self.is_stashing() {
            return Ok(());
        }
        match self.0.settle() {
            Ok(true) => Ok(()),
            Ok(false) => Err(Fault::Full),
            Err(error) => Err(self.fail(error)),
        }
    }

    /// Returns the disk's first failure, if any.
    pub(super) fn failure(&self) -> Option<Fault> {
        self.0
            .failure
            .get()
            .map(|(kind, text)| Fault::for_good(io::Error::new(*kind, text.clone())))
    }

    /// Records a failure after which nothing may be written.
    pub(super) fn fail(&self, error: io::Error) -> Fault {
        Fault::for_good(self.0.fail(error))
    }

    /// Like `fail`, unless the disk is only full.
    pub(super) fn fail_unless_passing(&self, error: io::Error) -> Fault {
        if is_passing(&error) {
            return Fault::Full;
        }
        self.fail(error)
    }

    /// Classifies a redb error.
    pub(super) fn explain(&self, error: impl Into<redb::Error>) -> Fault {
        match error.into() {
            redb::Error::Corrupted(what) => Fault::Damaged(what),
            redb::Error::Io(error) => Fault::for_good(error),
            redb::Error::PreviousIo | redb::Error::DatabaseClosed => self
                .failure()
                .unwrap_or_else(|| Fault::Failed(io::Error::other("the store is closed"))),
            error @ (redb::Error::TableTypeMismatch { .. }
            | redb::Error::TableIsMultimap(_)
            | redb::Error::TableIsNotMultimap(_)
            | redb::Error::TypeDefinitionChanged { .. }
            | redb::Error::TableDoesNotExist(_)
            | redb::Error::UpgradeRequired(_)) => Fault::Damaged(error.to_string()),
            error => Fault::Failed(io::Error::other(error)),
        }
    }
}

impl Shared {
    fn fail(&self, error: io::Error) -> io::Error {
        // Keep only the first failure, since later ones follow from it.
        let _ = self.failure.set((error.kind(), chain(&error)));
        error
    }

    fn stash(&self) -> MutexGuard<'_, Stash> {
        self.stash.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Flushes the stash. Returns whether everything is now on disk.
    fn settle(&self) -> io::Result<bool> {
        let mut stash = self.stash();
        if self.is_sealed.load(Ordering::Acquire) {
            return Ok(false);
        }
        while let Some(epoch) = stash.oldest() {
            if epoch.is_empty() {
                stash.forget_oldest();
                continue;
            }
            let length = self.file.len()?.saturating_sub(IDENTITY_BYTES);
            let written = epoch.replay(
                |length| self.file.set_len(IDENTITY_BYTES + length),
                |offset, bytes| self.file.write_at(IDENTITY_BYTES + offset, bytes),
                length,
            );
            match written {
                Err(error) if is_passing(&error) => return Ok(false),
                other => other?,
            }
            sync(self.file.as_ref())?;
            stash.forget_oldest();
        }
        self.is_stashing.store(false, Ordering::Release);
        Ok(true)
    }

    fn write_back(&self) -> io::Result<()> {
        let mut bytes = vec![0; WRITE_BACK_BLOCKS * BLOCK_BYTES];
        let mut first = 0;
        loop {
            let run = self.known_run(first);
            if run.is_empty() {
                return sync(self.file.as_ref());
            }
            let offset = run.start as u64 * BLOCK;
            let bytes = &mut bytes[..run.len() * BLOCK_BYTES];
            self.file.read_at(IDENTITY_BYTES + offset, bytes)?;
            // The kernel may have evicted its cached copy since the first read. That is not
            // corruption: the next open finds what is on disk.
            self.compare(offset, bytes)
                .map_err(|error| io::Error::other(error.to_string()))?;
            self.file.write_at(IDENTITY_BYTES + offset, bytes)?;
            first = run.end;
        }
    }

    /// Returns the next contiguous run of blocks, from `first` on, that have a known checksum and
    /// are not in the stash.
    fn known_run(&self, first: usize) -> Range<usize> {
        let checksums = self
            .checksums
            .read()
            .unwrap_or_else(PoisonError::into_inner);
        let stash = self.stash();
        let is_known =
            |block: &usize| checksums[*block] != 0 && stash.read(*block as u64).is_none();
        let end = checksums.len();
        let start = (first..end).find(is_known).unwrap_or(end);
        let length = (start..end).take(WRITE_BACK_BLOCKS).take_while(is_known);
        start..start + length.count()
    }

    /// Reads without verifying checksums.
    fn read_raw(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let end = offset + out.len() as u64;
        if end > self.length.load(Ordering::Acquire) {
            return Err(io::Error::new(
                io::ErrorKind::UnexpectedEof,
                format!("a page at {offset} would be past the end of the file"),
            ));
        }
        if !self.is_stashing.load(Ordering::Acquire) {
            return self.file.read_at(IDENTITY_BYTES + offset, out);
        }
        let stash = self.stash();
        let mut at = offset;
        for part in split_at_blocks(offset, out) {
            let bytes = part.len();
            let within = (at % BLOCK) as usize;
            match stash.read(at / BLOCK) {
                Some(block) => part.copy_from_slice(&block[within..within + bytes]),
                None => self.file.read_at(IDENTITY_BYTES + at, part)?,
            }
            at += bytes as u64;
        }
        Ok(())
    }

    /// Makes redb recover the file even if it was closed cleanly, as a new file is. For a closed
    /// file, redb would load the free list without verifying checksums, and a corrupt list makes it
    /// panic or allocate unbounded memory. Recovery verifies the checksums from the root before it
    /// uses anything.
    fn ask_for_recovery(&self, header: &mut [u8]) {
        if let Some(flags) = header.get_mut(FLAGS_OFFSET) {
            *flags = (*flags | RECOVERY_REQUIRED) & !TWO_PHASE_COMMIT;
        }
    }

    /// Verifies whole blocks against their known checksums, and records any unknown ones.
    fn compare(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let first = (offset / BLOCK) as usize;
        let mut is_new = false;
        {
            let checksums = self
                .checksums
                .read()
                .unwrap_or_else(PoisonError::into_inner);
            for (block, content) in (first..).zip(bytes.chunks_exact(BLOCK_BYTES)) {
                match checksums.get(block).copied().unwrap_or(0) {
                    0 => is_new = true,
                    known if known == checksum(content) => {}
                    _ => {
                        return Err(io::Error::new(
                            io::ErrorKind::InvalidData,
                            format!(
                                "the page at {} is not what was written there",
                                IDENTITY_BYTES + block as u64 * BLOCK
                            ),
                        ));
                    }
                }
            }
        }
        if is_new {
            self.learn(offset, bytes);
        }
        Ok(())
    }

    /// Records the checksums of `bytes` at `offset`. A partly covered block becomes unknown. That
    /// happens only for redb's header, which has its own checksums.
    fn learn(&self, offset: u64, bytes: &[u8]) {
        let mut checksums = self
            .checksums
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        let first = (offset / BLOCK) as usize;
        for (block, content) in (first..).zip(bytes.chunks(BLOCK_BYTES)) {
            if let Some(known) = checksums.get_mut(block) {
                *known = if content.len() == BLOCK_BYTES {
                    checksum(content)
                } else {
                    0
                };
            }
        }
    }

    /// Writes to the file, or to the stash once the disk is full.
    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut stash = self.stash();
        if stash.is_empty() {
            match self.file.write_at(IDENTITY_BYTES + offset, bytes) {
                Err(error) if is_passing(&error) => {}
                other => return other,
            }
        }
        let mut at = offset;
        for part in bytes.chunks(BLOCK_BYTES) {
            let block = at / BLOCK;
            let mut content = match stash.read(block) {
                Some(content) => content,
                None => Box::new([0; BLOCK_BYTES]),
            };
            // Only redb's header is shorter than a block, and the rest of its block is unused
            // zeros.
            let within = (at % BLOCK) as usize;
            content[within..within + part.len()].copy_from_slice(part);
            stash.write(block, content);
            at += part.len() as u64;
        }
        self.is_stashing.store(true, Ordering::Release);
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        let mut stash = self.stash();
        if stash.is_empty() {
            match self.file.set_len(IDENTITY_BYTES + length) {
                Err(error) if is_passing(&error) => {}
                other => return other,
            }
        }
        stash.set_len(length);
        self.is_stashing.store(true, Ordering::Release);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        {
            let mut stash = self.stash();
            if stash.is_empty() {
                // Sync outside the lock, since readers may be waiting for it.
                drop(stash);
                return sync(self.file.as_ref());
            }
            stash.barrier();
        }
        self.settle().map(|_| ())
    }
}

impl redb::StorageBackend for Pages {
    fn len(&self) -> io::Result<u64> {
        Ok(self.0.length.load(Ordering::Acquire))
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let read = self.0.read_raw(offset, out);
        read.and_then(|()| self.0.compare(offset, out))
            .map_err(|error| self.0.fail(error))?;
        if offset == 0 && self.0.is_opening.load(Ordering::Acquire) {
            self.0.ask_for_recovery(out);
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length).map_err(|error| self.0.fail(error))?;
        self.0.length.store(length, Ordering::Release);
        let mut checksums = self
            .0
            .checksums
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        checksums.resize(blocks(length), 0);
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync().map_err(|error| self.0.fail(error))
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0
            .write(offset, bytes)
            .map_err(|error| self.0.fail(error))?;
        self.0.learn(offset, bytes);
        if offset == 0 {
            self.0.is_opening.store(false, Ordering::Release);
        }
        Ok(())
    }
}

impl fmt::Debug for Pages {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "Pages({} bytes)",
            self.0.length.load(Ordering::Relaxed)
        )
    }
}

/// Never returns 0, which means unknown.
fn checksum(block: &[u8]) -> u32 {
    crc32c::crc32c(block).max(1)
}

/// Returns the number of blocks in a file of `length` bytes.
fn blocks(length: u64) -> usize {
    usize::try_from(length.div_ceil(BLOCK)).unwrap_or(usize::MAX)
}

/// Splits `out`, which starts at `offset`, at block boundaries.
fn split_at_blocks(offset: u64, out: &mut [u8]) -> impl Iterator<Item = &mut [u8]> {
    let to_border = (BLOCK - offset % BLOCK) as usize;
    let (first, rest) = out.split_at_mut(to_border.min(out.len()));
    std::iter::once(first).chain(rest.chunks_mut(BLOCK_BYTES))
}
