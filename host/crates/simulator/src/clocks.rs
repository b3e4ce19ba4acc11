//! Probes of simulated hosts' wall clocks, and the invariant that one wrong clock does not move a
//! group's time ahead.

use super::events::HostEvent;
use super::world::{Step, World, violated};
use bookshop_os::Clock;
use std::time::Duration;

/// The default of `cluster.probe-interval`.
const PROBE_INTERVAL: Duration = Duration::from_millis(250);
/// The first probes finish within this time, so some hosts are elected before they know another
/// clock.
const FIRST_PROBE_US: u64 = 200_000;
/// Rounding of readings to milliseconds.
const TOLERANCE_MS: u64 = 10;

impl World<'_> {
    /// Starts probing on a host that has just started and knows no other clock.
    pub(super) fn begin_probes(&mut self, host: usize) {
        let peer_count = self.hosts.len() - 1;
        self.hosts[host].clock.cluster.restart(peer_count);
        if peer_count > 0 {
            self.soon_alive(host, FIRST_PROBE_US, HostEvent::Probe);
        }
    }

    /// Makes a host read the clock of each reachable peer.
    pub(super) fn probe(&mut self, host: usize) -> Step {
        for peer in (0..self.hosts.len()).filter(|peer| *peer != host) {
            let answers = self.hosts[peer].node.is_some()
                && self.hosts[peer].paused_until <= self.timeline.now()
                && self.network.is_up(host, peer, self.timeline.now())
                && self.network.is_up(peer, host, self.timeline.now());
            let clock = self.hosts[host].clock.as_ref();
            if answers {
                let wall_ms = self.hosts[peer].clock.wall().as_millis();
                let wall_ms = i64::try_from(wall_ms).unwrap_or(i64::MAX);
                clock.cluster.heard(clock, peer, wall_ms, clock.monotonic());
            } else {
                clock.cluster.missed(peer);
            }
        }
        self.alive(host, self.timeline.now() + PROBE_INTERVAL, HostEvent::Probe);
        Ok(())
    }

    /// Checks a job that runs at `time_ms`: at least two clocks must have reached that time.
    pub(super) fn check_time(&self, host: usize, time_ms: u64) -> Step {
        // A group that removals have reduced to one replica may run on one clock.
        if self.hosts.len() == 1 || self.swarm.removal_us.is_some() {
            return Ok(());
        }
        let clocks = || self.hosts.iter().map(|host| &host.clock);
        // Readings advance at the reader's speed, so the fastest clock is the bound.
        let fastest_ms = clocks().map(|it| it.unskewed_ms()).max().unwrap_or(0);
        let mut skews_ms: Vec<u64> = clocks().map(|it| it.highest_skew_ms()).collect();
        skews_ms.sort_unstable();
        let bound_ms = fastest_ms + skews_ms[skews_ms.len() - 2] + TOLERANCE_MS;
        if time_ms <= bound_ms {
            return Ok(());
        }
        violated(format!(
            "{} runs a job at a time that is {} ms ahead of all clocks but one",
            self.names[host],
            time_ms - bound_ms
        ))
    }
}
