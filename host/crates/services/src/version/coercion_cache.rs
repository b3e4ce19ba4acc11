//! Caches conversions for callers that use different types for a function.

use bookshop_runtime::compat::{self, CallCoercion, Mismatch};
use bookshop_values::codec::{FunctionTypes, TypeHash};
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum cached signatures per function: a few versions of each caller. The oldest is evicted
/// first.
const FITS_MAX: usize = 64;

/// The cached result for one caller signature.
type CachedCoercion = ((TypeHash, TypeHash), Result<Arc<CallCoercion>, Mismatch>);

/// The conversion cache of one function in one version.
#[derive(Default)]
pub(super) struct CoercionCache(Mutex<Vec<CachedCoercion>>);

impl CoercionCache {
    /// Returns the conversion between the `caller` types and the function's `own`, or `None` if
    /// they are identical.
    ///
    /// # Errors
    /// The first mismatch between the types.
    pub(super) fn find(
        &self,
        own: &FunctionTypes,
        caller: &FunctionTypes,
    ) -> Result<Option<Arc<CallCoercion>>, Mismatch> {
        if own.is_same(caller) {
            return Ok(None);
        }
        let hashes = caller.hashes();
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, fit)) = known.iter().find(|(other, _)| *other == hashes) {
            return fit.clone().map(Some);
        }
        let fit = compat::fit(caller, own).map(Arc::new);
        if known.len() >= FITS_MAX {
            drop(known.remove(0));
        }
        known.push((hashes, fit.clone()));
        fit.map(Some)
    }
}
