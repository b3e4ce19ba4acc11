//! A seeded in-memory disk that loses, tears and corrupts writes, and can fill up.
//!
//! Each simulated host has one, and clones share it. It outlives the crashes of its host.
//! [`SimDisk::crash`] is a power loss, and [`SimDisk::kill`] ends the process while the machine
//! keeps running. Both invalidate all open handles.
//!
//! A crash affects unsynced changes as follows, which is harsher than journalling file systems:
//! - Each write survives entirely, not at all, or as any subset of its 512-byte sectors. A sector
//!   that was written several times has its content after any one of those writes.
//! - A file has any length that it had since its last sync.
//! - Each create, rename or removal since the directory's last sync may or may not survive, but
//!   never without the earlier changes to the same name. A rename is atomic.
//! - A synced file without a synced name is lost.
//!
//! Nothing here blocks. The cost of each operation is accumulated in virtual microseconds: see
//! [`SimDisk::take_elapsed`].

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use crate::fake::random::Random;
use crate::{BlockDisk, BlockFile};

mod content;
mod faults;
mod file;
mod names;
#[cfg(test)]
mod tests;

use content::Content;
pub use content::SECTOR_BYTES;
pub use faults::{FaultCounts, Faults};
use file::SimFile;
use names::{FileId, Names};

/// A simulated disk.
#[derive(Clone)]
pub struct SimDisk(Arc<Mutex<State>>);

struct State {
    random: Random,
    faults: Faults,
    injected: FaultCounts,
    capacity: u64,
    copies_on_write: bool,
    names: Names,
    files: BTreeMap<FileId, Content>,
    next_file: FileId,
    /// Counts crashes and kills. Handles from before the latest one are invalid.
    life: u64,
    operations: u64,
    operations_max: u64,
    elapsed_us: u64,
    trace: u64,
}

/// Operation costs in virtual microseconds.
mod cost {
    pub(super) const NAME_US: u64 = 20;
    pub(super) const READ_US: u64 = 20;
    pub(super) const WRITE_US: u64 = 4;
    pub(super) const SYNC_US: u64 = 110;
    pub(super) const FOLDER_SYNC_US: u64 = 250;
    /// Maximum uniform jitter added to each operation.
    pub(super) const JITTER_US: u64 = 60;
    /// Bytes transferred per microsecond.
    pub(super) const BYTES: u64 = 1000;
    /// This many syncs per thousand stall for at most `STALL_US`.
    pub(super) const STALLS: u32 = 2;
    pub(super) const STALL_US: u64 = 300_000;
}

/// The operation kinds, as hashed into the trace.
#[derive(Clone, Copy)]
enum Operation {
    Open = 1,
    Create,
    Rename,
    Remove,
    List,
    CreateFolder,
    SyncFolder,
    SetLen,
    Allocate,
    Read,
    Write,
    Sync,
    Crash,
    Kill,
}

