//! Requests from outside the cluster: HTTP for services that handle it, and `api` for clients that
//! call any function.
//!
//! # Invariants
//! - Every request reaches a service through `Dispatch`, with a deadline.
//! - Connections, headers and bodies are bounded, so one client cannot starve another.

#![warn(unreachable_pub)]

pub mod api;
pub mod connection_limit;
pub mod http;
pub mod origin;
