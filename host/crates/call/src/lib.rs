//! A single call: its definition, envelope, errors and dispatch.
//!
//! Every source of calls creates an [`Invocation`](dispatch::Invocation) and passes it to a
//! [`Dispatch`](dispatch::Dispatch), which the router implements.
//!
//! # Invariants
//! - A nested call gets less time and one hop fewer than its caller.
//! - Deadlines travel as remaining time, never as timestamps.

#![warn(unreachable_pub)]

pub mod call_error;
pub mod dispatch;
pub mod envelope;
pub mod handler_deadline;
pub mod scope;
pub mod signature;
pub mod store;
