//! Cache of compiled functions, so that an edited component recompiles only the functions that
//! changed.
//!
//! The cache pays off when most of a component is a runtime, such as the interpreter in a Python
//! service. Each compilation writes the functions that it compiled to a new, immutable file. The
//! least recently used files are evicted first.
//!
//! ```text
//! file: "BSHFUNC1", functions: u32, crc32c of the index: u32, index, code of each function
//! index: for each function its key: 32 bytes, offset: u64, length: u32, crc32c: u32
//! ```
//!
//! Corrupt data counts as a cache miss. wasmtime computes each key as a SHA-256 of everything that
//! the code depends on.

use crate as component;
use bookshop_os::disk::Entry;
use bookshop_os::{BlockFile, Os};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::UNIX_EPOCH;
use wasmtime::CacheStore;

const MAGIC: &[u8; 8] = b"BSHFUNC1";
const HEADER_BYTES: usize = MAGIC.len() + 4 + 4;
const KEY_BYTES: usize = 32;
const ENTRY_BYTES: usize = KEY_BYTES + 8 + 4 + 4;
/// File name extension of cache files.
const ENDING: &str = "functions";

/// Total size limit: enough for a few versions each of several interpreters.
const BYTES_MAX: u64 = 1 << 30;
/// Every compilation opens every file.
const FILES_MAX: usize = 64;
/// Maximum functions per file: several times as many as the largest interpreter has.
const FUNCTIONS_MAX: usize = 1 << 20;

type Key = [u8; KEY_BYTES];

/// The cached functions, plus those that the current compilation adds.
pub(super) struct Functions {
    folder: PathBuf,
    os: Os,
    files: Vec<CacheFile>,
    places: BTreeMap<Key, CacheLocation>,
    added: Mutex<AddedFunctions>,
}

/// Size limits of the cache.
#[derive(Debug, Clone, Copy)]
struct Bounds {
    bytes: u64,
    files: usize,
}

/// An open cache file.
struct CacheFile {
    path: PathBuf,
    file: Arc<dyn BlockFile>,
    is_used: AtomicBool,
}

/// The location of a cached function.
#[derive(Debug, Clone, Copy)]
struct CacheLocation {
    file: usize,
    offset: u64,
    length: u32,
    checksum: u32,
}

#[derive(Default)]
struct AddedFunctions {
    functions: Vec<(Key, Vec<u8>)>,
    bytes: u64,
}

impl Functions {
    /// Opens the cache in `folder`. A missing or unreadable directory counts as empty.
    #[must_use]
    pub(super) fn open(folder: &Path, os: &Os) -> Self {
        let mut functions = Self {
            folder: folder.to_owned(),
            os: os.clone(),
            files: Vec::new(),
            places: BTreeMap::new(),
            added: Mutex::default(),
        };
        for path in paths(folder, os).into_iter().take(FILES_MAX) {
            let Ok(file) = os.blocks.open_to_read(&path) else {
                continue;
            };
            let Some(index) = read_index(file.as_ref()) else {
                continue;
            };
            let at = functions.files.len();
            let places = index
                .chunks_exact(ENTRY_BYTES)
                .filter_map(|it| place(it, at));
            functions.places.extend(places);
            functions.files.push(CacheFile {
                path,
                file,
                is_used: AtomicBool::new(false),
            });
        }
        functions
    }

    /// Saves the newly compiled functions and evicts the least recently used files. A failed write
    /// only means that those functions are compiled again next time.
    pub(super) fn keep(&self) {
        self.keep_within(Bounds {
            bytes: BYTES_MAX,
            files: FILES_MAX,
        });
    }

    fn keep_within(&self, bounds: Bounds) {
        let now = UNIX_EPOCH + self.os.clock.wall();
        for kept in &self.files {
            if kept.is_used.load(Ordering::Relaxed) {
                let _ = self.os.disk.set_modified(&kept.path, now);
            }
        }
        let mut added = self.added.lock().unwrap_or_else(PoisonError::into_inner);
        let mut functions = std::mem::take(&mut *added).functions;
        if !functions.is_empty() {
            // Threads add functions in completion order, some of them twice.
            functions.sort();
            functions.dedup();
            let content = written(&functions);
            // Concurrent compilations of the same functions write the same file.
            let name = &component::digest(&content)[..32];
            let path = self.folder.join(format!("{name}.{ENDING}"));
            let _ = self.os.disk.write_atomic(&path, &content);
        }
        remove_oldest(&self.folder, bounds, &self.os);
    }
}

