//! The encoding and size of snapshot chunks sent to another replica.
//!
//! A chunk is measured by its encoded size, including the length prefixes. The receiver reads only
//! up to a limit, so an oversized chunk would be requested forever. This module therefore ties
//! together the requested size ([`PART_BYTES`]), the sent size and the read limit
//! ([`CHUNK_BYTES_MAX`]).

use super::bytes::{InvalidRecord, Reader, Writer, text_bytes};
use super::entry::ENTRY_BYTES_MAX;
use super::keyspace::{META, Meta};
use super::network::{CHUNK_BYTES_MAX, ChunkRequest};
use bookshop_storage::state::{Chunk, ReadError, View};
use bytes::Bytes;

/// The requested chunk size: large enough that round trips do not matter, and small enough to build
/// in a few milliseconds.
pub const PART_BYTES: usize = 1 << 20;

/// The is-last flag that precedes the pairs.
const HEAD_BYTES: usize = 1;
/// An unused key that sorts just before the key of [`Meta`].
const BEFORE_META: &[u8] = b"l";

// Every pair came from an entry that was larger than the pair's encoding here. A single pair
// therefore always fits, and no chunk exceeds the requested size.
const _: () = assert!(ENTRY_BYTES_MAX <= PART_BYTES);
// Older hosts count only keys and values. Their chunks are less than twice the requested size, and
// must still be readable.
const _: () = assert!(2 * PART_BYTES <= CHUNK_BYTES_MAX);

/// Returns the encoded size of a pair.
#[must_use]
pub fn pair_bytes(key: &[u8], value: &[u8]) -> usize {
    text_bytes(key.len()) + text_bytes(value.len())
}

/// Reads and encodes the requested chunk. It stays within the requested size unless it is a single
/// pair.
///
/// # Errors
/// The state cannot be read.
pub fn read(view: &View, request: &ChunkRequest) -> Result<Bytes, ReadError> {
    let room = request.bytes_max.saturating_sub(HEAD_BYTES);
    let part = view.chunk(request.after.as_ref(), room, pair_bytes)?;
    Ok(encode(&part))
}

/// Encodes a chunk.
#[must_use]
pub fn encode(part: &Chunk) -> Bytes {
    let pairs = part.pairs.iter();
    let bytes: usize = pairs.map(|(key, value)| pair_bytes(key, value)).sum();
    let mut writer = Writer::with_capacity(HEAD_BYTES + bytes);
    writer.byte(part.is_last.into());
    for (key, value) in &part.pairs {
        writer.text(key);
        writer.text(value);
    }
    writer.finish()
}

/// Decodes the output of [`encode`].
///
/// # Errors
/// [`InvalidRecord`] if the input is invalid, or is empty but not the last chunk.
pub fn decode(bytes: Bytes) -> Result<Chunk, InvalidRecord> {
    let mut reader = Reader::new(bytes);
    let is_last = match reader.byte()? {
        0 => false,
        1 => true,
        _ => return Err(InvalidRecord),
    };
    let mut pairs = Vec::new();
    while !reader.is_at_end() {
        pairs.push((reader.text()?, reader.text()?));
    }
    if !is_last && pairs.is_empty() {
        return Err(InvalidRecord);
    }
    Ok(Chunk { pairs, is_last })
}

/// Builds a request for a chunk with little more than [`Meta`], which [`meta`] extracts. This gives
/// the size of a state before the rest is fetched.
#[must_use]
pub fn ask_for_meta(index: u64) -> ChunkRequest {
    ChunkRequest {
        index,
        after: Some(Bytes::from_static(BEFORE_META)),
        bytes_max: 1,
    }
}

