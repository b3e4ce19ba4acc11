//! Decides where a call runs. The decision is made once, here, and the rest of the router executes
//! it.

use super::Router;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallLocality, Invocation};
use bookshop_services::Slot;
use bookshop_services::group::GroupHandle;
use bookshop_services::partitions::Extent;
use bookshop_services::version::Version;
use bookshop_types::slice::Slice;
use bookshop_values::payload::Payload;
use std::sync::Arc;

/// The possible routes of a call.
pub(super) enum Route<'a> {
    /// A local instance of this version or of its canary.
    Local(Arc<Version>),
    /// A local instance, reading the local replica's state once it is current.
    Query(Arc<Version>, Option<Slice>),
    /// A query across all slices.
    Across(Arc<Version>),
    /// A command for the only replica, which is on this host.
    Command(Arc<Version>, &'a GroupHandle),
    /// A command for the local or remote leader of a multi-replica group or a partition.
    Leader(Option<Slice>),
    /// Another host, preferably the leader of this partition.
    Remote(u32),
    /// The service runs on no host that this call may reach.
    Nowhere,
}

impl Router {
    /// Chooses the route. Fails if the call lacks the argument that its service is partitioned by.
    pub(super) fn route<'a>(
        &self,
        slot: &'a Slot,
        invocation: &Invocation,
    ) -> Result<Route<'a>, CallError> {
        let not_here = |partition| match invocation.reach {
            CallLocality::Cluster if self.outgoing.has_places(slot) => Route::Remote(partition),
            CallLocality::Cluster | CallLocality::Here => Route::Nowhere,
        };
        // A removed replica does not know what is currently committed.
        let Extent::One(slice) = extent(slot, invocation)? else {
            let has_all = !slot.groups.iter().any(GroupHandle::is_removed);
            let running = slot.running().filter(|_| has_all);
            return Ok(running.map_or_else(|| not_here(0), Route::Across));
        };
        let partition = slot.locate(slice);
        let group = slot.group(partition);
        let is_removed = group.is_some_and(GroupHandle::is_removed);
        let running = slot.running().filter(|_| !is_removed);
        let config = &slot.service.config;
        let is_command =
            config.replicated.is_some() && is_command(slot, running.as_deref(), invocation);
        let is_function = matches!(invocation.arguments, Payload::Values(_));
        Ok(match (running, group.filter(|_| is_function)) {
            _ if is_command && (config.has_several_replicas() || slice.is_some()) => {
                Route::Leader(slice)
            }
            (None, _) => not_here(partition),
            (Some(version), Some(group)) if is_command => Route::Command(version, group),
            (Some(version), Some(_)) => Route::Query(version, slice),
            (Some(version), None) => Route::Local(version),
        })
    }
}

/// Returns the slices that a call affects. An HTTP request affects none, and is never sent to a
/// partitioned service.
fn extent(slot: &Slot, invocation: &Invocation) -> Result<Extent, CallError> {
    let is_divided = slot.service.config.partitions().is_some();
    match &invocation.arguments {
        Payload::Values(arguments) if is_divided => {
            slot.extent(&*super::types(slot, invocation)?, arguments)
        }
        Payload::Values(_) | Payload::Request(_) | Payload::Response(_) => Ok(Extent::One(None)),
    }
}

/// Whether a call may change replicated state. For a service that does not run here, only the
/// configuration is available.
pub(super) fn is_command(slot: &Slot, version: Option<&Version>, invocation: &Invocation) -> bool {
    match version {
        Some(version) => version
            .exports
            .get(&*invocation.function)
            .is_some_and(|export| export.is_command),
        None => slot.service.config.is_command(&invocation.function),
    }
}
