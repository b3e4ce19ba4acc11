//! The stored chunks of a command that is too large for one entry.
//!
//! A chunk is a list of encoded writes under the key `c` and its number. Ordinary entries store the
//! chunks, so checkpoints, snapshots and hashes treat them like any other pair. An entry of format
//! 2 then gives effect to all of them at once.

use super::bytes::{InvalidRecord, Reader, Writer};
use super::entry::{
    ENTRY_BYTES_MAX, HEADER_BYTES_MAX, Write, decode_writes, encode_writes, write_sizes,
};
use super::keyspace::{CHUNK, numbered, split_numbered};
use bytes::Bytes;

/// The size of a chunk. A replica stores and prepares one in a few milliseconds.
const CHUNK_BYTES: usize = ENTRY_BYTES_MAX / 2;
/// Maximum size of one write. Its chunk must fit in an entry, together with the headers of both.
pub(crate) const WRITE_BYTES_MAX: usize = ENTRY_BYTES_MAX - 2 * HEADER_BYTES_MAX;

/// Returns the chunk size for a service with this `limits.writes`, or `None` if each of its
/// commands must fit in one entry.
#[must_use]
pub fn size_for(writes_bytes_max: u64) -> Option<usize> {
    (writes_bytes_max > ENTRY_BYTES_MAX as u64).then_some(CHUNK_BYTES)
}

/// Returns the key of a chunk.
#[must_use]
pub fn key(number: u64) -> Bytes {
    numbered(CHUNK, number, &[])
}

/// Returns the number of the chunk under `key`, if it is the key of a chunk.
#[must_use]
pub fn number(key: &Bytes) -> Option<u64> {
    let is_chunk = key.first() == Some(&CHUNK);
    Some(is_chunk.then(|| split_numbered(key))?.ok()?.0)
}

/// Encodes the first of `writes` that fit in `bytes_max`, but at least one. Returns the chunk and
/// the number of writes in it.
pub(crate) fn encode(writes: &[Write], bytes_max: usize) -> (Bytes, usize) {
    let (mut bytes, mut count) = (0, 0);
    for size in write_sizes(writes) {
        if count > 0 && bytes + size > bytes_max {
            break;
        }
        (bytes, count) = (bytes + size, count + 1);
    }
    let mut writer = Writer::with_capacity(bytes + 8);
    encode_writes(&mut writer, &writes[..count]);
    (writer.finish(), count)
}

/// Decodes a chunk. Keys and values are slices of it.
///
/// # Errors
/// [`InvalidRecord`] if it is not a chunk.
pub fn decode(chunk: Bytes) -> Result<Vec<Write>, InvalidRecord> {
    decode_writes(Reader::new(chunk))
}
