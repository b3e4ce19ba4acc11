//! Connection handling shared by the `http`, `api`, `admin` and `peer` ports.
//!
//! A port accepts a connection from its [`Listener`], admits it to its [`slots`], and runs it in
//! [`Connections`]. The connection's task performs the [`tls`] handshake if the port has one, and
//! serves requests until [`shutdown`]. A [`stall`] timeout cuts off clients that do not read.
//!
//! # Invariants
//! - Each port supplies its own limits, eviction policy, stream timeouts and TLS configuration.
//! - Nothing here depends on the protocol above TLS.
//! - Nothing here spawns a task per request, or allocates for one unless a write blocks.
//! - A failed accept never ends a listener, and every TLS handshake has a timeout.

#![warn(unreachable_pub)]

mod accept;
mod connections;
mod first_request;
pub mod shutdown;
pub mod slots;
pub mod stall;
pub mod tls;

pub use accept::Listener;
pub use connections::Connections;
pub use first_request::FirstRequest;