impl SimDisk {
    /// Creates an empty disk with no faults and unlimited capacity.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self(Arc::new(Mutex::new(State {
            random: Random::new(seed),
            faults: Faults::default(),
            injected: FaultCounts::default(),
            capacity: u64::MAX,
            copies_on_write: false,
            names: Names::default(),
            files: BTreeMap::new(),
            next_file: 0,
            life: 0,
            operations: 0,
            operations_max: u64::MAX,
            elapsed_us: 0,
            trace: seed,
        })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0
            .lock()
            .expect("nothing panics while the disk is locked")
    }

    /// Sets the faults to inject from now on.
    pub fn set_faults(&self, faults: Faults) {
        self.state().faults = faults;
    }

    /// Sets the capacity in bytes, allocated in 4 KiB blocks. Existing data is never dropped.
    /// `u64::MAX` means unlimited.
    pub fn set_capacity(&self, bytes: u64) {
        self.state().capacity = bytes;
    }

    /// Simulates a copy-on-write file system from now on. Every write needs free space, even an
    /// overwrite, which then frees the same amount.
    pub fn copy_on_write(&self) {
        self.state().copies_on_write = true;
    }

    /// Returns the bytes that all files occupy.
    #[must_use]
    pub fn used_bytes(&self) -> u64 {
        self.state().used()
    }

    /// Returns the bytes that the files under a directory occupy.
    #[must_use]
    pub fn used_below(&self, folder: &str) -> u64 {
        let state = self.state();
        let inside = state
            .names
            .all()
            .filter(|(path, _)| path.starts_with(folder));
        let rooms = inside.filter_map(|(_, id)| state.files.get(&id));
        rooms.map(Content::room).sum()
    }

    /// Loses power after `operations` more operations. Every later one fails until
    /// [`crash`](Self::crash).
    pub fn crash_after(&self, operations: u64) {
        let mut state = self.state();
        state.operations_max = state.operations.saturating_add(operations);
    }

    /// Whether the machine has lost power and not yet restarted.
    #[must_use]
    pub fn is_down(&self) -> bool {
        let state = self.state();
        state.operations >= state.operations_max
    }

    /// Returns the number of operations so far.
    #[must_use]
    pub fn operations(&self) -> u64 {
        self.state().operations
    }

    /// Simulates a power loss and restart.
    pub fn crash(&self) {
        let mut guard = self.state();
        let state = &mut *guard;
        state.note(Operation::Crash, state.life, 0, 0);
        state.injected.crashes += 1;
        state.life += 1;
        state.operations_max = u64::MAX;
        state.names.crash(&mut state.random);
        let names = &state.names;
        state.files.retain(|id, _| names.is_named(*id));
        for content in state.files.values_mut() {
            content.crash(&mut state.random, &mut state.injected);
        }
        state.maybe_flip();
    }

    /// Simulates a process exit on a running machine. Written data stays visible, but is still not
    /// durable.
    pub fn kill(&self) {
        let mut state = self.state();
        let life = state.life;
        state.note(Operation::Kill, life, 0, 0);
        state.life += 1;
        state.operations_max = u64::MAX;
    }

    /// Flips the `mask` bits in a stored byte. Returns whether the byte exists.
    pub fn flip(&self, path: &Path, offset: u64, mask: u8) -> bool {
        let mut guard = self.state();
        let state = &mut *guard;
        let Some(id) = state.names.find(path) else {
            return false;
        };
        let Some(content) = state.files.get_mut(&id) else {
            return false;
        };
        let offset = usize::try_from(offset).unwrap_or(usize::MAX);
        content.flip(offset, mask);
        offset < content.durable_len()
    }

    /// Returns a file's content as a reader would see it.
    #[must_use]
    pub fn content(&self, path: &Path) -> Option<Vec<u8>> {
        let state = self.state();
        let id = state.names.find(path)?;
        Some(state.files.get(&id)?.visible().to_vec())
    }

    /// Returns the simulated duration of all operations since the last call.
    #[must_use]
    pub fn take_elapsed(&self) -> Duration {
        Duration::from_micros(std::mem::take(&mut self.state().elapsed_us))
    }

    /// Returns a hash of every operation so far and its arguments. It is equal for identical runs.
    #[must_use]
    pub fn trace(&self) -> u64 {
        self.state().trace
    }

    /// Returns the faults injected so far.
    #[must_use]
    pub fn injected(&self) -> FaultCounts {
        self.state().injected
    }

    /// Creates a handle that is valid until the next crash or kill.
    fn handle(&self, id: FileId, life: u64) -> Arc<dyn BlockFile> {
        Arc::new(SimFile {
            disk: self.clone(),
            id,
            life,
        })
    }
}

fn dead() -> io::Error {
    io::Error::other("the simulated machine has crashed")
}

fn full() -> io::Error {
    io::Error::new(io::ErrorKind::StorageFull, "the simulated disk is full")
}

fn failed(what: &str) -> io::Error {
    io::Error::other(format!("simulated {what} error"))
}

fn to_index(offset: u64) -> io::Result<usize> {
    usize::try_from(offset).map_err(|_| io::ErrorKind::FileTooLarge.into())
}

