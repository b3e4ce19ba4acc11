//! Rust bindings for the consensus engine, generated from `wit/replica`, which is authoritative.

#![allow(
    missing_docs,
    reason = "the documentation is in wit/replica/consensus.wit"
)]

wasmtime::component::bindgen!({
    path: "wit/replica",
    world: "engine",
    additional_derives: [PartialEq, Eq],
});

pub use bookshop::replica::log as log_import;
pub use bookshop::replica::types::{
    Entry, EntryKind, HardState, Members, Message, MessageKind, Snapshot,
};
pub use exports::bookshop::replica::consensus::{
    Action, Boot, ChangeKind, ChangeProposal, Changed, Event, MemberChange, Output, Progress,
    Proposal, Role, Save, Standing, Status, TermRun,
};
