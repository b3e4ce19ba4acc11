//! Commands and queries for services with several replicas. A command goes to the leader,
//! regardless of which host received it. A query sees every command that was acknowledged before
//! the query started.
//!
//! No call waits for a leader beyond its deadline. A command is retried only if it was not executed
//! or carries an idempotency key.

use super::{CommandCall, Router, report, types};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallLocality, Invocation};
use bookshop_call::envelope::Envelope;
use bookshop_call::signature::Signature;
use bookshop_os::clock::{Elapsed, sleep, timeout_at};
use bookshop_replica::published::Snapshot;
use bookshop_replica::role::{Role, RoleStatus};
use bookshop_replica::slices::Stage;
use bookshop_services::group::GroupHandle;
use bookshop_services::version::Version;
use bookshop_services::waits::{RETRY_AFTER, WaiterSlot};
use bookshop_services::{Slot, not_running};
use bookshop_transport::outgoing::leader_calls::{AttemptOutcome, EncodedCommand, LeaderWatch};
use bookshop_types::interface::FunctionName;
use bookshop_types::slice::Slice;
use bookshop_values::payload::Payload;
use search::{Expiry, LeaderSearch, Target};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use wasmtime::component::Val;

mod search;

/// Maximum calls per thread that wait for a leader or a read index: twice the capacity of one
/// connection. More would only prolong an election for the calls that are already waiting.
const UNDECIDED_MAX: u32 = 4096;
/// The polling interval of calls that wait for a leader. Some changes, such as a host coming back
/// up, produce no event.
const LOOK: Duration = Duration::from_millis(10);

impl Router {
    /// Executes a command on the leader.
    pub(super) async fn run_on_leader(
        self: Arc<Self>,
        slot: &Slot,
        slice: Option<Slice>,
        mut invocation: Invocation,
        started: Duration,
    ) -> Result<Payload, CallError> {
        let (types, reach) = (types(slot, &invocation)?, invocation.reach);
        invocation.types = Some(Arc::clone(&types));
        let called = CommandCall::of(slot, slice, invocation)?;
        let executed = match reach {
            CallLocality::Cluster => self.find_leader_and_run(slot, called, types, started).await,
            CallLocality::Here => self.run_as_leader(slot, called, started).await,
        };
        executed.map(Payload::Values)
    }

    /// Handles a command from a host that believes this one is the leader. If it is not, redirects
    /// that host to the leader.
    async fn run_as_leader(
        &self,
        slot: &Slot,
        called: CommandCall,
        started: Duration,
    ) -> Result<Vec<Val>, CallError> {
        let group = slot.group(slot.locate(called.slice));
        let Some(group) = group.filter(|_| slot.running().is_some()) else {
            return Err(not_running(slot));
        };
        let mut standing = group.standing();
        // Wait if this replica is elected but not yet serving, since the caller could only retry.
        let settled = async {
            let settled = standing.wait_for(|it| it.role != Role::Leader || it.serves);
            settled.await.is_ok()
        };
        let deadline = called.envelope.deadline;
        let settled = timeout_at(self.os.clock.as_ref(), deadline, settled).await;
        if settled == Ok(true) && group.serves() {
            return self.execute_here(slot, group, called, started).await;
        }
        Err(elsewhere(slot, &group.standing().borrow()))
    }

