//! `wasi:filesystem`: a service's read-only files and the instance's writable `/tmp`.
//!
//! All files are in memory, so no operation blocks or uses a file descriptor.

use crate::files::MemoryDirectory;
use crate::imports::capability::{Capability, Link, WASI_VERSIONS};
use crate::imports::{CallState, HasCallState, StoreData};
use crate::service::Service;
use bookshop_config::size;
use std::sync::Arc;
use std::time::Duration;
use streams::{Reader, Writer};
use tmp::TmpNode;
use tree::Entry;
use wasmtime::component::{HasSelf, Linker, Resource};
use wasmtime_wasi::p2::bindings::filesystem::preopens;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    self, Advice, Descriptor, DescriptorFlags, DescriptorStat, DescriptorType, DirectoryEntry,
    DirectoryEntryStream, ErrorCode, Filesize, MetadataHashValue, NewTimestamp, OpenFlags,
    PathFlags,
};
use wasmtime_wasi::p2::pipe::MemoryInputPipe;
use wasmtime_wasi::p2::{DynInputStream, DynOutputStream, FsError, FsResult};

mod streams;
mod tmp;
mod tree;

/// Free to import, because nothing on the disk is visible without the `files` setting.
pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["wasi:filesystem"],
    versions: WASI_VERSIONS,
    link: Link::Shared(add_to_linker),
    ..Capability::DEFAULT
};

/// Maximum bytes returned by one read. The guest reads again for the rest.
const READ_BYTES_MAX: u64 = 1 << 20;

/// The files of one instance, apart from those that the service's configuration names.
#[derive(Default)]
pub struct InstanceFiles {
    /// The embedded files of the instance's component.
    pub embedded: Option<Arc<MemoryDirectory>>,
    /// Created when the guest first asks for its directories.
    tmp: Option<TmpNode>,
}

impl InstanceFiles {
    /// Returns whether an operation has failed because `/tmp` was full.
    #[must_use]
    pub fn was_tmp_full(&self) -> bool {
        self.tmp.as_ref().is_some_and(TmpNode::was_full)
    }
}

fn new_tmp(service: &Arc<Service>) -> TmpNode {
    let (limit, clock) = (service.config.limits.tmp_bytes, &service.os.clock);
    let service = Arc::clone(service);
    TmpNode::root(limit, Arc::clone(clock), move || {
        let key = match service.is_typed {
            true => "--tmp-limit",
            false => "limits.tmp",
        };
        let limit = size::format(limit);
        let line = format!("/tmp is full at {limit}; remove files after use, or raise {key}");
        service.log.warn(&line);
    })
}

/// What a descriptor refers to.
struct Opened {
    entry: Entry,
    may_write: bool,
}

/// A position in a directory. It holds no copy of the entries, which a guest could multiply.
struct Listing {
    folder: Entry,
    last: String,
}

/// Converts wasmtime's resource type, which the signatures require, to the type in our table.
fn own(descriptor: &Resource<Descriptor>) -> Resource<Opened> {
    Resource::new_borrow(descriptor.rep())
}

fn own_listing(stream: &Resource<DirectoryEntryStream>) -> Resource<Listing> {
    Resource::new_borrow(stream.rep())
}

fn hash(entry: &Entry) -> MetadataHashValue {
    MetadataHashValue {
        lower: entry.number(),
        upper: entry.stat().size,
    }
}

/// Returns the result of one read of `content`, and whether it reaches the end.
fn part(content: &[u8], offset: u64, length: u64) -> (Vec<u8>, bool) {
    let within = |at: u64| usize::try_from(at).map_or(content.len(), |at| at.min(content.len()));
    let end = within(offset.saturating_add(length.min(READ_BYTES_MAX)));
    (content[within(offset)..end].to_vec(), end == content.len())
}

impl CallState {
    fn entry(&self, descriptor: &Resource<Descriptor>) -> FsResult<&Entry> {
        Ok(&self.table.get(&own(descriptor))?.entry)
    }

    /// Returns the file behind a descriptor that was opened for writing.
    fn writable(&self, descriptor: &Resource<Descriptor>) -> FsResult<&TmpNode> {
        let opened = self.table.get(&own(descriptor))?;
        let file = opened.entry.changeable()?;
        match opened.may_write {
            true => Ok(file),
            false => Err(ErrorCode::BadDescriptor.into()),
        }
    }

    fn writer(
        &mut self,
        descriptor: &Resource<Descriptor>,
        offset: Option<u64>,
    ) -> FsResult<Resource<DynOutputStream>> {
        let file = self.writable(descriptor)?.clone();
        let stream: DynOutputStream = Box::new(Writer { file, offset });
        Ok(self.table.push(stream)?)
    }

