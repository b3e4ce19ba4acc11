//! The task of one replica. It feeds events to the replica, executes its outputs in order, and runs
//! its guests one at a time.
//!
//! All ready events are fed to the replica before a single Raft step handles them. Proposals,
//! messages and durability notifications thus share one call into the Raft component.

use super::bootstrap;
use super::journal::{JournalCommand, Progress};
use bookshop_call::call_error::CallError;
use bookshop_call::signature::Signature;
use bookshop_config::HostName;
use bookshop_os::clock;
use bookshop_os::task;
use bookshop_replica::consensus::Engine;
use bookshop_replica::event::{Action, CommandId, Event, Outcome};
use bookshop_replica::keyspace::MessageId;
use bookshop_replica::member::{Input, Member, MemberError, Output};
use bookshop_replica::role::{Role, RoleStatus};
use bookshop_replica::roster::Roster;
use bookshop_replica::time::ClockReading;
use bookshop_services::Slot;
use bookshop_services::group::Command;
use bookshop_types::error_chain::chain;
use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use wasmtime::component::Val;

mod compaction;
mod dependencies;
mod divergence;
mod handover;
mod hashing;
mod incoming_snapshot;
mod install;
mod intake;
mod jobs;
mod maintenance;
mod members;
mod queue;
mod reads;
mod removal;
mod requests;
mod result_budget;

pub use dependencies::TaskDependencies;
use incoming_snapshot::IncomingSnapshot;
pub use jobs::refused;
pub use members::BEHIND_MAX;

/// Maximum delay before the newest state is published without a reader requesting it.
const PUBLISHED_WITHIN: Duration = Duration::from_millis(100);

/// A command that is queued, running or waiting for the disk.
struct PendingCommand {
    command: Command,
    types: Option<Arc<Signature>>,
    /// The results to return once the command is durable.
    results: Option<Vec<Val>>,
    /// Bytes reserved in the result budget, for a command that has run and released its permit.
    room: usize,
}

type JobFuture = Pin<Box<dyn Future<Output = FinishedJob> + Send>>;

/// The outcome of a job, and the command that it belongs to.
struct FinishedJob {
    command: Option<CommandId>,
    /// The job's arguments, needed to rerun a command whose state was dropped while it ran.
    arguments: Vec<Val>,
    ended: Result<(Vec<Val>, Outcome), CallError>,
}

/// Channel for a result or an error message.
type Reply<T> = oneshot::Sender<Result<T, String>>;

/// The state of a replica's task.
pub struct ReplicaTask {
    parts: TaskDependencies,
    member: Member<Engine>,
    outputs: Vec<Output>,
    commands: BTreeMap<CommandId, PendingCommand>,
    queue: queue::Queue,
    next_command: u64,
    answer_budget: result_budget::ResultBudget,
    /// Results of outbox messages, held until their handler has run.
    replies: BTreeMap<MessageId, Result<String, CallError>>,
    running: Option<JobFuture>,
    seen: Progress,
    reads: reads::PendingReads,
    handover: Option<handover::Handover>,
    /// Pending membership changes.
    changing: Vec<members::PendingChange>,
    /// Hosts being added, each with its replica ID and the waiting requester.
    joining: Vec<(HostName, u64, Reply<u64>)>,
    /// The entry index of the checkpoint in progress.
    folding: Option<u64>,
    compaction: compaction::Compaction,
    snapshot: IncomingSnapshot,
    hashing: hashing::StateHasher,
    comparing: divergence::DivergenceDetector,
    /// The membership last reported to other hosts.
    shown: Option<Roster>,
    /// The replica leaves the group as soon as it has no writes in progress.
    is_leaving: bool,
    /// Deadline for publishing the newest state, if it is unpublished.
    publish_at: Option<Duration>,
    was_asked_to_hand_over: bool,
    next_upkeep: Duration,
}

/// Why the task's loop ended.
enum TaskExit {
    /// The group is no longer reachable.
    Alone,
    /// The replica has left the group. The host may get a new one.
    Removed,
    /// The replica's data cannot be trusted.
    Failed(MemberError),
}

impl From<MemberError> for TaskExit {
    fn from(error: MemberError) -> Self {
        Self::Failed(error)
    }
}

/// Runs the task of a replica until it is no longer reachable or the host must stop.
pub async fn run(mut parts: TaskDependencies) {
    let fatal = parts.fatal.clone();
    let failed = |error: &MemberError| {
        fatal.report(&format!("the state of a service: {}", chain(error)));
    };
    loop {
        let boot = match bootstrap::boot(&mut parts).await {
            Ok(Some(boot)) => boot,
            Ok(None) => return,
            Err(error) => return failed(&error),
        };
        parts.origin.is_empty = false;
        let mut outputs = Vec::new();
        let now = now(parts.os.clock.as_ref());
        let start = Arc::clone(&parts.start_engine);
        let started = Member::start(boot, now, |window, boot| start(window, boot), &mut outputs);
        let member = match started {
            Ok(member) => member,
            Err(error) => return failed(&error),
        };
        parts = match ReplicaTask::new(parts, member, outputs).work().await {
            (TaskExit::Alone, _) => return,
            (TaskExit::Failed(error), _) => return failed(&error),
            (TaskExit::Removed, parts) => parts,
        };
    }
}

