//! Validates messages from other replicas.
//!
//! `raft` trusts its input and panics on impossible messages. The host identifies the sender, and
//! this module checks what that sender is allowed to send.

use crate::store::{Log, Store};
use crate::{Entry, Message, MessageKind};
use protobuf::Message as _;
use raft::prelude as pb;
use raft::{CAMPAIGN_TRANSFER, RawNode};

/// Maximum length of a message context. A read's context has 24 bytes.
const CONTEXT_BYTES_MAX: usize = 64;

/// Returns the message sanitized for `raft`, or `None` if it must be dropped.
pub fn admit<L: Log>(raw: &RawNode<Store<L>>, mut message: Message) -> Option<Message> {
    let raft = &raw.raft;
    let is_addressed =
        message.to == raft.id && message.from != raft.id && message.from != raft::INVALID_ID;
    let has_term = (message.term == 0) == (message.kind == MessageKind::ReadIndex);
    if !is_addressed || !has_term || message.context.len() > CONTEXT_BYTES_MAX {
        return None;
    }
    // Snapshots are sent when a follower needs one, never on request.
    message.request_snapshot = 0;
    let is_allowed = match message.kind {
        MessageKind::Append => {
            message.context.clear();
            follow(message.index, message.term, &message.entries)
        }
        // A commit index beyond our log means that our log was lost, or that the sender is not a
        // leader. Missing entries must not be committed.
        MessageKind::Heartbeat => message.commit <= raft.raft_log.last_index(),
        MessageKind::HeartbeatResponse => true,
        MessageKind::Snapshot => {
            message.context.clear();
            message
                .snapshot
                .as_ref()
                .is_some_and(|snapshot| snapshot.index > 0)
        }
        MessageKind::Vote => {
            if !is_transfer(raw, &message) {
                message.context.clear();
            }
            is_member(raw, message.from) || !has_lease(raw)
        }
        MessageKind::PreVote => {
            message.context.clear();
            is_member(raw, message.from) || !has_lease(raw)
        }
        MessageKind::AppendResponse | MessageKind::VoteResponse | MessageKind::PreVoteResponse => {
            message.context.clear();
            true
        }
        // This starts an election without a pre-vote, so only the current leader may send it.
        MessageKind::TimeoutNow => message.from == raft.leader_id && message.term == raft.term,
        MessageKind::TransferLeader => is_member(raw, message.from),
        MessageKind::ReadIndex | MessageKind::ReadIndexResponse => {
            let is_question = |entry: &Entry| entry.data.len() <= CONTEXT_BYTES_MAX;
            is_member(raw, message.from)
                && message.entries.len() == 1
                && message.entries.iter().all(is_question)
        }
    };
    is_allowed.then_some(message)
}

/// Returns whether a replica is a member of the group, or will be once this replica's whole log is
/// committed.
fn is_member<L: Log>(raw: &RawNode<Store<L>>, id: u64) -> bool {
    let joins = |entry: &pb::Entry| change_of(entry).changes.iter().any(|one| one.node_id == id);
    raw.raft.prs().get(id).is_some() || raw.store().changes().any(joins)
}

/// Returns whether a leader was in contact recently, in which case no other replica gets a vote.
/// Without a lease, requests from non-members are accepted too: a replica that was offline for long
/// may know none of the current members, and they may need its vote.
pub fn has_lease<L: Log>(raw: &RawNode<Store<L>>) -> bool {
    let raft = &raw.raft;
    raft.leader_id != raft::INVALID_ID && raft.election_elapsed < raft.election_timeout()
}

/// Decodes the membership change in an entry. A malformed entry is a no-op on every replica.
pub fn change_of(entry: &pb::Entry) -> pb::ConfChangeV2 {
    let mut change = pb::ConfChangeV2::default();
    if change.merge_from_bytes(&entry.data).is_err() {
        change = pb::ConfChangeV2::default();
    }
    change
}

/// Returns whether this may be the vote request of a leadership transfer's target. Such a request
/// ends a live leader's lease, so it must come from a voter, be for the next term, and have a log
/// at least as up to date as this replica's.
fn is_transfer<L: Log>(raw: &RawNode<Store<L>>, message: &Message) -> bool {
    let raft = &raw.raft;
    message.context == CAMPAIGN_TRANSFER
        && raft.leader_id != raft::INVALID_ID
        && message.term == raft.term + 1
        && raft.prs().conf().voters().contains(message.from)
        && raft.raft_log.is_up_to_date(message.index, message.log_term)
}

/// Returns whether the entries are contiguous and directly follow index `before`.
fn follow(before: u64, term: u64, entries: &[Entry]) -> bool {
    let mut last = (before, 0);
    entries.iter().all(|entry| {
        let follows = entry.index == last.0 + 1 && entry.term >= last.1 && entry.term <= term;
        last = (entry.index, entry.term);
        follows
    })
}