    fn set_modified(&self, entry: &Entry, modified: NewTimestamp) -> FsResult<()> {
        let node = entry.changeable()?;
        match modified {
            NewTimestamp::NoChange => {}
            NewTimestamp::Now => node.set_modified(self.service.os.clock.wall()),
            NewTimestamp::Timestamp(time) => {
                let fraction = Duration::from_nanos(time.nanoseconds.into());
                node.set_modified(Duration::from_secs(time.seconds).saturating_add(fraction));
            }
        }
        Ok(())
    }

    /// Fails as a file system without links does.
    fn refuse_link(&self, descriptor: &Resource<Descriptor>, path: &str) -> FsResult<()> {
        self.entry(descriptor)?.free_place(path)?;
        Err(ErrorCode::NotPermitted.into())
    }

    fn hold(&mut self, entry: Entry, may_write: bool) -> FsResult<Resource<Descriptor>> {
        let held = self.table.push(Opened { entry, may_write })?;
        Ok(Resource::new_own(held.rep()))
    }
}

impl preopens::Host for CallState {
    fn get_directories(&mut self) -> wasmtime::Result<Vec<(Resource<Descriptor>, String)>> {
        let given = self.service.files.given().root.clone();
        let tmp = self.files.tmp.get_or_insert_with(|| new_tmp(&self.service));
        let entry = Entry::root(given, self.files.embedded.clone(), tmp.clone());
        let may_write = false;
        let held = self.table.push(Opened { entry, may_write })?;
        Ok(vec![(Resource::new_own(held.rep()), "/".to_owned())])
    }
}

impl types::Host for CallState {
    fn convert_error_code(&mut self, error: FsError) -> wasmtime::Result<ErrorCode> {
        error.downcast()
    }

    fn filesystem_error_code(
        &mut self,
        error: Resource<wasmtime::Error>,
    ) -> wasmtime::Result<Option<ErrorCode>> {
        Ok(self.table.get(&error)?.downcast_ref().copied())
    }
}

impl types::HostDescriptor for CallState {
    fn read_via_stream(
        &mut self,
        descriptor: Resource<Descriptor>,
        offset: Filesize,
    ) -> FsResult<Resource<DynInputStream>> {
        let stream: DynInputStream = match self.entry(&descriptor)? {
            Entry::File(file) => {
                let start = usize::try_from(offset).unwrap_or(usize::MAX);
                let rest = file.content.slice(start.min(file.content.len())..);
                Box::new(MemoryInputPipe::new(rest))
            }
            Entry::Tmp(file) if !file.is_folder => {
                let file = file.clone();
                Box::new(Reader { file, offset })
            }
            Entry::Tmp(_) | Entry::Folder(_) => return Err(ErrorCode::IsDirectory.into()),
        };
        Ok(self.table.push(stream)?)
    }

    fn write_via_stream(
        &mut self,
        descriptor: Resource<Descriptor>,
        offset: Filesize,
    ) -> FsResult<Resource<DynOutputStream>> {
        self.writer(&descriptor, Some(offset))
    }