impl ReplicaTask {
    fn new(mut parts: TaskDependencies, member: Member<Engine>, outputs: Vec<Output>) -> Self {
        // Ignore the progress of a previous replica on this host.
        let seen = *parts.progress.borrow_and_update();
        parts.fetching.send_replace(None);
        Self {
            parts,
            member,
            outputs,
            commands: BTreeMap::new(),
            queue: queue::Queue::default(),
            next_command: 0,
            answer_budget: result_budget::ResultBudget::default(),
            replies: BTreeMap::new(),
            running: None,
            seen,
            reads: reads::PendingReads::default(),
            handover: None,
            changing: Vec::new(),
            joining: Vec::new(),
            folding: None,
            compaction: compaction::Compaction::default(),
            snapshot: IncomingSnapshot::new(),
            hashing: hashing::StateHasher::default(),
            comparing: divergence::DivergenceDetector::default(),
            shown: None,
            is_leaving: false,
            publish_at: None,
            was_asked_to_hand_over: false,
            next_upkeep: Duration::ZERO,
        }
    }

    async fn work(mut self) -> (TaskExit, TaskDependencies) {
        match self.run_loop().await {
            Ok(never) => match never {},
            Err(ended) => (ended, self.parts),
        }
    }

    async fn run_loop(&mut self) -> Result<std::convert::Infallible, TaskExit> {
        self.publish();
        if self.seen.is_full {
            self.set_disk_full(true)?;
        }
        loop {
            self.take_ready().await?;
            self.upkeep()?;
            let now = self.now();
            self.member.turn(now, &mut self.outputs)?;
            self.count_steps();
            self.carry_out()?;
            // Let outgoing messages leave and other groups run, however busy this one is.
            task::yield_now().await;
            if self.member.is_waiting() {
                continue;
            }
            if self.is_leaving && self.folding.is_none() && self.has_let_go()? {
                return Err(self.leave().await);
            }
            // Do not install while a checkpoint is writing the old state.
            if self.folding.is_none()
                && let Some((at, staging)) = self.snapshot.take_due(now.monotonic)
            {
                self.install(at, staging).await?;
                continue;
            }
            self.wait().await?;
        }
    }

