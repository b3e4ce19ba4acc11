//! What is known of one peer at a moment.

use crate::call::dispatch::ServiceId;
use std::time::Duration;

/// Whether a peer answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    /// It was not asked yet; a call may try.
    Unknown,
    /// It answered the last probe.
    Up,
    /// It is left out until its probes succeed.
    Down {
        /// Why.
        reason: String,
        /// Since when, on this host's monotonic clock.
        since: Duration,
    },
}

/// What is known of one peer.
#[derive(Debug, Clone)]
pub struct View {
    /// Whether it answers.
    pub health: Health,
    /// The states of its services in its own words, by our ids; none where it said nothing.
    pub(super) services: Vec<Option<String>>,
    /// How long its last probe took.
    pub round_trip: Option<Duration>,
    /// How far its wall clock is ahead of ours, in milliseconds, give or take half a round trip.
    pub skew_ms: Option<i64>,
    /// Whether it was left out and answers again, only not often enough yet to be relied upon.
    pub is_on_probation: bool,
}

impl View {
    /// Whether a service runs there, as far as it said.
    pub(super) fn runs(&self, service: ServiceId) -> bool {
        self.service(service).is_none_or(|state| state == "running")
    }

    /// Whether the peer answers, and runs a cluster file that does not place the service on it.
    #[must_use]
    pub fn lacks(&self, service: ServiceId) -> bool {
        self.health == Health::Up && self.service(service).is_none_or(|it| it == "elsewhere")
    }

    /// The state of a service there, in its own words.
    pub(super) fn service(&self, service: ServiceId) -> Option<&str> {
        self.services.get(service.0 as usize)?.as_deref()
    }
}
