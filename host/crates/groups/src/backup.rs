//! The backup format: one file with the state of replicated services, each as of one log entry.
//!
//! ```text
//! file:  "BSHBACK1", frames
//! frame: kind: u8, length of the content: u32 LE, crc32c of kind, length and content: u32 LE, content
//! ```
//!
//! | kind | content |
//! |---|---|
//! | 1 | [`Header`] as JSON; the first frame |
//! | 2 | [`Section`] as JSON: starts a service |
//! | 3 | length-prefixed keys and values |
//! | 4 | [`Total`] as JSON: ends a service |
//! | 5 | SHA-256 of everything before this frame; the last frame |

use bookshop_os::block::{BlockDisk, BlockFile};
use bookshop_replica::bytes::{Reader as BytesReader, Writer as BytesWriter};
use bookshop_replica::keyspace::ROSTER;
use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const MAGIC: &[u8; 8] = b"BSHBACK1";
/// The format version that this binary writes, and the only one that it reads.
pub const FORMAT: u32 = 1;
const FRAME_BYTES: usize = 9;
/// Maximum frame content: one chunk of state plus one more pair, whose value is at most a few MiB.
const CONTENT_BYTES_MAX: usize = 64 << 20;
const HASH_BYTES: usize = 32;

/// Metadata of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// See [`FORMAT`].
    pub format: u32,
    /// The name of the cluster.
    pub cluster: String,
    /// Start time of the backup, in milliseconds since the Unix epoch.
    pub begun_ms: u64,
    /// The services, in file order.
    pub services: Vec<String>,
}

/// The header of one service in a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Section {
    /// The service's name.
    pub service: String,
    /// Index of the last entry included in the state.
    pub index: u64,
    /// The term in which that entry was known to be committed.
    pub term: u64,
    /// The hosts that had replicas.
    pub members: Vec<String>,
}

/// Totals for one service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Total {
    /// Number of key-value pairs.
    pub pairs: u64,
    /// Total size of the keys and values.
    pub bytes: u64,
    /// Hexadecimal SHA-256 of all pairs except the membership record, so a restore does not change
    /// it.
    pub hash: String,
}

/// A failure to write or read a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// An I/O operation failed.
    #[error("cannot access {}", .path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The file is not a backup.
    #[error("{} is not a bookshop-host backup", .path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// The backup was written by a newer version.
    #[error("{} has format {format}, but this version reads format {FORMAT}: use the version that wrote it", .path.display())]
    Version {
        /// The file.
        path: PathBuf,
        /// The file's format version.
        format: u32,
    },
    /// The backup is corrupt.
    #[error("{} is corrupt at byte {offset}: {what}", .path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// Byte offset at which the corruption was detected.
        offset: u64,
        /// Description of the corruption.
        what: &'static str,
    },
}

/// Keys and values.
pub type Pairs = Vec<(Bytes, Bytes)>;

/// One item read from a backup.
#[derive(Debug, PartialEq, Eq)]
pub enum Item {
    /// The start of a service.
    Section(Section),
    /// A chunk of the service's keys and values.
    Pairs(Pairs),
    /// The end of the service.
    Total(Total),
    /// The end of the backup.
    End,
}

/// Accumulates the totals of a service.
#[derive(Default)]
struct TotalAccumulator {
    pairs: u64,
    bytes: u64,
    hash: Sha256,
}

impl TotalAccumulator {
    fn add(&mut self, pairs: &[(Bytes, Bytes)]) {
        for (key, value) in pairs {
            self.pairs += 1;
            self.bytes += (key.len() + value.len()) as u64;
            if key == ROSTER {
                continue;
            }
            for part in [key, value] {
                self.hash.update((part.len() as u64).to_le_bytes());
                self.hash.update(part);
            }
        }
    }

    fn total(&mut self) -> Total {
        let Self { pairs, bytes, hash } = std::mem::take(self);
        Total {
            pairs,
            bytes,
            hash: hex::encode(hash.finalize()),
        }
    }
}

/// The destination of a backup.
enum Target {
    File(Arc<dyn BlockFile>),
    /// Written strictly sequentially, because the reader may be a compressor or an uploader.
    Stream(Box<dyn io::Write>),
}

/// Writes a backup.
pub struct Writer {
    path: PathBuf,
    target: Target,
    offset: u64,
    all: Sha256,
    adding: TotalAccumulator,
}

impl Writer {
    /// Starts a backup in a new file, which must not exist yet.
    ///
    /// # Errors
    /// [`BackupError::Io`].
    pub fn create(disk: &dyn BlockDisk, path: &Path, header: &Header) -> Result<Self, BackupError> {
        let failed = |source| BackupError::Io {
            path: path.to_path_buf(),
            source,
        };
        let file = disk.create(path).map_err(failed)?;
        Self::begin(Target::File(file), path, header)
    }

