//! Starts, repeats and ends fault injection.

use super::events::{HostEvent, SimEvent};
use super::world::{Step, Stop, World};
use bookshop_replica::member::Input;
use std::time::Duration;

/// Maximum free bytes on a full disk.
const FULL_BYTES: u64 = 2 << 10;
/// How long a disk stays full.
const FULL_US: u64 = 1_500_000;
/// Maximum wall clock skew in either direction.
const SKEW_MS: u64 = 10_000;
/// How long a host pauses: usually less than an election timeout, and sometimes much longer.
const PAUSE_US: u64 = 400_000;
const PAUSE_LONG_US: u64 = 3_000_000;

impl World<'_> {
    pub(super) fn begin_faults(&mut self) {
        let swarm = self.swarm;
        if self.plan.crash_at.is_none() {
            self.again_after(swarm.end_us.map(|us| us / 3), SimEvent::End);
        }
        self.again_after(swarm.pause_us, SimEvent::Pause);
        self.again_after(swarm.skew_us, SimEvent::Skew);
        self.again_after(swarm.fill_us, SimEvent::Fill);
        self.again_after(swarm.cut_us, SimEvent::Cut);
        self.again_after(swarm.alarm_us, SimEvent::Alarm);
        self.again_after(swarm.forgery_us, SimEvent::Forge);
        self.again_after(swarm.handover_us, SimEvent::Handover);
        self.again_after(swarm.wipe_us, SimEvent::Wipe);
        self.again_after(swarm.removal_us, SimEvent::Removal);
        self.begin_upgrades();
        if swarm.wipe_us.or(swarm.removal_us).is_some() {
            self.soon(100_000, SimEvent::Promote);
        }
        if swarm.flaps {
            let what = self.network.flap();
            self.tell(|| what);
        }
    }

    /// Schedules an event with the given mean delay, if any.
    pub(super) fn again_after(&mut self, mean_us: Option<u64>, happening: SimEvent) {
        if let Some(mean_us) = mean_us {
            self.soon(2 * mean_us, happening);
        }
    }

    /// Whether random crashes are currently injected.
    pub(super) fn may_crash(&self) -> bool {
        self.swarm.end_us.is_some() && self.plan.crash_at.is_none() && !self.phase.is_settling()
    }

    /// Whether network faults are currently injected.
    pub(super) fn is_network_faulty(&self) -> bool {
        self.plan.faults.network && !self.phase.is_settling()
    }

    /// Draws whether a request or a response is lost.
    pub(super) fn loses_message(&mut self, per_mille: u32) -> bool {
        self.is_network_faulty() && self.random.chance(per_mille)
    }

    pub(super) fn set_disk_faults(&self, is_on: bool) {
        let mut disk = bookshop_os::fake::disk::Faults::default();
        if is_on {
            disk.failed_sync = self.swarm.failed_syncs;
        }
        if is_on && self.plan.faults.damage {
            disk.bit_flip = 1;
            disk.lost_write = 1;
            disk.misdirected_write = 1;
        }
        for host in &self.hosts {
            host.disk.set_faults(disk);
        }
    }

    pub(super) fn end_faults(&mut self) {
        self.set_disk_faults(false);
        self.network.heal();
        for host in 0..self.hosts.len() {
            let state = &mut self.hosts[host];
            state.disk.set_capacity(u64::MAX);
            state
                .is_calm
                .store(true, std::sync::atomic::Ordering::Relaxed);
            state.clock.skew(0);
            state.paused_until = state.paused_until.min(self.timeline.now());
            if state.disk.is_down() && state.node.is_some() {
                self.ended(host);
            } else {
                // Cancel any pending crash.
                state.disk.crash_after(u64::MAX);
            }
            if self.hosts[host].node.is_none() {
                self.timeline
                    .on(host, self.timeline.now(), HostEvent::Start);
            }
        }
    }

    pub(super) fn end_some(&mut self) -> Step {
        self.again_after(self.swarm.end_us, SimEvent::End);
        let host = self.any_host();
        if self.hosts[host].node.is_none() {
            return Ok(());
        }
        if self.random.chance(500) {
            // Crash in the middle of the next disk operations.
            let operations = self.random.below(12);
            self.hosts[host].disk.crash_after(operations);
        } else {
            self.ended(host);
        }
        Ok(())
    }

    pub(super) fn pause_some(&mut self) -> Step {
        self.again_after(self.swarm.pause_us, SimEvent::Pause);
        let host = self.any_host();
        let most_us = if self.random.chance(200) {
            PAUSE_LONG_US
        } else {
            PAUSE_US
        };
        let pause = Duration::from_micros(self.random.below(most_us));
        self.hosts[host].paused_until = self.timeline.now() + pause;
        self.tell_of(host, || format!("pauses for {} ms", pause.as_millis()));
        Ok(())
    }

    pub(super) fn skew_some(&mut self) -> Step {
        self.again_after(self.swarm.skew_us, SimEvent::Skew);
        let host = self.any_host();
        let skew = i64::try_from(self.random.below(2 * SKEW_MS)).unwrap_or(0);
        let skew = skew - i64::try_from(SKEW_MS).unwrap_or(0);
        self.hosts[host].clock.skew(skew);
        self.tell_of(host, || format!("the wall clock is {skew} ms ahead"));
        Ok(())
    }

    pub(super) fn fill_some(&mut self) -> Step {
        self.again_after(self.swarm.fill_us, SimEvent::Fill);
        let host = self.any_host();
        let room = self.random.below(FULL_BYTES);
        let disk = &self.hosts[host].disk;
        disk.set_capacity(disk.used_bytes() + room);
        self.tell_of(host, || "the disk is full".into());
        self.soon(FULL_US, SimEvent::Empty(host));
        Ok(())
    }

    pub(super) fn empty(&mut self, host: usize) -> Step {
        self.hosts[host].disk.set_capacity(u64::MAX);
        self.tell_of(host, || "the disk has free space".into());
        Ok(())
    }

    pub(super) fn cut_some(&mut self) -> Step {
        self.again_after(self.swarm.cut_us, SimEvent::Cut);
        let what = if self.random.chance(350) {
            self.network.mend();
            "all links are up".into()
        } else {
            self.network.cut()
        };
        if self.swarm.flaps && self.random.chance(300) {
            let flaps = self.network.flap();
            self.tell(|| flaps);
        }
        self.tell(|| what);
        Ok(())
    }

    /// Breaks the connection between two hosts and restores it immediately.
    pub(super) fn alarm_some(&mut self) -> Step {
        self.again_after(self.swarm.alarm_us, SimEvent::Alarm);
        let (one, other) = (self.any_host(), self.any_host());
        if one != other {
            for (host, peer) in [(one, other), (other, one)] {
                self.soon_on(host, 1_000, HostEvent::Lost(peer));
                self.soon_on(host, 3_000, HostEvent::Found(peer));
            }
        }
        Ok(())
    }

    /// Requests a leadership transfer to a random host.
    pub(super) fn hand_over_some(&mut self) -> Step {
        self.again_after(self.swarm.handover_us, SimEvent::Handover);
        let (host, to) = (self.any_host(), self.any_host());
        for group in self.groups() {
            let leads = self.hosts[host].replica(group);
            if self.hosts[host].paused_until <= self.timeline.now()
                && leads.is_some_and(|replica| replica.member.standing().serves)
            {
                let to = self.names[to].clone();
                self.tell_of(host, || {
                    format!("transfers leadership to {to} in group {}", group.0)
                });
                match self.step(host, group, Input::Transfer(to)) {
                    Err(Stop::Ended) => {
                        self.ended(host);
                        return Ok(());
                    }
                    other => other?,
                }
            }
        }
        Ok(())
    }
}
