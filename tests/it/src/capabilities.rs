//! The interfaces that the host offers to components.

mod daemons;
mod environment;
pub mod files;
mod keyvalue;
mod passwords;
mod postgres;
mod sql;
mod stores;
