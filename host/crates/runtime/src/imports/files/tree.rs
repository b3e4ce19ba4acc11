//! The tree that an instance sees at `/`: the `files` directory over the embedded files, and
//! `/tmp`.
//!
//! The layers are combined during each lookup, so a new instance copies nothing.

use super::tmp::TmpNode;
use crate::files::{File, MemoryDirectory, Node, TMP};
use std::ops::Bound;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use wasmtime_wasi::p2::bindings::clocks::wall_clock::Datetime;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    DescriptorFlags, DescriptorStat, DescriptorType, DirectoryEntry, ErrorCode, OpenFlags,
};

/// A file or directory of any layer.
#[derive(Clone)]
pub(super) enum Entry {
    /// A read-only file.
    File(Arc<File>),
    /// A read-only directory.
    Folder(Layers),
    /// `/tmp`, or something in it.
    Tmp(TmpNode),
}

/// The directories that have the same path. The first that has a name provides it.
#[derive(Clone)]
pub(super) struct Layers {
    upper: Arc<MemoryDirectory>,
    lower: Option<Arc<MemoryDirectory>>,
    /// Set only for `/`.
    tmp: Option<TmpNode>,
}

impl Layers {
    fn child(&self, name: &str) -> Option<Entry> {
        let lower = self.lower.as_ref().and_then(|it| it.entries.get(name));
        let (upper, lower) = match (self.upper.entries.get(name), lower) {
            (Some(Node::Folder(upper)), Some(Node::Folder(lower))) => (upper, Some(lower)),
            (Some(Node::Folder(only)), _) | (None, Some(Node::Folder(only))) => (only, None),
            (Some(Node::File(file)), _) | (None, Some(Node::File(file))) => {
                return Some(Entry::File(Arc::clone(file)));
            }
            (None, None) if name == TMP => return self.tmp.clone().map(Entry::Tmp),
            (None, None) => return None,
        };
        Some(Entry::Folder(Self {
            upper: Arc::clone(upper),
            lower: lower.cloned(),
            tmp: None,
        }))
    }

    fn name_after(&self, name: &str) -> Option<String> {
        let later = (Bound::Excluded(name), Bound::Unbounded);
        let layers = std::iter::once(&self.upper).chain(&self.lower);
        let firsts = layers.filter_map(|it| it.entries.range::<str, _>(later).next());
        let tmp = (self.tmp.is_some() && TMP > name).then_some(TMP);
        let names = firsts.map(|(name, _)| name.as_str()).chain(tmp);
        names.min().map(str::to_owned)
    }
}

impl Entry {
    /// Returns `/`.
    pub(super) fn root(
        given: Option<Arc<MemoryDirectory>>,
        embedded: Option<Arc<MemoryDirectory>>,
        tmp: TmpNode,
    ) -> Self {
        Self::Folder(Layers {
            upper: given.unwrap_or_else(|| Arc::new(MemoryDirectory::empty(1))),
            lower: embedded,
            tmp: Some(tmp),
        })
    }

    /// Returns a number that is unique within the instance.
    pub(super) fn number(&self) -> u64 {
        match self {
            Self::File(file) => file.number,
            Self::Folder(layers) => layers.upper.number,
            Self::Tmp(node) => node.number,
        }
    }

    pub(super) fn is_folder(&self) -> bool {
        match self {
            Self::File(_) => false,
            Self::Folder(_) => true,
            Self::Tmp(node) => node.is_folder,
        }
    }

    /// Returns whether this is a directory with a writable directory at or below it.
    pub(super) fn leads_to_tmp(&self) -> bool {
        match self {
            Self::File(_) => false,
            Self::Folder(layers) => matches!(layers.child(TMP), Some(Self::Tmp(_))),
            Self::Tmp(node) => node.is_folder,
        }
    }

    pub(super) fn kind(&self) -> DescriptorType {
        match self.is_folder() {
            true => DescriptorType::Directory,
            false => DescriptorType::RegularFile,
        }
    }

    pub(super) fn stat(&self) -> DescriptorStat {
        let (size, modified, is_linked) = match self {
            Self::File(file) => {
                let modified = file.modified.duration_since(SystemTime::UNIX_EPOCH);
                (file.content.len() as u64, modified.ok(), true)
            }
            Self::Folder(_) => (0, None, true),
            Self::Tmp(node) => {
                let (size, modified, is_linked) = node.stat();
                (size, Some(modified), is_linked)
            }
        };
        let datetime = |since: Duration| Datetime {
            seconds: since.as_secs(),
            nanoseconds: since.subsec_nanos(),
        };
        DescriptorStat {
            type_: self.kind(),
            link_count: is_linked.into(),
            size,
            data_access_timestamp: None,
            data_modification_timestamp: modified.map(datetime),
            status_change_timestamp: None,
        }
    }

