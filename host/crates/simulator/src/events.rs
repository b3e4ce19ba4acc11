//! The simulation's events and their handlers.

use super::calls::Reply;
use super::history::Caller;
use super::install::SnapshotMessage;
use super::jobs::SimJob;
use super::node::Sender;
use super::workload::Request;
use super::world::{Step, World, violated};
use bookshop_call::call_error::CallError;
use bookshop_replica::event::Outgoing;
use bookshop_replica::keyspace::MessageId;
use bookshop_replica::member::Input;
use bookshop_replica::wit;
use bookshop_storage::state::GroupId;
use std::sync::Arc;

/// An event that is not tied to a host.
pub(super) enum SimEvent {
    /// A client starts its next call.
    Client(usize),
    /// A client resends its request.
    Again(usize, u64),
    /// A response reaches a client.
    Heard(usize, u64, Reply),
    /// A client times out.
    Impatient(usize, u64),
    /// A random host crashes.
    End,
    /// A random host pauses.
    Pause,
    /// A wall clock jumps.
    Skew,
    /// A disk fills up.
    Fill,
    /// A host's disk has free space again.
    Empty(usize),
    /// The set of cut links changes, possibly to none.
    Cut,
    /// A connection breaks spuriously.
    Alarm,
    /// A host sends a message on behalf of another host's replica.
    Forge,
    /// Leadership is transferred to another host.
    Handover,
    /// A disk is lost.
    Wipe,
    /// An operator removes a host's replica of a group.
    Removal,
    /// A random host takes its next step in upgrading a service or migrating its state.
    Upgrade,
    /// A random host takes its next step in moving slices.
    Move,
    /// Leaders check for learners to promote.
    Promote,
    /// The deadline for the whole simulation.
    Overdue,
    /// The deadline for all calls to complete and the faults to end.
    Endless,
}

/// An event on a host.
pub(super) enum HostEvent {
    /// The host starts.
    Start,
    /// The host requests the replicas that it should have.
    Join,
    /// The host checks whether its replica of a group was removed.
    Leave(GroupId),
    /// The host reads its peers' clocks.
    Probe,
    /// A client's request arrives.
    Arrive {
        /// The client and its call.
        caller: Caller,
        /// The client's attempt number.
        attempt: u64,
        /// The request.
        request: Arc<Request>,
    },
    /// A group's job has finished.
    Ran(GroupId, Box<SimJob>),
    /// The log thread syncs.
    Sync,
    /// The sync has completed, up to these save tokens per group.
    Synced(Vec<(GroupId, u64)>),
    /// An upgrade step occurs in the middle of a job of this group.
    Upgrade(GroupId),
    /// The host passes the other partitions' progress to a partition.
    Move,
    /// Writes that failed on a full disk are retried.
    Retry,
    /// The log became full for a group's saves, or has space again.
    Full(GroupId, bool),
    /// A group's tick is due.
    Tick(GroupId),
    /// A group delivers its pending events to Raft.
    Turn(GroupId),
    /// A message arrives from another host's replica.
    Peer(usize, GroupId, Box<wit::Message>),
    /// The connection to another host broke.
    Lost(usize),
    /// The connection to another host is restored.
    Found(usize),
    /// An outbox message arrives from a local or remote group.
    Message(Sender, Box<Outgoing>),
    /// The sender of an outbox message gets the result of one attempt.
    Delivered(GroupId, MessageId, u64, Option<Result<String, CallError>>),
    /// A snapshot chunk or a related control message arrives.
    Parcel(usize, GroupId, SnapshotMessage),
    /// A snapshot chunk timed out.
    Stalled(GroupId, u64),
    /// A fetched snapshot is installed.
    Install(GroupId),
    /// A leader learns whether a snapshot that it offered was delivered.
    Sent(GroupId, u64, bool),
    /// A checkpoint starts.
    Checkpoint,
    /// A checkpoint became durable, or failed.
    Folded(Vec<(GroupId, u64)>, bool),
}

