//! One replica: events in, actions out.
//!
//! Owns `raft`'s state machine and enforces the rules that it leaves to its caller. Called by the
//! exported functions and by tests.

mod drain;
mod events;
mod lead;

use crate::convert::members_out;
use crate::failover::Failover;
use crate::outbox::Outbox;
use crate::proposals::Proposals;
use crate::reads::Reads;
use crate::store::{Log, Store};
use crate::time::{Passed, Time};
use crate::{Action, Boot, Event, Members, MessageKind, Output, Progress, Role, Standing, Status};
use raft::{Config, ProgressState, RawNode, StateRole};
use std::collections::BTreeMap;

/// Maximum total size of the entries in one message, in bytes.
const MESSAGE_BYTES_MAX: u64 = 1 << 20;
/// Maximum number of unacknowledged append messages per follower.
const INFLIGHT_MAX: usize = 256;
/// The same for a follower that is catching up. Its messages are full, and both hosts buffer them.
const CATCH_UP_INFLIGHT_MAX: usize = 8;
/// Maximum size of one batch of committed entries. Their data stays with the host, so this only
/// bounds lists of membership changes.
const COMMITTED_BYTES_MAX: u64 = 16 << 20;
/// Number of election timeouts after which a snapshot transfer without any report is considered
/// lost.
const SNAPSHOT_PATIENCE: u64 = 20;
/// Interval between steps for a replica with nothing pending.
const IDLE_MS: u64 = 3_600_000;

/// One replica.
pub struct Replica<L: Log> {
    raw: RawNode<Store<L>>,
    time: Time,
    outbox: Outbox,
    proposals: Proposals,
    reads: Reads,
    failover: Failover,
    /// The actions produced so far in this step.
    actions: Vec<Action>,
    /// The last standing reported to the host.
    standing: Standing,
    /// The last saved term and vote.
    saved: (u64, u64),
    /// The number of `raft`'s latest `Ready`.
    number: u64,
    /// The last entry handed to the host to apply.
    handed: u64,
    /// The save token and index of a snapshot being persisted. Until that completes, `raft` must
    /// neither campaign nor time out on its leader.
    installing: Option<(u64, u64)>,
    /// The start time of each member's in-flight snapshot transfer.
    snapshots: BTreeMap<u64, u64>,
}

