//! The `http` port and HTTP handlers.

pub mod handlers;
mod handlers_p3;
mod misbehaving;
mod slow_clients;
