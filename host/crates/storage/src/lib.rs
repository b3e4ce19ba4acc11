//! A host's storage: the log and the state store on disk, and services' temporary data in memory.

pub mod quota;
pub mod scratch;
pub mod state;
pub mod volatile;
pub mod wal;
