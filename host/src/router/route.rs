//! Where a call runs. Decided once, here; the other files of the router carry the decision out.

use super::Router;
use crate::call::call_error::CallError;
use crate::call::dispatch::{Invocation, Reach};
use crate::services::Slot;
use crate::services::group::GroupHandle;
use crate::services::partitions::Extent;
use crate::services::version::Version;
use crate::values::partition::Slice;
use crate::values::payload::Payload;
use std::sync::Arc;

/// The ways that a call can take.
pub(super) enum Route<'a> {
    /// An instance on this host, of this version or of its canary.
    Local(Arc<Version>),
    /// An instance on this host, on the state of its replica once that is current.
    Query(Arc<Version>, Option<Slice>),
    /// A query of every slice.
    Across(Arc<Version>),
    /// A command of the only replica, which is here.
    Command(Arc<Version>, &'a GroupHandle),
    /// A command for the leader of several replicas or of a partition, here or elsewhere.
    Leader(Option<Slice>),
    /// Another host, if possible the leader of this partition.
    Remote(u32),
    /// The service runs on no host that this call may reach.
    Nowhere,
}

impl Router {
    /// Fails if the call lacks the argument by which its service is divided.
    pub(super) fn route<'a>(
        &self,
        slot: &'a Slot,
        invocation: &Invocation,
    ) -> Result<Route<'a>, CallError> {
        let not_here = |partition| match invocation.reach {
            Reach::Cluster if self.outgoing.has_places(slot) => Route::Remote(partition),
            Reach::Cluster | Reach::Here => Route::Nowhere,
        };
        // A replica that was removed knows nothing of what is committed now.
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

/// Which slices a call concerns. A request concerns none, and is not made to services that have any.
fn extent(slot: &Slot, invocation: &Invocation) -> Result<Extent, CallError> {
    let is_divided = slot.service.config.partitions().is_some();
    match &invocation.arguments {
        Payload::Values(arguments) if is_divided => {
            slot.extent(&*super::types(slot, invocation)?, arguments)
        }
        Payload::Values(_) | Payload::Request(_) | Payload::Response(_) => Ok(Extent::One(None)),
    }
}

/// Whether a call may change replicated state. Of a service that does not run here only the configuration tells.
pub(super) fn is_command(slot: &Slot, version: Option<&Version>, invocation: &Invocation) -> bool {
    match version {
        Some(version) => version
            .exports
            .get(&*invocation.function)
            .is_some_and(|export| export.is_command),
        None => slot.service.config.is_command(&invocation.function),
    }
}
