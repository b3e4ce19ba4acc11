//! Scans a whole log read-only to find its end and verify its integrity. Both opening and checking
//! use this scan.
//!
//! A batch is written only after the previous one was synced, and its header records that. When the
//! expected batch is not intact, these rules apply:
//! - A later batch exists: the expected batch was acknowledged, so the log is corrupt.
//! - Some of its sectors were never written: its sync did not return, so it is a torn tail to
//!   truncate.
//! - All its sectors were written, but some have changed: the log is corrupt.
//! - None of it exists: the log ends here, unless misplaced sectors show that the disk misdirects
//!   writes.
//!
//! The expected batch follows the last one, or starts the next segment if it did not fit.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::batch::{self, BatchRead, HEADER_BYTES};
use super::groups::Location;
use super::record::{self, StoredRecord};
use super::sector::{SECTOR_BYTES, Sector, classify};
use super::segment::{self, Header, Segment};
use super::{Mutant, OpenError};
use bookshop_os::{BlockDisk, BlockFile};

/// An item encountered during a walk.
pub(super) enum Visit<'a> {
    /// A batch. Its records are visited next.
    Batch {
        segment: &'a Path,
        position: u32,
        sequence: u64,
    },
    /// A record.
    Record {
        record: StoredRecord<'a>,
        location: Location,
    },
}

/// A corruption found in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The affected file.
    pub file: PathBuf,
    /// Byte offset in the file.
    pub offset: u64,
    /// A description of the problem.
    pub what: String,
}

/// The result of a walk.
#[derive(Default)]
pub(super) struct WalkResult {
    /// The segments with batches, oldest first, followed by the spares. `used` is the end of a
    /// segment's last batch.
    pub(super) segments: Vec<Segment>,
    /// Number of segments with batches.
    pub(super) begun: usize,
    /// The segment index and sector range of a torn batch.
    pub(super) torn: Option<(usize, Range<u32>)>,
    /// The segment index and sector range of the last batch.
    pub(super) last_batch: Option<(usize, Range<u32>)>,
    /// The sequence number of the next batch.
    pub(super) next_sequence: u64,
    /// Files left over by a crash.
    pub(super) leftovers: Vec<PathBuf>,
    /// The problems collected by a lenient walk.
    pub(super) problems: Vec<Problem>,
}

/// The end of a segment's batches.
struct End {
    position: u32,
    found: BatchRead,
    /// Sectors past the end that were written for this segment.
    remains: Option<Range<u32>>,
    /// The start of a batch in `remains` that was written after the missing one.
    proof: Option<u32>,
    /// A misplaced sector past the end, possibly part of the missing batch.
    misplaced: Option<u32>,
}

struct Walk<'a> {
    disk: &'a Arc<dyn BlockDisk>,
    mutant: Option<Mutant>,
    /// Whether to continue after a problem.
    lenient: bool,
    visit: &'a mut dyn FnMut(Visit<'_>) -> Result<(), String>,
    walked: WalkResult,
    /// The next batch's sequence number. Unknown at the start of a log whose first segments were
    /// retired.
    expected: Option<u64>,
    sectors: Vec<u8>,
    batch: Vec<u8>,
}

