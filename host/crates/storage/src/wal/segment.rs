//! Segment files: names, headers, preallocation and recycling.
//!
//! A numbered file always has a valid header, because it is written and synced under a temporary
//! name first.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::sector::{PART_NONE, SECTOR_BYTES, Sector, body, classify, seal};
use super::{Options, VERSION};
use bookshop_os::block::is_passing;
use bookshop_os::{BlockDisk, BlockFile};

/// Temporary name of a segment that is being allocated.
const NEW: &str = "new.tmp";

/// Temporary name of a segment that is being recycled.
const OLD: &str = "old.tmp";

/// Marker file that exists while the log's tail is being erased. See [`super::open`].
pub(super) const CUTTING: &str = "cutting.tmp";

const MAGIC: &[u8; 8] = b"bkshplog";

/// Bytes of a new segment to allocate per step. Each step blocks the log's thread.
const STEP_BYTES: u64 = 1 << 20;

/// Number of spare segments: one for the next entries, and one in reserve, without which entries
/// are refused.
const READY_MAX: usize = 2;

/// Maximum number of refusals before the disk is probed for space again.
const REFUSALS_MAX: u32 = 64;

/// A full, active or spare segment.
#[derive(Clone)]
pub(super) struct Segment {
    pub(super) number: u32,
    pub(super) path: PathBuf,
    pub(super) file: Arc<dyn BlockFile>,
    /// Total length in sectors.
    pub(super) sectors: u32,
    /// Number of sectors written.
    pub(super) used: u32,
    /// The last index of each group with entries in this segment.
    pub(super) lasts: BTreeMap<u32, u64>,
}

/// Parses the segment number from a file name.
pub(super) fn number_of(path: &Path) -> Option<u32> {
    let name = path.file_name()?.to_str()?.strip_suffix(".log")?;
    if name.len() != 10 || !name.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    name.parse().ok().filter(|number| *number > 0)
}

pub(super) fn path_of(folder: &Path, number: u32) -> PathBuf {
    folder.join(format!("{number:010}.log"))
}

/// Returns whether `path` is a temporary file left by a crash.
pub(super) fn is_unfinished(path: &Path) -> bool {
    path.file_name()
        .is_some_and(|name| name == NEW || name == OLD || name == CUTTING)
}

/// The result of parsing a segment header.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Header {
    /// A segment with the given number of sectors.
    Valid { sectors: u32 },
    /// A segment in a format that this binary does not support.
    Newer { version: u32 },
    /// Not a valid header.
    Invalid,
}

fn write_header(number: u32, sectors: u32) -> Vec<u8> {
    let mut sector = vec![0; SECTOR_BYTES];
    let fields = body(&mut sector);
    fields[..8].copy_from_slice(MAGIC);
    fields[8..12].copy_from_slice(&VERSION.to_le_bytes());
    fields[12..16].copy_from_slice(&sectors.to_le_bytes());
    seal(&mut sector, number, 0, PART_NONE);
    sector
}

/// Parses the first sector of a segment. The checksum, magic and version have the same offsets in
/// every format version.
pub(super) fn read_header(sector: &[u8], number: u32) -> Header {
    let Sector::Own {
        part: PART_NONE,
        body,
    } = classify(sector, number, 0, None)
    else {
        return Header::Invalid;
    };
    let field =
        |at: usize| u32::from_le_bytes([body[at], body[at + 1], body[at + 2], body[at + 3]]);
    if &body[..8] != MAGIC {
        return Header::Invalid;
    }
    match field(8) {
        VERSION => Header::Valid { sectors: field(12) },
        version if version > VERSION => Header::Newer { version },
        _ => Header::Invalid,
    }
}

/// Preallocated segments that are ready for writing.
pub(super) struct Spares {
    disk: Arc<dyn BlockDisk>,
    folder: PathBuf,
    segment_bytes: u64,
    ready: VecDeque<Segment>,
    making: Option<PartialSegment>,
    next_number: u32,
    /// Bytes of preallocation that are due: four for each byte written.
    due_bytes: u64,
    refused: u32,
    refused_max: u32,
}

/// A partly allocated segment.
struct PartialSegment {
    file: Arc<dyn BlockFile>,
    bytes: u64,
}

impl Spares {
    pub(super) fn new(
        disk: Arc<dyn BlockDisk>,
        folder: &Path,
        options: &Options,
        ready: VecDeque<Segment>,
        next_number: u32,
    ) -> Self {
        Self {
            disk,
            folder: folder.to_path_buf(),
            segment_bytes: options.segment_bytes,
            ready,
            making: None,
            next_number,
            due_bytes: 0,
            refused: 0,
            refused_max: 0,
        }
    }

    pub(super) fn ready(&self) -> usize {
        self.ready.len()
    }

    pub(super) fn take(&mut self) -> Option<Segment> {
        self.ready.pop_front()
    }

