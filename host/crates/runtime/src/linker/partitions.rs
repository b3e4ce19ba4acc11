//! Checks that every function of a partitioned service can be routed to one partition or to all of
//! them.

use super::LinkError;
use crate::Functions;
use bookshop_config::ServiceConfig;
use bookshop_types::interface;
use bookshop_values::codec::FunctionTypes;
use bookshop_values::partition::{self, Argument};

/// Rejects functions that would fail on their first call. Functions that the host calls, such as a
/// timer handler, already have a partition.
pub(super) fn check(service: &ServiceConfig, exports: &Functions) -> Result<(), LinkError> {
    let replicated = service.replicated.as_ref();
    let Some(partitions) = replicated.and_then(|replicated| replicated.partitions.as_ref()) else {
        return Ok(());
    };
    for (function, ty) in exports {
        if interface::is_platform(&function.interface) {
            continue;
        }
        // Functions with non-value types have already been rejected.
        let Ok(types) = FunctionTypes::of(ty) else {
            continue;
        };
        if partitions.is_across(function) {
            if !partition::can_join(types.results.parts()) {
                return Err(LinkError::NotJoinable {
                    service: service.name.to_string(),
                    function: function.clone(),
                });
            }
            continue;
        }
        if let Err(reason) = Argument::find(types.arguments.parts(), &partitions.by) {
            return Err(LinkError::NoPartition {
                service: service.name.to_string(),
                function: function.clone(),
                by: partitions.by.clone(),
                reason,
            });
        }
    }
    Ok(())
}
