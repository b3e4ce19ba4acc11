//! The files that a component can read: one directory, its standard input, and the files that are
//! [`embedded`] in it.
//!
//! All are read in full when the service is loaded, and all its instances share them in memory. A
//! call therefore never waits for the disk, sees a consistent snapshot, and cannot reach other
//! files. Symlinks within the directory are resolved at load time. A symlink that points outside it
//! prevents the service from loading, as does any [`protected`] file.

use arc_swap::ArcSwap;
use bookshop_config::GuestEnvironment;
use bookshop_os::Disk;
use bookshop_os::disk::{Entry, resolved};
use bytes::Bytes;
use embedded::EmbeddedFiles;
use protected::{Guard, ProtectedPaths};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

pub mod embedded;
pub mod protected;

/// Bytes charged per file or directory for its name and metadata, in addition to its content.
pub const ENTRY_BYTES: u64 = 256;
/// The name of the directory for temporary files, directly below `/`.
pub(crate) const TMP: &str = "tmp";

/// A failure to load a service's files.
#[derive(Debug, thiserror::Error)]
pub enum FilesError {
    /// A path does not exist on this host, or this user may not read it.
    #[error(
        "cannot read {} on this host; the paths in `files` and `stdin` must exist on every host that runs the service", .path.display()
    )]
    Read {
        /// The unreadable path.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The path has a different file type than the configuration requires.
    #[error("{} is not a {expected}", .path.display())]
    Other {
        /// The offending path.
        path: PathBuf,
        /// The expected file type.
        expected: &'static str,
    },
    /// A symlink could expose files that the component was not given, or forms a cycle.
    #[error("{} points outside the service's directory or forms a cycle; replace the link with its target", .path.display())]
    LeadsOut {
        /// The symlink.
        path: PathBuf,
    },
    /// A key, a token, a secret or a host's data would be exposed to the component and to every
    /// recipient of the packed application.
    #[error(
        "{} would expose {}, which is {what}; move the service's files into a dedicated directory and configure that instead", .named.display(), .path.display()
    )]
    Private {
        /// The path configured in `files` or `stdin`.
        named: PathBuf,
        /// The private file or directory.
        path: PathBuf,
        /// Description of the private path.
        what: String,
    },
    /// Components support only UTF-8 file names.
    #[error("the name of {} is not UTF-8; rename it", .path.display())]
    Name {
        /// The file.
        path: PathBuf,
    },
    /// The files exceed the service's size limit.
    #[error(
        "files and stdin exceed {limit} bytes; raise limits.files, or remove files that the service does not need"
    )]
    TooLarge {
        /// `limits.files`.
        limit: u64,
    },
    /// The embedded files do not fit into what the other files leave of the limit.
    #[error(
        "its embedded files take {embedded} bytes, and `files` and `stdin` take {given}, which together exceed {limit} bytes; raise limits.files, or embed fewer files"
    )]
    EmbeddedTooLarge {
        /// What the embedded files count.
        embedded: u64,
        /// What the other files count.
        given: u64,
        /// `limits.files`.
        limit: u64,
    },
}

/// A file or a directory.
#[derive(Debug, Clone)]
pub enum Node {
    /// A file.
    File(Arc<File>),
    /// A directory.
    Folder(Arc<MemoryDirectory>),
}

/// An in-memory file.
#[derive(Debug)]
pub struct File {
    /// Unique among the files and directories of a service.
    pub number: u64,
    /// The complete content.
    pub content: Bytes,
    /// Last modification time.
    pub modified: SystemTime,
}

/// An in-memory directory.
#[derive(Debug, Default)]
pub struct MemoryDirectory {
    /// Unique among the files and directories of a service.
    pub number: u64,
    /// Entries by name.
    pub entries: BTreeMap<String, Node>,
}

impl MemoryDirectory {
    pub(crate) fn empty(number: u64) -> Self {
        let entries = BTreeMap::new();
        Self { number, entries }
    }
}

/// The files and standard input of a service.
#[derive(Default)]
pub struct ServiceFiles {
    /// The directory that the service sees as `/`, if any.
    pub root: Option<Arc<MemoryDirectory>>,
    /// The service's standard input.
    pub stdin: Bytes,
    /// How much both count towards `limits.files`.
    charged_bytes: u64,
}

/// The most recently loaded files of a service.
#[derive(Default)]
pub struct Files(ArcSwap<ServiceFiles>);

impl Files {
    /// Returns the current files.
    #[must_use]
    pub fn given(&self) -> Arc<ServiceFiles> {
        self.0.load_full()
    }

    /// Replaces the current files. Calls in flight keep the files that they have open.
    pub fn set(&self, given: ServiceFiles) {
        self.0.store(Arc::new(given));
    }
}

impl ServiceFiles {
    /// Reads a service's files and standard input, up to `limit` bytes in total.
    ///
    /// # Errors
    /// See [`FilesError`].
    pub fn read(
        around: &GuestEnvironment,
        limit: u64,
        protected: &ProtectedPaths,
        disk: &dyn Disk,
    ) -> Result<Self, FilesError> {
        let mut given = Self::default();
        if around.files.is_none() && around.stdin.is_none() {
            return Ok(given);
        }
        let mut reader = Reader {
            disk,
            guard: protected.guard(disk),
            named: PathBuf::new(),
            secrets: Vec::new(),
            root: PathBuf::new(),
            limit,
            left: limit,
            number: 0,
            seen: BTreeMap::new(),
        };
        if let Some(path) = &around.stdin {
            let Node::File(file) = reader.start(path)? else {
                return Err(other(path, "file"));
            };
            given.stdin = file.content.clone();
        }
        if let Some(path) = &around.files {
            let Node::Folder(folder) = reader.start(path)? else {
                return Err(other(path, "directory"));
            };
            given.root = Some(folder);
        }
        given.charged_bytes = limit - reader.left;
        Ok(given)
    }