impl World<'_> {
    pub(super) fn carry_out(&mut self, happening: SimEvent) -> Step {
        match happening {
            SimEvent::Client(client) => self.begin(client),
            SimEvent::Again(client, attempt) => self.again(client, attempt),
            SimEvent::Heard(client, attempt, reply) => self.answered(client, attempt, reply),
            SimEvent::Impatient(client, attempt) => self.impatient(client, attempt),
            SimEvent::Overdue => self.overdue(),
            SimEvent::Move => self.move_some(),
            SimEvent::Promote => self.promote(),
            SimEvent::Upgrade => self.upgrade_some(),
            SimEvent::Endless if !self.phase.is_settling() => self.overdue(),
            SimEvent::Endless => Ok(()),
            // All remaining events are faults.
            _ if self.phase.is_settling() => Ok(()),
            SimEvent::End => self.end_some(),
            SimEvent::Pause => self.pause_some(),
            SimEvent::Skew => self.skew_some(),
            SimEvent::Fill => self.fill_some(),
            SimEvent::Empty(host) => self.empty(host),
            SimEvent::Cut => self.cut_some(),
            SimEvent::Alarm => self.alarm_some(),
            SimEvent::Forge => self.forge(),
            SimEvent::Handover => self.hand_over_some(),
            SimEvent::Wipe => self.wipe_some(),
            SimEvent::Removal => self.remove_some(),
        }
    }

    fn overdue(&mut self) -> Step {
        let groups: Vec<String> = self
            .histories
            .iter()
            .map(|(group, (name, history))| {
                let at = |host: &super::host::SimHost| {
                    let replica = host.replica(*group);
                    let replica = replica.map(|replica| {
                        let standing = replica.member.standing();
                        format!("{}/{} {}", replica.applied, history.through, standing.role)
                    });
                    replica.unwrap_or_else(|| "down".into())
                };
                let hosts: Vec<String> = self.hosts.iter().map(at).collect();
                let (timers, messages) = (history.timers.len(), history.messages.len());
                format!(
                    "{name}: {}, {timers} timers, {messages} messages",
                    hosts.join(", ")
                )
            })
            .collect();
        violated(format!(
            "work is still unfinished long after the deadline: {}",
            groups.join("; ")
        ))
    }

    pub(super) fn carry_out_on(&mut self, host: usize, local: HostEvent) -> Step {
        match local {
            HostEvent::Start => self.start(host),
            HostEvent::Join => self.join(host),
            HostEvent::Probe => self.probe(host),
            HostEvent::Leave(group) => self.leave(host, group),
            HostEvent::Arrive {
                caller,
                attempt,
                request,
            } => self.arrive(host, caller, attempt, &request),
            HostEvent::Ran(group, ran) => self.ran(host, group, *ran),
            HostEvent::Sync => self.sync(host),
            HostEvent::Synced(durable) => self.synced(host, &durable),
            HostEvent::Upgrade(group) => self.upgrade_amid(host, group),
            HostEvent::Move => self.move_on(host),
            HostEvent::Retry => self.retry(host),
            HostEvent::Full(group, is_full) => self.step(host, group, Input::Full(is_full)),
            HostEvent::Tick(group) | HostEvent::Turn(group) => self.turn(host, group),
            HostEvent::Peer(from, group, message) => self.peer(host, from, group, *message),
            HostEvent::Lost(other) => self.of_peer(host, other, Input::PeerLost),
            HostEvent::Found(other) => self.of_peer(host, other, Input::PeerFound),
            HostEvent::Message(sender, outgoing) => self.message(host, sender, *outgoing),
            HostEvent::Delivered(group, id, try_number, reply) => {
                self.delivered(host, group, id, try_number, reply)
            }
            HostEvent::Parcel(from, group, parcel) => self.parcel(host, from, group, parcel),
            HostEvent::Stalled(group, progress) => self.stalled(host, group, progress),
            HostEvent::Install(group) => self.install(host, group),
            HostEvent::Sent(group, member, is_there) => {
                self.step(host, group, Input::Sent(member, is_there))
            }
            HostEvent::Checkpoint => self.checkpoint(host),
            HostEvent::Folded(through, is_done) => self.folded(host, &through, is_done),
        }
    }
}
