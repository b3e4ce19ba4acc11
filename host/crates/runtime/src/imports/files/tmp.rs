//! The in-memory `/tmp` of one instance.
//!
//! Each file and directory counts [`ENTRY_BYTES`] towards the limit, and a file also counts its
//! whole length, including holes. A removed file counts until its last handle is closed. The nodes
//! are in one flat table, so that no depth of directories can overflow the host's stack.

use crate::files::ENTRY_BYTES;
use bookshop_os::Clock;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use wasmtime_wasi::p2::bindings::filesystem::types::ErrorCode;

/// Keeps the numbers of temporary files apart from those of read-only files.
const ROOT_NUMBER: u64 = 2 << 40;
/// Maximum length of a name, as on Linux.
const NAME_BYTES_MAX: usize = 255;

/// A handle that keeps a file or directory alive.
pub(super) struct TmpNode {
    tree: Arc<Mutex<Tree>>,
    /// Unique within the instance.
    pub number: u64,
    /// Whether this is a directory.
    pub is_folder: bool,
}

struct Tree {
    inodes: BTreeMap<u64, Inode>,
    last_number: u64,
    used_bytes: u64,
    limit_bytes: u64,
    clock: Arc<dyn Clock>,
    /// Taken and called when an operation first exceeds the limit.
    on_full: Option<Box<dyn FnOnce() + Send>>,
}

struct Inode {
    handles: usize,
    /// The directory that lists the node, or `None` once it is removed.
    parent: Option<u64>,
    modified: Duration,
    content: Content,
}

enum Content {
    File(Vec<u8>),
    Folder(BTreeMap<String, u64>),
}

impl TmpNode {
    /// Creates an empty directory that holds up to `limit_bytes`.
    pub(super) fn root(
        limit_bytes: u64,
        clock: Arc<dyn Clock>,
        on_full: impl FnOnce() + Send + 'static,
    ) -> Self {
        let root = Inode {
            handles: 1,
            parent: Some(0),
            modified: clock.wall(),
            content: Content::Folder(BTreeMap::new()),
        };
        let tree = Tree {
            inodes: BTreeMap::from([(ROOT_NUMBER, root)]),
            last_number: ROOT_NUMBER,
            used_bytes: 0,
            limit_bytes,
            clock,
            on_full: Some(Box::new(on_full)),
        };
        Self {
            tree: Arc::new(Mutex::new(tree)),
            number: ROOT_NUMBER,
            is_folder: true,
        }
    }

    fn tree(&self) -> MutexGuard<'_, Tree> {
        self.tree.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn handle(&self, tree: &mut Tree, number: u64) -> Self {
        tree.inode(number).handles += 1;
        Self {
            tree: Arc::clone(&self.tree),
            number,
            is_folder: tree.folder(number).is_ok(),
        }
    }

    /// Returns how much of the limit the whole tree uses.
    #[cfg(test)]
    pub(super) fn used_bytes(&self) -> u64 {
        self.tree().used_bytes
    }

    /// Returns whether any operation on the tree has exceeded the limit.
    pub(super) fn was_full(&self) -> bool {
        self.tree().on_full.is_none()
    }

    /// Returns the length, the modification time, and whether a directory lists the node.
    pub(super) fn stat(&self) -> (u64, Duration, bool) {
        let mut tree = self.tree();
        let length = tree.length(self.number).unwrap_or(0);
        let inode = tree.inode(self.number);
        (length, inode.modified, inode.parent.is_some())
    }

    /// Sets the modification time.
    pub(super) fn set_modified(&self, modified: Duration) {
        self.tree().inode(self.number).modified = modified;
    }

    /// Returns up to `length` bytes from `offset`, and whether they reach the end of the file.
    pub(super) fn read(&self, offset: u64, length: u64) -> Result<(Vec<u8>, bool), ErrorCode> {
        Ok(super::part(self.tree().file(self.number)?, offset, length))
    }

    /// Writes all of `bytes` or nothing, at `offset` or else at the end.
    pub(super) fn write(&self, offset: Option<u64>, bytes: &[u8]) -> Result<(), ErrorCode> {
        let mut tree = self.tree();
        let length = tree.length(self.number)?;
        if bytes.is_empty() {
            return Ok(());
        }
        let start = offset.unwrap_or(length);
        let end = start.saturating_add(bytes.len() as u64);
        tree.resize(self.number, end.max(length))?;
        let start = usize::try_from(start).expect("the file is at least this long");
        tree.file(self.number)?[start..][..bytes.len()].copy_from_slice(bytes);
        Ok(())
    }

    /// Truncates the file, or extends it with zeros.
    pub(super) fn resize(&self, length: u64) -> Result<(), ErrorCode> {
        self.tree().resize(self.number, length)
    }

    /// Looks up an entry of this directory.
    pub(super) fn child(&self, name: &str) -> Option<Self> {
        let mut tree = self.tree();
        let number = *tree.folder(self.number).ok()?.get(name)?;
        Some(self.handle(&mut tree, number))
    }

    /// Returns the first name in this directory that sorts after `name`.
    pub(super) fn name_after(&self, name: &str) -> Option<String> {
        let mut tree = self.tree();
        let entries = tree.folder(self.number).ok()?;
        let mut later = entries.range::<str, _>((Bound::Excluded(name), Bound::Unbounded));
        later.next().map(|(name, _)| name.clone())
    }

