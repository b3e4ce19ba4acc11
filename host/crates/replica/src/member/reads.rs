//! Read index requests. One request to the other replicas serves all waiting readers.

use super::{Member, Output};
use crate::consensus::Consensus;
use crate::event::{Action, CommandId, CommandResponse, Refusal};
use crate::mutant::Mutant;
use crate::time::ClockReading;
use crate::wit;
use std::mem;
use std::time::Duration;

/// Maximum readers per request. Readers are cheap, so this only bounds the list.
const READS_MAX: usize = 10_000;

/// How long new readers wait for the previous request to complete. Batching them saves requests,
/// but the previous response may be lost, and then arrives only with a heartbeat.
const QUESTION_TIME: Duration = Duration::from_millis(10);

/// A reader that is waiting for the commit index.
#[derive(Clone, Copy)]
pub(super) enum ReadRequester {
    /// A caller, identified by its number.
    Caller(u64),
    /// A command that changed nothing.
    Command(CommandId),
}

impl ReadRequester {
    /// Returns the output for a failed read. Nothing was executed.
    pub(super) fn failed(self) -> Output {
        match self {
            Self::Caller(caller) => Output::ReadFailed(caller),
            Self::Command(id) => Output::Group(Action::Answer {
                id,
                answer: CommandResponse::Refused(Refusal::NotLeading),
            }),
        }
    }
}

impl<C: Consensus> Member<C> {
    pub(super) fn read(&mut self, now: ClockReading, caller: u64, outputs: &mut Vec<Output>) {
        let waiting = self.asking.len() + self.reading.len();
        let is_alone = self.told.serves && self.roster.is_alone(self.id());
        if is_alone || self.lease.is_held(now.monotonic) || self.has(Mutant::ReadLocally) {
            outputs.push(Output::ReadReady(caller, self.group.committed().2));
        } else if waiting >= READS_MAX || self.broken.is_some() {
            outputs.push(Output::ReadFailed(caller));
        } else {
            self.asking.push(ReadRequester::Caller(caller));
        }
    }

    /// Returns when the next request may be made for the waiting readers, or `None` if no reader is
    /// waiting.
    pub(super) fn next_question(&self) -> Option<Duration> {
        if self.asking.is_empty() {
            None
        } else if self.asked.is_empty() {
            Some(Duration::ZERO)
        } else {
            Some(self.asked_at.saturating_add(QUESTION_TIME))
        }
    }

    /// Makes one read index request for all readers that arrived since the last one.
    pub(super) fn ask(&mut self, now: ClockReading) {
        if self.next_question().is_some_and(|at| at <= now.monotonic) {
            self.asked_at = now.monotonic;
            self.next_question += 1;
            let callers = mem::take(&mut self.asking);
            self.asked.insert(self.next_question, callers);
            self.news.push(wit::Event::Read(self.next_question));
            if self.group.leads() {
                self.lease.request(self.next_question, now.monotonic);
            }
        }
    }

    pub(super) fn answer_reads(&mut self, outputs: &mut Vec<Output>) {
        let index = self.group.committed().2;
        let mut waiting = mem::take(&mut self.reading);
        waiting.retain(|(needed, asker)| {
            let is_ready = *needed <= index;
            if is_ready {
                outputs.push(match *asker {
                    ReadRequester::Caller(caller) => Output::ReadReady(caller, index),
                    ReadRequester::Command(id) => Output::Group(Action::Answer {
                        id,
                        answer: CommandResponse::Own,
                    }),
                });
            }
            !is_ready
        });
        self.reading = waiting;
    }

    /// Fails commands that changed nothing. They may have read state older than the next leader's
    /// commits, and that leader's read index cannot validate an earlier read.
    pub(super) fn forget_commands(&mut self, outputs: &mut Vec<Output>) {
        let mut forget = |asker: &ReadRequester| {
            let is_command = matches!(asker, ReadRequester::Command(_));
            if is_command {
                outputs.push(asker.failed());
            }
            !is_command
        };
        self.asking.retain(&mut forget);
        for askers in self.asked.values_mut() {
            askers.retain(&mut forget);
        }
        self.reading.retain(|(_, asker)| forget(asker));
    }
}
