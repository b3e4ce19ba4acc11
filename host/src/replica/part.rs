//! Parts of a state on their way to another replica: how they are written, and how long they get.
//!
//! What a part takes is counted as it is sent, with the lengths of keys and values: the caller reads no more than a bound, and a part beyond it would be asked for again
//! and again. So the bytes that are asked for ([`PART_BYTES`]), those that are sent and those that are read ([`CHUNK_BYTES_MAX`]) are tied together here.

use super::bytes::{Reader, Unreadable, Writer, text_bytes};
use super::entry::ENTRY_BYTES_MAX;
use super::keyspace::{META, Meta};
use super::network::{CHUNK_BYTES_MAX, ChunkRequest};
use crate::storage::state::{Chunk, ReadError, View};
use bytes::Bytes;

/// What one part is asked to take: large enough that round trips do not matter, small enough that one is made in some milliseconds.
pub const PART_BYTES: usize = 1 << 20;

/// Whether it is the last, before the pairs.
const HEAD_BYTES: usize = 1;
/// A key of no group, right before that of [`Meta`].
const BEFORE_META: &[u8] = b"l";

// Each pair came with an entry, which took more than the pair does here. So one fits also alone, and no part is longer than what is asked for.
const _: () = assert!(ENTRY_BYTES_MAX <= PART_BYTES);
// A host of an older build counts keys and values alone. Its parts take less than twice what is asked for, and are read all the same.
const _: () = assert!(2 * PART_BYTES <= CHUNK_BYTES_MAX);

/// What a pair takes in a part.
#[must_use]
pub fn pair_bytes(key: &[u8], value: &[u8]) -> usize {
    text_bytes(key.len()) + text_bytes(value.len())
}

/// The part of a state that is asked for, as it is sent: no longer than that, unless it is a single pair.
///
/// # Errors
/// The state cannot be read.
pub fn read(view: &View, request: &ChunkRequest) -> Result<Bytes, ReadError> {
    let room = request.bytes_max.saturating_sub(HEAD_BYTES);
    let part = view.chunk(request.after.as_ref(), room, pair_bytes)?;
    Ok(encode(&part))
}

/// A part as it is sent.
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

/// Reads what [`encode`] wrote.
///
/// # Errors
/// [`Unreadable`]: it is something else, or has nothing although more is to follow.
pub fn decode(bytes: Bytes) -> Result<Chunk, Unreadable> {
    let mut reader = Reader::new(bytes);
    let is_last = match reader.byte()? {
        0 => false,
        1 => true,
        _ => return Err(Unreadable),
    };
    let mut pairs = Vec::new();
    while !reader.is_at_end() {
        pairs.push((reader.text()?, reader.text()?));
    }
    if !is_last && pairs.is_empty() {
        return Err(Unreadable);
    }
    Ok(Chunk { pairs, is_last })
}

/// Asks for a part that has [`Meta`] and hardly more, of which [`meta`] reads it: how much there is of a state is known before the rest is here.
#[must_use]
pub fn ask_for_meta(index: u64) -> ChunkRequest {
    ChunkRequest {
        index,
        after: Some(Bytes::from_static(BEFORE_META)),
        bytes_max: 1,
    }
}

/// What is known of the state as a whole, if the part has it.
#[must_use]
pub fn meta(part: Bytes) -> Option<Meta> {
    let mut pairs = decode(part).ok()?.pairs.into_iter();
    let (_, meta) = pairs.find(|(key, _)| key == META)?;
    Meta::from_bytes(meta).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::keyspace::{DATA, prefixed};
    use crate::replica::work::KEY_BYTES_MAX;
    use crate::storage::state::Base;

    type Pairs = Vec<(Bytes, Bytes)>;

    fn view(pairs: &Pairs) -> View {
        let mut view = View::new(Base::empty());
        let writes = pairs.iter().cloned();
        view.apply(writes.map(|(key, value)| (key, Some(value))));
        view
    }

    /// All parts of at most so many bytes: how long each is, and that they have all pairs in order.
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
            let part = decode(part).expect("it was just written");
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
        // `d`, the key and two lengths: of one byte each.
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
        // One at least.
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