    fn child(&self, name: &str) -> Option<Self> {
        match self {
            Self::File(_) => None,
            Self::Folder(layers) => layers.child(name),
            Self::Tmp(node) => node.child(name).map(Self::Tmp),
        }
    }

    /// Returns the first entry of this directory whose name sorts after `name`.
    pub(super) fn entry_after(&self, name: &str) -> Option<DirectoryEntry> {
        let name = match self {
            Self::File(_) => None,
            Self::Folder(layers) => layers.name_after(name),
            Self::Tmp(node) => node.name_after(name),
        }?;
        let type_ = self.child(&name)?.kind();
        Some(DirectoryEntry { type_, name })
    }

    /// Resolves `path` relative to this directory. Never ascends above it, because the component's
    /// access to the parent is unknown.
    pub(super) fn find(&self, path: &str) -> Result<Self, ErrorCode> {
        if !self.is_folder() {
            return Err(ErrorCode::NotDirectory);
        }
        if path.starts_with('/') {
            return Err(ErrorCode::NotPermitted);
        }
        if path.is_empty() {
            return Err(ErrorCode::NoEntry);
        }
        let mut way: Vec<Self> = Vec::new();
        for name in path.split('/') {
            let here = way.last().unwrap_or(self);
            if !here.is_folder() {
                return Err(ErrorCode::NotDirectory);
            }
            match name {
                "" | "." => {}
                ".." => drop(way.pop().ok_or(ErrorCode::NotPermitted)?),
                name => way.push(here.child(name).ok_or(ErrorCode::NoEntry)?),
            }
        }
        Ok(way.pop().unwrap_or_else(|| self.clone()))
    }

    /// Like [`find`](Self::find), but returns `None` if only the last segment is missing.
    fn find_entry(&self, path: &str) -> Result<Option<Self>, ErrorCode> {
        match self.find(path) {
            Err(ErrorCode::NoEntry) if !path.is_empty() => self.find(split(path).0).map(|_| None),
            found => found.map(Some),
        }
    }

    /// Returns the directory and the name in it that an operation on `path` changes. As on a
    /// read-only file system, an invalid path is reported first.
    pub(super) fn place<'a>(&self, path: &'a str) -> Result<(TmpNode, &'a str), ErrorCode> {
        self.find_entry(path)?;
        let (parent, name) = split(path);
        match self.find(parent)? {
            Self::Tmp(folder) => Ok((folder, name)),
            Self::File(_) | Self::Folder(_) => Err(ErrorCode::ReadOnly),
        }
    }

    /// Like [`place`](Self::place), for a new entry. An existing entry is reported even where
    /// nothing can be created, because recursive `mkdir` relies on that.
    pub(super) fn free_place<'a>(&self, path: &'a str) -> Result<(TmpNode, &'a str), ErrorCode> {
        match self.find_entry(path)? {
            Some(_) => Err(ErrorCode::Exist),
            None => self.place(path),
        }
    }

    /// Returns the node, unless it is read-only.
    pub(super) fn changeable(&self) -> Result<&TmpNode, ErrorCode> {
        match self {
            Self::Tmp(node) => Ok(node),
            Self::File(_) | Self::Folder(_) => Err(ErrorCode::ReadOnly),
        }
    }

    /// Opens `path` as `openat` does.
    pub(super) fn open(
        &self,
        path: &str,
        how: OpenFlags,
        flags: DescriptorFlags,
    ) -> Result<Self, ErrorCode> {
        let Some(found) = self.find_entry(path)? else {
            if !how.contains(OpenFlags::CREATE) {
                return Err(ErrorCode::NoEntry);
            }
            let (folder, name) = self.place(path)?;
            if path.ends_with('/') || how.contains(OpenFlags::DIRECTORY) {
                return Err(ErrorCode::IsDirectory);
            }
            return folder.create(name, false).map(Self::Tmp);
        };
        if how.contains(OpenFlags::CREATE | OpenFlags::EXCLUSIVE) {
            return Err(ErrorCode::Exist);
        }
        if flags.contains(DescriptorFlags::WRITE) && found.is_folder() {
            return Err(ErrorCode::IsDirectory);
        }
        let writes = DescriptorFlags::WRITE | DescriptorFlags::MUTATE_DIRECTORY;
        if flags.intersects(writes) && !found.leads_to_tmp() {
            found.changeable()?;
        }
        if how.contains(OpenFlags::DIRECTORY) && !found.is_folder() {
            return Err(ErrorCode::NotDirectory);
        }
        if how.contains(OpenFlags::TRUNCATE) {
            found.changeable()?.resize(0)?;
        }
        Ok(found)
    }
}

/// Splits a path into its directory and its last segment.
fn split(path: &str) -> (&str, &str) {
    let path = path.trim_end_matches('/');
    path.rsplit_once('/').unwrap_or((".", path))
}