    async fn find_leader_and_run(
        &self,
        slot: &Slot,
        called: CommandCall,
        types: Arc<Signature>,
        started: Duration,
    ) -> Result<Vec<Val>, CallError> {
        let CommandCall {
            function,
            envelope,
            arguments,
            slice,
            ..
        } = called;
        let prepared = EncodedCommand::new(slot, Arc::clone(&types), &arguments)?;
        let mut arguments = Some(arguments);
        let mut search = LeaderSearch::default();
        // Taken at the first pause, and held until the call ends.
        let mut place = None;
        loop {
            // Locate it on every attempt, because the slice may have moved.
            let partition = slot.locate(slice);
            let mut watching = self.outgoing.watch(slot, partition);
            let group = slot.group(partition);
            let serves_here = watching.serves_here();
            let leader = || self.outgoing.reachable(&mut watching);
            let others = || match group {
                // The local replica learns of a leader as soon as any other does.
                Some(group) if !group.is_removed() => Vec::new(),
                Some(_) | None => self.outgoing.others(slot, &envelope),
            };
            let own = self.outgoing.own();
            let attempted = match (search.choose(own, serves_here, leader, others), group) {
                (Target::Here, Some(group)) => {
                    if slot.running().is_none() {
                        return Err(not_running(slot));
                    }
                    let called = CommandCall {
                        function: Arc::clone(&function),
                        types: Some(Arc::clone(&types)),
                        envelope: envelope.clone(),
                        slice,
                        arguments: match arguments.take() {
                            Some(arguments) => arguments,
                            None => prepared.arguments(slot)?,
                        },
                    };
                    let has_key = envelope.idempotency_key.is_some();
                    match self.execute_here(slot, group, called, started).await {
                        Ok(values) => AttemptOutcome::Done(values),
                        // A replica that lost leadership during the call knows no more than the
                        // others.
                        Err(error) => AttemptOutcome::failed(error, group.serves(), has_key),
                    }
                }
                (Target::Peer(index), _) => {
                    self.outgoing
                        .ask_to_lead(index, slot, &prepared, &envelope, started, &watching)
                        .await
                }
                (Target::Here | Target::Nobody, _) => {
                    search.pause();
                    if place.is_none() {
                        place = Some(self.undecided(slot)?);
                    }
                    self.await_change(slot, &search, &mut watching, envelope.deadline)
                        .await?;
                    continue;
                }
            };
            let may_move = || may_move(slot, partition, slice);
            if let ControlFlow::Break(result) = search.record(attempted, may_move) {
                return result;
            }
        }
    }

    /// Waits until another attempt is worthwhile, or fails the search at its deadline.
    async fn await_change(
        &self,
        slot: &Slot,
        search: &LeaderSearch,
        watching: &mut LeaderWatch<'_>,
        deadline: Duration,
    ) -> Result<(), CallError> {
        let clock = self.os.clock.as_ref();
        let change = async {
            tokio::select! {
                () = watching.changed() => {}
                () = sleep(clock, LOOK) => {}
            }
        };
        let changed = timeout_at(clock, deadline, change).await;
        changed.map_err(
            |Elapsed| match search.expiry(|| watching.lead().leader.is_some()) {
                Expiry::Unmoved => unmoved(slot),
                Expiry::Leaderless {
                    last_error,
                    maybe_executed,
                } => self.outgoing.leaderless(slot, last_error, maybe_executed),
            },
        )
    }

    async fn execute_here(
        &self,
        slot: &Slot,
        group: &GroupHandle,
        called: CommandCall,
        started: Duration,
    ) -> Result<Vec<Val>, CallError> {
        let executed = async {
            let permit = self
                .admit(slot, called.envelope.deadline, started, false)
                .await?;
            let version = || slot.running().map_or(0, |version| version.ordinal);
            called.envelope.runs(version, self.os.clock.as_ref());
            self.execute(slot, group, called, permit, started).await
        };
        executed.await.inspect_err(|error| {
            if !matches!(error, CallError::Redirected { .. }) {
                slot.service.figures.refused_or_failed();
                report(&slot.service, error);
            }
        })
    }

    /// Returns the state for a query. Waits while its slice is moving between partitions.
    pub(super) async fn read(
        &self,
        slot: &Slot,
        slice: Option<Slice>,
        envelope: &Envelope,
    ) -> Result<Arc<Snapshot>, CallError> {
        let clock = self.os.clock.as_ref();
        loop {
            let group = slot
                .group(slot.locate(slice))
                .ok_or_else(|| not_running(slot))?;
            if let Some(snapshot) = self
                .read_group(slot, group, envelope)
                .await?
                .confined(slice)
            {
                return Ok(snapshot);
            }
            let _place = self.undecided(slot)?;
            let paused = timeout_at(clock, envelope.deadline, sleep(clock, LOOK)).await;
            paused.map_err(|Elapsed| unmoved(slot))?;
        }
    }

