//! One replica of a group: it runs consensus with the other replicas and applies the committed
//! entries.
//!
//! [`Member`] connects the [`Group`], which creates and applies entries, to Raft, which replicates
//! them to a majority. Like both of them, it performs no I/O. [`Member::take`] receives inputs,
//! [`Member::turn`] passes them to Raft in one batch, and both emit ordered outputs. The driver
//! (`groups` in production, or `simulation`) provides the log, the network and the guests.
//!
//! Raft enforces *persist before send*: it emits anything that depends on the disk only after
//! [`Input::Persisted`].

use super::consensus::{Consensus, EngineError};
use super::event::{Action, Event};
use super::group::Group;
use super::identity::{Identity, Position};
use super::mutant::Mutant;
use super::role::RoleStatus;
use super::roster::Roster;
use super::time::ClockReading;
use super::wit;
use bookshop_config::HostName;
use bookshop_storage::state::{HeldView, View};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

mod boot;
mod event_batch;
mod install;
mod io;
mod leadership;
mod lease;
mod members;
mod persistence;
mod reads;
mod record;

use event_batch::EventBatch;
use leadership::TermStart;
use lease::Lease;
use persistence::Saves;
use reads::ReadRequester;

pub use boot::{Boot, Timing, members as roster};
pub use install::InstallDecision;
pub use io::{Input, MemberError, Output, Save};
pub use lease::LeasePolicy;
pub use members::{Change, ChangeError};
pub use persistence::LogRetention;
pub use record::{Record, RecordError, decode as decode_record};

/// The interval, in entries, at which the state is marked for comparison with other replicas. Must
/// be a power of two. The copy costs a few reference counts and is dropped after the comparison.
const MARK_EVERY: u64 = 1024;
/// Maximum Raft steps per turn. Each step delivers the results of the previous step's actions. Two
/// are normally needed.
const ROUNDS_MAX: usize = 16;

/// One replica of a group.
pub struct Member<C> {
    group: Group,
    engine: C,
    identity: Identity,
    roster: Roster,
    /// Hosts of replicas that sent messages but are not in the roster, which may predate them.
    met: BTreeMap<u64, HostName>,
    timing: Timing,
    seed: u64,
    news: EventBatch,
    standing: wit::Standing,
    term_start: TermStart,
    told: RoleStatus,
    saves: Saves,
    /// Readers whose read index request has not been passed to Raft yet.
    asking: Vec<ReadRequester>,
    /// In-flight read index requests, by request number.
    asked: BTreeMap<u64, Vec<ReadRequester>>,
    next_question: u64,
    /// When the last read index request was made.
    asked_at: Duration,
    /// Readers whose read index is known but not yet applied.
    reading: Vec<(u64, ReadRequester)>,
    lease: Lease,
    /// See [`take_marked`](Self::take_marked).
    marked: Option<HeldView>,
    /// The snapshot offer whose content is being fetched.
    offer: Option<wit::Message>,
    /// The position of an installed snapshot and the term of its offer, held until the log is
    /// restarted after it.
    restarting: Option<(Position, u64)>,
    /// The leadership transfer target and deadline. The transfer starts once nothing is in flight.
    successor: Option<(u64, Duration)>,
    /// Whether the transfer was passed to Raft.
    is_handing: bool,
    /// When Raft needs its next tick.
    engine_tick: Duration,
    /// When to restart Raft after a failure. `failures` counts consecutive failures.
    broken: Option<Duration>,
    failures: u32,
    /// Number of Raft steps that delivered events.
    steps: u64,
    mutant: Option<Mutant>,
}

impl<C: Consensus> Member<C> {
    /// Returns the group.
    #[must_use]
    pub fn group(&self) -> &Group {
        &self.group
    }

    /// Returns the group mutably, for checkpoints.
    pub fn group_mut(&mut self) -> &mut Group {
        &mut self.group
    }

