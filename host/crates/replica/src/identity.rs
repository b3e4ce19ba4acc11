//! A replica's persistent metadata in the log: its identity, its term and vote, and where its log
//! starts.
//!
//! It is one small record, written whole together with the entries that it describes. The log keeps
//! the latest one.

use super::bytes::{InvalidRecord, Reader, Writer};
use super::founding::{Founding, Lineage, PREDECESSORS_MAX};
use super::roster::Roster;
use super::wit::HardState;
use bytes::Bytes;

/// The format of a record without a lineage, which earlier versions can also read. Format 1 had no
/// replicas.
const FORMAT: u8 = 2;
/// Format 2, followed by the lineage.
const FORMAT_WITH_LINEAGE: u8 = 3;

/// Replica numbers in one generation. A restored or recovered group uses the next generation, so no
/// number appears twice in its logs.
pub(crate) const GENERATION: u64 = 1_000_000;

/// Returns the first ID of `founding`, which replaces a group whose next ID is `next_id`.
#[must_use]
pub fn next_generation(founding: Founding, next_id: u64) -> u64 {
    founding.id((next_id / GENERATION + 1) * GENERATION + 1)
}

/// The index and the term of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Position {
    /// The log index.
    pub index: u64,
    /// The Raft term.
    pub term: u64,
}

/// A replica's lifecycle stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Birth {
    /// The replica exists, but must not participate until every other founder exists.
    Prepared,
    /// The replica participates in the group.
    Started,
    /// The replica no longer participates. It keeps its data until the group adds it again under a
    /// new ID.
    Removed,
    /// The replica's data is invalid, because the group is adding it again.
    Void,
}

/// A replica's identity and the Raft state that it must persist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// The service.
    pub service: String,
    /// The replica's ID in the group.
    pub id: u64,
    /// The lifecycle stage.
    pub birth: Birth,
    /// The group's initial members. Empty if this replica was added later.
    pub first: Roster,
    /// The Raft hard state: term, vote and commit index.
    pub hard: HardState,
    /// The position just before the first retained entry.
    pub start: Position,
    /// A snapshot being installed. The state store shows whether the installation completed.
    pub installing: Option<Position>,
    /// The lineage of the founding, or `None` if an earlier host version created the replica or
    /// founded the group.
    pub lineage: Option<Lineage>,
}

impl Identity {
    /// Creates the identity of a founding member. Its log starts after the initial state that all
    /// founders share, at index 1 and term 1.
    #[must_use]
    pub fn first(service: &str, id: u64, roster: Roster, birth: Birth) -> Self {
        Self {
            service: service.to_owned(),
            id,
            birth,
            first: roster,
            hard: HardState {
                term: 1,
                vote: 0,
                commit: 1,
            },
            start: Position { index: 1, term: 1 },
            installing: None,
            lineage: None,
        }
    }

    /// Creates the identity of an empty replica that joins an existing group.
    #[must_use]
    pub fn added(service: &str, id: u64) -> Self {
        Self {
            service: service.to_owned(),
            id,
            birth: Birth::Started,
            first: Roster::empty(),
            hard: HardState {
                term: 0,
                vote: 0,
                commit: 0,
            },
            start: Position::default(),
            installing: None,
            lineage: None,
        }
    }

    /// Creates the tombstone of a deleted replica.
    #[must_use]
    pub fn deleted(service: &str) -> Self {
        Self {
            birth: Birth::Void,
            ..Self::added(service, 0)
        }
    }

    /// Whether the host has no replica of the group.
    #[must_use]
    pub fn is_deleted(&self) -> bool {
        self.birth == Birth::Void && self.id == 0
    }

