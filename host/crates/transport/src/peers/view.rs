//! A snapshot of one peer's state.

use bookshop_call::dispatch::ServiceId;
use std::time::Duration;

/// A peer's health.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    /// Not probed yet. Calls may try it.
    Unknown,
    /// It responded to the last probe.
    Up,
    /// It is excluded until its probes succeed.
    Down {
        /// The reason for the exclusion.
        reason: String,
        /// The start of the exclusion, on this host's monotonic clock.
        since: Duration,
    },
}

/// The known state of one peer.
#[derive(Debug, Clone)]
pub struct View {
    /// The peer's health.
    pub health: Health,
    /// The service states that the peer reported, indexed by local service ID. `None` if not
    /// reported.
    pub(super) services: Vec<Option<String>>,
    /// The round-trip time of the last probe.
    pub round_trip: Option<Duration>,
    /// How far the peer's wall clock is ahead of this host's, in milliseconds, within half a round
    /// trip.
    pub skew_ms: Option<i64>,
    /// Whether the peer is excluded and responding again, but has not passed enough probes yet.
    pub is_on_probation: bool,
}

impl View {
    /// Returns whether the service is running on the peer. True if the peer reported no state for
    /// it.
    pub(super) fn runs(&self, service: ServiceId) -> bool {
        self.service(service).is_none_or(|state| state == "running")
    }

    /// Returns whether the peer is up and its cluster file does not place the service on it.
    #[must_use]
    pub fn lacks(&self, service: ServiceId) -> bool {
        self.health == Health::Up && self.service(service).is_none_or(|it| it == "elsewhere")
    }

    /// Returns the state that the peer reported for a service.
    pub(super) fn service(&self, service: ServiceId) -> Option<&str> {
        self.services.get(service.0 as usize)?.as_deref()
    }
}
