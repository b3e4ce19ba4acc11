//! One peer's routing state: whether it may receive calls, and when it is readmitted after a
//! failure.

use super::location::PeerLocation;
use super::view::{Health, View};
use arc_swap::ArcSwap;
use bookshop_call::dispatch::ServiceId;
use bookshop_config::{Host, HostName};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, watch};

/// Another host in the cluster.
pub struct Peer {
    /// The host's name.
    pub name: HostName,
    /// The host's network location.
    pub place: PeerLocation,
    pub(super) view: ArcSwap<View>,
    pub(super) record: Mutex<Record>,
    pub(super) breaks: watch::Sender<u64>,
    pub(super) wake: Notify,
    /// The monotonic time, in microseconds, of the last replica message from this peer, or 0 if
    /// there was none.
    pub(super) heard_us: AtomicU64,
}

/// The history that decides when a failed peer is readmitted.
#[derive(Default)]
pub(super) struct Record {
    /// Number of failures in quick succession.
    pub(super) failures: u32,
    pub(super) failed_at: Duration,
    /// Successful probes since the last failure.
    pub(super) proofs: u32,
    pub(super) is_reported: bool,
    /// The peer announced its shutdown and is draining.
    pub(super) is_leaving: bool,
    /// If the peer is restarting, the time by which it should be back.
    pub(super) back_by: Option<Duration>,
}

impl Peer {
    /// Creates a peer with unknown health.
    pub(super) fn new(host: &Host) -> Self {
        Self {
            name: host.name.clone(),
            place: PeerLocation::new(host),
            view: ArcSwap::from_pointee(View {
                health: Health::Unknown,
                services: Vec::new(),
                round_trip: None,
                skew_ms: None,
                is_on_probation: false,
            }),
            record: Mutex::default(),
            breaks: watch::Sender::new(0),
            wake: Notify::new(),
            heard_us: AtomicU64::new(0),
        }
    }

    /// Returns the current view of the peer.
    #[must_use]
    pub fn view(&self) -> Arc<View> {
        self.view.load_full()
    }

    /// Returns a counter that increases when open connections must be closed.
    #[must_use]
    pub(crate) fn breaks(&self) -> watch::Receiver<u64> {
        self.breaks.subscribe()
    }

    /// Requests an immediate probe.
    pub(crate) fn probe_now(&self) {
        self.wake.notify_one();
    }

    /// Resolves when an immediate probe is requested.
    pub(crate) async fn probe_wanted(&self) {
        self.wake.notified().await;
    }

    /// Returns whether calls to `service` may be sent to the peer now.
    #[must_use]
    pub fn may_serve(&self, service: ServiceId) -> bool {
        let view = self.view.load();
        match view.health {
            Health::Unknown => true,
            Health::Up => view.runs(service),
            Health::Down { .. } => false,
        }
    }

    /// Returns whether the peer is on probation and can serve as a last resort.
    pub(super) fn may_serve_on_probation(&self, service: ServiceId) -> bool {
        let view = self.view.load();
        view.is_on_probation && view.runs(service)
    }

    /// Returns whether the peer is excluded.
    #[must_use]
    pub fn is_down(&self) -> bool {
        matches!(self.view.load().health, Health::Down { .. })
    }

    pub(super) fn record(&self) -> MutexGuard<'_, Record> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