    /// Returns the group's members.
    #[must_use]
    pub fn roster(&self) -> &Roster {
        &self.roster
    }

    /// Returns this replica's identity record.
    #[must_use]
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Takes the state as of an entry that all replicas mark for comparison. Each marked state is
    /// returned once.
    pub fn take_marked(&mut self) -> Option<HeldView> {
        self.marked.take()
    }

    /// Returns the first and last indexes that the log retains.
    #[must_use]
    pub fn kept(&self) -> (u64, u64) {
        let window = self.engine.window();
        let first = window.first().max(self.identity.start.index + 1);
        (first, window.last())
    }

    /// Returns this replica's ID.
    #[must_use]
    pub fn id(&self) -> u64 {
        self.identity.id
    }

    /// Returns this replica's role in the group.
    #[must_use]
    pub fn standing(&self) -> &RoleStatus {
        &self.told
    }

    /// Returns Raft's status, for display.
    ///
    /// # Errors
    /// The Raft component failed.
    pub fn status(&mut self) -> Result<wit::Status, EngineError> {
        self.engine.status()
    }

    /// Returns and resets the count of Raft steps that delivered events. Plain ticks do not count.
    pub fn take_steps(&mut self) -> u64 {
        mem::take(&mut self.steps)
    }

    /// Returns the monotonic time by which [`turn`](Self::turn) must be called.
    pub fn next_tick(&mut self, now: ClockReading) -> Duration {
        if let Some(until) = self.lease.blocked_until() {
            return until;
        }
        let engine = match self.broken {
            // The restart is waiting only for pending saves, and their completion arrives as an
            // input.
            Some(_) if !self.saves.is_idle() => now.monotonic.saturating_add(boot::RESTART_MAX),
            Some(retry) => retry,
            None => self.engine_tick,
        };
        let group = self.group.next_tick(now);
        let handover = self.successor.map(|(_, until)| until);
        let question = self.next_question().filter(|_| self.broken.is_none());
        [group, handover, question]
            .into_iter()
            .flatten()
            .fold(engine, Duration::min)
    }

    /// Whether events are waiting to be delivered to Raft.
    #[must_use]
    pub fn is_waiting(&self) -> bool {
        self.lease.blocked_until().is_none()
            && (self.news.is_urgent() || self.next_question() == Some(Duration::ZERO))
    }

    /// Handles one input.
    ///
    /// # Errors
    /// See [`MemberError`].
    pub fn take(
        &mut self,
        now: ClockReading,
        input: Input,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        match input {
            Input::Group(event) => self.group_step(now, event, outputs)?,
            Input::Read(caller) => self.read(now, caller, outputs),
            Input::Message(from, message) => self.message(from, message, outputs),
            Input::Persisted(token) => self.persisted(token, outputs),
            Input::PeerLost(host) => self.peer_lost(&host),
            Input::PeerFound(host) => self.peer_found(&host),
            Input::Installed(view) => {
                if let Some(offer) = self.offer.take() {
                    // The window matches Raft's view of it only after Raft has received all pending
                    // events.
                    self.news.hurry();
                    self.turn(now, outputs)?;
                    self.installed(offer, *view, outputs)?;
                }
            }
            Input::NotFetched => self.offer = None,
            Input::Sent(to, is_there) => {
                self.news.push(wit::Event::SnapshotSent((to, is_there)));
            }
            Input::Full(is_full) => {
                self.group.set_full(is_full);
                if is_full && self.roster.is_alone(self.identity.id) {
                    self.group_step(now, Event::Stuck, outputs)?;
                }
            }
            Input::Transfer(host) => {
                self.transfer(now, &host);
                self.tell(self.group.serves(), outputs);
            }
            Input::Change(change) => self.change(&change),
        }
        Ok(())
    }

