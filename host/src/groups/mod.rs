//! The groups of this host at work: each runs its commands one after another, always on the same one of a few [`threads`], beside one
//! log and one state store that all of them share.
//!
//! | thread | does |
//! |---|---|
//! | state, state-1 … | a task for each group ([`replica_task`]): carries out what [`Group::step`](crate::replica::group::Group::step) decides, and runs its guests; checkpoints' turns |
//! | log | appends and syncs, for all groups at once ([`journal`]) |
//! | checkpoint | for the time of a checkpoint: folds what was applied into the state store ([`checkpoint`]) |
//!
//! Calls come through [`GroupHandle`](crate::services::group::GroupHandle). Queries run elsewhere, on what was [published](crate::replica::published); where there are several replicas
//! they ask here first how far they have to see.

pub mod backlog;
pub mod backup;
pub mod bootstrap;
pub mod causes;
pub mod checkpoint;
pub mod consensus;
pub mod delivery;
pub mod discovery;
pub mod journal;
pub mod offline;
pub mod recovery;
pub mod replica_task;
pub mod run;
pub mod snapshots;
pub mod threads;

pub use recovery::{Options, Recovered, RecoveryError, Running};
