//! `wasi:filesystem`: read-only access to the directory configured for a service.
//!
//! All files are in memory, so no operation blocks or uses a file descriptor.

use crate::files::{MemoryDirectory, Node};
use crate::imports::capability::{Capability, Link, WASI_VERSIONS};
use crate::imports::{CallState, HasCallState, StoreData};
use std::sync::Arc;
use std::time::SystemTime;
use wasmtime::component::{HasSelf, Linker, Resource};
use wasmtime_wasi::p2::bindings::clocks::wall_clock::Datetime;
use wasmtime_wasi::p2::bindings::filesystem::preopens;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    self, Advice, Descriptor, DescriptorFlags, DescriptorStat, DescriptorType, DirectoryEntry,
    DirectoryEntryStream, ErrorCode, Filesize, MetadataHashValue, NewTimestamp, OpenFlags,
    PathFlags,
};
use wasmtime_wasi::p2::pipe::MemoryInputPipe;
use wasmtime_wasi::p2::{DynInputStream, DynOutputStream, FsError, FsResult};

/// Free to import, because no file is visible without the `files` setting.
pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["wasi:filesystem"],
    versions: WASI_VERSIONS,
    link: Link::Shared(add_to_linker),
    ..Capability::DEFAULT
};

/// Maximum bytes returned by one read. The guest reads again for the rest.
const READ_BYTES_MAX: usize = 1 << 20;

/// The remaining entries of a directory listing.
struct Listing(std::vec::IntoIter<DirectoryEntry>);

/// Converts wasmtime's resource type, which the signatures require, to the type in our table.
fn own(descriptor: &Resource<Descriptor>) -> Resource<Node> {
    Resource::new_borrow(descriptor.rep())
}

fn own_listing(stream: &Resource<DirectoryEntryStream>) -> Resource<Listing> {
    Resource::new_borrow(stream.rep())
}

/// Resolves `path` relative to `folder`. Never ascends above `folder`, because the component's
/// access to the parent is unknown.
fn find(folder: &Arc<MemoryDirectory>, path: &str) -> Result<Node, ErrorCode> {
    if path.starts_with('/') {
        return Err(ErrorCode::NotPermitted);
    }
    if path.is_empty() {
        return Err(ErrorCode::NoEntry);
    }
    let mut way = vec![Node::Folder(Arc::clone(folder))];
    for name in path.split('/').filter(|name| !name.is_empty()) {
        let Some(Node::Folder(here)) = way.last() else {
            return Err(ErrorCode::NotDirectory);
        };
        match name {
            "." => {}
            ".." if way.len() == 1 => return Err(ErrorCode::NotPermitted),
            ".." => drop(way.pop()),
            name => {
                let next = here.entries.get(name).ok_or(ErrorCode::NoEntry)?.clone();
                way.push(next);
            }
        }
    }
    let found = way.pop().ok_or(ErrorCode::NotPermitted)?;
    match (&found, path.ends_with('/')) {
        (Node::File(_), true) => Err(ErrorCode::NotDirectory),
        (_, _) => Ok(found),
    }
}

/// Resolves `path` for an operation that would create or remove it. Returns `None` if only the last
/// segment is missing.
fn find_entry(folder: &Arc<MemoryDirectory>, path: &str) -> Result<Option<Node>, ErrorCode> {
    match find(folder, path) {
        Err(ErrorCode::NoEntry) if !path.is_empty() => {
            let parent = path.trim_end_matches('/').rsplit_once('/');
            find(folder, parent.map_or(".", |(parent, _)| parent)).map(|_| None)
        }
        found => found.map(Some),
    }
}

fn number(node: &Node) -> u64 {
    match node {
        Node::File(file) => file.number,
        Node::Folder(folder) => folder.number,
    }
}

fn kind(node: &Node) -> DescriptorType {
    match node {
        Node::File(_) => DescriptorType::RegularFile,
        Node::Folder(_) => DescriptorType::Directory,
    }
}

fn stat(node: &Node) -> DescriptorStat {
    let (size, modified) = match node {
        Node::File(file) => (file.content.len() as u64, Some(file.modified)),
        Node::Folder(_) => (0, None),
    };
    let since = modified.and_then(|modified| modified.duration_since(SystemTime::UNIX_EPOCH).ok());
    let modified = since.map(|since| Datetime {
        seconds: since.as_secs(),
        nanoseconds: since.subsec_nanos(),
    });
    DescriptorStat {
        type_: kind(node),
        link_count: 1,
        size,
        data_access_timestamp: None,
        data_modification_timestamp: modified,
        status_change_timestamp: None,
    }
}

fn hash(node: &Node) -> MetadataHashValue {
    MetadataHashValue {
        lower: number(node),
        upper: stat(node).size,
    }
}

impl CallState {
    fn node(&self, descriptor: &Resource<Descriptor>) -> FsResult<Node> {
        Ok(self.table.get(&own(descriptor))?.clone())
    }

