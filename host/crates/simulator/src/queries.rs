//! Queries on simulated hosts, made by clients and by the final checks.

use super::host::SimHost;
use super::jobs::{block, envelope, result};
use super::workload::{CALLER, Inspector};
use super::world::Stop;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallLocality, Dispatch, Invocation};
use bookshop_replica::published::Snapshot;
use bookshop_services::partitions::Extent;
use bookshop_services::pool;
use bookshop_services::version::Version;
use bookshop_services::{FunctionType, Services, Slot, address};
use bookshop_types::interface;
use bookshop_types::interface::FunctionName;
use bookshop_types::slice::Slice;
use bookshop_values::payload::Payload;
use serde_json::Value;
use std::sync::Arc;
use tokio::sync::oneshot;
use wasmtime::component::Val;

/// Finds a function of a service.
pub(super) fn find(
    services: &Services,
    service: &str,
    interface: &str,
    function: &str,
) -> Option<Arc<FunctionType>> {
    let types = services.find(service)?.types()?;
    types
        .iter()
        .find(|types| {
            interface::without_version(&types.name.interface) == interface
                && types.name.function == function
        })
        .cloned()
}

/// Returns the slice of a call.
pub(super) fn slice(
    slot: &Slot,
    types: &FunctionType,
    arguments: &[Val],
) -> Result<Option<Slice>, String> {
    match slot.extent(types, arguments) {
        Ok(Extent::One(slice)) => Ok(slice),
        Ok(Extent::All) => Err("queries across all slices are not simulated".into()),
        Err(error) => Err(error.to_string()),
    }
}

/// Returns the time of a query on a group's published state.
pub(super) fn time_ms(host: &SimHost, group: &str) -> u64 {
    let time_ms = host.shown_of(group).map_or(0, |shown| shown.meta.time_ms);
    time_ms.max(host.now().wall_ms)
}

/// Runs a query on a host's published state.
pub(super) fn query(
    host: &SimHost,
    caller: &str,
    (version, shown): (Arc<Version>, Arc<Snapshot>),
    types: &FunctionType,
    arguments: Vec<Val>,
) -> Result<Result<Vec<Val>, CallError>, Stop> {
    let service = Arc::clone(&version.service);
    let invocation = Invocation {
        service: service.id,
        function: Arc::new(FunctionName::clone(&types.name)),
        types: None,
        arguments: Payload::Values(Vec::new()),
        envelope: envelope(&host.os, caller, None),
        reach: CallLocality::Here,
    };
    let (reply, mut replied) = oneshot::channel();
    let mut reply = Some(reply);
    let dispatch: Arc<dyn Dispatch> = Arc::clone(&host.dispatch) as Arc<dyn Dispatch>;
    let ended = block(pool::call(
        version,
        invocation,
        arguments,
        Some(shown),
        &mut reply,
        dispatch,
    ))?;
    Ok(ended.and_then(|()| {
        replied.try_recv().map_err(|_| CallError::Trapped {
            service: service.name.to_string(),
            message: "returned without a response".into(),
        })
    }))
}

/// Queries a host's services at the end of a simulation.
pub(super) struct HostInspector<'a>(&'a SimHost);

impl<'a> HostInspector<'a> {
    pub(crate) fn on(host: &'a SimHost) -> Self {
        Self(host)
    }
}

impl Inspector for HostInspector<'_> {
    fn ask(
        &mut self,
        service: &str,
        interface: &str,
        function: &str,
        arguments: Value,
    ) -> Result<Value, CallError> {
        let trapped = |message: String| CallError::Trapped {
            service: service.to_owned(),
            message,
        };
        let types = find(&self.0.services, service, interface, function)
            .ok_or_else(|| trapped(format!("no function {interface}.{function}")))?;
        let values = address::arguments(&types, &arguments.to_string()).map_err(trapped)?;
        let missing = || trapped("no replica has published the state".into());
        let slot = self.0.services.find(service).ok_or_else(missing)?;
        let slice = slice(slot, &types, &values).map_err(trapped)?;
        let shown = self.0.shown_of(&self.0.locate(slot, slice));
        let shown = shown
            .and_then(|it| it.confined(slice))
            .ok_or_else(missing)?;
        let version = slot
            .reader(&shown.meta, &types.name)
            .ok_or_else(|| trapped("no version can read the state".into()))?;
        match query(self.0, CALLER, (version, shown), &types, values) {
            Ok(answer) => answer.map(|values| result(&types, &values)),
            Err(Stop::Violated(what)) => Err(trapped(what)),
            Err(Stop::Ended) => Err(trapped("the host crashed".into())),
        }
    }

    fn time_ms(&self, service: &str) -> u64 {
        time_ms(self.0, service)
    }
}
