//! Starts a replica from its stored state, and restarts it after a Raft failure.

use super::event_batch::EventBatch;
use super::lease::{Lease, LeasePolicy};
use super::{Member, MemberError, Output, ReadRequester, Record, Saves, record};
use crate::consensus::{Consensus, EngineError};
use crate::group::{self, Group};
use crate::identity::Identity;
use crate::keyspace::ROSTER;
use crate::role::RoleStatus;
use crate::roster::Roster;
use crate::time::ClockReading;
use crate::window::Window;
use crate::wit;
use bookshop_storage::state::View;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

/// The initial delay before restarting Raft after a failure. It doubles up to the maximum, because
/// the cause may recur.
const RESTART_MIN: Duration = Duration::from_millis(1);
pub(super) const RESTART_MAX: Duration = Duration::from_secs(1);
/// Ticks per heartbeat. With two, a heartbeat is late by at most half an interval.
const HEARTBEAT_TICKS: u32 = 2;

/// A group's Raft timing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// The leader's heartbeat interval.
    pub heartbeat: Duration,
    /// The minimum election timeout. The actual timeout is at most twice as long.
    pub election: Duration,
    /// The read leases.
    pub lease: LeasePolicy,
}

impl Timing {
    /// Returns the length of a Raft tick in milliseconds.
    fn tick_ms(self) -> u64 {
        (millis(self.heartbeat) / u64::from(HEARTBEAT_TICKS)).max(1)
    }

    fn election_ticks(self) -> u32 {
        let ticks = millis(self.election).div_ceil(self.tick_ms());
        // Raft requires an election timeout longer than the heartbeat interval.
        u32::try_from(ticks)
            .unwrap_or(u32::MAX)
            .max(HEARTBEAT_TICKS + 1)
    }
}

/// The inputs for starting a replica.
pub struct Boot {
    /// The service's group options.
    pub options: group::Options,
    /// The replica's identity record.
    pub identity: Identity,
    /// The state at the last checkpoint.
    pub view: View,
    /// The index of that checkpoint, or 0 if there is none.
    pub applied: u64,
    /// The log's entries.
    pub records: Vec<Record>,
    /// The Raft timing.
    pub timing: Timing,
    /// The seed that randomises timeouts.
    pub seed: u64,
}

pub(super) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the group's members as of `view`, a state of the replica with `identity`.
///
/// # Errors
/// See [`MemberError`].
pub fn members(view: &View, identity: &Identity) -> Result<Roster, MemberError> {
    Ok(roster(view)?.unwrap_or_else(|| identity.first.clone()))
}

/// Reads the roster from a state.
pub(super) fn roster(view: &View) -> Result<Option<Roster>, MemberError> {
    let found = view.get(ROSTER)?;
    Ok(found.map(Roster::from_bytes).transpose()?)
}

impl<C: Consensus> Member<C> {
    /// Starts the replica, using `start` to create its Raft instance.
    ///
    /// # Errors
    /// See [`MemberError`].
    pub fn start(
        boot: Boot,
        now: ClockReading,
        start: impl FnOnce(Window, &wit::Boot) -> Result<(C, wit::Output), EngineError>,
        outputs: &mut Vec<Output>,
    ) -> Result<Self, MemberError> {
        let Boot {
            options,
            mut identity,
            mut view,
            mut applied,
            records,
            timing,
            seed,
        } = boot;
        let mutant = options.mutant;
        let roster = match roster(&view)? {
            Some(roster) => roster,
            None => {
                // There is no checkpoint yet, so this is the group's initial state.
                let first = identity.first.clone();
                if !first.hosts.is_empty() {
                    view.apply([(Bytes::from_static(ROSTER), Some(first.to_bytes()))]);
                    applied = applied.max(1);
                }
                first
            }
        };
        let mut window = Window::new(identity.start.index, identity.start.term);
        let records = records.into_iter();
        for record in records.filter(|(index, _)| *index > identity.start.index) {
            window.push(record::decode(record)?);
        }
        let last = window.last();
        identity.hard.commit = committed(&identity, &roster, &window, applied);
        identity.hard.commit = identity.hard.commit.clamp(applied.min(last), last);
        let wit_boot = boot_of(&identity, &roster, &window, applied, timing, seed);
        window.offer(wit::Snapshot {
            index: applied,
            term: window.term(applied).unwrap_or_default(),
            members: roster.members.clone(),
        });
        let mut group = Group::recover(options, view, applied)?;
        group.set_members(identity.id, &roster);
        let (engine, output) = start(window, &wit_boot)?;
        let mut member = Self {
            group,
            engine,
            identity,
            roster,
            met: BTreeMap::new(),
            timing,
            seed,
            news: EventBatch::default(),
            standing: wit::Standing {
                role: wit::Role::Follower,
                term: 0,
                leader: 0,
            },
            term_start: super::TermStart::NotLeader,
            told: RoleStatus::default(),
            saves: Saves::default(),
            asking: Vec::new(),
            asked: BTreeMap::new(),
            next_question: 0,
            asked_at: Duration::ZERO,
            reading: Vec::new(),
            lease: Lease::new(timing.lease),
            marked: None,
            offer: None,
            restarting: None,
            successor: None,
            is_handing: false,
            engine_tick: now.monotonic,
            broken: None,
            failures: 0,
            steps: 0,
            mutant,
        };
        member.carry_out(now, output, outputs)?;
        Ok(member)
    }

