//! The wire format of messages between replicas.
//!
//! The sender and the receiver may run different host versions. Only the checksum and certificates
//! are verified before decoding, so every limit is checked here, before allocation. Interpreting a
//! message is left to Raft.

use super::bytes::{InvalidRecord, Reader, Writer};
use super::entry::ENTRY_BYTES_MAX;
use super::network::ReplicaLane;
use super::wit::{Entry, EntryKind, Members, Message, MessageKind, Snapshot};
use bytes::Bytes;

#[cfg(test)]
mod tests;

/// The only format so far. A host reads all formats up to its own.
const FORMAT: u8 = 1;

/// Maximum message size in bytes. Raft is configured to send at most a few MiB at a time, which is
/// far below this.
pub const MESSAGE_BYTES_MAX: usize = 16 << 20;
/// Maximum entries per message: as many as fit at 256 bytes each. This also bounds the memory for
/// their headers.
pub const ENTRIES_MAX: usize = MESSAGE_BYTES_MAX / 256;
/// Maximum length of a message's context, which identifies reads and leadership transfers.
pub const CONTEXT_BYTES_MAX: usize = 64;
/// Maximum members of each kind.
pub(crate) const MEMBERS_MAX: usize = 64;

/// Approximate header sizes of a message and of an entry.
const HEAD_BYTES: usize = 128;
const ENTRY_HEAD_BYTES: usize = 16;

/// Bits of the flags byte.
const REJECT: u8 = 1;
const SNAPSHOT: u8 = 2;

/// All message kinds. Each is encoded as its index here.
const KINDS: [MessageKind; 13] = [
    MessageKind::Append,
    MessageKind::AppendResponse,
    MessageKind::Vote,
    MessageKind::VoteResponse,
    MessageKind::PreVote,
    MessageKind::PreVoteResponse,
    MessageKind::Heartbeat,
    MessageKind::HeartbeatResponse,
    MessageKind::Snapshot,
    MessageKind::TimeoutNow,
    MessageKind::ReadIndex,
    MessageKind::ReadIndexResponse,
    MessageKind::TransferLeader,
];

/// The reason a message cannot be decoded or encoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum MessageError {
    /// The input is truncated, has trailing bytes, or contains an invalid value.
    #[error("the message is damaged")]
    Unreadable,
    /// A newer host version wrote the message.
    #[error(
        "the message has format {0}, but this binary reads formats up to {FORMAT}; run the newer binary"
    )]
    Newer(u8),
    /// A limit is exceeded.
    #[error("the message has {found} {what}, at most {max} are allowed")]
    TooMuch {
        /// The quantity that exceeds its limit.
        what: &'static str,
        /// The actual amount.
        found: usize,
        /// The limit.
        max: usize,
    },
}

impl From<InvalidRecord> for MessageError {
    fn from(_: InvalidRecord) -> Self {
        Self::Unreadable
    }
}

/// Returns the connection that carries messages of this kind.
#[must_use]
pub fn lane(kind: MessageKind) -> ReplicaLane {
    match kind {
        MessageKind::Append | MessageKind::AppendResponse | MessageKind::Snapshot => {
            ReplicaLane::Append
        }
        MessageKind::Vote
        | MessageKind::VoteResponse
        | MessageKind::PreVote
        | MessageKind::PreVoteResponse
        | MessageKind::Heartbeat
        | MessageKind::HeartbeatResponse
        | MessageKind::TimeoutNow
        | MessageKind::ReadIndex
        | MessageKind::ReadIndexResponse
        | MessageKind::TransferLeader => ReplicaLane::Control,
    }
}

/// Encodes a message.
///
/// # Errors
/// [`MessageError::TooMuch`] if the receiver would reject it.
pub fn encode(message: &Message) -> Result<Bytes, MessageError> {
    let data: usize = message.entries.iter().map(|entry| entry.data.len()).sum();
    // Check before allocating. The total size is checked again at the end.
    within("bytes", data, MESSAGE_BYTES_MAX)?;
    within("entries", message.entries.len(), ENTRIES_MAX)?;
    let heads = message.entries.len() * ENTRY_HEAD_BYTES;
    let mut writer = Writer::with_capacity(data + heads + HEAD_BYTES);
    writer.byte(FORMAT);
    writer.byte(kind_to_byte(message.kind));
    writer
        .byte(u8::from(message.reject) * REJECT + u8::from(message.snapshot.is_some()) * SNAPSHOT);
    for number in [
        message.to,
        message.from,
        message.term,
        message.log_term,
        message.index,
        message.commit,
        message.commit_term,
        message.reject_hint,
        message.request_snapshot,
        zigzag(message.priority),
    ] {
        writer.number(number);
    }
    within("bytes of context", message.context.len(), CONTEXT_BYTES_MAX)?;
    writer.text(&message.context);
    writer.number(message.entries.len() as u64);
    for entry in &message.entries {
        within("bytes in an entry", entry.data.len(), ENTRY_BYTES_MAX)?;
        writer.number(entry.index);
        writer.number(entry.term);
        writer.byte(match entry.kind {
            EntryKind::Normal => 0,
            EntryKind::Change => 1,
        });
        writer.text(&entry.data);
    }
    if let Some(snapshot) = &message.snapshot {
        writer.number(snapshot.index);
        writer.number(snapshot.term);
        let members = &snapshot.members;
        for list in [
            &members.voters,
            &members.learners,
            &members.outgoing,
            &members.learners_next,
        ] {
            within("members", list.len(), MEMBERS_MAX)?;
            writer.number(list.len() as u64);
            for member in list {
                writer.number(*member);
            }
        }
        writer.byte(members.auto_leave.into());
    }
    let bytes = writer.finish();
    within("bytes", bytes.len(), MESSAGE_BYTES_MAX)?;
    Ok(bytes)
}