    fn append_via_stream(
        &mut self,
        descriptor: Resource<Descriptor>,
    ) -> FsResult<Resource<DynOutputStream>> {
        self.writer(&descriptor, None)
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

    async fn get_flags(&mut self, descriptor: Resource<Descriptor>) -> FsResult<DescriptorFlags> {
        let opened = self.table.get(&own(&descriptor))?;
        Ok(match opened.may_write {
            true => DescriptorFlags::READ | DescriptorFlags::WRITE,
            false if opened.entry.leads_to_tmp() => {
                DescriptorFlags::READ | DescriptorFlags::MUTATE_DIRECTORY
            }
            false => DescriptorFlags::READ,
        })
    }

    async fn get_type(&mut self, descriptor: Resource<Descriptor>) -> FsResult<DescriptorType> {
        Ok(self.entry(&descriptor)?.kind())
    }

    async fn set_size(&mut self, descriptor: Resource<Descriptor>, size: Filesize) -> FsResult<()> {
        Ok(self.writable(&descriptor)?.resize(size)?)
    }

    async fn set_times(
        &mut self,
        descriptor: Resource<Descriptor>,
        _accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FsResult<()> {
        self.set_modified(self.entry(&descriptor)?, modified)
    }

    async fn read(
        &mut self,
        descriptor: Resource<Descriptor>,
        length: Filesize,
        offset: Filesize,
    ) -> FsResult<(Vec<u8>, bool)> {
        match self.entry(&descriptor)? {
            Entry::File(file) => Ok(part(&file.content, offset, length)),
            Entry::Tmp(file) => Ok(file.read(offset, length)?),
            Entry::Folder(_) => Err(ErrorCode::IsDirectory.into()),
        }
    }

    async fn write(
        &mut self,
        descriptor: Resource<Descriptor>,
        bytes: Vec<u8>,
        offset: Filesize,
    ) -> FsResult<Filesize> {
        self.writable(&descriptor)?.write(Some(offset), &bytes)?;
        Ok(bytes.len() as u64)
    }

    async fn read_directory(
        &mut self,
        descriptor: Resource<Descriptor>,
    ) -> FsResult<Resource<DirectoryEntryStream>> {
        let (folder, last) = (self.entry(&descriptor)?.find(".")?, String::new());
        let listing = self.table.push(Listing { folder, last })?;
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
        let (folder, name) = self.entry(&descriptor)?.free_place(&path)?;
        folder.create(name, true)?;
        Ok(())
    }

    async fn stat(&mut self, descriptor: Resource<Descriptor>) -> FsResult<DescriptorStat> {
        Ok(self.entry(&descriptor)?.stat())
    }

    async fn stat_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
    ) -> FsResult<DescriptorStat> {
        Ok(self.entry(&descriptor)?.find(&path)?.stat())
    }

    async fn set_times_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
        _accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FsResult<()> {
        self.set_modified(&self.entry(&descriptor)?.find(&path)?, modified)
    }

    async fn link_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
        new_descriptor: Resource<Descriptor>,
        new_path: String,
    ) -> FsResult<()> {
        self.entry(&descriptor)?.find(&path)?;
        self.refuse_link(&new_descriptor, &new_path)
    }

    async fn open_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
        how: OpenFlags,
        flags: DescriptorFlags,
    ) -> FsResult<Resource<Descriptor>> {
        let entry = self.entry(&descriptor)?.open(&path, how, flags)?;
        self.hold(entry, flags.contains(DescriptorFlags::WRITE))
    }

    async fn readlink_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
    ) -> FsResult<String> {
        // There are no symlinks, but `realpath` uses this call to check whether a path exists.
        self.entry(&descriptor)?.find(&path)?;
        Err(ErrorCode::Invalid.into())
    }

    async fn remove_directory_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
    ) -> FsResult<()> {
        let (folder, name) = self.entry(&descriptor)?.place(&path)?;
        Ok(folder.remove(name, true)?)
    }

    async fn rename_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
        new_descriptor: Resource<Descriptor>,
        new_path: String,
    ) -> FsResult<()> {
        let (folder, name) = self.entry(&descriptor)?.place(&path)?;
        let (new_folder, new_name) = self.entry(&new_descriptor)?.place(&new_path)?;
        Ok(folder.rename(name, &new_folder, new_name)?)
    }

    async fn symlink_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: String,
        path: String,
    ) -> FsResult<()> {
        self.refuse_link(&descriptor, &path)
    }

    async fn unlink_file_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        path: String,
    ) -> FsResult<()> {
        let (folder, name) = self.entry(&descriptor)?.place(&path)?;
        Ok(folder.remove(name, false)?)
    }

    async fn is_same_object(
        &mut self,
        one: Resource<Descriptor>,
        other: Resource<Descriptor>,
    ) -> wasmtime::Result<bool> {
        let (one, other) = (self.table.get(&own(&one))?, self.table.get(&own(&other))?);
        Ok(one.entry.number() == other.entry.number())
    }

    async fn metadata_hash(
        &mut self,
        descriptor: Resource<Descriptor>,
    ) -> FsResult<MetadataHashValue> {
        Ok(hash(self.entry(&descriptor)?))
    }

    async fn metadata_hash_at(
        &mut self,
        descriptor: Resource<Descriptor>,
        _: PathFlags,
        path: String,
    ) -> FsResult<MetadataHashValue> {
        Ok(hash(&self.entry(&descriptor)?.find(&path)?))
    }

    fn drop(&mut self, descriptor: Resource<Descriptor>) -> wasmtime::Result<()> {
        self.table
            .delete(Resource::<Opened>::new_own(descriptor.rep()))?;
        Ok(())
    }
}

impl types::HostDirectoryEntryStream for CallState {
    async fn read_directory_entry(
        &mut self,
        stream: Resource<DirectoryEntryStream>,
    ) -> FsResult<Option<DirectoryEntry>> {
        let listing = self.table.get_mut(&own_listing(&stream))?;
        let next = listing.folder.entry_after(&listing.last);
        if let Some(entry) = &next {
            listing.last.clone_from(&entry.name);
        }
        Ok(next)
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

#[cfg(test)]
mod tests;
