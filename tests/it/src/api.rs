//! The `api` port and the Rust client.

mod callers;
mod client;
mod dispatch;
mod formats;
pub mod raw_client;
mod requests;
mod slow_clients;
