//! Runs the groups on this host. Each group executes its commands sequentially, pinned to one of a
//! few [`threads`]. All groups share one log and one state store.
//!
//! | thread | role |
//! |---|---|
//! | state, state-1 … | one task per group ([`replica_task`]), which executes the decisions of [`Group::step`](bookshop_replica::group::Group::step) and runs the group's guests; also schedules checkpoints |
//! | log | appends and fsyncs for all groups together ([`journal`]) |
//! | checkpoint | exists during a checkpoint, and writes applied entries to the state store ([`checkpoint`]) |
//!
//! Calls arrive through [`GroupHandle`](bookshop_services::group::GroupHandle). Queries run on
//! other threads, against [published](bookshop_replica::published) state. With several replicas,
//! they first request a read index from the group.
//!
//! # Invariants
//! - A command gets its result only after a majority has persisted its entry.
//! - Replicas of different foundings never exchange entries.

#![warn(unreachable_pub)]

pub mod backlog;
pub mod backup;
mod bootstrap;
mod causes;
mod checkpoint;
pub mod consensus;
mod delivery;
pub mod discovery;
mod journal;
pub mod offline;
pub mod recovery;
pub mod replica_task;
pub mod run;
pub mod snapshots;
mod threads;

pub use recovery::{Options, RecoveredReplicas, RecoveryError, RunningGroups};