    /// Waits for the next event or timer.
    async fn wait(&mut self) -> Result<(), TaskExit> {
        let now = self.now();
        let tick = self.member.next_tick(now).min(self.next_upkeep);
        let tick = self.publish_at.map_or(tick, |at| tick.min(at));
        let clock = Arc::clone(&self.parts.os.clock);
        let running = async {
            match &mut self.running {
                Some(running) => running.await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            changed = self.parts.progress.changed() => match changed {
                Ok(()) => self.progressed()?,
                Err(_) => return Err(self.log_ended()),
            },
            Some(incoming) = self.parts.incoming.recv() => self.on_message(incoming)?,
            ran = running => {
                self.running = None;
                self.ran(ran)?;
            }
            staged = self.snapshot.fetched() => self.fetched(staged)?,
            () = self.parts.readers.wait() => drop(self.take_readers()?),
            request = self.parts.requests.recv() => match request {
                Some(request) => self.handle_request(request)?,
                None => return Err(TaskExit::Alone),
            },
            () = clock.sleep_until(tick) => {}
        }
        Ok(())
    }

    fn log_ended(&self) -> TaskExit {
        // If the log thread failed, it has already reported why, and the first report wins.
        self.parts.fatal.report("the log thread has exited");
        TaskExit::Alone
    }

    fn now(&self) -> ClockReading {
        now(self.parts.os.clock.as_ref())
    }

    /// Feeds an input to the replica and immediately executes its outputs.
    fn step(&mut self, input: Input) -> Result<(), MemberError> {
        let now = self.now();
        self.member.take(now, input, &mut self.outputs)?;
        self.carry_out()
    }

    fn carry_out(&mut self) -> Result<(), MemberError> {
        // Process outputs in order. A job may fail immediately, which produces another event.
        while !self.outputs.is_empty() {
            let outputs = VecDeque::from(std::mem::take(&mut self.outputs));
            for output in outputs {
                if let Some(event) = self.perform(output) {
                    let now = self.now();
                    let input = Input::Group(event);
                    self.member.take(now, input, &mut self.outputs)?;
                }
            }
        }
        Ok(())
    }

    /// Executes one output. Returns the resulting event if it is known immediately.
    fn perform(&mut self, output: Output) -> Option<Event> {
        match output {
            Output::Group(action) => return self.act(action),
            Output::Save(save) => self
                .parts
                .journal
                .order(JournalCommand::Save(self.parts.id, save)),
            Output::Pin { index, view } => {
                let now = self.now().monotonic;
                self.parts.pins.pin(&self.parts.name, index, *view, now);
            }
            Output::Send { to, message } => self.send(&to, &message),
            Output::ReadReady(number, _) => {
                self.publish_deferred();
                self.reads.release(number);
            }
            Output::Lease(end) => {
                self.publish_deferred();
                self.parts.published.grant_lease(end);
            }
            Output::ReadFailed(number) => {
                self.reads.fail(number);
                self.next_upkeep = self
                    .next_upkeep
                    .min(self.now().monotonic + maintenance::SOON);
            }
            Output::Fetch { from, at } => self.fetch(from, at),
            Output::Standing(standing) => self.on_role_change(standing),
            Output::Failed(reason) => self.parts.group_log().warn(
                None,
                &format!(
                    "the Raft instance of {} failed and is being restarted: {reason}",
                    self.parts.name
                ),
            ),
        }
        None
    }

    fn act(&mut self, action: Action) -> Option<Event> {
        match action {
            Action::Run {
                job,
                view,
                meta,
                time_ms,
            } => return self.begin(job, view, meta, time_ms),
            // The replica handles these itself.
            Action::Append { .. } | Action::Confirm(_) => {}
            Action::Abandon => self.running = None,
            Action::Answer { id, answer } => self.answer(id, answer),
            Action::Deliver(outgoing) => self.parts.courier.send(outgoing),
            Action::Publish => self.publish_lazily(),
        }
        None
    }

    fn progressed(&mut self) -> Result<(), MemberError> {
        let progress = *self.parts.progress.borrow_and_update();
        if progress.count != self.seen.count {
            self.step(Input::Persisted(progress.durable))?;
        }
        if progress.is_full != self.seen.is_full {
            self.set_disk_full(progress.is_full)?;
        }
        self.seen = progress;
        Ok(())
    }

    /// Reports a change in the disk-full condition to the replica and to status observers.
    fn set_disk_full(&mut self, is_full: bool) -> Result<(), MemberError> {
        let compared = &self.parts.compared;
        compared.send_modify(|it| it.is_disk_full = is_full);
        self.step(Input::Full(is_full))
    }

    fn on_role_change(&mut self, standing: RoleStatus) {
        // Readers of a sole replica do not request a read index, so publish now.
        self.publish_deferred();
        if standing.role != Role::Leader {
            // These results belong to calls made while this replica was the leader.
            self.replies.clear();
        }
        self.parts
            .discovery
            .stand(&self.parts.name, self.member.roster(), &standing);
        if standing.leader.is_some() {
            // Waiting readers can now be served through the leader.
            self.next_upkeep = Duration::ZERO;
        }
        if standing.serves && standing.has_others && !self.parts.standing.borrow().serves {
            let (name, term) = (&self.parts.name, standing.term);
            let line = format!("became the leader of {name} in term {term}");
            self.parts
                .group_log()
                .with("term", term)
                .with("leader", &self.parts.host)
                .info(None, &line);
        }
        self.parts.standing.send_replace(standing);
    }

    fn publish(&mut self) {
        self.publish_at = None;
        self.parts.published.publish(self.member.group().snapshot());
    }

    fn publish_deferred(&mut self) {
        if self.publish_at.is_some() {
            self.publish();
        }
    }

    /// Handles a new committed state. Publishes immediately if a reader could see the state without
    /// requesting it, and otherwise on the next request. Publishing is deferred because each change
    /// copies the data that it touches in a published state.
    fn publish_lazily(&mut self) {
        let now = self.parts.os.clock.monotonic();
        let is_seen = self.member.roster().is_alone(self.member.id())
            || self.parts.published.has_lease(now)
            || self.parts.published.is_watched()
            || self.serves_http();
        if is_seen {
            self.publish();
            return;
        }
        self.parts
            .published
            .moved(self.member.group().committed().2);
        if self.publish_at.is_none() {
            self.publish_at = Some(now + PUBLISHED_WITHIN);
        }
    }

    /// Returns whether the component has an HTTP handler, which reads the published state.
    fn serves_http(&self) -> bool {
        let running = self.slot().and_then(Slot::running);
        running.is_some_and(|version| version.http.is_some())
    }

    fn slot(&self) -> Option<&Slot> {
        self.parts.services.get(self.parts.service?)
    }

    fn name(&self) -> String {
        self.parts.name.to_string()
    }
}

/// Reads the monotonic and cluster clocks.
#[must_use]
pub fn now(clock: &dyn clock::Clock) -> ClockReading {
    let cluster = clock::cluster::now(clock);
    ClockReading {
        monotonic: clock.monotonic(),
        wall_ms: cluster.wall_ms,
        confirmation: cluster.confirmation,
    }
}

fn refuse(command: Command, error: CallError) {
    let _ = command.reply.send(Err(error));
}