    fn below(&self, descriptor: &Resource<Descriptor>, path: &str) -> FsResult<Node> {
        match self.node(descriptor)? {
            Node::Folder(folder) => Ok(find(&folder, path)?),
            Node::File(_) => Err(ErrorCode::NotDirectory.into()),
        }
    }

    fn entry_below(&self, descriptor: &Resource<Descriptor>, path: &str) -> FsResult<Option<Node>> {
        match self.node(descriptor)? {
            Node::Folder(folder) => Ok(find_entry(&folder, path)?),
            Node::File(_) => Err(ErrorCode::NotDirectory.into()),
        }
    }

    /// As on a read-only file system, an invalid path and an existing entry are reported first.
    /// Recursive `mkdir` relies on that.
    fn refuse_creation(&self, descriptor: &Resource<Descriptor>, path: &str) -> FsResult<()> {
        match self.entry_below(descriptor, path)? {
            Some(_) => Err(ErrorCode::Exist.into()),
            None => refused(),
        }
    }

    fn hold(&mut self, node: Node) -> FsResult<Resource<Descriptor>> {
        Ok(Resource::new_own(self.table.push(node)?.rep()))
    }
}

/// Rejects a modification, because the file system is read-only.
fn refused<T>() -> FsResult<T> {
    Err(ErrorCode::ReadOnly.into())
}

impl preopens::Host for CallState {
    fn get_directories(&mut self) -> wasmtime::Result<Vec<(Resource<Descriptor>, String)>> {
        let root = self.service.files.given().root.clone();
        let hold = |root| {
            let held = self.table.push(Node::Folder(root))?;
            Ok((Resource::new_own(held.rep()), "/".to_owned()))
        };
        root.into_iter().map(hold).collect()
    }
}

impl types::Host for CallState {
    fn convert_error_code(&mut self, error: FsError) -> wasmtime::Result<ErrorCode> {
        error.downcast()
    }

    fn filesystem_error_code(
        &mut self,
        _error: Resource<wasmtime::Error>,
    ) -> wasmtime::Result<Option<ErrorCode>> {
        // Reading from memory does not fail.
        Ok(None)
    }
}

impl types::HostDescriptor for CallState {
    fn read_via_stream(
        &mut self,
        descriptor: Resource<Descriptor>,
        offset: Filesize,
    ) -> FsResult<Resource<DynInputStream>> {
        let Node::File(file) = self.node(&descriptor)? else {
            return Err(ErrorCode::IsDirectory.into());
        };
        let start = usize::try_from(offset).unwrap_or(usize::MAX);
        let rest = file.content.slice(start.min(file.content.len())..);
        let stream: DynInputStream = Box::new(MemoryInputPipe::new(rest));
        Ok(self.table.push(stream)?)
    }

    fn write_via_stream(
        &mut self,
        _: Resource<Descriptor>,
        _: Filesize,
    ) -> FsResult<Resource<DynOutputStream>> {
        refused()
    }

    fn append_via_stream(
        &mut self,
        _: Resource<Descriptor>,
    ) -> FsResult<Resource<DynOutputStream>> {
        refused()
    }

    async fn advise(
        &mut self,
        _: Resource<Descriptor>,
        _: Filesize,
        _: Filesize,
        _: Advice,
    ) -> FsResult<()> {
        Ok(())
    }

    async fn sync_data(&mut self, _: Resource<Descriptor>) -> FsResult<()> {
        Ok(())
    }

    async fn get_flags(&mut self, _: Resource<Descriptor>) -> FsResult<DescriptorFlags> {
        Ok(DescriptorFlags::READ)
    }

    async fn get_type(&mut self, descriptor: Resource<Descriptor>) -> FsResult<DescriptorType> {
        Ok(kind(&self.node(&descriptor)?))
    }

    async fn set_size(&mut self, _: Resource<Descriptor>, _: Filesize) -> FsResult<()> {
        refused()
    }

    async fn set_times(
        &mut self,
        _: Resource<Descriptor>,
        _: NewTimestamp,
        _: NewTimestamp,
    ) -> FsResult<()> {
        refused()
    }

    async fn read(
        &mut self,
        descriptor: Resource<Descriptor>,
        length: Filesize,
        offset: Filesize,
    ) -> FsResult<(Vec<u8>, bool)> {
        let Node::File(file) = self.node(&descriptor)? else {
            return Err(ErrorCode::IsDirectory.into());
        };
        let all = file.content.len();
        let start = usize::try_from(offset).unwrap_or(usize::MAX).min(all);
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        let end = start.saturating_add(length.min(READ_BYTES_MAX)).min(all);
        Ok((file.content[start..end].to_vec(), end == all))
    }

    async fn write(
        &mut self,
        _: Resource<Descriptor>,
        _: Vec<u8>,
        _: Filesize,
    ) -> FsResult<Filesize> {
        refused()
    }