    /// Encodes the record for storage.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let mut writer = Writer::with_capacity(128);
        writer.byte(match self.lineage {
            Some(_) => FORMAT_WITH_LINEAGE,
            None => FORMAT,
        });
        writer.text(&self.service);
        writer.number(self.id);
        writer.byte(match self.birth {
            Birth::Prepared => 0,
            Birth::Started => 1,
            Birth::Removed => 2,
            Birth::Void => 3,
        });
        writer.text(self.first.to_bytes());
        for number in [
            self.hard.term,
            self.hard.vote,
            self.hard.commit,
            self.start.index,
            self.start.term,
        ] {
            writer.number(number);
        }
        let installing = self.installing.unwrap_or_default();
        writer.number(installing.index);
        writer.number(installing.term);
        if let Some(lineage) = &self.lineage {
            writer.number(lineage.revision);
            writer.number(lineage.predecessors.len() as u64);
            for founding in &lineage.predecessors {
                writer.number(founding.id(0));
            }
        }
        writer.finish()
    }

    /// Decodes the output of [`to_bytes`](Self::to_bytes).
    ///
    /// # Errors
    /// [`InvalidRecord`] if the input is not a valid record.
    pub fn from_bytes(bytes: Bytes) -> Result<Self, InvalidRecord> {
        let mut reader = Reader::new(bytes);
        let format = reader.byte()?;
        if !matches!(format, FORMAT | FORMAT_WITH_LINEAGE) {
            return Err(InvalidRecord);
        }
        let service = reader.text()?;
        let service = std::str::from_utf8(&service).map_err(|_| InvalidRecord)?;
        let id = reader.number()?;
        let birth = match reader.byte()? {
            0 => Birth::Prepared,
            1 => Birth::Started,
            2 => Birth::Removed,
            3 => Birth::Void,
            _ => return Err(InvalidRecord),
        };
        let first = Roster::from_bytes(reader.text()?)?;
        let mut number = || reader.number();
        let hard = HardState {
            term: number()?,
            vote: number()?,
            commit: number()?,
        };
        let mut position = || -> Result<Position, InvalidRecord> {
            Ok(Position {
                index: number()?,
                term: number()?,
            })
        };
        let (start, installing) = (position()?, position()?);
        let lineage = (format == FORMAT_WITH_LINEAGE).then(|| read_lineage(&mut reader));
        let lineage = lineage.transpose()?;
        if !reader.is_at_end() {
            return Err(InvalidRecord);
        }
        Ok(Self {
            service: service.to_owned(),
            id,
            birth,
            first,
            hard,
            start,
            installing: Some(installing).filter(|position| position.index > 0),
            lineage,
        })
    }
}

fn read_lineage(reader: &mut Reader) -> Result<Lineage, InvalidRecord> {
    let (revision, count) = (reader.number()?, reader.number()?);
    if count > PREDECESSORS_MAX as u64 {
        return Err(InvalidRecord);
    }
    let predecessors = (0..count).map(|_| reader.number().map(Founding::of));
    Ok(Lineage {
        revision,
        predecessors: predecessors.collect::<Result<_, _>>()?,
    })
}

/// Returns the index through which the state store may hold data that was never in the log,
/// according to a replica's record. Such data is a snapshot being installed, or the initial state.
/// For a void replica, there is no limit.
#[must_use]
pub fn elsewhere(record: &[u8]) -> u64 {
    let identity = Identity::from_bytes(Bytes::copy_from_slice(record));
    identity.map_or(0, |identity| {
        if identity.birth == Birth::Void {
            return u64::MAX;
        }
        let installing = identity.installing.map_or(0, |position| position.index);
        installing.max(identity.start.index)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_is_read_as_it_was_written_and_not_if_it_is_cut_short() {
        let roster = Roster::first([&"alpha".parse().unwrap(), &"beta".parse().unwrap()]);
        let mut identity = Identity::first("orders", 2, roster, Birth::Prepared);
        identity.installing = Some(Position { index: 9, term: 3 });
        for lineage in [None, Some(Lineage::default().after(Founding::draw(7)))] {
            identity.lineage = lineage;
            let bytes = identity.to_bytes();
            assert_eq!(Identity::from_bytes(bytes.clone()).as_ref(), Ok(&identity));
            for length in 0..bytes.len() {
                let cut = Identity::from_bytes(bytes.slice(..length));
                assert_eq!(cut, Err(InvalidRecord), "{length}");
            }
        }
    }
}
