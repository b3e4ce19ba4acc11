//! Simulated hosts crash at any point, and restart from their disks.

use super::events::HostEvent;
use super::history::History;
use super::host::SimHost;
use super::invariants::durable::Terms;
use super::invariants::entries::EntryPosition;
use super::node::{self, Node, StartedReplica};
use super::world::{Step, Stop, World, violated};
use bookshop_config::GroupName;
use bookshop_replica::member;
use bookshop_storage::state::GroupId;

/// Used idempotency keys are remembered for at least this multiple of the result retention.
const REMEMBERED_AGES: u64 = 7;
/// The probability per thousand that a start is followed by another crash, and the window in disk
/// operations.
const AGAIN: u32 = 200;
const OPERATIONS_AGAIN: u64 = 200;
/// Maximum restart delays in microseconds, for normal and for late restarts.
const START_US: u64 = 50_000;
const START_LATE_US: u64 = 3_000_000;

/// Returns how long a group must remember a used key.
fn remembered_ms(host: &SimHost, name: &str) -> u64 {
    let slot = host.services.find(GroupName::service_of(name));
    let replicated = slot.and_then(|slot| slot.service.config.replicated.as_ref());
    let age_ms = replicated.map_or(u64::MAX, |it| {
        u64::try_from(it.session_age.as_millis()).unwrap_or(u64::MAX)
    });
    age_ms.saturating_mul(REMEMBERED_AGES)
}

impl World<'_> {
    /// Handles the crash of a host.
    pub(super) fn ended(&mut self, host: usize) {
        self.report.crashes += 1;
        // Either only the process dies, or the machine loses power.
        let is_power = self.random.chance(600);
        let state = &mut self.hosts[host];
        state.forget_sql();
        state.node = None;
        state.life += 1;
        state.paused_until = state.paused_until.min(self.timeline.now());
        state.forget_upgrades();
        if is_power {
            state.disk.crash();
        } else {
            state.disk.kill();
        }
        self.looks.forget_host(host);
        self.tell_of(host, || {
            if is_power {
                "the machine loses power".into()
            } else {
                "the host is killed".into()
            }
        });
        let is_late = self.hosts.len() > 1 && !self.phase.is_settling() && self.random.chance(200);
        let within_us = if is_late { START_LATE_US } else { START_US };
        self.soon_on(host, within_us, HostEvent::Start);
        self.mourn(host);
        self.impatient_of(host);
    }

    pub(super) fn start(&mut self, host: usize) -> Step {
        if self.hosts[host].node.is_some() {
            return Ok(());
        }
        if self.hosts[host].life == 0 {
            self.hosts[host].life = 1;
        }
        if self.may_crash() && self.random.chance(AGAIN) {
            // Crash during recovery from the previous crash, or soon after.
            let operations = self.random.below(OPERATIONS_AGAIN);
            self.hosts[host].disk.crash_after(operations);
        }
        let failed_syncs = self.hosts[host].disk.injected().failed_syncs;
        self.begin_probes(host);
        let started = Node::start(
            &self.hosts[host],
            &self.names,
            self.plan,
            self.guests.engines(),
            &mut self.random,
        );
        let (node, begun) = match started {
            Ok(started) => started,
            // A failed sync must stop the host. Its supervisor is responsible for the retry.
            Err(_) if self.hosts[host].disk.injected().failed_syncs > failed_syncs => {
                return Err(Stop::Ended);
            }
            Err(error) => return self.not_started(host, &error),
        };
        self.hosts[host].node = Some(node);
        self.greet(host);
        self.tell_of(host, || {
            let places: Vec<_> = begun
                .iter()
                .map(|begun| (begun.group.0, begun.start, begun.records.len()))
                .collect();
            format!("starts with (group, log start, entry count): {places:?}")
        });
        for begun in begun {
            self.take_up(host, begun)?;
            if self.report.found_damage {
                return Ok(());
            }
        }
        self.join(host)
    }

    /// Starts a replica.
    pub(super) fn take_up(&mut self, host: usize, begun: StartedReplica) -> Step {
        let StartedReplica {
            group,
            start,
            records,
            outputs,
        } = begun;
        self.look_around(host, group, start, &records)?;
        if self.report.found_damage {
            return Ok(());
        }
        self.hosts[host].publish(group);
        self.outputs(host, group, outputs)?;
        self.compare(host, group)?;
        self.turn(host, group)
    }

    /// Compares a replica's recovered log with what was durable.
    fn look_around(
        &mut self,
        host: usize,
        group: GroupId,
        start: u64,
        records: &[member::Record],
    ) -> Step {
        let (hosts, names) = (&mut self.hosts, &self.names);
        let is_damaged = hosts[host].is_damaged();
        let remembered = hosts[host]
            .replica(group)
            .map(|replica| remembered_ms(&hosts[host], &replica.name));
        let unproven = hosts[host].unproven.get(&group).copied();
        let Some(replica) = hosts[host].replica_mut(group) else {
            return Ok(());
        };
        let roster = replica.member.roster().to_bytes();
        let (name, id) = (replica.name.clone(), replica.member.id());
        self.histories
            .entry(group)
            .or_insert_with(|| (name, History::new(remembered.unwrap_or(u64::MAX), &roster)));
        let mut terms = Terms::new();
        for record in records {
            let entry = member::decode_record(record.clone())
                .map_err(|error| Stop::Violated(error.to_string()))?;
            let place = EntryPosition {
                index: entry.index,
                term: entry.term,
                before: terms.get(&(entry.index - 1)).copied(),
            };
            terms.insert(entry.index, entry.term);
            let entries = &mut self.invariants.entries;
            entries
                .has(group, &names[host], place, entry.kind, &entry.data)
                .map_err(Stop::Violated)?;
        }
        replica.terms.clone_from(&terms);
        let durable = &mut self.invariants.durable;
        if let Some(lost) = durable.lost(group, id, start, &terms) {
            if is_damaged && unproven.is_some_and(|before| before < lost) {
                // The disk lost the entire last batch, which leaves no other evidence. This is the
                // one undetectable loss that the log documents.
                self.report.found_damage = true;
                return Ok(());
            }
            return violated(format!(
                "{} has lost entry {lost} of group {}, which was on its disk; its log has {:?} after entry {start}",
                names[host],
                group.0,
                terms.keys().last()
            ));
        }
        durable.found(group, id, start, &terms);
        Ok(())
    }

    pub(super) fn not_started(&mut self, host: usize, error: &node::StartError) -> Step {
        let text = bookshop_types::error_chain::chain(error);
        self.tell_of(host, || format!("fails to start: {text}"));
        if self.hosts[host].disk.is_down() {
            return Err(Stop::Ended);
        }
        if self.hosts[host].is_damaged() {
            // The corruption was detected, which is all that is required.
            self.report.found_damage = true;
            return Ok(());
        }
        if error.is_full() {
            self.soon_on(host, 500_000, HostEvent::Start);
            return Ok(());
        }
        violated(format!("{} fails to start: {text}", self.names[host]))
    }
}