    /// Adds an empty file or directory to this directory.
    pub(super) fn create(&self, name: &str, is_folder: bool) -> Result<Self, ErrorCode> {
        let mut tree = self.tree();
        if tree.entry(self.number, name)?.is_some() {
            return Err(ErrorCode::Exist);
        }
        tree.charge(ENTRY_BYTES)?;
        tree.last_number += 1;
        let number = tree.last_number;
        let inode = Inode {
            handles: 0,
            parent: None,
            modified: tree.clock.wall(),
            content: match is_folder {
                true => Content::Folder(BTreeMap::new()),
                false => Content::File(Vec::new()),
            },
        };
        tree.inodes.insert(number, inode);
        tree.link(self.number, name, number)?;
        Ok(self.handle(&mut tree, number))
    }

    /// Removes a file, or an empty directory if `is_folder`, from this directory.
    pub(super) fn remove(&self, name: &str, is_folder: bool) -> Result<(), ErrorCode> {
        self.tree().remove(self.number, name, is_folder)
    }

    /// Moves an entry of this directory to `folder`, where it replaces an entry of the same kind.
    pub(super) fn rename(&self, name: &str, folder: &Self, to: &str) -> Result<(), ErrorCode> {
        let mut tree = self.tree();
        let moved = tree.entry(self.number, name)?.ok_or(ErrorCode::NoEntry)?;
        let replaced = tree.entry(folder.number, to)?;
        if replaced == Some(moved) {
            return Ok(());
        }
        let is_folder = tree.folder(moved).is_ok();
        let parent = |number: &u64| tree.inodes.get(number)?.parent;
        if is_folder && std::iter::successors(Some(folder.number), parent).any(|it| it == moved) {
            return Err(ErrorCode::Invalid);
        }
        if replaced.is_some() {
            tree.remove(folder.number, to, is_folder)?;
        }
        tree.folder(self.number)?.remove(name);
        tree.touch(self.number);
        tree.link(folder.number, to, moved)
    }
}

impl Clone for TmpNode {
    fn clone(&self) -> Self {
        self.handle(&mut self.tree(), self.number)
    }
}

impl Drop for TmpNode {
    fn drop(&mut self) {
        let mut tree = self.tree();
        tree.inode(self.number).handles -= 1;
        tree.free_if_unused(self.number);
    }
}

impl Tree {
    fn inode(&mut self, number: u64) -> &mut Inode {
        let inode = self.inodes.get_mut(&number);
        inode.expect("a node exists while a handle or a directory refers to it")
    }

    fn file(&mut self, number: u64) -> Result<&mut Vec<u8>, ErrorCode> {
        match &mut self.inode(number).content {
            Content::File(bytes) => Ok(bytes),
            Content::Folder(_) => Err(ErrorCode::IsDirectory),
        }
    }

    fn folder(&mut self, number: u64) -> Result<&mut BTreeMap<String, u64>, ErrorCode> {
        match &mut self.inode(number).content {
            Content::Folder(entries) => Ok(entries),
            Content::File(_) => Err(ErrorCode::NotDirectory),
        }
    }

    fn length(&mut self, number: u64) -> Result<u64, ErrorCode> {
        Ok(self.file(number)?.len() as u64)
    }

    fn touch(&mut self, number: u64) {
        self.inode(number).modified = self.clock.wall();
    }

    /// Looks up an entry that is about to change.
    fn entry(&mut self, folder: u64, name: &str) -> Result<Option<u64>, ErrorCode> {
        if matches!(name, "." | "..") || name.contains('\0') {
            return Err(ErrorCode::Invalid);
        }
        if name.len() > NAME_BYTES_MAX {
            return Err(ErrorCode::NameTooLong);
        }
        // A removed directory must stay empty, or its entries would never be freed.
        self.inode(folder).parent.ok_or(ErrorCode::NoEntry)?;
        Ok(self.folder(folder)?.get(name).copied())
    }

    fn link(&mut self, folder: u64, name: &str, number: u64) -> Result<(), ErrorCode> {
        self.folder(folder)?.insert(name.to_owned(), number);
        self.inode(number).parent = Some(folder);
        self.touch(folder);
        Ok(())
    }

    fn remove(&mut self, folder: u64, name: &str, is_folder: bool) -> Result<(), ErrorCode> {
        let number = self.entry(folder, name)?.ok_or(ErrorCode::NoEntry)?;
        if !is_folder {
            self.file(number)?;
        } else if !self.folder(number)?.is_empty() {
            return Err(ErrorCode::NotEmpty);
        }
        self.folder(folder)?.remove(name);
        self.touch(folder);
        self.inode(number).parent = None;
        self.free_if_unused(number);
        Ok(())
    }

    fn free_if_unused(&mut self, number: u64) {
        let inode = self.inode(number);
        if inode.handles == 0 && inode.parent.is_none() {
            self.used_bytes -= ENTRY_BYTES + self.length(number).unwrap_or(0);
            self.inodes.remove(&number);
        }
    }

    fn charge(&mut self, bytes: u64) -> Result<(), ErrorCode> {
        if bytes > self.limit_bytes - self.used_bytes {
            if let Some(report) = self.on_full.take() {
                report();
            }
            return Err(ErrorCode::InsufficientSpace);
        }
        self.used_bytes += bytes;
        Ok(())
    }

    fn resize(&mut self, number: u64, length: u64) -> Result<(), ErrorCode> {
        let before = self.length(number)?;
        let new = usize::try_from(length).map_err(|_| ErrorCode::FileTooLarge)?;
        self.charge(length.saturating_sub(before))?;
        self.used_bytes -= before.saturating_sub(length);
        let bytes = self.file(number)?;
        if new > bytes.capacity() {
            // Doubling would let the files take twice the limit.
            bytes.reserve_exact(new - bytes.len() + bytes.len() / 8);
        }
        bytes.resize(new, 0);
        if length < before {
            bytes.shrink_to_fit();
        }
        self.touch(number);
        Ok(())
    }
}