    /// Delivers all pending events to Raft, and lets the group do any work that is due.
    ///
    /// # Errors
    /// See [`MemberError`].
    pub fn turn(
        &mut self,
        now: ClockReading,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        if !self.lease.unblock(now.monotonic) {
            return Ok(());
        }
        if let Some(retry) = self.broken {
            if now.monotonic < retry || !self.saves.is_idle() {
                return Ok(());
            }
            self.revive(now, outputs)?;
        }
        self.hand_over(now);
        if now.monotonic >= self.engine_tick {
            // An earlier attempt may have been refused, for example during a leadership transfer.
            self.leave_joint();
        }
        for round in 0..ROUNDS_MAX {
            self.ask(now);
            let is_tick = round == 0 && now.monotonic >= self.engine_tick;
            if !is_tick && !self.news.is_urgent() || self.lease.blocked_until().is_some() {
                break;
            }
            let events = self.news.take();
            self.steps += u64::from(!events.is_empty());
            let stepped = self.engine.step(boot::millis(now.monotonic), &events);
            match stepped {
                Ok(output) => self.carry_out(now, output, outputs)?,
                Err(error) => {
                    self.fail(now, &error, outputs)?;
                    return Ok(());
                }
            }
        }
        self.group_step(now, Event::Tick, outputs)?;
        self.tell(self.group.serves(), outputs);
        Ok(())
    }

    /// Passes an event to the group. The entries that it proposes go to Raft in the next turn.
    fn group_step(
        &mut self,
        now: ClockReading,
        event: Event,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        let mut actions = Vec::new();
        self.group.step(now, event, &mut actions)?;
        for action in actions {
            match action {
                Action::Append { index, entry } => {
                    self.news.push(wit::Event::Propose(wit::Proposal {
                        term: self.standing.term,
                        index,
                        data: entry.into(),
                    }));
                }
                Action::Confirm(id) => self.asking.push(ReadRequester::Command(id)),
                action @ (Action::Run { .. }
                | Action::Abandon
                | Action::Answer { .. }
                | Action::Deliver(_)
                | Action::Publish) => outputs.push(Output::Group(action)),
            }
        }
        Ok(())
    }

    fn carry_out(
        &mut self,
        now: ClockReading,
        output: wit::Output,
        outputs: &mut Vec<Output>,
    ) -> Result<(), MemberError> {
        self.failures = 0;
        self.engine_tick = now
            .monotonic
            .saturating_add(Duration::from_millis(output.next_ms));
        let mut answers = Vec::new();
        let before = self.group.committed().2;
        for action in &output.actions {
            if let wit::Action::Send(message) = action {
                self.lease.announce(message);
            }
        }
        outputs.extend(self.lease.update(before, now.monotonic).map(Output::Lease));
        // Capture the state that Raft offers as a snapshot before it advances. Do so only if
        // needed, because while a view is held, each write copies what it touches.
        let offers = |action: &wit::Action| matches!(action, wit::Action::Send(message) if message.snapshot.is_some());
        let offered = output
            .actions
            .iter()
            .any(offers)
            .then(|| (before, self.group.committed().0.clone()));
        let (mut applied, mut has_changed) = (None, false);
        for action in output.actions {
            match action {
                wit::Action::Save(save) => self.save(save, outputs),
                wit::Action::Send(message) => self.send(message, offered.as_ref(), outputs),
                wit::Action::Commit((low, high)) => {
                    self.apply(low, high, &mut answers)?;
                    applied = Some(high);
                }
                wit::Action::Refused(index) => {
                    self.group_step(now, Event::Refused(index), outputs)?;
                }
                wit::Action::ReadReady((question, index)) => {
                    self.lease.confirm(question);
                    let askers = self.asked.remove(&question).unwrap_or_default();
                    self.reading
                        .extend(askers.into_iter().map(|asker| (index, asker)));
                }
                wit::Action::ReadFailed(question) => {
                    let askers = self.asked.remove(&question).unwrap_or_default();
                    outputs.extend(askers.into_iter().map(ReadRequester::failed));
                }
                // An installed snapshot already includes this change.
                wit::Action::Changed(changed) if changed.index <= before => {}
                wit::Action::Changed(changed) => {
                    self.changed(changed, outputs)?;
                    has_changed = true;
                }
                wit::Action::Standing(standing) => self.stand(now, standing, outputs)?,
            }
        }
        let index = self.group.committed().2;
        if index > before {
            self.offer_state();
            if !self.has(Mutant::ForgetPublish) {
                // Queries must see the state before callers get their responses.
                outputs.push(Output::Group(Action::Publish));
            }
        }
        outputs.extend(self.lease.update(index, now.monotonic).map(Output::Lease));
        if let Some(index) = applied {
            self.news.applied(index);
        }
        if has_changed {
            // Raft accepts no membership change and requests no votes until it knows that the
            // previous change is applied.
            self.news.hurry();
        }
        self.leave_joint();
        outputs.extend(answers.into_iter().map(Output::Group));
        self.answer_reads(outputs);
        self.serve(now, outputs)
    }

