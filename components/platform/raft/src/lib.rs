//! The consensus component: one replica of one group, built on tikv's `raft`.
//!
//! It has no clock, socket or file. The host feeds it events through `step` and executes the
//! returned actions. `wit/replica` defines the contract. [`replica`] ties everything together, and
//! each other module implements one of its concerns. The same code builds natively for tests.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
#[cfg(target_arch = "wasm32")]
mod component;

mod admission;
mod convert;
mod failover;
mod outbox;
mod proposals;
mod reads;
mod replica;
mod store;
mod terms;
mod time;

pub use bindings::bookshop::replica::types::{
    Entry, EntryKind, HardState, Members, Message, MessageKind, Snapshot,
};
pub use bindings::exports::bookshop::replica::consensus::{
    Action, Boot, ChangeKind, ChangeProposal, Changed, Event, MemberChange, Output, Progress,
    Proposal, Role, Save, Standing, Status, TermRun,
};
pub use replica::Replica;
pub use store::Log;
