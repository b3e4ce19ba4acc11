//! The state hash that replicas compare: SHA-256 of the applied index and all pairs in key order.

use super::{HeldView, ReadError};
use bytes::Bytes;
use sha2::{Digest, Sha256};

/// Bytes hashed per step of a [`ViewHash`]. That takes about a millisecond, during which the thread
/// sends no heartbeat.
const SLICE_BYTES: usize = 1 << 20;

/// An incremental hash over pairs.
pub(super) struct PairHash(Sha256);

impl PairHash {
    pub(super) fn new(applied: u64) -> Self {
        let mut hash = Sha256::new();
        hash.update(applied.to_le_bytes());
        Self(hash)
    }

    pub(super) fn pair(&mut self, key: &[u8], value: &[u8]) {
        for bytes in [key, value] {
            self.0.update((bytes.len() as u64).to_le_bytes());
            self.0.update(bytes);
        }
    }

    pub(super) fn finish(self) -> [u8; 32] {
        self.0.finalize().into()
    }
}

/// Hashes a [`HeldView`] in steps, so that the caller can do other work in between. It owns the view,
/// so the store cannot reuse the view's pages until this is dropped.
pub struct ViewHash {
    held: HeldView,
    after: Option<Bytes>,
    hash: PairHash,
    done: Option<[u8; 32]>,
}

impl ViewHash {
    pub(super) fn new(held: HeldView) -> Self {
        Self {
            hash: PairHash::new(held.index()),
            held,
            after: None,
            done: None,
        }
    }

    /// Hashes up to `pairs_max` more pairs or about a mebibyte, but at least one pair. Returns the
    /// hash once it is complete, and on every later call.
    ///
    /// # Errors
    /// See [`Base::get`](super::Base::get). The call may be retried.
    pub fn advance(&mut self, pairs_max: usize) -> Result<Option<[u8; 32]>, ReadError> {
        if self.done.is_some() {
            return Ok(self.done);
        }
        let (mut taken, mut bytes) = (0, 0);
        let mut last = None;
        let view = self.held.view();
        for pair in view.scan_after(self.after.as_ref()) {
            // Keep the progress made before an error.
            let (key, value) = match pair {
                Ok(pair) => pair,
                Err(error) => {
                    self.after = last.or(self.after.take());
                    return Err(error);
                }
            };
            self.hash.pair(&key, &value);
            bytes += key.len() + value.len();
            last = Some(key);
            taken += 1;
            if taken >= pairs_max || bytes >= SLICE_BYTES {
                self.after = last;
                return Ok(None);
            }
        }
        let hash = std::mem::replace(&mut self.hash, PairHash::new(0));
        self.done = Some(hash.finish());
        Ok(self.done)
    }
}