    /// Handles a Raft failure: drops everything that depends on Raft, and restarts it once all of
    /// its saves are on disk.
    pub(super) fn fail(
        &mut self,
        now: ClockReading,
        error: &EngineError,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        let delay = RESTART_MIN.saturating_mul(1 << self.failures.min(10));
        self.failures = self.failures.saturating_add(1);
        self.broken = Some(now.monotonic.saturating_add(delay.min(RESTART_MAX)));
        self.news = EventBatch::default();
        self.offer = None;
        self.saves.forget_engine();
        self.restart_log(outputs);
        outputs.push(Output::Failed(error.to_string()));
        let asked = mem::take(&mut self.asked).into_values().flatten();
        let asking = mem::take(&mut self.asking);
        outputs.extend(asked.chain(asking).map(ReadRequester::failed));
        let standing = wit::Standing {
            role: wit::Role::Follower,
            term: self.standing.term,
            leader: 0,
        };
        self.stand(now, standing, outputs)?;
        self.tell(self.group.serves(), outputs);
        Ok(())
    }

    pub(super) fn revive(
        &mut self,
        now: ClockReading,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        // The new instance's read contexts must not be confused with those of the previous one.
        self.seed = self.seed.wrapping_add(1);
        let applied = self.group.committed().2;
        let window = self.engine.window();
        self.identity.hard.commit = self.identity.hard.commit.clamp(applied, window.last());
        let (identity, roster) = (&self.identity, &self.roster);
        let boot = boot_of(identity, roster, window, applied, self.timing, self.seed);
        self.broken = None;
        match self.engine.restart(&boot) {
            Ok(output) => {
                let failures = self.failures;
                self.carry_out(now, output, outputs)?;
                // Only a successful step shows that Raft has recovered.
                self.failures = failures;
                Ok(())
            }
            Err(error) => self.fail(now, &error, outputs),
        }
    }
}

/// Returns the known commit index. A sole replica knows that its whole log is committed, up to the
/// first membership change.
fn committed(identity: &Identity, roster: &Roster, window: &Window, applied: u64) -> u64 {
    if !roster.is_alone(identity.id) {
        return identity.hard.commit;
    }
    let entries = window.after(applied);
    let mut changes = entries.filter(|entry| entry.kind == wit::EntryKind::Change);
    changes.next().map_or(window.last(), |change| change.index)
}

fn boot_of(
    identity: &Identity,
    roster: &Roster,
    window: &Window,
    applied: u64,
    timing: Timing,
    seed: u64,
) -> wit::Boot {
    wit::Boot {
        id: identity.id,
        seed,
        tick_ms: timing.tick_ms(),
        election_ticks: timing.election_ticks(),
        heartbeat_ticks: HEARTBEAT_TICKS,
        hard: identity.hard,
        members: roster.members.clone(),
        applied,
        first: window.first(),
        last: window.last(),
        terms: window.runs(),
    }
}
