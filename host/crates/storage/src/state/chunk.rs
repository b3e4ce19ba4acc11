//! Splits a state into chunks for transfer to another host.

use super::{ReadError, View};
use bytes::Bytes;

/// A run of consecutive pairs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chunk {
    /// The pairs in key order. Empty only at the end of the state.
    pub pairs: Vec<(Bytes, Bytes)>,
    /// Whether this is the last chunk.
    pub is_last: bool,
}

impl Chunk {
    /// Reads the pairs of `view` after a key: as many as fit in `bytes_max`, measured by `size_of`,
    /// but at least one.
    pub(super) fn read(
        view: &View,
        after: Option<&Bytes>,
        bytes_max: usize,
        size_of: impl Fn(&[u8], &[u8]) -> usize,
    ) -> Result<Self, ReadError> {
        let mut pairs: Vec<(Bytes, Bytes)> = Vec::new();
        let mut bytes = 0;
        for pair in view.scan_after(after) {
            let (key, value) = pair?;
            bytes += size_of(&key, &value);
            if !pairs.is_empty() && bytes > bytes_max {
                return Ok(Self {
                    pairs,
                    is_last: false,
                });
            }
            pairs.push((key, value));
        }
        Ok(Self {
            pairs,
            is_last: true,
        })
    }
}
