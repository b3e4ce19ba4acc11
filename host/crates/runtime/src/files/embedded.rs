//! Files that a component carries in custom sections named `bookshop:file:/ABSOLUTE/PATH`.
//!
//! The file sections at the end of a component are not part of its code. Components that differ
//! only there share their machine code, so a changed file needs no compilation.

use super::{ENTRY_BYTES, File, MemoryDirectory, Node, TMP};
use bytes::Bytes;
use std::sync::Arc;
use std::time::SystemTime;

/// What precedes the path in the name of a file section.
pub const SECTION_PREFIX: &str = "bookshop:file:";
/// The directory, directly below `/`, in which a database's component carries its migrations.
pub const MIGRATIONS: &str = "migrations";
/// Maximum length of a path. It also bounds the depth of the tree.
const PATH_BYTES_MAX: usize = 1024;
/// Maximum number of files and directories. The host builds the tree before it knows the service,
/// so `limits.files` cannot bound that work.
const ENTRIES_MAX: u64 = 100_000;
/// Keeps the numbers of embedded files apart from those of the `files` directory.
const ROOT_NUMBER: u64 = 1 << 40;
/// The magic number, version and layer.
const PREAMBLE_BYTES: usize = 8;
const CUSTOM_SECTION: u8 = 0;

/// A component's file sections do not form a valid tree.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum EmbeddedError {
    /// A path cannot be used.
    #[error("the embedded file {path:?} {problem}")]
    Path {
        /// The path, shortened if it is too long.
        path: String,
        /// What is wrong with it, and the fix.
        problem: &'static str,
    },
    /// There are too many files.
    #[error("more than {ENTRIES_MAX} files and directories are embedded; put them in an archive")]
    TooMany,
}

/// The embedded files of one component. Clones share the content.
#[derive(Debug, Clone, Default)]
pub struct EmbeddedFiles {
    /// The top of the tree, or `None` if the component embeds nothing.
    pub root: Option<Arc<MemoryDirectory>>,
    /// Number of files.
    pub count: u64,
    /// Total size of their content.
    pub content_bytes: u64,
    /// Number of files and directories below the root.
    entries: u64,
}

impl EmbeddedFiles {
    /// Copies the files out of `component`.
    ///
    /// # Errors
    /// See [`EmbeddedError`]. A corrupt component is left for the compiler to report.
    pub fn read(component: &[u8]) -> Result<Self, EmbeddedError> {
        Self::read_at(component, SystemTime::UNIX_EPOCH)
    }

    /// Like [`Self::read`], and gives the files a modification time. Web frameworks derive their
    /// cache validators from it, so it must advance when a new component is loaded.
    ///
    /// # Errors
    /// See [`Self::read`].
    pub(crate) fn read_at(component: &[u8], modified: SystemTime) -> Result<Self, EmbeddedError> {
        let mut files = Self::default();
        let mut root = MemoryDirectory::empty(ROOT_NUMBER);
        for (path, content) in sections(component).filter_map(|section| section.file) {
            files
                .add(&mut root, path, content, modified)
                .map_err(|problem| {
                    let path = String::from_utf8_lossy(&path[..path.len().min(PATH_BYTES_MAX)]);
                    let path = path.into_owned();
                    EmbeddedError::Path { path, problem }
                })?;
            if files.entries > ENTRIES_MAX {
                return Err(EmbeddedError::TooMany);
            }
        }
        files.root = (files.count > 0).then(|| Arc::new(root));
        Ok(files)
    }

    /// Returns how much the files count towards `limits.files`.
    #[must_use]
    pub fn charged_bytes(&self) -> u64 {
        self.content_bytes + self.entries * ENTRY_BYTES
    }

    /// Returns the name and content of each file in [`MIGRATIONS`], ordered by name.
    pub fn migrations(&self) -> impl Iterator<Item = (&str, &Bytes)> {
        let folder = self.root.as_ref().and_then(|it| it.entries.get(MIGRATIONS));
        let entries = folder.and_then(|node| match node {
            Node::Folder(folder) => Some(&folder.entries),
            Node::File(_) => None,
        });
        let entries = entries.into_iter().flatten();
        entries.filter_map(|(name, node)| match node {
            Node::File(file) => Some((name.as_str(), &file.content)),
            Node::Folder(_) => None,
        })
    }