    /// Starts a backup to a stream. Errors refer to the stream as `name`.
    ///
    /// # Errors
    /// [`BackupError::Io`]. This and later writes also fail if the reader closes the stream early.
    pub fn stream(
        stream: Box<dyn io::Write>,
        name: &str,
        header: &Header,
    ) -> Result<Self, BackupError> {
        Self::begin(Target::Stream(stream), Path::new(name), header)
    }

    fn begin(target: Target, path: &Path, header: &Header) -> Result<Self, BackupError> {
        let mut writer = Self {
            target,
            path: path.to_path_buf(),
            offset: 0,
            all: Sha256::default(),
            adding: TotalAccumulator::default(),
        };
        writer.put(MAGIC)?;
        writer.json(1, header)?;
        Ok(writer)
    }

    /// Starts a service.
    ///
    /// # Errors
    /// [`BackupError::Io`].
    pub fn section(&mut self, section: &Section) -> Result<(), BackupError> {
        self.adding = TotalAccumulator::default();
        self.json(2, section)
    }

    /// Appends pairs to the current service, in key order.
    ///
    /// # Errors
    /// See [`section`](Self::section).
    pub fn pairs(&mut self, pairs: &[(Bytes, Bytes)]) -> Result<(), BackupError> {
        if pairs.is_empty() {
            return Ok(());
        }
        self.adding.add(pairs);
        let mut content = BytesWriter::with_capacity(1 << 20);
        for (key, value) in pairs {
            content.text(key);
            content.text(value);
        }
        self.frame(3, &content.finish())
    }

    /// Ends a service.
    ///
    /// # Errors
    /// See [`section`](Self::section).
    pub fn total(&mut self) -> Result<Total, BackupError> {
        let total = self.adding.total();
        self.json(4, &total)?;
        Ok(total)
    }

    /// Ends the backup, and fsyncs the file or flushes the stream. Returns the total length.
    ///
    /// # Errors
    /// See [`section`](Self::section).
    pub fn finish(mut self) -> Result<u64, BackupError> {
        let hash = self.all.clone().finalize();
        self.frame(5, &hash)?;
        let synced = match &mut self.target {
            Target::File(file) => file.sync(),
            Target::Stream(stream) => stream.flush(),
        };
        synced.map_err(|source| self.failed(source))?;
        Ok(self.offset)
    }

    fn json(&mut self, kind: u8, content: &impl Serialize) -> Result<(), BackupError> {
        let content = serde_json::to_vec(content).map_err(|error| self.failed(error.into()))?;
        self.frame(kind, &content)
    }

    fn frame(&mut self, kind: u8, content: &[u8]) -> Result<(), BackupError> {
        let length = u32::try_from(content.len());
        let length = length.map_err(|_| self.failed(io::ErrorKind::InvalidInput.into()))?;
        self.put(&frame_head(kind, length, content))?;
        self.put(content)
    }

    fn put(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        let written = match &mut self.target {
            Target::File(file) => file.write_at(self.offset, bytes),
            Target::Stream(stream) => stream.write_all(bytes),
        };
        written.map_err(|source| self.failed(source))?;
        self.all.update(bytes);
        self.offset += bytes.len() as u64;
        Ok(())
    }

    fn failed(&self, source: io::Error) -> BackupError {
        BackupError::Io {
            path: self.path.clone(),
            source,
        }
    }
}

fn frame_head(kind: u8, length: u32, content: &[u8]) -> [u8; FRAME_BYTES] {
    let mut head = [0; FRAME_BYTES];
    head[0] = kind;
    head[1..5].copy_from_slice(&length.to_le_bytes());
    let checksum = crc32c::crc32c_append(crc32c::crc32c(&head[..5]), content);
    head[5..].copy_from_slice(&checksum.to_le_bytes());
    head
}

/// Reads a backup sequentially.
pub struct Reader {
    path: PathBuf,
    file: Arc<dyn BlockFile>,
    length: u64,
    offset: u64,
    all: Sha256,
    adding: TotalAccumulator,
    is_in_section: bool,
    header: Header,
}

