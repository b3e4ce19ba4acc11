//! SQL statements and transactions on replicated state.
//!
//! A database is a SQLite [`file`] whose pages are keys of a group's state. The [`Engine`] runs a
//! [`Request`] on a view of that state, and returns the response and the pages to write. The
//! caller makes those writes part of a command, so replicas apply them without running SQL.
//!
//! # Invariants
//! - Pages are written only on top of the exact state that SQLite read. Locks only avoid conflicts.
//! - A reused connection carries nothing from one request to the next, except caches that the
//!   database's stamps validate.
//! - Work that takes more than about a millisecond runs on a blocking thread.
//! - SQL is untrusted. It reaches no file and no other database.

#![warn(unreachable_pub)]

mod connection;
mod engine;
mod errors;
pub mod file;
mod functions;
mod guard;
mod math;
mod meter;
pub mod migrations;
pub mod mutant;
mod pager;
pub mod protocol;
mod read_ahead;
mod rows;
mod statement;
mod transaction;
mod transactions;
pub mod transfer;
mod types;

pub use engine::{Context, Done, Engine, Limits};
pub use math::register as register_math;
pub use protocol::{Request, Response};
pub use rows::EncodedRows;
pub use types::{Column, Error, Mode, Outcome, Statement, Value};

/// Locks a mutex whose data stays valid if a holder panics.
fn lock<T: ?Sized>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