/// Decodes the output of [`encode`]. Allocates only for data that is present, never for a claimed
/// length.
///
/// # Errors
/// See [`MessageError`].
pub fn decode(bytes: Bytes) -> Result<Message, MessageError> {
    within("bytes", bytes.len(), MESSAGE_BYTES_MAX)?;
    let mut reader = Reader::new(bytes);
    let format = reader.byte()?;
    if format == 0 {
        return Err(MessageError::Unreadable);
    }
    if format > FORMAT {
        return Err(MessageError::Newer(format));
    }
    let kind = reader.byte()?;
    let kind = *KINDS
        .get(usize::from(kind))
        .ok_or(MessageError::Unreadable)?;
    let flags = reader.byte()?;
    if flags & !(REJECT | SNAPSHOT) != 0 {
        return Err(MessageError::Unreadable);
    }
    Ok(Message {
        kind,
        to: reader.number()?,
        from: reader.number()?,
        term: reader.number()?,
        log_term: reader.number()?,
        index: reader.number()?,
        commit: reader.number()?,
        commit_term: reader.number()?,
        reject: flags & REJECT != 0,
        reject_hint: reader.number()?,
        request_snapshot: reader.number()?,
        priority: unzigzag(reader.number()?),
        context: text(&mut reader, "bytes of context", CONTEXT_BYTES_MAX)?,
        entries: entries(&mut reader)?,
        snapshot: if flags & SNAPSHOT == 0 {
            None
        } else {
            Some(snapshot(&mut reader)?)
        },
    })
    .and_then(|message| {
        if reader.is_at_end() {
            Ok(message)
        } else {
            Err(MessageError::Unreadable)
        }
    })
}

fn entries(reader: &mut Reader) -> Result<Vec<Entry>, MessageError> {
    let count = count(reader, "entries", ENTRIES_MAX)?;
    let mut entries = Vec::new();
    for _ in 0..count {
        entries.push(Entry {
            index: reader.number()?,
            term: reader.number()?,
            kind: match reader.byte()? {
                0 => EntryKind::Normal,
                1 => EntryKind::Change,
                _ => return Err(MessageError::Unreadable),
            },
            data: text(reader, "bytes in an entry", ENTRY_BYTES_MAX)?,
        });
    }
    Ok(entries)
}

fn snapshot(reader: &mut Reader) -> Result<Snapshot, MessageError> {
    Ok(Snapshot {
        index: reader.number()?,
        term: reader.number()?,
        members: Members {
            voters: members(reader)?,
            learners: members(reader)?,
            outgoing: members(reader)?,
            learners_next: members(reader)?,
            auto_leave: match reader.byte()? {
                0 => false,
                1 => true,
                _ => return Err(MessageError::Unreadable),
            },
        },
    })
}

fn members(reader: &mut Reader) -> Result<Vec<u64>, MessageError> {
    let count = count(reader, "members", MEMBERS_MAX)?;
    (0..count).map(|_| Ok(reader.number()?)).collect()
}

/// Reads a count and checks it against `max`.
fn count(reader: &mut Reader, what: &'static str, max: usize) -> Result<usize, MessageError> {
    let count = usize::try_from(reader.number()?).unwrap_or(usize::MAX);
    within(what, count, max)?;
    Ok(count)
}

fn text(reader: &mut Reader, what: &'static str, max: usize) -> Result<Vec<u8>, MessageError> {
    let length = count(reader, what, max)?;
    Ok(reader.raw(length)?.to_vec())
}

fn within(what: &'static str, found: usize, max: usize) -> Result<(), MessageError> {
    if found > max {
        return Err(MessageError::TooMuch { what, found, max });
    }
    Ok(())
}

fn kind_to_byte(kind: MessageKind) -> u8 {
    match kind {
        MessageKind::Append => 0,
        MessageKind::AppendResponse => 1,
        MessageKind::Vote => 2,
        MessageKind::VoteResponse => 3,
        MessageKind::PreVote => 4,
        MessageKind::PreVoteResponse => 5,
        MessageKind::Heartbeat => 6,
        MessageKind::HeartbeatResponse => 7,
        MessageKind::Snapshot => 8,
        MessageKind::TimeoutNow => 9,
        MessageKind::ReadIndex => 10,
        MessageKind::ReadIndexResponse => 11,
        MessageKind::TransferLeader => 12,
    }
}

/// Zigzag encoding: maps small integers of either sign to small unsigned ones.
fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)).cast_unsigned()
}

fn unzigzag(number: u64) -> i64 {
    (number >> 1).cast_signed() ^ -((number & 1).cast_signed())
}