impl Reader {
    /// Opens a backup and reads its header.
    ///
    /// # Errors
    /// See [`BackupError`].
    pub fn open(disk: &dyn BlockDisk, path: &Path) -> Result<Self, BackupError> {
        let failed = |source| BackupError::Io {
            path: path.to_path_buf(),
            source,
        };
        let file = disk.open_to_read(path).map_err(failed)?;
        let length = file.len().map_err(failed)?;
        let mut reader = Self {
            path: path.to_path_buf(),
            file,
            length,
            offset: 0,
            all: Sha256::default(),
            adding: TotalAccumulator::default(),
            is_in_section: false,
            header: Header {
                format: FORMAT,
                cluster: String::new(),
                begun_ms: 0,
                services: Vec::new(),
            },
        };
        let foreign = || BackupError::Foreign {
            path: path.to_path_buf(),
        };
        if length < MAGIC.len() as u64 || reader.take(MAGIC.len())? != MAGIC[..] {
            return Err(foreign());
        }
        let (kind, content) = reader.frame()?;
        if kind != 1 {
            return Err(reader.damaged("the header is missing"));
        }
        // Read `format` first: it is the only field that other format versions must share.
        let format: serde_json::Value = reader.parse(&content)?;
        let format = format["format"]
            .as_u64()
            .and_then(|it| u32::try_from(it).ok());
        match format {
            Some(FORMAT) => {}
            Some(format) => {
                return Err(BackupError::Version {
                    path: path.to_path_buf(),
                    format,
                });
            }
            None => return Err(foreign()),
        }
        reader.header = reader.parse(&content)?;
        Ok(reader)
    }

    /// Returns the backup's header.
    #[must_use]
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Reads the next item and verifies its checksum.
    ///
    /// # Errors
    /// See [`BackupError`].
    pub fn item(&mut self) -> Result<Item, BackupError> {
        let before = self.all.clone().finalize();
        let (kind, content) = self.frame()?;
        match (kind, self.is_in_section) {
            (2, false) => {
                self.is_in_section = true;
                self.adding = TotalAccumulator::default();
                Ok(Item::Section(self.parse(&content)?))
            }
            (3, true) => {
                let mut reader = BytesReader::new(content);
                let mut pairs = Pairs::new();
                while !reader.is_at_end() {
                    let mut next = || reader.text().ok();
                    let pair = next().and_then(|key| Some((key, next()?)));
                    pairs.push(pair.ok_or_else(|| self.damaged("a key or value is truncated"))?);
                }
                self.adding.add(&pairs);
                Ok(Item::Pairs(pairs))
            }
            (4, true) => {
                self.is_in_section = false;
                let total: Total = self.parse(&content)?;
                if total != self.adding.total() {
                    return Err(self.damaged("part of a service is missing or was changed"));
                }
                Ok(Item::Total(total))
            }
            (5, false) if content[..] == before[..] && self.offset == self.length => Ok(Item::End),
            (5, false) => Err(self.damaged("the file checksum does not match")),
            _ => Err(self.damaged("frames are out of order")),
        }
    }

    /// Reads the entire backup to verify its integrity.
    ///
    /// # Errors
    /// See [`BackupError`].
    pub fn check(mut self) -> Result<Vec<(Section, Total)>, BackupError> {
        let mut found = Vec::new();
        let mut current = None;
        loop {
            match self.item()? {
                Item::Section(section) => current = Some(section),
                Item::Pairs(_) => {}
                Item::Total(total) => found.extend(current.take().map(|section| (section, total))),
                Item::End => return Ok(found),
            }
        }
    }

    fn frame(&mut self) -> Result<(u8, Bytes), BackupError> {
        let head = self.take(FRAME_BYTES)?;
        let mut length = [0; 4];
        length.copy_from_slice(&head[1..5]);
        let length = u32::from_le_bytes(length);
        let bytes = usize::try_from(length).unwrap_or(usize::MAX);
        if bytes > CONTENT_BYTES_MAX || (head[0] == 5 && bytes != HASH_BYTES) {
            return Err(self.damaged("a length is too large"));
        }
        let content = self.take(bytes)?;
        if frame_head(head[0], length, &content)[..] != head[..] {
            return Err(self.damaged("a frame checksum does not match"));
        }
        Ok((head[0], content))
    }

    fn take(&mut self, bytes: usize) -> Result<Bytes, BackupError> {
        if self.offset + bytes as u64 > self.length {
            return Err(self.damaged("the file is truncated"));
        }
        let mut read = vec![0; bytes];
        let done = self.file.read_at(self.offset, &mut read);
        done.map_err(|source| BackupError::Io {
            path: self.path.clone(),
            source,
        })?;
        self.all.update(&read);
        self.offset += bytes as u64;
        Ok(read.into())
    }

    fn parse<T: DeserializeOwned>(&self, content: &[u8]) -> Result<T, BackupError> {
        serde_json::from_slice(content)
            .map_err(|_| self.damaged("a metadata frame cannot be parsed"))
    }

    fn damaged(&self, what: &'static str) -> BackupError {
        BackupError::Damaged {
            path: self.path.clone(),
            offset: self.offset,
            what,
        }
    }
}

#[cfg(test)]
mod tests;
