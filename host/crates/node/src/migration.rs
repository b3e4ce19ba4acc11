//! Background state migration. The leader migrates state written by another version of the service,
//! without waiting for a call.

use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::ServiceId;
use bookshop_call::envelope::Envelope;
use bookshop_config::Config;
use bookshop_os::Os;
use bookshop_os::clock::{sleep, timeout_at};
use bookshop_services::group::Command;
use bookshop_services::group::GroupHandle;
use bookshop_services::version::Version;
use bookshop_services::{Services, Slot};
use bookshop_telemetry::Log;
use bookshop_types::interface::FunctionName;
use bookshop_types::slice::{SLICES, Slice};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use wasmtime::component::Val;

/// Polling interval. If no version can read the unmigrated state, queries wait at most this long
/// plus the migration itself. Commands do not wait.
const LOOK: Duration = Duration::from_millis(50);
/// Minimum interval between leadership transfers by a replica that cannot use the state. If no
/// replica can, they must not spend all their time on transfers.
const HAND_OVER: Duration = Duration::from_secs(1);
/// The caller name that the component sees.
const CALLER: &str = "host";

/// Dependencies of the migration task.
pub(crate) struct Migrator {
    /// The configuration, for the hop limit of migration commands.
    pub config: Arc<Config>,
    /// The services of this host.
    pub services: Arc<Services>,
    /// The host's diagnostic log.
    pub log: Log,
    /// Access to the operating system.
    pub os: Os,
}

/// Returns whether all of a service's local state is in the format `form`.
pub(crate) fn has_form(slot: &Slot, form: u64) -> bool {
    let shown = slot.groups.iter().filter_map(|it| it.published().asked());
    let states = shown.flat_map(|shown| shown.states());
    let migrated: BTreeSet<_> = states
        .filter(|meta| meta.form == form)
        .map(|meta| meta.slice)
        .collect();
    migrated.len()
        == slot
            .service
            .config
            .partitions()
            .map_or(1, |_| SLICES.into())
}

impl Migrator {
    /// Polls the replicated services for as long as the host runs. A failed migration is retried on
    /// each command, and on the next poll or, for a database, after [`HAND_OVER`].
    pub(crate) async fn run(self) {
        let clock = self.os.clock.as_ref();
        let mut hands_over_at: BTreeMap<(ServiceId, usize), Duration> = BTreeMap::new();
        loop {
            for slot in self.services.iter() {
                let Some(version) = slot.running() else {
                    continue;
                };
                let has_failed = version.migration_failure.load().is_some();
                if (has_failed || slot.former().is_some()) && has_form(slot, version.form) {
                    slot.set_former(None);
                    version.migration_failure.store(None);
                }
                for (partition, group) in slot.groups.iter().enumerate() {
                    let at = hands_over_at
                        .entry((slot.service.id, partition))
                        .or_default();
                    let failure = version.migration_failure.load_full();
                    if failure.is_some() && clock.monotonic() < *at {
                        continue;
                    }
                    let Err(stuck) = self.look(slot, &version, group).await else {
                        continue;
                    };
                    let now = clock.monotonic();
                    if now >= *at {
                        *at = now.saturating_add(HAND_OVER);
                        // A mistake in a migration file lasts until it is fixed, so log it once.
                        if failure.is_none() || failure != version.migration_failure.load_full() {
                            let line =
                                format!("{stuck}; transferring leadership to another replica");
                            self.log
                                .with("version", version.ordinal)
                                .warn(Some(&slot.service.name), &line);
                        }
                        // Another replica's version may be able to use the state. Without another
                        // replica, this one waits for its component to be replaced.
                        let _ = group.hand_over().await;
                    }
                }
            }
            sleep(clock, LOOK).await;
        }
    }

    /// Migrates a group that this host leads. The error describes why this replica cannot use the
    /// state.
    async fn look(
        &self,
        slot: &Slot,
        version: &Version,
        group: &GroupHandle,
    ) -> Result<(), String> {
        let Some(shown) = group.published().asked() else {
            return Ok(());
        };
        if !group.serves() {
            return Ok(());
        }
        let mut is_migrated = false;
        for meta in shown.states() {
            if slot.writer(meta.form).is_none() {
                return Err(
                    "its state was written by a version that this host does not have".into(),
                );
            }
            if let Some(name) = version
                .migration
                .as_ref()
                .filter(|_| meta.form != version.form)
            {
                is_migrated = self
                    .migrate(slot, version, Arc::clone(name), group, meta.slice)
                    .await?;
                if !is_migrated {
                    break;
                }
            }
        }
        if is_migrated {
            let line = "its state was migrated to the running version";
            self.log
                .with("version", version.ordinal)
                .info(Some(&slot.service.name), line);
        }
        Ok(())
    }

    /// Runs the migration for one slice. Returns whether it completed.
    async fn migrate(
        &self,
        slot: &Slot,
        version: &Version,
        function: Arc<FunctionName>,
        group: &GroupHandle,
        slice: Option<Slice>,
    ) -> Result<bool, String> {
        let limits = &slot.service.config.limits;
        let clock = self.os.clock.as_ref();
        let deadline = clock.monotonic().saturating_add(limits.time);
        let (reply, replied) = oneshot::channel();
        let entropy = self.os.entropy.as_ref();
        let hops_max = self.config.cluster.hops_max;
        let command = Command {
            function,
            types: None,
            slice,
            arguments: vec![Val::Option(None)],
            envelope: Envelope::enter(entropy, &CALLER.into(), deadline, hops_max),
            permit: None,
            reply,
        };
        let answered = async {
            group.execute(command).await;
            replied.await
        };
        match timeout_at(clock, deadline, answered).await {
            Ok(Ok(Ok(_))) => Ok(true),
            Ok(Ok(Err(
                error @ (CallError::Trapped { .. } | CallError::DeadlineExceeded { .. }),
            ))) if slot.service.config.is_database() => {
                let failure = match error {
                    CallError::Trapped { message, .. } => message,
                    _ => "its migrations take too long; raise limits.time".to_owned(),
                };
                version
                    .migration_failure
                    .store(Some(Arc::new(failure.clone())));
                Err(failure)
            }
            Ok(Ok(Err(
                error @ (CallError::Trapped { .. } | CallError::DeadlineExceeded { .. }),
            ))) => Err(format!(
                "the state written by an older version could not be migrated: {error}"
            )),
            // Another host is now the leader, this host is stopping, or its disk is full.
            Ok(Ok(Err(_)) | Err(_)) | Err(_) => Ok(false),
        }
    }
}
