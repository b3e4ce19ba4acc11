//! The admin API, the console, metrics, logs and traces.

pub mod auth;
mod console;
pub mod observability;
mod remote;
mod traces;
