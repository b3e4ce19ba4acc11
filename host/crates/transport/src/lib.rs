//! Communication between hosts: outgoing calls, incoming calls and peer liveness.
//!
//! Hosts use HTTP/2 over mutual TLS 1.3. The router calls [`outgoing`], and [`incoming`] calls
//! `Dispatch`. [`peers`] holds this host's view of the others, which [`probe`] updates. [`wire`]
//! owns the connections, and [`message`] and [`envelope_headers`] define the message format.
//! Messages between replicas use separate connections and a separate format: see [`replicas`].
//! [`components`] transfers code.
//!
//! # Invariants
//! - A connection carries no data until both sides have presented a certificate of this cluster.
//! - A call is forwarded at most once.

#![warn(unreachable_pub)]

use bookshop_os::Os;
use bookshop_telemetry::Log;
use bookshop_telemetry::rate::TokenBucket;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};

pub mod backpressure;
pub mod chaos;
mod coalesce;
pub mod component_replication;
pub mod components;
mod envelope_headers;
mod handshake;
pub mod handshake_slots;
pub mod incoming;
mod lane;
mod message;
pub mod outgoing;
pub mod peers;
pub mod probe;
pub mod replicas;
pub mod wire;

/// Rate and burst limits for logging refused connections. The rest are only counted.
const REFUSALS_PER_SECOND: u32 = 2;
const REFUSALS_BURST: u32 = 20;

/// Logs refused connections with a rate limit, so that unknown clients cannot flood the log.
pub struct Refusals {
    log: Log,
    bucket: Mutex<TokenBucket>,
}

impl Refusals {
    /// Creates a reporter that writes to `log`.
    #[must_use]
    pub fn new(log: Log) -> Self {
        Self {
            log,
            bucket: Mutex::new(TokenBucket::new(REFUSALS_PER_SECOND, REFUSALS_BURST)),
        }
    }

    /// Logs that a connection from `address` was refused as a `role`. `reason` is a clause about
    /// the remote side.
    pub fn report(&self, os: &Os, address: SocketAddr, role: &str, reason: &str) {
        let mut bucket = self.bucket.lock().unwrap_or_else(PoisonError::into_inner);
        if bucket.allow(os.clock.monotonic()) {
            let dropped = match bucket.take_dropped() {
                0 => String::new(),
                dropped => format!(" ({dropped} more were not reported)"),
            };
            self.log.warn(
                None,
                &format!("refused {address} as a {role}: {reason}{dropped}"),
            );
        }
    }
}
