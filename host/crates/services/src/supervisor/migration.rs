//! Dry-runs a component's state migration on a copy of the state.

use super::{SupervisorError, SupervisorTask};
use crate::Slot;
use crate::pool;
use crate::version::{MIGRATION_INTERFACE, Version};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallFuture, Dispatch, Invocation};
use bookshop_call::envelope::Envelope;
use bookshop_config::PinnedComponent;
use bookshop_os::clock::timeout;
use bookshop_replica::transaction::{Access, CallTransaction};
use bookshop_runtime::short_digest;
use bookshop_types::slice::SLICES;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The caller name that the component sees.
const CALLER: &str = "host";

/// A dispatcher that fails every call. A command waits for nothing but its own state.
struct MigrationDispatcher;

impl Dispatch for MigrationDispatcher {
    fn dispatch(self: Arc<Self>, invocation: Invocation) -> CallFuture {
        Box::pin(std::future::ready(Err(CallError::Unavailable {
            service: invocation.function.to_string(),
            message: "other services cannot be called during a migration dry run".into(),
            maybe_executed: false,
        })))
    }
}

impl SupervisorTask {
    /// Checks that `component` could replace the current one of `service`, including its migration.
    pub(super) async fn fits(
        &mut self,
        service: &str,
        component: &PinnedComponent,
    ) -> Result<(), SupervisorError> {
        let loaded = self.fitting(service, component).await?;
        let services = Arc::clone(&self.options.services);
        let slot = services.find(service);
        let Some(slot) = slot.filter(|slot| !slot.groups.is_empty()) else {
            return Ok(());
        };
        let (id, service) = (slot.service.id, Arc::clone(&slot.service));
        let (_, version) = self.as_if_loaded(id, loaded, |owner| {
            let (loaded, pre) = owner.linked(id)?;
            let functions = loaded.exports(&owner.options.engine);
            let (digest, embedded) = (loaded.digest.clone(), loaded.embedded.clone());
            // Ordinal 0, because this version never serves.
            Ok(Version::new(service, digest, 0, pre, &functions, embedded))
        });
        let tried = match version {
            Ok(version) => self.try_migrations(slot, version).await,
            Err(reason) => Err(reason),
        };
        tried.map_err(|reason| SupervisorError::NotSwapped {
            service: slot.service.name.to_string(),
            reason,
        })
    }

    /// Checks that a version can read this host's state of its service. If the version has a
    /// migration, runs it on a throwaway copy.
    async fn try_migrations(&self, slot: &Slot, version: Version) -> Result<(), String> {
        let version = Arc::new(version);
        let limits = &slot.service.config.limits;
        let mut tested = BTreeSet::new();
        for group in &slot.groups {
            // The remaining partitions own no slice, and may not be founded yet.
            if tested.len() == usize::from(SLICES) {
                break;
            }
            let read = timeout(self.options.os.clock.as_ref(), limits.time, group.read()).await;
            let Ok(Ok(snapshot)) = read else {
                if version.migration.is_none() {
                    continue;
                }
                return Err(
                    "its state cannot currently be read here, so its migration cannot be tested on a copy".into(),
                );
            };
            for meta in snapshot.states() {
                let (view, bytes_max) = (snapshot.view.clone(), limits.storage_bytes);
                let work = CallTransaction::new(view, meta, meta.time_ms, bytes_max, Access::Write)
                    .with_writes_limit(limits.writes_bytes);
                self.try_migration(slot, &version, work).await?;
                tested.extend(meta.slice);
            }
        }
        Ok(())
    }

    async fn try_migration(
        &self,
        slot: &Slot,
        version: &Arc<Version>,
        work: CallTransaction,
    ) -> Result<(), String> {
        let limits = &slot.service.config.limits;
        let (clock, entropy) = (&self.options.os.clock, &self.options.os.entropy);
        let migrated = work.migrated().ok().flatten();
        let Some(name) = version.migration.clone() else {
            return match migrated {
                Some(digest) => Err(format!(
                    "the state is in the format of version {}, and this version exports no {} to migrate it",
                    short_digest(&digest),
                    MIGRATION_INTERFACE
                )),
                None => Ok(()),
            };
        };
        let deadline = clock.monotonic().saturating_add(limits.time);
        let envelope = Envelope::enter(
            entropy.as_ref(),
            &CALLER.into(),
            deadline,
            self.options.config.cluster.hops_max,
        );
        let tried = pool::command(
            version,
            &name,
            envelope,
            &[],
            work,
            Arc::new(MigrationDispatcher),
        );
        match timeout(clock.as_ref(), limits.time, tried).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(format!(
                "its migration fails on a copy of the state: {error}"
            )),
            Err(_) => Err(format!(
                "its migration takes more than {} ms on a copy of the state; raise limits.time",
                limits.time.as_millis()
            )),
        }
    }
}
