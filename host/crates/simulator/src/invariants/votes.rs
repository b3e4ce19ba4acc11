//! A replica votes for at most one candidate per term.

use super::at;
use bookshop_config::HostName;
use bookshop_replica::wit::{Message, MessageKind};
use bookshop_storage::state::GroupId;
use std::collections::BTreeMap;

/// Votes, by group, replica and term.
#[derive(Default)]
pub(crate) struct VoteHistory(BTreeMap<(GroupId, u64, u64), u64>);

impl VoteHistory {
    /// Checks a message that a replica sends.
    ///
    /// # Errors
    /// The replica votes for a second candidate.
    pub(crate) fn sends(
        &mut self,
        group: GroupId,
        host: &HostName,
        message: &Message,
    ) -> Result<(), String> {
        if message.kind != MessageKind::VoteResponse || message.reject {
            return Ok(());
        }
        let vote = (group, message.from, message.term);
        let known = *self.0.entry(vote).or_insert(message.to);
        if known != message.to {
            return Err(format!(
                "{} votes for replica {} in term {}, but has already voted for {known}",
                at(group, host),
                message.to,
                message.term
            ));
        }
        Ok(())
    }
}
