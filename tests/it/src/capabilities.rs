//! The interfaces that the host offers to components.

mod daemons;
mod environment;
mod keyvalue;
mod postgres;
mod stores;
