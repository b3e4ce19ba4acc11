//! Calls to built-in services on behalf of an operator.

use crate::{Admin, AdminError};
use bookshop_call::dispatch::{Dispatch, ServiceId};
use bookshop_call::envelope::Envelope;
use bookshop_call::store::Caller;
use bookshop_config::{HOST, ServiceConfig};
use std::sync::Arc;
use std::time::Duration;

/// Makes calls through this host.
pub(crate) struct Operator<'a> {
    pub admin: &'a Admin,
    /// The timeout of each call.
    pub within: Duration,
}

impl Operator<'_> {
    /// Finds the service of a `[KIND.NAME]` section.
    ///
    /// # Errors
    /// [`AdminError::NotFound`]: there is none. The message lists the existing ones.
    pub(crate) fn find(
        &self,
        kind: &str,
        name: &str,
        is_kind: fn(&ServiceConfig) -> bool,
    ) -> Result<ServiceId, AdminError> {
        let slot = self.admin.services.find(name);
        if let Some(slot) = slot.filter(|slot| is_kind(&slot.service.config)) {
            return Ok(slot.service.id);
        }
        let services = self.admin.config.services.iter().filter(|it| is_kind(it));
        let names: Vec<&str> = services.map(|it| it.name.as_str()).collect();
        Err(AdminError::NotFound(match names.is_empty() {
            true => format!(
                "the cluster has no {kind}; add a [{kind}.NAME] section to the cluster file"
            ),
            false => format!(
                "there is no {kind} {name}; {kind}s of this cluster: {}",
                names.join(", ")
            ),
        }))
    }
}

impl Caller for Operator<'_> {
    fn envelope(&mut self, _function: &str) -> Envelope {
        let Admin { os, config, .. } = self.admin;
        let deadline = os.clock.monotonic().saturating_add(self.within);
        let (entropy, hops_max) = (os.entropy.as_ref(), config.cluster.hops_max);
        Envelope::enter(entropy, &HOST.into(), deadline, hops_max)
    }

    fn new_key(&self) -> Arc<str> {
        bookshop_call::store::random_key(self.admin.os.entropy.as_ref())
    }

    fn dispatch(&self) -> Arc<dyn Dispatch> {
        Arc::clone(&self.admin.dispatch)
    }
}
