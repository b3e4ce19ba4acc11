//! Periodically probes every peer for liveness and service states.
//!
//! A probe is `POST /probe` with JSON in both directions. Each side sends its name, listen address,
//! wall clock and service states. A peer that does not respond in time is excluded from routing
//! until it does.

use crate::lane::Lane;
use crate::peers::leaders::LeaderReport;
use crate::peers::{Peers, ProbeReport};
use crate::wire::{ExchangeError, PeerConnections};
use bookshop_os::Os;
use bookshop_os::clock::{sleep, timeout};
use bookshop_os::task::{self, Task};
use bookshop_services::Services;
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt, Full, Limited};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The request path of probes.
pub const PATH: &str = "/probe";
/// Maximum probe size. Fits the maximum number of replicated services per host, all with long
/// names.
pub(crate) const PROBE_BYTES_MAX: usize = 4096 * 512;

/// A host's next lifecycle step.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Intention {
    /// Keep running.
    #[default]
    Stay,
    /// Shut down.
    Stop,
    /// Restart in place, which takes about a second.
    Restart,
}

/// A host's self-description, sent in probes and their responses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeMessage {
    /// The host's name.
    pub host: String,
    /// The host's peer address. It is authenticated by the certificate, so a host can return on
    /// another port without restarting the others.
    pub peer: SocketAddr,
    /// The host's wall clock, in milliseconds since the Unix epoch.
    pub wall_ms: i64,
    /// Whether the host is shutting down, so calls should go elsewhere.
    pub is_stopping: bool,
    /// Whether the host will be back shortly, so calls with no alternative may wait for it.
    #[serde(default)]
    pub is_restarting: bool,
    /// The state of each service on the host.
    pub services: BTreeMap<String, String>,
    /// The known leaders of the groups that the host has replicas of, by group name.
    #[serde(default)]
    pub leads: BTreeMap<String, LeaderReport>,
    /// For each group, the term in which an operator chose the leader, if known.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub chosen: BTreeMap<String, u64>,
}

/// Builds this host's `ProbeMessage`.
pub struct ProbeBuilder {
    /// The host's name.
    pub host: String,
    /// The host's peer address.
    pub peer: SocketAddr,
    /// The host's services.
    pub services: Arc<Services>,
    /// The host's next lifecycle step.
    pub intention: watch::Receiver<Intention>,
    /// The OS interface.
    pub os: Os,
}

impl ProbeBuilder {
    /// Returns the host's current introduction.
    #[must_use]
    pub(crate) fn introduction(&self) -> ProbeMessage {
        let state = |slot: &bookshop_services::Slot| {
            let state = slot.state();
            (slot.service.name.to_string(), state.name().to_owned())
        };
        let led = |slot: &bookshop_services::Slot| {
            let names = slot.service.config.groups().map(|name| name.to_string());
            let groups = slot.groups.iter();
            let led = groups.map(|group| LeaderReport::from(&*group.standing().borrow()));
            names.zip(led).collect::<Vec<_>>()
        };
        let intention = *self.intention.borrow();
        ProbeMessage {
            host: self.host.clone(),
            peer: self.peer,
            wall_ms: milliseconds(self.os.clock.wall()),
            is_stopping: intention != Intention::Stay,
            is_restarting: intention == Intention::Restart,
            services: self.services.iter().map(state).collect(),
            leads: self.services.iter().flat_map(led).collect(),
            chosen: self.services.chosen.all(),
        }
    }
}

/// The probe interval and timeout.
#[derive(Debug, Clone, Copy)]
pub struct Schedule {
    /// The delay between a response and the next probe.
    pub interval: Duration,
    /// The timeout for one probe.
    pub timeout: Duration,
}

/// Probes all peers until the handles are dropped.
#[must_use]
pub fn start(
    peers: &Arc<Peers>,
    wire: &Arc<PeerConnections>,
    introducer: &Arc<ProbeBuilder>,
    schedule: Schedule,
) -> Vec<Task<()>> {
    let probing = |index| {
        let (peers, wire, introducer) =
            (Arc::clone(peers), Arc::clone(wire), Arc::clone(introducer));
        task::spawn(async move {
            loop {
                probe(index, &peers, &wire, &introducer, schedule.timeout).await;
                tokio::select! {
                    biased;
                    () = peers.get(index).probe_wanted() => {}
                    () = sleep(introducer.os.clock.as_ref(), schedule.interval) => {}
                }
            }
        })
    };
    peers.indexes().map(probing).collect()
}

