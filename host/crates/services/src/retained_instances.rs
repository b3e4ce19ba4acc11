//! Instances that a request retains for its next call to the same service
//! (`instance = "per-request"`).

use crate::instance::Instance;
use crate::version::Version;
use bookshop_call::scope::Scope;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A retained instance and its version.
struct RetainedInstance {
    /// `Some` until the instance is reused.
    instance: Option<Instance>,
    version: Arc<Version>,
}

impl Drop for RetainedInstance {
    fn drop(&mut self) {
        // Free the memory before releasing the slot.
        drop(self.instance.take());
        self.version.kept.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Takes the instance of `version` that this request retained, if any.
pub(crate) fn take(version: &Arc<Version>, scope: &Scope) -> Option<Instance> {
    let mut kept = scope.take(|kept: &RetainedInstance| Arc::ptr_eq(&kept.version, version))?;
    kept.instance.take()
}

/// Retains an instance until the request ends. The instance is dropped if the service already
/// retains as many as its concurrency limit, which is what wasmtime's pool has capacity for.
pub(crate) fn keep(version: &Arc<Version>, scope: &Scope, mut instance: Instance) {
    let max = version.service.config.limits.concurrency;
    let kept = version.kept.fetch_add(1, Ordering::Relaxed);
    // The count rises before the instance is retained and falls on drop, so two threads cannot both
    // take the last slot.
    let is_kept = kept < max;
    if is_kept {
        instance.rest();
    }
    let kept = RetainedInstance {
        instance: Some(instance),
        version: Arc::clone(version),
    };
    if is_kept {
        scope.keep(kept);
    }
}
