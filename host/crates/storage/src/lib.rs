//! A host's storage: the log and the state store on disk, and services' temporary data in memory.

#![warn(unreachable_pub)]

pub mod quota;
pub mod scratch;
pub mod state;
pub mod volatile;
pub mod wal;