    /// Checks that these files and a component's `embedded` files fit into `limit` bytes together.
    ///
    /// # Errors
    /// [`FilesError::EmbeddedTooLarge`].
    pub fn check_room(&self, embedded: &EmbeddedFiles, limit: u64) -> Result<(), FilesError> {
        let (embedded, given) = (embedded.charged_bytes(), self.charged_bytes);
        if embedded + given <= limit {
            return Ok(());
        }
        Err(FilesError::EmbeddedTooLarge {
            embedded,
            given,
            limit,
        })
    }
}

fn other(path: &Path, expected: &'static str) -> FilesError {
    let path = path.to_owned();
    FilesError::Other { path, expected }
}

struct Reader<'a> {
    disk: &'a dyn Disk,
    guard: Guard<'a>,
    /// The root as written in the cluster file.
    named: PathBuf,
    /// Secrets referenced by the cluster files found during the walk.
    secrets: Vec<(PathBuf, &'static str)>,
    /// Nothing outside this path is read.
    root: PathBuf,
    limit: u64,
    left: u64,
    number: u64,
    /// Nodes by canonical path, because symlinks may lead to them again. `None` while a node is
    /// being read.
    seen: BTreeMap<PathBuf, Option<Node>>,
}

impl Reader<'_> {
    fn start(&mut self, path: &Path) -> Result<Node, FilesError> {
        self.root = resolved(path);
        let root = self.root.clone();
        let entry = self.disk.entry(&root);
        entry.map_err(|source| unreadable(path, source))?;
        path.clone_into(&mut self.named);
        if let Some((path, what)) = self.guard.around(&root) {
            return Err(self.private(&path, what));
        }
        let node = self.node(&root, path)?;
        let mut secrets = self.secrets.iter();
        if let Some((path, what)) = secrets.find(|(path, _)| self.seen.contains_key(path)) {
            return Err(self.private(path, what));
        }
        node.ok_or_else(|| other(path, "file or directory"))
    }

    fn private(&self, path: &Path, what: &str) -> FilesError {
        FilesError::Private {
            named: self.named.clone(),
            path: path.to_owned(),
            what: what.to_owned(),
        }
    }

    /// Reads the node at the canonical `path`. Errors use `known`, the name that the service's
    /// author knows. Returns `None` if the node is excluded or is neither a file nor a directory.
    fn node(&mut self, path: &Path, known: &Path) -> Result<Option<Node>, FilesError> {
        if protected::is_left_out(path, &self.root) {
            return Ok(None);
        }
        match self.seen.get(path) {
            Some(Some(node)) => return Ok(Some(node.clone())),
            Some(None) => return Err(FilesError::LeadsOut { path: known.into() }),
            None => {}
        }
        let unreadable = |source| unreadable(known, source);
        let node = match self.disk.entry(path).map_err(unreadable)? {
            Entry::File { bytes } => {
                if let Some(what) = self.guard.name(path) {
                    return Err(self.private(path, what));
                }
                self.count(bytes.saturating_add(ENTRY_BYTES))?;
                let content = self.disk.read(path).map_err(unreadable)?;
                // The file may have grown since its size was read.
                self.count((content.len() as u64).saturating_sub(bytes))?;
                if let Some(what) = self.guard.content(&content) {
                    return Err(self.private(path, &format!("a copy of {what}")));
                }
                self.secrets
                    .extend(protected::secrets_named_in(path, &content));
                Node::File(Arc::new(File {
                    number: self.next(),
                    content: content.into(),
                    modified: self.disk.modified(path).map_err(unreadable)?,
                }))
            }
            Entry::Folder => {
                self.count(ENTRY_BYTES)?;
                self.seen.insert(path.to_owned(), None);
                let number = self.next();
                let entries = self.entries(path)?;
                Node::Folder(Arc::new(MemoryDirectory { number, entries }))
            }
            Entry::Link => return self.link(path),
            Entry::Other => return Ok(None),
        };
        self.seen.insert(path.to_owned(), Some(node.clone()));
        Ok(Some(node))
    }

    fn entries(&mut self, folder: &Path) -> Result<BTreeMap<String, Node>, FilesError> {
        let mut entries = BTreeMap::new();
        let paths = self.disk.list(folder);
        for path in paths.map_err(|source| unreadable(folder, source))? {
            let name = path.file_name().and_then(|name| name.to_str());
            let name = name.ok_or_else(|| FilesError::Name { path: path.clone() })?;
            if let Some(node) = self.node(&path, &path)? {
                entries.insert(name.to_owned(), node);
            }
        }
        Ok(entries)
    }

    /// Reads the target of a symlink. Returns `None` for a dangling link.
    fn link(&mut self, link: &Path) -> Result<Option<Node>, FilesError> {
        let target = resolved(link);
        if target == link {
            return Ok(None);
        }
        if !target.starts_with(&self.root) {
            return Err(FilesError::LeadsOut { path: link.into() });
        }
        self.node(&target, link)
    }

    fn next(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    fn count(&mut self, bytes: u64) -> Result<(), FilesError> {
        let left = self.left.checked_sub(bytes);
        self.left = left.ok_or(FilesError::TooLarge { limit: self.limit })?;
        Ok(())
    }
}

fn unreadable(path: &Path, source: io::Error) -> FilesError {
    let path = path.to_owned();
    FilesError::Read { path, source }
}

#[cfg(test)]
mod tests;
