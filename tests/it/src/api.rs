//! The `api` port and the Rust client.

mod callers;
mod client;
mod dispatch;
mod formats;
pub mod requests;
mod slow_clients;