    fn add(
        &mut self,
        root: &mut MemoryDirectory,
        path: &[u8],
        content: &[u8],
        modified: SystemTime,
    ) -> Result<(), &'static str> {
        const CLASH: &str = "needs a path to be both a file and a directory; rename one of them";
        let mut names = names(path)?;
        let last = names.next_back().expect("a split yields at least one name");
        let mut folder = root;
        for name in names {
            let node = folder.entries.entry(name.to_owned());
            let new = || Node::Folder(Arc::new(MemoryDirectory::empty(self.next())));
            let Node::Folder(below) = node.or_insert_with(new) else {
                return Err(CLASH);
            };
            folder = Arc::get_mut(below).expect("the tree is not shared yet");
        }
        let file = Node::File(Arc::new(File {
            number: self.next(),
            content: Bytes::copy_from_slice(content),
            modified,
        }));
        self.count += 1;
        self.content_bytes += content.len() as u64;
        match folder.entries.insert(last.to_owned(), file) {
            None => Ok(()),
            Some(Node::File(_)) => Err("appears twice; embed it once"),
            Some(Node::Folder(_)) => Err(CLASH),
        }
    }

    fn next(&mut self) -> u64 {
        self.entries += 1;
        ROOT_NUMBER + self.entries
    }
}

/// Returns the segments of a valid path.
fn names(path: &[u8]) -> Result<std::str::Split<'_, char>, &'static str> {
    if path.len() > PATH_BYTES_MAX {
        return Err("has a path of more than 1024 bytes; shorten it");
    }
    let path = str::from_utf8(path).map_err(|_| "has a path that is not UTF-8; rename it")?;
    let below = path.strip_prefix('/');
    let names = below.ok_or("has a relative path; start it with /")?;
    let names = names.split('/');
    let is_odd = |name: &str| matches!(name, "" | "." | "..") || name.contains('\0');
    if names.clone().any(is_odd) {
        return Err("has an empty segment, `.`, `..` or a NUL in its path; normalize the path");
    }
    if names.clone().next() == Some(TMP) {
        return Err("is in /tmp, which is reserved for temporary files; move it, such as to /app");
    }
    Ok(names)
}

/// Appends a section for the file at the absolute `path` to `component`.
pub fn append(component: &mut Vec<u8>, path: &str, content: &[u8]) {
    let name = with_length(format!("{SECTION_PREFIX}{path}").as_bytes());
    component.push(CUSTOM_SECTION);
    component.extend(with_length(&[&name, content].concat()));
}

/// The inverse of [`sized`].
fn with_length(bytes: &[u8]) -> Vec<u8> {
    let (mut length, mut all) = (bytes.len(), Vec::new());
    while length >= 0x80 {
        all.push(length.to_le_bytes()[0] | 0x80);
        length >>= 7;
    }
    all.push(length.to_le_bytes()[0]);
    all.extend_from_slice(bytes);
    all
}

/// Returns `component` without the file sections at its end.
#[must_use]
pub fn code(component: &[u8]) -> &[u8] {
    let (mut code_end, mut end) = (PREAMBLE_BYTES, PREAMBLE_BYTES);
    for section in sections(component) {
        end = section.end;
        if section.file.is_none() {
            code_end = end;
        }
    }
    // The compiler must see a corrupt end in order to report it.
    match end == component.len() {
        true => &component[..code_end],
        false => component,
    }
}

struct Section<'a> {
    /// The offset of the byte after the section.
    end: usize,
    /// The path and the content, if this is a file section.
    file: Option<(&'a [u8], &'a [u8])>,
}

/// Returns the top-level sections, up to the first that is incomplete.
fn sections(component: &[u8]) -> impl Iterator<Item = Section<'_>> {
    let mut rest = component.get(PREAMBLE_BYTES..).unwrap_or_default();
    std::iter::from_fn(move || {
        let (&id, after_id) = rest.split_first()?;
        let (payload, after) = sized(after_id)?;
        rest = after;
        let custom = sized(payload).filter(|_| id == CUSTOM_SECTION);
        let file = custom.and_then(|(name, content)| {
            Some((name.strip_prefix(SECTION_PREFIX.as_bytes())?, content))
        });
        let end = component.len() - rest.len();
        Some(Section { end, file })
    })
}

/// Splits off a run of bytes that starts with its length, a 32-bit LEB128 number.
fn sized(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let last = bytes.iter().take(5).position(|byte| byte & 0x80 == 0)?;
    let (digits, rest) = bytes.split_at(last + 1);
    let digits = digits.iter().rev();
    let length = digits.fold(0, |length, byte| length << 7 | u64::from(byte & 0x7f));
    rest.split_at_checked(usize::try_from(length).ok()?)
}

#[cfg(test)]
mod tests;