    async fn read_group(
        &self,
        slot: &Slot,
        group: &GroupHandle,
        envelope: &Envelope,
    ) -> Result<Arc<Snapshot>, CallError> {
        let _place = if group.has_others() {
            if envelope.is_stale_ok
                && let Some(snapshot) = group.published().newest()
            {
                return Ok(snapshot);
            }
            if group.published().has_lease(self.os.clock.monotonic())
                && let Some(snapshot) = group.published().asked()
            {
                return Ok(snapshot);
            }
            Some(self.undecided(slot)?)
        } else {
            None
        };
        let read = timeout_at(self.os.clock.as_ref(), envelope.deadline, group.read()).await;
        read.unwrap_or_else(|Elapsed| Err(unread(slot)))
    }

    /// Returns the state for a query and a version that can read it, when the serving version
    /// cannot. During a swap that migrates the state, this is either the previous version or,
    /// shortly afterwards, the new one.
    pub(super) async fn read_soon(
        &self,
        slot: &Slot,
        slice: Option<Slice>,
        function: &FunctionName,
        envelope: &Envelope,
    ) -> Result<(Arc<Version>, Arc<Snapshot>), CallError> {
        let clock = self.os.clock.as_ref();
        loop {
            let snapshot = self.read(slot, slice, envelope).await?;
            if let Some(version) = slot.reader(&snapshot.meta, function) {
                return Ok((version, snapshot));
            }
            let running = slot.running().ok_or_else(|| not_running(slot))?;
            if let Some(failure) = running.migration_failure.load_full() {
                return Err(CallError::Trapped {
                    service: slot.service.name.to_string(),
                    message: failure.to_string(),
                });
            }
            let paused = timeout_at(clock, envelope.deadline, sleep(clock, LOOK)).await;
            paused.map_err(|Elapsed| unreadable(slot))?;
        }
    }

    fn undecided(&self, slot: &Slot) -> Result<WaiterSlot<'_>, CallError> {
        WaiterSlot::take(&self.undecided, UNDECIDED_MAX).ok_or_else(|| CallError::Overloaded {
            service: slot.service.name.to_string(),
            retry_after: RETRY_AFTER,
        })
    }
}

/// Whether `slice` may be moving to or from `partition`. A host without a replica cannot rule that
/// out.
fn may_move(slot: &Slot, partition: u32, slice: Option<Slice>) -> bool {
    let Some(slice) = slice else {
        return false;
    };
    let shown = slot.group(partition).and_then(|it| it.published().asked());
    let is_owned = shown.is_some_and(|shown| shown.stage(slice) == Some(Stage::Owned));
    !is_owned || partition != slice.home(slot.partitions())
}

fn unreadable(slot: &Slot) -> CallError {
    CallError::Unavailable {
        service: slot.service.name.to_string(),
        message:
            "its state was not migrated to the running version in time; the call was not executed"
                .into(),
        maybe_executed: false,
    }
}

fn unmoved(slot: &Slot) -> CallError {
    CallError::Unavailable {
        service: slot.service.name.to_string(),
        message: "its slice did not reach its next partition in time; the call was not executed"
            .into(),
        maybe_executed: false,
    }
}

fn unread(slot: &Slot) -> CallError {
    CallError::Unavailable {
        service: slot.service.name.to_string(),
        message:
            "no leader confirmed in time that this replica is current; the call was not executed"
                .into(),
        maybe_executed: false,
    }
}

/// Builds the response of a host that was mistaken for the leader.
fn elsewhere(slot: &Slot, standing: &RoleStatus) -> CallError {
    match &standing.leader {
        Some(leader) if standing.role != Role::Leader => CallError::Redirected {
            to: leader.to_string(),
        },
        Some(_) | None => CallError::Unavailable {
            service: slot.service.name.to_string(),
            message: "its replicas currently have no leader".into(),
            maybe_executed: false,
        },
    }
}

#[cfg(test)]
mod tests;
