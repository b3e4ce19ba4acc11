//! The key of an in-memory write.

use bytes::Bytes;
use std::borrow::Borrow;
use std::cmp::Ordering;
use std::ops::Deref;

/// Enough for a prefix and a UUID string.
const INLINE_BYTES_MAX: usize = 54;

/// A byte string with byte-wise ordering. Short keys are stored inline in the map's nodes, so a
/// search follows no pointer per key, and copying a node updates no reference counts.
#[derive(Debug, Clone)]
pub struct Key(KeyRepr);

#[derive(Debug, Clone)]
enum KeyRepr {
    Inline(u8, [u8; INLINE_BYTES_MAX]),
    Shared(Bytes),
}

impl Key {
    pub(super) fn to_bytes(&self) -> Bytes {
        match &self.0 {
            KeyRepr::Inline(..) => Bytes::copy_from_slice(self),
            KeyRepr::Shared(bytes) => bytes.clone(),
        }
    }
}

impl From<Bytes> for Key {
    fn from(bytes: Bytes) -> Self {
        let mut inline = [0; INLINE_BYTES_MAX];
        match (inline.get_mut(..bytes.len()), u8::try_from(bytes.len())) {
            (Some(used), Ok(length)) => {
                used.copy_from_slice(&bytes);
                Self(KeyRepr::Inline(length, inline))
            }
            _ => Self(KeyRepr::Shared(bytes)),
        }
    }
}

impl Deref for Key {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match &self.0 {
            KeyRepr::Inline(length, bytes) => &bytes[..usize::from(*length)],
            KeyRepr::Shared(bytes) => bytes,
        }
    }
}

impl Borrow<[u8]> for Key {
    #[inline]
    fn borrow(&self) -> &[u8] {
        self
    }
}

impl Ord for Key {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(other)
    }
}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for Key {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_every_length_keep_their_bytes_and_their_order() {
        let lengths = [0, 1, INLINE_BYTES_MAX, INLINE_BYTES_MAX + 1, 257];
        let all = lengths.map(|length| [0, 1, 255].map(|byte| Bytes::from(vec![byte; length])));
        for one in all.as_flattened() {
            let key = Key::from(one.clone());
            assert_eq!(key.to_bytes(), one);
            for other in all.as_flattened() {
                assert_eq!(key.cmp(&other.clone().into()), one.cmp(other));
            }
        }
    }
}
