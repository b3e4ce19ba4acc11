//! A replica leaves its group because it was removed, was replaced by another replica on its host,
//! or has diverged. It keeps its data until the group adds it again.

use super::{ReplicaTask, TaskExit};
use crate::journal::JournalCommand;
use bookshop_call::call_error::CallError;
use bookshop_replica::founding;
use bookshop_replica::identity::{Birth, Identity};
use bookshop_replica::member::MemberError;
use bookshop_services::group::Request;
use tokio::sync::oneshot;

impl ReplicaTask {
    /// Starts leaving the group, and logs the reason.
    pub(super) fn leaves(&mut self, reason: &str) {
        if self.is_leaving {
            return;
        }
        self.is_leaving = true;
        let line = format!(
            "the replica of {} on this host, number {}, is leaving its group: {reason}",
            self.parts.name,
            founding::number(self.member.id())
        );
        self.parts.group_log().warn(None, &line);
    }

    /// Returns whether the replica can leave now. A leader first tries to transfer leadership. If
    /// that fails, the others hold an election.
    pub(super) fn has_let_go(&mut self) -> Result<bool, MemberError> {
        if !self.member.group().leads() || self.was_asked_to_hand_over {
            return Ok(self.handover.is_none());
        }
        self.was_asked_to_hand_over = true;
        let (reply, _) = oneshot::channel();
        self.handle_request(Request::HandOver(reply))?;
        Ok(self.handover.is_none())
    }

    /// Records that the replica has left, and fails its pending commands.
    pub(super) async fn leave(&mut self) -> TaskExit {
        let identity = Identity {
            birth: Birth::Removed,
            ..self.member.identity().clone()
        };
        let (done, recorded) = oneshot::channel();
        let record = JournalCommand::Record(self.parts.id, identity.to_bytes(), done);
        self.parts.journal.order(record);
        if recorded.await.is_err() {
            return self.log_ended();
        }
        self.parts.origin.identity = Some(identity);
        self.parts.origin.roster = self.member.roster().clone();
        self.running = None;
        // Unpublish the state: it must not be read, and the state store reuses no pages while it is
        // visible.
        self.parts.published.clear();
        for waiting in std::mem::take(&mut self.commands).into_values() {
            let error = CallError::Unavailable {
                service: self.name(),
                message: "its replica on this host was removed".into(),
                maybe_executed: true,
            };
            // The caller may be gone.
            let _ = waiting.command.reply.send(Err(error));
        }
        TaskExit::Removed
    }
}
