//! Leadership changes and their effect on uncommitted entries.

use super::super::event::{Action, CommandResponse, Refusal, UnknownOutcome};
use super::super::mutant::Mutant;
use super::super::sessions::OldestSession;
use super::super::time::GroupTime;
use super::{Cause, Group, QueuedJob};

impl Group {
    /// Becomes the leader: from now on this replica runs commands, fires timers and sends messages.
    pub(super) fn lead(&mut self) {
        if self.leads() {
            return;
        }
        self.time = GroupTime::new(if self.has(Mutant::TrustClock) {
            0
        } else {
            self.meta.time_ms
        });
        self.speculative = Some(self.committed.clone());
        self.oldest_session = OldestSession::default();
    }

    /// Steps down and drops all in-flight work.
    pub(super) fn follow(&mut self, actions: &mut Vec<Action>) {
        if !self.leads() {
            return;
        }
        self.doubt(UnknownOutcome::Deposed, actions);
        if !self.has(Mutant::KeepDeposed) {
            self.pending.clear();
        }
        self.pending_bytes = 0;
        self.staged_through = 0;
        self.speculative = None;
        self.is_closing = false;
        let running = self.running.take().map(|running| running.waiting);
        if running.is_some() {
            actions.push(Action::Abandon);
        }
        for waiting in running.into_iter().chain(self.queue.drain(..)) {
            if let QueuedJob::Command(id, ..) = waiting {
                let answer = CommandResponse::Refused(Refusal::NotLeading);
                actions.push(Action::Answer { id, answer });
            }
        }
        self.timers.reset();
        self.messages.reset();
    }

    /// For a deliberate bug: responds to waiting callers as if their entries were committed.
    pub(crate) fn take_answers(&mut self) -> Vec<Action> {
        let waiting = self
            .pending
            .iter_mut()
            .flat_map(|pending| pending.answers.drain(..));
        waiting
            .map(|(id, answer)| (id, answer.unwrap_or(CommandResponse::Own)))
            .map(|(id, answer)| Action::Answer { id, answer })
            .collect()
    }

    /// Notifies callers with pending entries that the outcome is unknown.
    pub(super) fn doubt(&mut self, doubt: UnknownOutcome, actions: &mut Vec<Action>) {
        let waiting = self
            .pending
            .iter_mut()
            .flat_map(|pending| pending.answers.drain(..));
        for (id, _) in waiting {
            let answer = CommandResponse::Unsure(doubt);
            actions.push(Action::Answer { id, answer });
        }
    }

    /// Drops entries that did not reach the log.
    pub(super) fn refuse(&mut self, index: u64, actions: &mut Vec<Action>) {
        if self.has(Mutant::KeepRefused) {
            return;
        }
        let kept = self
            .pending
            .partition_point(|pending| pending.index < index);
        for pending in self.pending.split_off(kept) {
            self.pending_bytes -= pending.bytes;
            match &pending.cause {
                Cause::Command | Cause::Members | Cause::Move => {}
                Cause::Timer(timer) => self.timers.release(timer),
                Cause::Reply(id) => self.messages.release(id),
            }
            // This includes read-only commands, since they read state that is now dropped.
            for (id, _) in pending.answers {
                let answer = CommandResponse::Refused(Refusal::NotLeading);
                actions.push(Action::Answer { id, answer });
            }
        }
        self.staged_through = self.staged_through.min(self.last_index());
        self.rebuild();
        if !self.has(Mutant::KeepStaleRun)
            && let Some(running) = &mut self.running
        {
            running.is_stale = true;
        }
    }

    /// Rebuilds the speculative state on top of the committed state.
    pub(super) fn rebuild(&mut self) {
        let Some(speculative) = &mut self.speculative else {
            return;
        };
        *speculative = self.committed.clone();
        self.oldest_session = OldestSession::default();
        for pending in &self.pending {
            speculative.apply(pending.writes.iter().cloned());
        }
    }
}
