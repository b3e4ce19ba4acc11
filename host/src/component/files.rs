//! What a component can read of the disk: one folder, and its standard input.
//!
//! Read whole when the service is loaded, and kept in memory for all its instances. So a call waits for no disk, sees one state of all files, and has
//! no way to anything else: links inside the folder have become what they lead to, and one that leads out keeps the service from loading.
//! So does anything that is [`protected`].

use crate::config::Surroundings;
use crate::os::Disk;
use crate::os::disk::{Entry, resolved};
use arc_swap::ArcSwap;
use bytes::Bytes;
use protected::{Guard, Protected};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

pub mod protected;

/// What a file or folder counts besides its content, for its name and place.
pub const ENTRY_BYTES: u64 = 256;

/// Why they are not there.
#[derive(Debug, thiserror::Error)]
pub enum FilesError {
    /// Something is not on this host, or this user may not read it.
    #[error(
        "cannot read {} on this host; what `files` and `stdin` name has to be on every host that runs the service", .path.display()
    )]
    Read {
        /// What could not be read.
        path: PathBuf,
        /// The reason.
        #[source]
        source: io::Error,
    },
    /// It is something else than the configuration says.
    #[error("{} is not a {expected}", .path.display())]
    Other {
        /// What it was.
        path: PathBuf,
        /// What was expected.
        expected: &'static str,
    },
    /// A link could show the component what it was not given.
    #[error("{} leads out of the folder of the service, or around in it; put there what it leads to", .path.display())]
    LeadsOut {
        /// The link.
        path: PathBuf,
    },
    /// The component, and everybody who gets the packed application, could read a key, a token, a secret or the data of a host.
    #[error(
        "{} would expose {}, which is {what}; put what the service reads into a folder of its own, and name that", .named.display(), .path.display()
    )]
    Private {
        /// What `files` or `stdin` names.
        named: PathBuf,
        /// The private file or folder.
        path: PathBuf,
        /// What that is.
        what: String,
    },
    /// Components know only text as names.
    #[error("the name of {} is not UTF-8; rename it", .path.display())]
    Name {
        /// The file.
        path: PathBuf,
    },
    /// Too much for this host's memory.
    #[error(
        "files and stdin take more than {limit} bytes; raise limits.files, or remove what the service does not need"
    )]
    TooLarge {
        /// `limits.files`.
        limit: u64,
    },
}

/// A file or a folder.
#[derive(Debug, Clone)]
pub enum Node {
    /// A file.
    File(Arc<File>),
    /// A folder.
    Folder(Arc<Folder>),
}

/// A file.
#[derive(Debug)]
pub struct File {
    /// Different for each file and folder of a service.
    pub number: u64,
    /// All of it.
    pub content: Bytes,
    /// When it was last changed.
    pub modified: SystemTime,
}

/// A folder.
#[derive(Debug, Default)]
pub struct Folder {
    /// As for files.
    pub number: u64,
    /// What is in it, by name.
    pub entries: BTreeMap<String, Node>,
}

/// What a service was given.
#[derive(Default)]
pub struct Given {
    /// The folder that it sees as `/`, if it has one.
    pub root: Option<Arc<Folder>>,
    /// Its standard input.
    pub stdin: Bytes,
}

/// What was read last.
#[derive(Default)]
pub struct Files(ArcSwap<Given>);

impl Files {
    /// What there is now.
    #[must_use]
    pub fn given(&self) -> Arc<Given> {
        self.0.load_full()
    }

    /// Puts `given` in the place of what there was. Calls under way keep what they have opened.
    pub fn set(&self, given: Given) {
        self.0.store(Arc::new(given));
    }
}

impl Given {
    /// Reads what a service is given, of at most `limit` bytes.
    ///
    /// # Errors
    /// See [`FilesError`].
    pub fn read(
        around: &Surroundings,
        limit: u64,
        protected: &Protected,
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
                return Err(other(path, "folder"));
            };
            given.root = Some(folder);
        }
        Ok(given)
    }
}

fn other(path: &Path, expected: &'static str) -> FilesError {
    let path = path.to_owned();
    FilesError::Other { path, expected }
}

struct Reader<'a> {
    disk: &'a dyn Disk,
    guard: Guard<'a>,
    /// The root as the cluster file names it.
    named: PathBuf,
    /// Secrets of the cluster files that were found on the way.
    secrets: Vec<(PathBuf, &'static str)>,
    /// Nothing outside is read.
    root: PathBuf,
    limit: u64,
    left: u64,
    number: u64,
    /// What was read, by its true path, since links may lead there too; none while it is being read.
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
        node.ok_or_else(|| other(path, "file or folder"))
    }

    fn private(&self, path: &Path, what: &str) -> FilesError {
        FilesError::Private {
            named: self.named.clone(),
            path: path.to_owned(),
            what: what.to_owned(),
        }
    }

    /// What is at `path`, a true one, of which the service's author knows the name `known`. None if it is neither file nor folder.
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
                // It may have grown.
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
                Node::Folder(Arc::new(Folder { number, entries }))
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

    /// What a link leads to. None if that is not there, as for everybody who follows it.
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