impl<L: Log> Replica<L> {
    /// Starts from the host's persisted state.
    ///
    /// # Panics
    /// That state is inconsistent or invalid.
    pub fn start(boot: &Boot, log: L) -> (Self, Output) {
        let config = Config {
            id: boot.id,
            election_tick: boot.election_ticks as usize,
            heartbeat_tick: boot.heartbeat_ticks as usize,
            applied: boot.applied,
            max_size_per_msg: MESSAGE_BYTES_MAX,
            max_inflight_msgs: INFLIGHT_MAX,
            check_quorum: true,
            pre_vote: true,
            batch_append: true,
            // The next entry or heartbeat carries the commit index. A separate message and its
            // response would cost all hosts more than the entry itself.
            skip_bcast_commit: true,
            // Tracked here instead, because `raft` would need to re-read all committed data.
            max_uncommitted_size: raft::NO_LIMIT,
            max_committed_size_per_ready: COMMITTED_BYTES_MAX,
            ..Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raw = RawNode::new(&config, Store::new(boot, log), &logger)
            .unwrap_or_else(|error| panic!("cannot start from the host's state: {error}"));
        let mut replica = Self {
            time: Time::new(boot.seed, boot.tick_ms, u64::from(boot.election_ticks)),
            outbox: Outbox::default(),
            proposals: Proposals::default(),
            reads: Reads::new(boot.id, boot.seed),
            failover: Failover::default(),
            actions: Vec::new(),
            standing: standing(&raw),
            saved: (boot.hard.term, boot.hard.vote),
            number: 0,
            handed: boot.applied,
            installing: None,
            snapshots: BTreeMap::new(),
            raw,
        };
        replica.actions.push(Action::Standing(replica.standing));
        let output = replica.finish();
        (replica, output)
    }

    /// See `step` in the WIT.
    ///
    /// # Panics
    /// The host violated the contract, or there is a bug. The replica must be restarted.
    pub fn step(&mut self, now_ms: u64, events: Vec<Event>) -> Output {
        let passed = self.time.advance(now_ms);
        // Handle this before ticking: a campaign scans unapplied entries for membership changes,
        // and the host may already have compacted the applied ones.
        if let Some(Event::Applied(index)) = events.first() {
            self.applied(*index);
        }
        if !self.preview(&events) {
            self.tick(&passed);
        }
        for context in self.raw.mut_store().take_waiting() {
            self.raw.on_entries_fetched(context);
        }
        for event in events {
            self.take(event);
        }
        self.flush();
        if self.failover.is_due(now_ms, self.raw.raft.term) {
            self.campaign();
        }
        self.finish()
    }

    /// See `current-status` in the WIT.
    pub fn status(&self) -> Status {
        let raft = &self.raw.raft;
        let mut progress = Vec::new();
        if raft.state == StateRole::Leader {
            progress.extend(raft.prs().iter().map(|(id, progress)| Progress {
                id: *id,
                matched: progress.matched,
                is_active: *id == raft.id || progress.recent_active,
                is_snapshot: progress.state == ProgressState::Snapshot,
            }));
        }
        progress.sort_unstable_by_key(|progress| progress.id);
        Status {
            standing: standing(&self.raw),
            committed: raft.raft_log.committed,
            applied: raft.raft_log.applied,
            last: raft.raft_log.last_index(),
            progress,
        }
    }

    /// Processes all consequences of the step's events and returns the output.
    fn finish(&mut self) -> Output {
        self.drain();
        if self.is_alone() {
            self.campaign();
            self.drain();
        }
        self.watch_snapshots();
        self.ask_reads();
        self.drain();
        self.raw.mut_store().end_step();
        let next_ms = self.next_ms();
        Output {
            actions: std::mem::take(&mut self.actions),
            next_ms,
        }
    }

    /// Examines a step's messages before its ticks. They arrived during that time, so a slow step
    /// must not treat their senders as silent.
    ///
    /// A leader marks the senders as active. Returns whether a follower has a message from its
    /// leader, which restarts its timeout.
    fn preview(&mut self, events: &[Event]) -> bool {
        let raft = &mut self.raw.raft;
        for event in events {
            let Event::Message(message) = event else {
                continue;
            };
            if message.term != raft.term {
                continue;
            }
            match (raft.state, message.kind) {
                (StateRole::Follower, MessageKind::Append | MessageKind::Heartbeat)
                    if message.from == raft.leader_id =>
                {
                    return true;
                }
                (
                    StateRole::Leader,
                    MessageKind::AppendResponse | MessageKind::HeartbeatResponse,
                ) => {
                    if let Some(progress) = raft.mut_prs().get_mut(message.from) {
                        progress.recent_active = true;
                    }
                }
                _ => {}
            }
        }
        false
    }

    /// Advances `raft` by the elapsed ticks.
    fn tick(&mut self, passed: &Passed) {
        let is_leader = self.raw.raft.state == StateRole::Leader;
        let ticks = match *passed {
            // A non-voter never campaigns, so it is not stepped regularly. Its belief in a leader
            // must still expire.
            Passed::Ticks(ticks) | Passed::Pause(ticks) if !self.raw.raft.promotable() => {
                let ticks = usize::try_from(ticks).unwrap_or(usize::MAX);
                let elapsed = self.raw.raft.election_elapsed.saturating_add(ticks);
                self.raw.raft.election_elapsed = elapsed;
                0
            }
            Passed::Ticks(ticks) => ticks,
            // A leader sends a heartbeat immediately, and learns whether it is still the leader.
            Passed::Pause(_) if is_leader => self.raw.raft.heartbeat_timeout() as u64,
            // The leader may be alive, with its messages still unread.
            Passed::Pause(_) => {
                self.raw.raft.election_elapsed = 0;
                0
            }
        };
        for _ in 0..ticks {
            let raft = &mut self.raw.raft;
            if raft.leader_id != raft::INVALID_ID && self.time.skips_tick() {
                // The tick still drives a leader's heartbeats.
                raft.election_elapsed = raft.election_elapsed.saturating_sub(1);
            }
            if self.raw.raft.state == StateRole::Leader {
                self.raw.tick();
                continue;
            }
            if !self.may_campaign() {
                break;
            }
            let patience = usize::try_from(self.patience_ticks()).unwrap_or(usize::MAX);
            self.raw.raft.set_randomized_election_timeout(patience);
            if self.raw.tick() {
                self.time.campaigned();
            }
        }
    }

    /// Returns how long the host may wait before the next step.
    fn next_ms(&self) -> u64 {
        let raft = &self.raw.raft;
        if self.raw.store().has_waiting() {
            return 0;
        }
        let now_ms = self.time.now_ms();
        let mut next_ms = IDLE_MS;
        if raft.state == StateRole::Leader {
            if raft.prs().iter().len() > 1 {
                let left = raft
                    .heartbeat_timeout()
                    .saturating_sub(raft.heartbeat_elapsed());
                next_ms = self.time.until_tick(left as u64);
            }
        } else if self.may_campaign() {
            let elapsed = raft.election_elapsed as u64;
            let left = self.patience_ticks().saturating_sub(elapsed);
            let left = left.clamp(1, self.time.longest_wait_ticks());
            next_ms = self.time.until_tick(left);
        }
        let deadlines = [self.reads.first_until_ms(), self.failover.campaign_at_ms()];
        for deadline in deadlines.into_iter().flatten() {
            next_ms = next_ms.min(deadline.saturating_sub(now_ms));
        }
        next_ms
    }

    /// Returns the election timeout in ticks. Replicas that had a leader time out in rank order.
    /// After a failed election, whatever the cause, the timeouts are spread widely enough that one
    /// replica campaigns alone.
    fn patience_ticks(&self) -> u64 {
        let raft = &self.raw.raft;
        if raft.leader_id == raft::INVALID_ID {
            return self.time.patience_ticks(raft.term);
        }
        self.time.staggered_ticks(self.rank())
    }

    /// Returns the number of voters that campaign before this one if the leader is gone.
    fn rank(&self) -> u64 {
        let raft = &self.raw.raft;
        let voters = raft.prs().conf().voters().ids();
        let others = voters.iter().filter(|id| *id != raft.leader_id);
        self.failover.rank(raft.id, others)
    }

    /// Returns whether this replica may become a candidate.
    fn may_campaign(&self) -> bool {
        // A sole voter becomes leader immediately, so its whole log must be on disk.
        self.raw.raft.promotable()
            && self.installing.is_none()
            && (self.outbox.is_idle() || !self.is_only_voter())
    }

    fn is_only_voter(&self) -> bool {
        self.raw.raft.promotable() && self.raw.raft.prs().is_singleton()
    }

    /// Returns whether this replica is the sole voter and should become leader now.
    fn is_alone(&self) -> bool {
        self.raw.raft.state != StateRole::Leader && self.is_only_voter() && self.may_campaign()
    }

    /// Starts an election.
    fn campaign(&mut self) {
        // The store is queried for membership changes, so it must have the entries appended in this
        // step.
        self.drain();
        if self.raw.raft.state == StateRole::Leader || !self.may_campaign() {
            return;
        }
        self.time.campaigned();
        // This only fails if the replica cannot become leader, which needs no handling.
        let _ = self.raw.campaign();
    }

    fn members(&self) -> Members {
        members_out(&self.raw.raft.prs().conf().to_conf_state())
    }
}

/// Returns a replica's role, term and leader.
fn standing<L: Log>(raw: &RawNode<Store<L>>) -> Standing {
    let raft = &raw.raft;
    let role = match raft.state {
        StateRole::Leader => Role::Leader,
        StateRole::Candidate => Role::Candidate,
        StateRole::PreCandidate => Role::PreCandidate,
        StateRole::Follower if raft.promotable() => Role::Follower,
        StateRole::Follower => Role::Learner,
    };
    Standing {
        role,
        term: raft.term,
        leader: raft.leader_id,
    }
}
