//! Storage for a service's orders: the host's scratch store, or a map in tests.

use crate::bindings::bookshop::platform::scratch;

pub use scratch::ScratchError;

/// Values with revisions, as in `bookshop:platform/scratch`.
pub trait Store {
    /// Returns a key's value and revision.
    fn get(&self, key: &str) -> Option<(Vec<u8>, u64)>;

    /// Writes a value with a TTL of `ttl_ms` milliseconds if the key is still at `revision`.
    /// Returns the new revision.
    ///
    /// # Errors
    /// Propagates the host's error.
    fn put_if(
        &self,
        key: &str,
        revision: Option<u64>,
        value: &[u8],
        ttl_ms: u64,
    ) -> Result<u64, ScratchError>;

    /// Deletes a value if the key is still at `revision`.
    ///
    /// # Errors
    /// Propagates the host's error.
    fn delete_if(&self, key: &str, revision: u64) -> Result<(), ScratchError>;
}

/// The host's scratch store.
#[derive(Debug, Clone, Copy)]
pub struct Scratch;

impl Store for Scratch {
    fn get(&self, key: &str) -> Option<(Vec<u8>, u64)> {
        scratch::get(key)
    }

    fn put_if(
        &self,
        key: &str,
        revision: Option<u64>,
        value: &[u8],
        ttl_ms: u64,
    ) -> Result<u64, ScratchError> {
        scratch::put_if(key, revision, value, ttl_ms)
    }

    fn delete_if(&self, key: &str, revision: u64) -> Result<(), ScratchError> {
        scratch::delete_if(key, revision)
    }
}
