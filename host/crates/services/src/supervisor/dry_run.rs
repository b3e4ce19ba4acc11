//! Finds services that cannot run, without running them.

use super::{Command, Options, Supervisor, SupervisorError, SupervisorTask};
use bookshop_call::dispatch::ServiceId;
use bookshop_config::PinnedComponent;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;

/// Loads and links every service, including those of other hosts, without running any. Returns the
/// failed services with their reasons.
///
/// # Errors
/// See [`start`].
pub async fn rehearse(options: Options) -> wasmtime::Result<Vec<(Arc<str>, String)>> {
    let mut owner = SupervisorTask::new(options)?;
    let mut failed: BTreeMap<ServiceId, String> = BTreeMap::new();
    for (id, result) in owner.load_all().await {
        failed.extend(result.err().map(|reason| (id, reason)));
    }
    for (id, reason) in owner.misfits() {
        failed.entry(id).or_insert(reason);
    }
    let named = |(id, reason)| (owner.name(id), reason);
    Ok(failed.into_iter().map(named).collect())
}

impl Supervisor {
    /// Checks whether [`Supervisor::swap`] would succeed, without changing anything.
    ///
    /// # Errors
    /// See [`Supervisor::swap`].
    pub async fn fits(
        &self,
        service: &str,
        component: PinnedComponent,
    ) -> Result<(), SupervisorError> {
        self.send(|reply| Command::Fits(service.to_owned(), component, reply))
            .await
    }

    /// Returns the local and remote services that cannot be linked against what is currently loaded
    /// here.
    ///
    /// # Errors
    /// [`SupervisorError::Stopping`].
    pub async fn misfits(&self) -> Result<Vec<Arc<str>>, SupervisorError> {
        let (reply, done) = oneshot::channel();
        let sent = self.commands.send(Command::Misfits(reply)).await;
        sent.map_err(|_| SupervisorError::Stopping)?;
        done.await.map_err(|_| SupervisorError::Stopping)
    }
}