    async fn read_directory(
        &mut self,
        descriptor: Resource<Descriptor>,
    ) -> FsResult<Resource<DirectoryEntryStream>> {
        let Node::Folder(folder) = self.node(&descriptor)? else {
            return Err(ErrorCode::NotDirectory.into());
        };
        let entry = |(name, node): (&String, &Node)| DirectoryEntry {
            type_: kind(node),
            name: name.clone(),
        };
        let entries: Vec<_> = folder.entries.iter().map(entry).collect();
        let listing = self.table.push(Listing(entries.into_iter()))?;
        Ok(Resource::new_own(listing.rep()))
    }

    async fn sync(&mut self, _: Resource<Descriptor>) -> FsResult<()> {
        Ok(())
    }

    async fn create_directory_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
    ) -> FsResult<()> {
        self.refuse_creation(&descriptor, &path)
    }

    async fn stat(&mut self, descriptor: Resource<Descriptor>) -> FsResult<DescriptorStat> {
        Ok(stat(&self.node(&descriptor)?))
    }

    async fn stat_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
    ) -> FsResult<DescriptorStat> {
        Ok(stat(&self.below(&descriptor, &path)?))
    }

    async fn set_times_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
        _: NewTimestamp,
        _: NewTimestamp,
    ) -> FsResult<()> {
        self.below(&descriptor, &path)?;
        refused()
    }

    async fn link_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
        new_descriptor: Resource<Descriptor>,
        new_path: String,
    ) -> FsResult<()> {
        self.below(&descriptor, &path)?;
        self.refuse_creation(&new_descriptor, &new_path)
    }

    async fn open_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
        how: OpenFlags,
        flags: DescriptorFlags,
    ) -> FsResult<Resource<Descriptor>> {
        let found = match self.entry_below(&descriptor, &path)? {
            Some(found) => found,
            None if how.contains(OpenFlags::CREATE) => return refused(),
            None => return Err(ErrorCode::NoEntry.into()),
        };
        if how.contains(OpenFlags::CREATE | OpenFlags::EXCLUSIVE) {
            return Err(ErrorCode::Exist.into());
        }
        if flags.contains(DescriptorFlags::WRITE) && matches!(found, Node::Folder(_)) {
            return Err(ErrorCode::IsDirectory.into());
        }
        let writes = DescriptorFlags::WRITE | DescriptorFlags::MUTATE_DIRECTORY;
        if how.contains(OpenFlags::TRUNCATE) || flags.intersects(writes) {
            return refused();
        }
        if how.contains(OpenFlags::DIRECTORY) && matches!(found, Node::File(_)) {
            return Err(ErrorCode::NotDirectory.into());
        }
        self.hold(found)
    }

    async fn readlink_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
    ) -> FsResult<String> {
        // There are no symlinks, but `realpath` uses this call to check whether a path exists.
        self.below(&descriptor, &path)?;
        Err(ErrorCode::Invalid.into())
    }

    async fn remove_directory_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
    ) -> FsResult<()> {
        self.entry_below(&descriptor, &path)?;
        refused()
    }

    async fn rename_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
        new_descriptor: Resource<Descriptor>,
        new_path: String,
    ) -> FsResult<()> {
        self.entry_below(&descriptor, &path)?;
        self.entry_below(&new_descriptor, &new_path)?;
        refused()
    }

    async fn symlink_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: String,
        path: String,
    ) -> FsResult<()> {
        self.refuse_creation(&descriptor, &path)
    }

    async fn unlink_file_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
    ) -> FsResult<()> {
        self.entry_below(&descriptor, &path)?;
        refused()
    }

    async fn is_same_object(
        &mut self,
        one: Resource<Descriptor>,
        other: Resource<Descriptor>,
    ) -> wasmtime::Result<bool> {
        let (one, other) = (self.table.get(&own(&one))?, self.table.get(&own(&other))?);
        Ok(number(one) == number(other))
    }

    async fn metadata_hash(
        &mut self,
        descriptor: Resource<Descriptor>,
    ) -> FsResult<MetadataHashValue> {
        Ok(hash(&self.node(&descriptor)?))
    }

    async fn metadata_hash_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
    ) -> FsResult<MetadataHashValue> {
        Ok(hash(&self.below(&descriptor, &path)?))
    }

    fn drop(&mut self, descriptor: Resource<Descriptor>) -> wasmtime::Result<()> {
        self.table
            .delete(Resource::<Node>::new_own(descriptor.rep()))?;
        Ok(())
    }
}

impl types::HostDirectoryEntryStream for CallState {
    async fn read_directory_entry(
        &mut self,
        stream: Resource<DirectoryEntryStream>,
    ) -> FsResult<Option<DirectoryEntry>> {
        Ok(self.table.get_mut(&own_listing(&stream))?.0.next())
    }

    fn drop(&mut self, stream: Resource<DirectoryEntryStream>) -> wasmtime::Result<()> {
        self.table
            .delete(Resource::<Listing>::new_own(stream.rep()))?;
        Ok(())
    }
}

/// Overrides wasmtime's disk-backed file system interfaces, which must already be in the linker.
///
/// # Errors
/// Fails only on a host bug.
fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    linker.allow_shadowing(true);
    types::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)?;
    preopens::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)?;
    linker.allow_shadowing(false);
    Ok(())
}
