//! Service-independent invariants that hold for every group at all times, one per file. They see
//! only the replica actions that are reported to them.

pub(crate) mod disk_usage;
pub(crate) mod durable;
pub(crate) mod entries;
mod leaders;
mod outcomes;
pub(crate) mod slices;
mod votes;

use bookshop_config::HostName;
use bookshop_storage::state::GroupId;

/// The invariants that depend only on what replicas send and store, and on what clients receive.
#[derive(Default)]
pub(crate) struct Invariants {
    /// Durability.
    pub durable: durable::DurableLogs,
    /// Log matching.
    pub entries: entries::Entries,
    /// At most one leader per term.
    pub leaders: leaders::Leaders,
    /// Responses match the calls' effects.
    pub outcomes: outcomes::Outcomes,
    /// At most one vote per replica and term.
    pub promises: votes::VoteHistory,
}

/// Names a group's replica in violation messages.
fn at(group: GroupId, host: &HostName) -> String {
    format!("group {} on {host}", group.0)
}
