//! Tracks saves that the host has not yet confirmed, and holds the messages that must wait for
//! them.
//!
//! A follower's acknowledgement of an entry, or its vote, must be durable. These messages are held
//! here rather than by the host, because `raft` must know that a save is on disk before any
//! response to them arrives.

use crate::{Message, MessageKind};
use std::collections::VecDeque;

/// An in-flight save and the messages waiting for it.
struct Held {
    token: u64,
    messages: Vec<Message>,
}

/// The in-flight saves, in order.
#[derive(Default)]
pub struct Outbox {
    held: VecDeque<Held>,
    /// The last save that changed the term or vote.
    vote_token: u64,
    /// All saves up to this token are on disk.
    persisted: u64,
}

impl Outbox {
    /// Registers a new save.
    pub fn save(&mut self, token: u64, changes_vote: bool) {
        let messages = Vec::new();
        self.held.push_back(Held { token, messages });
        if changes_vote {
            self.vote_token = token;
        }
    }

    /// Returns whether no save is in flight.
    pub fn is_idle(&self) -> bool {
        self.held.is_empty()
    }

    /// Returns the token of the newest in-flight save, or 0 if there is none.
    pub fn newest(&self) -> u64 {
        self.held.back().map_or(0, |held| held.token)
    }

    /// Returns the message if it may be sent immediately. Otherwise holds it.
    pub fn pass(&mut self, message: Message, is_leader: bool) -> Option<Message> {
        match self.held.back_mut() {
            Some(held) if self.vote_token > self.persisted => held.messages.push(message),
            Some(held) if !is_leader && promises(&message) => held.messages.push(message),
            Some(_) | None => return Some(message),
        }
        None
    }

    /// Marks all saves up to `token` as persisted, and returns the messages that may now be sent.
    pub fn persisted(&mut self, token: u64) -> Vec<Message> {
        self.persisted = self.persisted.max(token);
        let mut free = Vec::new();
        while let Some(held) = self.held.pop_front_if(|held| held.token <= token) {
            free.extend(held.messages);
        }
        free
    }
}

/// Returns whether a non-leader's message makes a claim about its log or vote. Other messages only
/// require the term to be persisted.
fn promises(message: &Message) -> bool {
    match message.kind {
        MessageKind::HeartbeatResponse
        | MessageKind::PreVoteResponse
        | MessageKind::ReadIndex
        | MessageKind::TransferLeader => false,
        MessageKind::AppendResponse => !message.reject,
        MessageKind::Append
        | MessageKind::Vote
        | MessageKind::VoteResponse
        | MessageKind::PreVote
        | MessageKind::Heartbeat
        | MessageKind::Snapshot
        | MessageKind::TimeoutNow
        | MessageKind::ReadIndexResponse => true,
    }
}
