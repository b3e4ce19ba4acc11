//! Instances that are made before there is a call for them, so that the first calls of a new version need not wait for a heavy runtime to start.
//!
//! Only for pooled services: an instance that serves one call would be thrown away by the time it pays.

use crate::call::call_error::CallError;
use crate::call::dispatch::{Answer, Dispatch, Invocation};
use crate::call::envelope::Envelope;
use crate::config::InstanceMode;
use crate::os::clock::timeout;
use crate::services::pool;
use crate::services::version::Version;
use std::sync::Arc;

/// How many: a client and its next request, while the service makes the others as it needs them.
pub const INSTANCES: u32 = 2;
/// Who calls, as the component sees it while it starts.
const CALLER: &str = "host";

/// Nobody: a component that calls others while it starts has no caller to do it for.
struct Nobody;

impl Dispatch for Nobody {
    fn dispatch(self: Arc<Self>, invocation: Invocation) -> Answer {
        Box::pin(std::future::ready(Err(CallError::Unavailable {
            service: invocation.function.to_string(),
            message: "nobody is called before there is a call to serve".into(),
            maybe_executed: false,
        })))
    }
}

/// Makes instances of a version that is about to serve. One that cannot be made is left to the first call, which says why.
pub async fn prepare(version: &Version) {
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
        let made = pool::make_idle(version, envelope, Arc::new(Nobody));
        if !matches!(timeout(clock, limits.time, made).await, Ok(Ok(()))) {
            return;
        }
    }
}