impl CacheStore for Functions {
    fn get(&self, key: &[u8]) -> Option<Cow<'_, [u8]>> {
        let place = self.places.get(key)?;
        let kept = self.files.get(place.file)?;
        let mut code = vec![0; usize::try_from(place.length).ok()?];
        kept.file.read_at(place.offset, &mut code).ok()?;
        if crc32c::crc32c(&code) != place.checksum {
            return None;
        }
        kept.is_used.store(true, Ordering::Relaxed);
        Some(Cow::Owned(code))
    }

    fn insert(&self, key: &[u8], value: Vec<u8>) -> bool {
        let mut added = self.added.lock().unwrap_or_else(PoisonError::into_inner);
        let bytes = added.bytes + (ENTRY_BYTES + value.len()) as u64;
        let (Ok(key), true) = (key.try_into(), bytes <= BYTES_MAX / 2) else {
            return false;
        };
        if added.functions.len() == FUNCTIONS_MAX {
            return false;
        }
        added.bytes = bytes;
        added.functions.push((key, value));
        true
    }
}

impl fmt::Debug for Functions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { folder, places, .. } = self;
        write!(formatter, "{} functions in {folder:?}", places.len())
    }
}

/// Lists the cache files in `folder`, if it exists.
fn paths(folder: &Path, os: &Os) -> Vec<PathBuf> {
    let mut paths = os.disk.list(folder).unwrap_or_default();
    paths.retain(|path| path.extension().is_some_and(|it| it == ENDING));
    paths
}

/// Reads the index of a file. Returns `None` if the index is corrupt.
fn read_index(file: &dyn BlockFile) -> Option<Vec<u8>> {
    let mut header = [0; HEADER_BYTES];
    file.read_at(0, &mut header).ok()?;
    let (magic, numbers) = header.split_at(MAGIC.len());
    let number = |at: usize| Some(u32::from_le_bytes(numbers[at..at + 4].try_into().ok()?));
    let (functions, checksum) = (usize::try_from(number(0)?).ok()?, number(4)?);
    if magic != MAGIC || functions > FUNCTIONS_MAX {
        return None;
    }
    let mut index = vec![0; functions * ENTRY_BYTES];
    file.read_at(HEADER_BYTES as u64, &mut index).ok()?;
    (crc32c::crc32c(&index) == checksum).then_some(index)
}

fn place(entry: &[u8], file: usize) -> Option<(Key, CacheLocation)> {
    let (key, place) = entry.split_at(KEY_BYTES);
    let place = CacheLocation {
        file,
        offset: u64::from_le_bytes(place[..8].try_into().ok()?),
        length: u32::from_le_bytes(place[8..12].try_into().ok()?),
        checksum: u32::from_le_bytes(place[12..].try_into().ok()?),
    };
    Some((key.try_into().ok()?, place))
}

/// Serializes functions into the content of a cache file.
fn written(functions: &[(Key, Vec<u8>)]) -> Vec<u8> {
    let mut offset = (HEADER_BYTES + functions.len() * ENTRY_BYTES) as u64;
    let mut index = Vec::with_capacity(functions.len() * ENTRY_BYTES);
    for (key, code) in functions {
        index.extend(key);
        index.extend(offset.to_le_bytes());
        index.extend(u32::try_from(code.len()).unwrap_or(u32::MAX).to_le_bytes());
        index.extend(crc32c::crc32c(code).to_le_bytes());
        offset += code.len() as u64;
    }
    let mut content = Vec::with_capacity(usize::try_from(offset).unwrap_or_default());
    content.extend(MAGIC);
    let count = u32::try_from(functions.len()).expect("insert limits the number of functions");
    content.extend(count.to_le_bytes());
    content.extend(crc32c::crc32c(&index).to_le_bytes());
    content.extend(index);
    for (_, code) in functions {
        content.extend(code);
    }
    content
}

/// Removes the least recently used files until the rest are within `bounds`.
fn remove_oldest(folder: &Path, bounds: Bounds, os: &Os) {
    let file = |path: PathBuf| match os.disk.entry(&path).ok()? {
        Entry::File { bytes } => Some((os.disk.modified(&path).ok()?, bytes, path)),
        Entry::Folder | Entry::Link | Entry::Other => None,
    };
    let mut files: Vec<_> = paths(folder, os).into_iter().filter_map(file).collect();
    files.sort_by(|one, other| other.cmp(one));
    let mut bytes = 0;
    for (count, (_, length, path)) in files.into_iter().enumerate() {
        bytes += length;
        if count >= bounds.files || bytes > bounds.bytes {
            // Another process may have removed the file already.
            let _ = os.disk.remove(&path);
        }
    }
}

#[cfg(test)]
mod tests;
