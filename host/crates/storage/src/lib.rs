//! A host's storage: the log and the state store on disk, and services' temporary data in memory.
//!
//! # Invariants
//! - An entry is durable once the sync that follows its append has returned.
//! - A view never changes, whatever is written after it.
//! - Files of released formats keep opening.

#![warn(unreachable_pub)]

pub mod quota;
pub mod scratch;
pub mod state;
pub mod volatile;
pub mod wal;
