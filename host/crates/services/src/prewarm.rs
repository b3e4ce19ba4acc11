//! Prewarms instances, so that the first calls to a new version do not wait for a heavy language
//! runtime to start.
//!
//! This applies only to pooled services. A single-use instance would be discarded before prewarming
//! paid off.

use crate::pool;
use crate::version::Version;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallFuture, Dispatch, Invocation};
use bookshop_call::envelope::Envelope;
use bookshop_config::InstanceMode;
use bookshop_os::clock::timeout;
use std::sync::Arc;

/// Instances to prewarm: enough for one client and its next request, while the service creates more
/// on demand.
pub(crate) const INSTANCES: u32 = 2;
/// The caller name that the component sees during startup.
const CALLER: &str = "host";

/// A dispatcher that fails every call, because a prewarming component has no caller to act for.
struct PrewarmDispatcher;

impl Dispatch for PrewarmDispatcher {
    fn dispatch(self: Arc<Self>, invocation: Invocation) -> CallFuture {
        Box::pin(std::future::ready(Err(CallError::Unavailable {
            service: invocation.function.to_string(),
            message: "an instance cannot make calls before it has a call to serve".into(),
            maybe_executed: false,
        })))
    }
}

/// Prewarms instances of a version that is about to serve. A failure is left for the first call to
/// report.
pub(crate) async fn prepare(version: &Version) {
    let service = &version.service;
    let is_pooled = matches!(service.config.instance, InstanceMode::Pooled { .. });
    if !is_pooled || version.run.is_some() {
        return;
    }
    let (clock, limits) = (service.os.clock.as_ref(), &service.config.limits);
    for _ in 0..INSTANCES.min(limits.concurrency) {
        let deadline = clock.monotonic().saturating_add(limits.time);
        let entropy = service.os.entropy.as_ref();
        let envelope = Envelope::enter(entropy, &CALLER.into(), deadline, 0);
        let made = pool::make_idle(version, envelope, Arc::new(PrewarmDispatcher));
        if !matches!(timeout(clock, limits.time, made).await, Ok(Ok(()))) {
            return;
        }
    }
}