/// Notifies all peers concurrently that this host is shutting down, so that they stop sending
/// calls.
pub async fn announce(
    peers: &Arc<Peers>,
    wire: &Arc<PeerConnections>,
    introducer: &Arc<ProbeBuilder>,
    within: Duration,
) {
    let telling: Vec<Task<()>> = peers
        .indexes()
        .map(|index| {
            let (peers, wire, introducer) =
                (Arc::clone(peers), Arc::clone(wire), Arc::clone(introducer));
            task::spawn(async move {
                // A peer that misses this finds out through its own probes.
                let _ = timeout(
                    introducer.os.clock.as_ref(),
                    within,
                    ask(index, &peers, &wire, &introducer),
                )
                .await;
            })
        })
        .collect();
    for task in telling {
        let _ = task.await;
    }
}

async fn probe(
    index: usize,
    peers: &Peers,
    wire: &PeerConnections,
    introducer: &ProbeBuilder,
    within: Duration,
) {
    let clock = introducer.os.clock.as_ref();
    let (sent, wall) = (clock.monotonic(), clock.wall());
    let answered = timeout(clock, within, ask(index, peers, wire, introducer)).await;
    if let Some(cluster) = clock.cluster() {
        match &answered {
            Ok(Ok(answer)) => cluster.heard(clock, index, answer.wall_ms, sent),
            Ok(Err(_)) | Err(_) => cluster.missed(index),
        }
    }
    match answered {
        Ok(Ok(answer)) if answer.is_stopping => peers.leaves(index, answer.is_restarting),
        Ok(Ok(answer)) => {
            introducer.services.learn_chosen(&answer.chosen);
            let round_trip = clock.monotonic().saturating_sub(sent);
            // Assume that the peer read its clock halfway through the round trip (RFC 5905).
            let halfway = milliseconds(wall + round_trip / 2);
            peers.answered(
                index,
                ProbeReport {
                    services: answer.services,
                    leads: answer.leads,
                    round_trip,
                    skew_ms: answer.wall_ms.saturating_sub(halfway),
                },
            );
        }
        Ok(Err(reason)) => peers.failed(index, &reason),
        Err(_elapsed) => peers.failed(
            index,
            &format!("did not respond within {} ms", within.as_millis()),
        ),
    }
}

async fn ask(
    index: usize,
    peers: &Peers,
    wire: &PeerConnections,
    introducer: &ProbeBuilder,
) -> Result<ProbeMessage, String> {
    let own = serde_json::to_vec(&introducer.introduction())
        .map_err(|error| format!("cannot be probed: {error}"))?;
    let body: Body = Full::new(Bytes::from(own))
        .map_err(|never| match never {})
        .boxed_unsync();
    let request = Request::post(format!("https://peer{PATH}"))
        .body(body)
        .map_err(|error| format!("cannot be probed: {error}"))?;
    let response = match wire.exchange(index, Lane::Control, request).await {
        Ok(response) => response,
        Err(
            ExchangeError::NotSent { reason, .. }
            | ExchangeError::Refused { reason }
            | ExchangeError::Lost { reason }
            | ExchangeError::Reset { reason },
        ) => return Err(reason),
        Err(ExchangeError::Busy) => return Err("has too many probes in flight".into()),
    };
    let status = response.status();
    let bytes = Limited::new(response.into_body(), PROBE_BYTES_MAX)
        .collect()
        .await
        .map_err(|error| format!("aborted its probe response: {error}"))?
        .to_bytes();
    if !status.is_success() {
        return Err(format!(
            "refuses probes with {status}: {}",
            String::from_utf8_lossy(&bytes)
        ));
    }
    let answer: ProbeMessage = serde_json::from_slice(&bytes)
        .map_err(|error| format!("sent an invalid probe response: {error}"))?;
    let name = peers.get(index).name.as_str();
    if answer.host != name {
        return Err(format!("responded as host {}", answer.host));
    }
    Ok(answer)
}

fn milliseconds(wall: Duration) -> i64 {
    i64::try_from(wall.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_host_says_of_four_thousand_services_fits_into_a_probe() {
        let name = |number: u32| format!("s{number:062}");
        let led = LeaderReport {
            term: u64::MAX,
            leader: Some("h".repeat(63)),
        };
        let introduction = ProbeMessage {
            host: "h".repeat(63),
            peer: SocketAddr::from(([127; 4], u16::MAX)),
            wall_ms: i64::MAX,
            is_stopping: false,
            is_restarting: false,
            services: (0..4096).map(|it| (name(it), "elsewhere".into())).collect(),
            leads: (0..4096).map(|it| (name(it), led.clone())).collect(),
            chosen: (0..4096).map(|it| (name(it), u64::MAX)).collect(),
        };
        let bytes = serde_json::to_vec(&introduction)
            .expect("an introduction serializes to JSON")
            .len();
        assert!(bytes <= PROBE_BYTES_MAX, "{bytes}");
    }
}