/// Walks the log in `folder`. Collects all problems if `lenient`, and otherwise fails on the first.
pub(super) fn walk(
    disk: &Arc<dyn BlockDisk>,
    folder: &Path,
    mutant: Option<Mutant>,
    lenient: bool,
    visit: &mut dyn FnMut(Visit<'_>) -> Result<(), String>,
) -> Result<WalkResult, OpenError> {
    let mut walk = Walk {
        disk,
        mutant,
        lenient,
        visit,
        walked: WalkResult::default(),
        expected: None,
        sectors: Vec::new(),
        batch: Vec::new(),
    };
    walk.run(folder)?;
    walk.walked.next_sequence = walk.expected.unwrap_or(1);
    Ok(walk.walked)
}

impl Walk<'_> {
    fn problem(&mut self, file: &Path, sector: u32, what: String) -> Result<(), OpenError> {
        let (file, offset) = (file.to_path_buf(), u64::from(sector) * SECTOR_BYTES as u64);
        if !self.lenient {
            return Err(OpenError::Corrupt { file, offset, what });
        }
        self.walked.problems.push(Problem { file, offset, what });
        Ok(())
    }

    fn run(&mut self, folder: &Path) -> Result<(), OpenError> {
        let files = self.disk.list(folder).map_err(OpenError::io(folder))?;
        let mut numbered = BTreeMap::new();
        for path in files {
            if let Some(number) = segment::number_of(&path) {
                numbered.insert(number, path);
            } else if segment::is_unfinished(&path) {
                self.walked.leftovers.push(path);
            }
        }
        // Obsolete segments are removed together, so a crash may leave some of them before a gap.
        // The positions at the start of each segment show whether the missing ones were still
        // needed.
        let mut first = numbered.last_key_value().map_or(1, |(last, _)| *last);
        while first > 1 && numbered.contains_key(&(first - 1)) {
            first -= 1;
        }
        let run = numbered.split_off(&first);
        let before_gap = numbered.into_values();
        self.walked.leftovers.extend(before_gap);
        self.expected = (first == 1).then_some(1);
        let mut previous: Option<End> = None;
        for (number, path) in run {
            let Some(segment) = self.open(number, path)? else {
                continue;
            };
            let end = self.segment(segment, previous.as_ref())?;
            let begun = end.position > 1 || end.remains.is_some();
            if begun || previous.is_none() {
                previous = Some(end);
            } else {
                self.check_next(&end, previous.as_ref())?;
            }
        }
        self.finish(folder, first, previous)
    }

    /// Validates a segment's header and loads its sectors.
    fn open(&mut self, number: u32, path: PathBuf) -> Result<Option<Segment>, OpenError> {
        let file = self.disk.open(&path).map_err(OpenError::io(&path))?;
        let length = file.len().map_err(OpenError::io(&path))?;
        let length = length / SECTOR_BYTES as u64;
        self.sectors.clear();
        let mut sectors = 0;
        if length > 0 {
            let mut sector = [0; SECTOR_BYTES];
            file.read_at(0, &mut sector).map_err(OpenError::io(&path))?;
            match segment::read_header(&sector, number) {
                Header::Valid { sectors: found } => sectors = found,
                Header::Newer { version } => {
                    return Err(OpenError::NewerFormat {
                        file: path,
                        version,
                    });
                }
                Header::Invalid => {}
            }
        }
        if sectors == 0 || u64::from(sectors) > length {
            let what = if sectors == 0 {
                "no valid header".to_owned()
            } else {
                format!("truncated to {length} of {sectors} sectors")
            };
            self.problem(&path, 0, what)?;
            return Ok(None);
        }
        self.sectors.resize(sectors as usize * SECTOR_BYTES, 0);
        read(&*file, &mut self.sectors).map_err(OpenError::io(&path))?;
        Ok(Some(Segment {
            number,
            path,
            file,
            sectors,
            used: 1,
            lasts: BTreeMap::new(),
        }))
    }

    /// Reads a segment's batches. `previous` is the end of the preceding segments.
    fn segment(&mut self, mut segment: Segment, previous: Option<&End>) -> Result<End, OpenError> {
        let mut position = 1;
        loop {
            let found = self.read(&segment, position);
            if let BatchRead::Batch(header) = found {
                self.check_sequence(&segment, position, header.sequence, previous)?;
                self.records(&mut segment, position, header.sequence)?;
                let next = position + header.sectors();
                let index = self.walked.segments.len();
                self.walked.last_batch = Some((index, position..next));
                self.expected = Some(header.sequence + 1);
                position = next;
                segment.used = next;
                continue;
            }
            let end = self.end(&segment, position, found);
            let begun = end.position > 1 || end.remains.is_some();
            if position == 1 && begun {
                self.check_previous(previous)?;
            }
            // Later segments are written only after this one is full or synced, so the sectors that
            // follow here are enough to decide.
            if let Some(proof) = end.proof {
                let what = match end.found {
                    BatchRead::Damaged { what, .. } => what,
                    BatchRead::Torn => "a batch with missing sectors",
                    BatchRead::Nothing | BatchRead::Batch(_) => "a missing batch",
                };
                let what = format!("{what}, although sector {proof} was written later");
                self.problem(&segment.path, end.problem_position(), what)?;
                self.expected = None;
                position = proof;
                continue;
            }
            if let Some(misplaced) = end.misplaced {
                self.problem(&segment.path, misplaced, batch::MISPLACED.to_owned())?;
            }
            if begun {
                self.walked.begun = self.walked.segments.len() + 1;
            }
            self.walked.segments.push(segment);
            return Ok(end);
        }
    }

    fn read(&mut self, segment: &Segment, position: u32) -> BatchRead {
        let batch = &mut self.batch;
        batch::read(&self.sectors, segment.number, position, self.mutant, batch)
    }

    fn end(&self, segment: &Segment, position: u32, found: BatchRead) -> End {
        let mut end = End {
            position,
            found,
            remains: None,
            proof: None,
            misplaced: None,
        };
        let start = position as usize * SECTOR_BYTES;
        for (sector, at) in self.sectors[start..]
            .chunks_exact(SECTOR_BYTES)
            .zip(position..)
        {
            let (part, body) = match classify(sector, segment.number, at, self.mutant) {
                Sector::Own { part, body } => (part, body),
                Sector::Misplaced => {
                    end.misplaced.get_or_insert(at);
                    continue;
                }
                // A bit flip in unused space loses no data.
                Sector::Older | Sector::Damaged => continue,
            };
            end.remains = Some(position..at + 1);
            if part != 0 || at == position || end.proof.is_some() {
                continue;
            }
            let synced = batch::Header::decode(body).map(|header| header.synced);
            if synced.is_some_and(|synced| self.expected.is_none_or(|expected| synced >= expected))
            {
                end.proof = Some(at);
            }
        }
        end
    }

    /// Checks that a batch directly follows the previous one.
    fn check_sequence(
        &mut self,
        segment: &Segment,
        position: u32,
        sequence: u64,
        previous: Option<&End>,
    ) -> Result<(), OpenError> {
        match self.expected {
            Some(expected) if expected != sequence => {
                let what = format!("found batch {sequence}, expected {expected}");
                self.problem(&segment.path, position, what)
            }
            // The remains of a torn batch are erased before any later write.
            Some(_) if position == 1 && previous.is_some_and(|end| end.remains.is_some()) => {
                self.check_previous(previous)
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Reports remains at the end of the previous segment as corruption, because a segment is
    /// started only after all earlier ones are synced.
    fn check_previous(&mut self, previous: Option<&End>) -> Result<(), OpenError> {
        let Some(end) = previous else {
            return Ok(());
        };
        let (Some(_), Some(segment)) = (&end.remains, self.walked.segments.last()) else {
            return Ok(());
        };
        let path = segment.path.clone();
        let what = "a damaged batch, although the next segment was written later".to_owned();
        self.problem(&path, end.problem_position(), what)
    }

    /// Detects a last batch that starts its segment and consists only of one damaged sector.
    fn check_next(&mut self, end: &End, previous: Option<&End>) -> Result<(), OpenError> {
        let segments = &self.walked.segments;
        let (BatchRead::Damaged { position, what }, Some(segment)) = (&end.found, segments.last())
        else {
            return Ok(());
        };
        let follows = self.walked.begun + 1 == segments.len();
        if !follows || previous.is_some_and(|end| end.remains.is_some()) {
            return Ok(());
        }
        let path = segment.path.clone();
        self.problem(&path, *position, (*what).to_owned())
    }

    fn records(
        &mut self,
        segment: &mut Segment,
        position: u32,
        sequence: u64,
    ) -> Result<(), OpenError> {
        let batch = std::mem::take(&mut self.batch);
        let result = self.visit_records(segment, position, sequence, &batch);
        self.batch = batch;
        match result {
            Ok(()) => Ok(()),
            Err(what) => self.problem(&segment.path, position, what),
        }
    }

    fn visit_records(
        &mut self,
        segment: &mut Segment,
        position: u32,
        sequence: u64,
        batch: &[u8],
    ) -> Result<(), String> {
        (self.visit)(Visit::Batch {
            segment: &segment.path,
            position,
            sequence,
        })?;
        let mut start = HEADER_BYTES;
        while start < batch.len() {
            let (record, bytes) =
                StoredRecord::decode(&batch[start..]).ok_or("an unreadable record")?;
            if let StoredRecord::Entry { group, index, .. } = record {
                segment.lasts.insert(group, index);
            }
            // A batch is smaller than a segment, whose sector count fits in 32 bits. Its bytes are
            // verified when it is read back.
            let payload_start = start + record::HEADER_BYTES;
            let location = Location {
                segment: segment.number,
                batch: position,
                start: u32::try_from(payload_start).map_err(|error| error.to_string())?,
                bytes: u32::try_from(bytes - record::HEADER_BYTES)
                    .map_err(|error| error.to_string())?,
            };
            (self.visit)(Visit::Record { record, location })?;
            start += bytes;
        }
        Ok(())
    }

    /// Checks the end of the log.
    fn finish(&mut self, folder: &Path, first: u32, last: Option<End>) -> Result<(), OpenError> {
        if self.expected.is_none()
            || (self.walked.begun == 0 && !self.leftover_segments().is_empty())
        {
            let missing = segment::path_of(folder, first.saturating_sub(1).max(1));
            self.problem(&missing, 0, "the segment is missing".to_owned())?;
        }
        let Some(end) = last else {
            return Ok(());
        };
        let index = self.walked.begun.saturating_sub(1);
        if let (BatchRead::Damaged { what, .. }, Some(segment)) =
            (&end.found, self.walked.segments.get(index))
        {
            let (path, what) = (segment.path.clone(), (*what).to_owned());
            self.problem(&path, end.problem_position(), what)?;
        }
        if let Some(remains) = end.remains {
            self.walked.torn = Some((index, remains));
            // A segment that holds only the remains of its first batch counts as unused.
            if end.position == 1 && index > 0 {
                self.walked.begun = index;
            }
        }
        Ok(())
    }

    fn leftover_segments(&self) -> Vec<&PathBuf> {
        let leftovers = self.walked.leftovers.iter();
        leftovers
            .filter(|path| segment::number_of(path).is_some())
            .collect()
    }
}

impl End {
    fn problem_position(&self) -> u32 {
        match self.found {
            BatchRead::Damaged { position, .. } => position,
            BatchRead::Batch(_) | BatchRead::Torn | BatchRead::Nothing => self.position,
        }
    }
}

/// Maximum size of one read.
const READ_BYTES: usize = 1 << 20;

fn read(file: &dyn BlockFile, bytes: &mut [u8]) -> io::Result<()> {
    for (part, offset) in bytes.chunks_mut(READ_BYTES).zip((0..).step_by(READ_BYTES)) {
        file.read_at(offset, part)?;
    }
    Ok(())
}