    fn send(
        &mut self,
        message: wit::Message,
        offered: Option<&(u64, View)>,
        outputs: &mut Vec<Output>,
    ) {
        let Some(to) = self.host_of(message.to) else {
            return;
        };
        if let Some(snapshot) = &message.snapshot {
            match offered {
                Some((index, view)) if *index == snapshot.index => outputs.push(Output::Pin {
                    index: *index,
                    view: Box::new(view.clone()),
                }),
                // The message waited for the disk, and its state is no longer available. Raft will
                // offer another snapshot.
                Some(_) | None => {
                    self.news
                        .push(wit::Event::SnapshotSent((message.to, false)));
                    return;
                }
            }
        }
        if let Some(message) = self.group.outgoing(message) {
            outputs.push(Output::Send { to, message });
        }
    }

    fn host_of(&self, id: u64) -> Option<HostName> {
        let known = self.roster.hosts.get(&id).or_else(|| self.met.get(&id));
        known.cloned()
    }

    fn apply(&mut self, low: u64, high: u64, answers: &mut Vec<Action>) -> Result<(), MemberError> {
        // An installed snapshot may already cover entries in the log that Raft now reports as
        // committed.
        let low = low.max(self.group.committed().2 + 1);
        for index in low..=high {
            let entry = self.engine.window().get(index);
            let entry = entry
                .expect("a committed entry was saved here and is retained until it is applied");
            let data = match entry.kind {
                wit::EntryKind::Normal => entry.data.clone(),
                wit::EntryKind::Change => Bytes::new(),
            };
            self.group.apply(index, &data, answers)?;
            // Skip membership entries, because the roster is written to the state only after this
            // point.
            if index.is_multiple_of(MARK_EVERY) && !data.is_empty() {
                self.mark(index);
            }
        }
        // Queue these now, so that they fail if this replica steps down in the same turn.
        answers.retain(|action| {
            let Action::Confirm(id) = action else {
                return true;
            };
            self.asking.push(ReadRequester::Command(*id));
            false
        });
        Ok(())
    }

    /// Keeps the state for comparison with other replicas. Replicas may be busy at different times,
    /// so prefer the index that more of them are likely to keep.
    fn mark(&mut self, index: u64) {
        let is_better = |it: &HeldView| index.trailing_zeros() >= it.index().trailing_zeros();
        if self.marked.as_ref().is_none_or(is_better) {
            self.marked = Some(self.group.hold());
        }
    }

    /// Makes the newest state available as a snapshot. Call this only after a Raft output is fully
    /// processed, since its messages refer to the state that was offered when Raft was stepped.
    fn offer_state(&mut self) {
        let index = self.group.committed().2;
        let window = self.engine.window_mut();
        let term = window.term(index).unwrap_or_default();
        window.offer(wit::Snapshot {
            index,
            term,
            members: self.roster.members.clone(),
        });
    }

    fn has(&self, mutant: Mutant) -> bool {
        self.mutant == Some(mutant)
    }
}