    /// Allocates a segment immediately and returns whether there was space. Attempts back off after
    /// a failure.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub(super) fn make(&mut self) -> io::Result<bool> {
        if self.refused < self.refused_max {
            self.refused += 1;
            return Ok(false);
        }
        // Allocate in one step, because all writers are blocked on it.
        self.making_continues(self.segment_bytes)?;
        Ok(self.refused_max == 0)
    }

    /// Clears the backoff for the next [`make`](Self::make).
    pub(super) fn forget_refusal(&mut self) {
        self.refused = self.refused_max;
    }

    /// Preallocates in proportion to the bytes written, so that both spares are ready before the
    /// active segment is half full.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub(super) fn keep_pace(&mut self, written: u64) -> io::Result<()> {
        if self.ready.len() >= READY_MAX {
            self.due_bytes = 0;
            return Ok(());
        }
        self.due_bytes = (self.due_bytes + 4 * written).min(2 * self.segment_bytes);
        let step = STEP_BYTES.min(self.segment_bytes);
        while self.due_bytes >= step && self.ready.len() < READY_MAX {
            self.due_bytes -= step;
            if !self.making_continues(step)? && self.refused_max > 0 {
                // The disk is full. Retry an eighth of a segment later.
                break;
            }
        }
        Ok(())
    }

    pub(super) fn segment_bytes(&self) -> u64 {
        self.segment_bytes
    }

    /// Runs one allocation step and returns whether more steps remain.
    fn making_continues(&mut self, step: u64) -> io::Result<bool> {
        let path = self.folder.join(NEW);
        match self.prepare(&path, step) {
            Ok(true) => Ok(true),
            Ok(false) => {
                let made = self.making.take();
                let file = made.expect("`prepare` created the file").file;
                let segment = self.name(&path, file)?;
                self.ready.push_back(segment);
                (self.refused, self.refused_max) = (0, 0);
                Ok(false)
            }
            // Recoverable even if the error came from a sync: nothing depends on this file yet.
            Err(error) if is_passing(&error) => {
                // Free the partial file. The state store may need the space for a checkpoint that
                // shrinks the log.
                if self.making.take().is_some() {
                    self.disk.remove(&path)?;
                    self.disk.sync_folder(&self.folder)?;
                }
                self.refused = 0;
                self.refused_max = (self.refused_max * 2).clamp(1, REFUSALS_MAX);
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }

    /// Extends the new file and returns whether more steps are needed before it can be renamed.
    fn prepare(&mut self, path: &Path, step: u64) -> io::Result<bool> {
        if self.making.is_none() {
            let file = self.disk.create(path)?;
            self.making = Some(PartialSegment { file, bytes: 0 });
        }
        let making = self.making.as_mut().expect("`making` was just set");
        let bytes = (making.bytes + step).min(self.segment_bytes);
        making.file.allocate(bytes)?;
        making.bytes = bytes;
        let is_complete = bytes == self.segment_bytes;
        let file = Arc::clone(&making.file);
        if is_complete {
            self.begin(&*file)?;
        } else {
            // Sync incrementally. Syncing a whole segment would stall batches for too long.
            file.sync()?;
        }
        Ok(!is_complete)
    }

    fn sectors(&self) -> u32 {
        u32::try_from(self.segment_bytes / SECTOR_BYTES as u64).expect("the options were validated")
    }

    /// Writes and syncs the next segment's header in `file`.
    fn begin(&self, file: &dyn BlockFile) -> io::Result<()> {
        file.write_at(0, &write_header(self.next_number, self.sectors()))?;
        file.sync()
    }

    /// Renames the file to the next segment number.
    fn name(&mut self, path: &Path, file: Arc<dyn BlockFile>) -> io::Result<Segment> {
        let (number, sectors) = (self.next_number, self.sectors());
        let numbered = path_of(&self.folder, number);
        self.disk.rename(path, &numbered)?;
        self.disk.sync_folder(&self.folder)?;
        self.next_number = number
            .checked_add(1)
            .ok_or_else(|| io::Error::other("the log has run out of segment numbers"))?;
        Ok(Segment {
            number,
            path: numbered,
            file,
            sectors,
            used: 1,
            lasts: BTreeMap::new(),
        })
    }

    /// Recycles or deletes an obsolete segment.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub(super) fn retire(&mut self, segment: Segment) -> io::Result<()> {
        self.forget_refusal();
        let sectors = u64::from(segment.sectors);
        if self.ready.len() >= READY_MAX || sectors * SECTOR_BYTES as u64 != self.segment_bytes {
            self.disk.remove(&segment.path)?;
            return self.disk.sync_folder(&self.folder);
        }
        let path = self.folder.join(OLD);
        self.disk.rename(&segment.path, &path)?;
        // The rename must be durable before the header changes, or the file could reappear under
        // its old number.
        self.disk.sync_folder(&self.folder)?;
        match self.begin(&*segment.file) {
            // On a full copy-on-write file system the overwrite fails, so free the file's space
            // instead.
            Err(error) if is_passing(&error) => {
                self.disk.remove(&path)?;
                return self.disk.sync_folder(&self.folder);
            }
            begun => begun?,
        }
        let recycled = self.name(&path, segment.file)?;
        self.ready.push_back(recycled);
        (self.refused, self.refused_max) = (0, 0);
        if self.ready.len() >= READY_MAX && self.making.take().is_some() {
            self.disk.remove(&self.folder.join(NEW))?;
            self.disk.sync_folder(&self.folder)?;
        }
        Ok(())
    }
}
