//! Waits for a replicated service to change, locally or on a host that has its state.

use super::Router;
use super::failures::may_call;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::WaitRequest;
use std::sync::Arc;

impl Router {
    pub(super) async fn wait_for(self: Arc<Self>, wait: WaitRequest) -> Result<u64, CallError> {
        let Some(slot) = self.services.find(&wait.service) else {
            return Err(CallError::NotFound {
                service: wait.service,
                message: "no such service".into(),
            });
        };
        may_call(slot, &wait.envelope)?;
        if slot.service.config.replicated.is_none() {
            return Err(CallError::Incompatible {
                service: wait.service,
                message: "its state is not replicated, so it has no position to wait for".into(),
            });
        }
        match &slot.service.published {
            Some(published) => {
                let (waits, clock) = (&self.services.waits, self.os.clock.as_ref());
                waits
                    .beyond(&wait.service, published, wait.after, wait.timeout, clock)
                    .await
            }
            None => self.outgoing.wait(slot, &wait).await,
        }
    }
}
