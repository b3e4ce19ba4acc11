//! Decides when a host may switch to a revision: once all reachable hosts are ready, and one host
//! at a time.

use super::{Rollout, RolloutError};
use bookshop_config::HostName;
use bookshop_control::registry::{LeaseError, Outcome};
use bookshop_os::clock::sleep;
use bookshop_transport::peers::Health;
use std::time::Duration;

/// Polling interval while a host waits.
const TURN_POLL: Duration = Duration::from_millis(200);
/// How long to wait for a reachable host to fetch, compile and link everything. A host that takes
/// longer has other problems, and must not block the rest.
const READY_MAX: Duration = Duration::from_secs(60);

impl Rollout {
    /// Waits until all reachable hosts are ready for `revision`, so that none switches to a
    /// revision that another cannot run. Returns `false` if a host cannot run it or it has been
    /// superseded.
    ///
    /// A host that leads the `swapped` service waits until all others run the new version, so that
    /// the next leader can read what that version writes. If several hosts lead partitions of the
    /// service, they first [gather](Self::gather) them on one host.
    pub(super) async fn all_ready(
        &self,
        hosts: &[HostName],
        swapped: Option<&str>,
        revision: u64,
    ) -> Result<bool, RolloutError> {
        let clock = self.os.clock.as_ref();
        let until = clock.monotonic().saturating_add(READY_MAX);
        let slot = swapped.and_then(|service| self.services.find(service));
        let mut gathering_since = None;
        loop {
            let standings = self.registry.standings().await?;
            let (mut missing, mut ready) = (Vec::new(), Vec::new());
            for host in hosts.iter().filter(|host| **host != self.host) {
                let standing = standings.iter().find(|it| it.host == host.as_str());
                match standing.filter(|it| it.revision >= revision) {
                    Some(standing) if standing.revision > revision => return Ok(false),
                    Some(standing) => match &standing.outcome {
                        Outcome::Failed(_) => {
                            self.stays(host.as_str(), revision);
                            return Ok(false);
                        }
                        Outcome::Ready if self.is_reachable(host) => ready.push(host),
                        Outcome::Ready | Outcome::Running => {}
                    },
                    None if self.is_reachable(host) => missing.push(host.as_str()),
                    // A host that is down adopts the active revision when it returns.
                    None => {}
                }
            }
            if let Some(slot) = slot.filter(|_| missing.is_empty()) {
                let awaited = self.gather(slot, ready, &mut gathering_since).await;
                missing.extend(awaited.into_iter().map(HostName::as_str));
            }
            if missing.is_empty() {
                return Ok(true);
            }
            if clock.monotonic() >= until {
                let line = format!(
                    "stopped waiting for {} to be ready for revision {revision}",
                    missing.join(", ")
                );
                self.log.with("revision", revision).warn(None, &line);
                return Ok(true);
            }
            sleep(clock, TURN_POLL).await;
        }
    }

    /// Returns whether another host is up.
    pub(super) fn is_reachable(&self, host: &HostName) -> bool {
        let mut peers = self.peers.indexes().map(|index| self.peers.get(index));
        let peer = peers.find(|peer| peer.name == *host);
        peer.is_some_and(|peer| matches!(peer.view().health, Health::Up))
    }

    fn stays(&self, host: &str, revision: u64) {
        let line = format!(
            "stays on revision {}, because {host} could not run revision {revision}",
            self.taken.taken.revision()
        );
        self.log
            .with("revision", revision)
            .with("peer", host)
            .warn(None, &line);
        self.publish_obstacle(Some(format!("{host} cannot run it")));
    }

    /// Waits for this host's turn. Returns `false` if the revision should no longer be adopted.
    pub(super) async fn turn(&self, revision: u64) -> Result<bool, RolloutError> {
        loop {
            match self.registry.take_turn(&self.host, revision).await {
                Ok(()) => return Ok(true),
                Err(LeaseError::Busy(_)) => sleep(self.os.clock.as_ref(), TURN_POLL).await,
                // The next poll finds the newer revision.
                Err(LeaseError::Superseded(_)) => return Ok(false),
                Err(LeaseError::Failed(host)) => {
                    self.stays(&host, revision);
                    return Ok(false);
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
}