impl State {
    fn note(&mut self, operation: Operation, file: u64, offset: u64, argument: u64) {
        for value in [operation as u64, file, offset, argument] {
            let mixed = (self.trace ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            self.trace = mixed ^ (mixed >> 29);
        }
    }

    fn note_path(&mut self, operation: Operation, path: &Path, argument: u64) {
        let hash = crc32c::crc32c(path.as_os_str().as_encoded_bytes());
        self.note(operation, u64::from(hash), 0, argument);
    }

    /// Starts an operation, unless the machine is due to crash first.
    fn begin(&mut self, cost_us: u64) -> io::Result<()> {
        if self.operations >= self.operations_max {
            return Err(dead());
        }
        self.operations += 1;
        self.elapsed_us += cost_us + self.random.below(cost::JITTER_US);
        Ok(())
    }

    fn used(&self) -> u64 {
        self.files.values().map(Content::room).sum()
    }

    fn available(&self) -> u64 {
        match self.capacity {
            u64::MAX => u64::MAX,
            capacity => capacity.saturating_sub(self.used()),
        }
    }

    /// Removes a file that has no name, either now or after a possible crash.
    fn forget(&mut self, id: FileId) {
        if !self.names.is_named(id) {
            self.files.remove(&id);
        }
    }

    fn maybe_flip(&mut self) {
        if !self.random.chance(self.faults.bit_flip) {
            return;
        }
        let files = self.names.files().count() as u64;
        let chosen = usize::try_from(self.random.below(files)).unwrap_or(0);
        let Some((_, id)) = self.names.files().nth(chosen) else {
            return;
        };
        let Some(content) = self.files.get_mut(&id) else {
            return;
        };
        let length = content.durable_len() as u64;
        if length > 0 {
            let offset = usize::try_from(self.random.below(length)).unwrap_or(0);
            content.flip(offset, 1 << self.random.below(8));
            self.injected.bit_flips += 1;
        }
    }
}

impl BlockDisk for SimDisk {
    fn open(&self, path: &Path) -> io::Result<Arc<dyn BlockFile>> {
        let mut state = self.state();
        state.begin(cost::NAME_US)?;
        state.note_path(Operation::Open, path, 0);
        let id = state.names.find(path).ok_or(io::ErrorKind::NotFound)?;
        Ok(self.handle(id, state.life))
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn BlockFile>> {
        let mut state = self.state();
        state.begin(cost::NAME_US)?;
        state.note_path(Operation::Create, path, 0);
        if !state
            .names
            .has_folder(path.parent().unwrap_or(Path::new("")))
        {
            return Err(io::ErrorKind::NotFound.into());
        }
        if state.names.find(path).is_some() {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        if state.available() == 0 {
            state.injected.full += 1;
            return Err(full());
        }
        let id = state.next_file;
        state.next_file += 1;
        state.files.insert(id, Content::default());
        state.names.create(path, id);
        Ok(self.handle(id, state.life))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.begin(cost::NAME_US)?;
        state.note_path(Operation::Rename, from, 0);
        state.note_path(Operation::Rename, to, 0);
        assert_eq!(
            from.parent(),
            to.parent(),
            "a rename stays within one directory"
        );
        let id = state.names.find(from).ok_or(io::ErrorKind::NotFound)?;
        if let Some(replaced) = state.names.rename(from, to, id) {
            state.forget(replaced);
        }
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.begin(cost::NAME_US)?;
        state.note_path(Operation::Remove, path, 0);
        let id = state.names.find(path).ok_or(io::ErrorKind::NotFound)?;
        state.names.remove(path);
        state.forget(id);
        Ok(())
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>> {
        let mut state = self.state();
        state.begin(cost::NAME_US)?;
        state.note_path(Operation::List, folder, 0);
        Ok(state.names.list(folder))
    }

    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.begin(cost::FOLDER_SYNC_US)?;
        state.note_path(Operation::CreateFolder, folder, 0);
        state.names.create_folder(folder);
        Ok(())
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.begin(cost::FOLDER_SYNC_US)?;
        state.note_path(Operation::SyncFolder, folder, 0);
        state.names.sync(folder);
        Ok(())
    }
}