/// Extracts the state's metadata, if the chunk contains it.
#[must_use]
pub fn meta(part: Bytes) -> Option<Meta> {
    let mut pairs = decode(part).ok()?.pairs.into_iter();
    let (_, meta) = pairs.find(|(key, _)| key == META)?;
    Meta::from_bytes(meta).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keyspace::{DATA, prefixed};
    use crate::transaction::KEY_BYTES_MAX;
    use bookshop_storage::state::Base;

    type Pairs = Vec<(Bytes, Bytes)>;

    fn view(pairs: &Pairs) -> View {
        let mut view = View::new(Base::empty());
        let writes = pairs.iter().cloned();
        view.apply(writes.map(|(key, value)| (key, Some(value))));
        view
    }

    /// Reads all chunks of at most `bytes_max` bytes, checks that they contain all pairs in order,
    /// and returns their lengths.
    #[track_caller]
    fn parts(pairs: &Pairs, bytes_max: usize) -> Vec<usize> {
        let (view, mut after) = (view(pairs), None);
        let (mut lengths, mut found) = (Vec::new(), Pairs::new());
        loop {
            let request = ChunkRequest {
                index: 1,
                after: after.clone(),
                bytes_max,
            };
            let part = read(&view, &request).expect("readable");
            lengths.push(part.len());
            let part = decode(part).expect("the chunk was just encoded");
            found.extend(part.pairs);
            if part.is_last {
                assert!(found == *pairs, "{} pairs of {}", found.len(), pairs.len());
                return lengths;
            }
            after = found.last().map(|(key, _)| key.clone());
        }
    }

    fn key(number: u32, bytes: usize) -> Bytes {
        let mut key = vec![b'k'; bytes];
        let number = number.to_be_bytes();
        let from = number.len().saturating_sub(bytes);
        key[..bytes.min(number.len())].copy_from_slice(&number[from..]);
        prefixed(DATA, &key)
    }

    #[test]
    fn no_part_is_longer_than_what_was_asked_for() {
        let one_byte: Pairs = (0..=255)
            .map(|number| (key(number, 1), "".into()))
            .collect();
        // One byte each for `d`, the key and the two lengths.
        assert_eq!(parts(&one_byte, 41), [vec![41; 25], vec![25]].concat());
        let tiny: Pairs = (0..400_000)
            .map(|number| (key(number, 4), "1".into()))
            .collect();
        let longest: Pairs = (0..600)
            .map(|number| (key(number, KEY_BYTES_MAX), vec![7; 100].into()))
            .collect();
        let mixed: Pairs = (0..3_000)
            .map(|number| {
                let bytes = [0, 3, 127, 128, 20_000][number as usize % 5];
                (
                    key(number, 4 + number as usize % 300),
                    vec![7; bytes].into(),
                )
            })
            .collect();
        let mixed = {
            let mut mixed = mixed;
            mixed.sort();
            mixed
        };
        for pairs in [&tiny, &longest, &mixed] {
            let parts = parts(pairs, PART_BYTES);
            assert!(parts.len() > 2, "{parts:?}");
            assert!(parts.iter().all(|part| *part <= PART_BYTES), "{parts:?}");
        }
    }

    #[test]
    fn a_part_is_filled_to_the_last_byte_and_not_one_further() {
        let pairs: Pairs = vec![
            (key(1, 4), vec![7; 200].into()),
            (key(2, 4), vec![7; 300].into()),
        ];
        let whole = encode(&Chunk {
            pairs: pairs.clone(),
            is_last: true,
        });
        let bytes = whole.len();
        assert_eq!(parts(&pairs, bytes), [bytes]);
        let first = HEAD_BYTES + pair_bytes(&pairs[0].0, &pairs[0].1);
        let second = HEAD_BYTES + pair_bytes(&pairs[1].0, &pairs[1].1);
        assert_eq!(parts(&pairs, bytes - 1), [first, second]);
        // A chunk has at least one pair.
        assert_eq!(parts(&pairs, 1), [first, second]);
    }

    #[test]
    fn a_part_is_read_as_it_was_written_and_never_cut_short_in_a_pair() {
        let part = Chunk {
            pairs: vec![("a".into(), "1".into()), ("bc".into(), "".into())],
            is_last: false,
        };
        let bytes = encode(&part);
        assert_eq!(decode(bytes.clone()), Ok(part));
        for length in 0..bytes.len() {
            let cut = decode(bytes.slice(..length));
            assert!(cut.is_err() || length == 5, "{length}: {cut:?}");
        }
    }

    #[test]
    fn how_much_there_is_can_be_asked_for_first() {
        let expected = Meta {
            data_bytes: 7_000_000,
            ..Meta::default()
        };
        let pairs: Pairs = vec![
            (key(1, 4), vec![7; 2_000].into()),
            (Bytes::from_static(META), expected.to_bytes()),
            ("s".into(), "1".into()),
        ];
        let part = read(&view(&pairs), &ask_for_meta(1)).expect("readable");
        assert!(part.len() < 100, "{}", part.len());
        assert_eq!(meta(part), Some(expected));
        assert_eq!(meta(Bytes::from_static(b"\x01")), None);
    }
}
