//! The ordered calls that carry out a decision. A worker that takes over the order may safely
//! repeat any of them.

use crate::call::{Call, Status};
use crate::execution::Outcome;
use std::collections::VecDeque;

/// The reason for leaving an order to the workers.
pub const QUEUED: &str = "the order is still in the queue";

/// Groups of calls. The calls within a group run concurrently.
pub type Groups = VecDeque<Vec<Call>>;

/// The remaining work for an order whose decision is recorded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settlement {
    /// The remaining calls.
    pub rest: Groups,
    /// The outcome once the calls are done.
    pub outcome: Outcome,
}

/// A recorded decision, and the order's place in the queue, which determines how it is removed.
#[derive(Debug, Clone, Copy)]
pub struct Decided {
    /// The token of the attempt.
    pub token: u64,
    /// The revision of the record.
    pub revision: u64,
    /// The order's place in the queue.
    pub place: Place,
}

/// An order's place in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Leased to the worker that is settling it.
    Leased,
    /// Waiting for a worker, which will remove it from the queue and delete its record.
    Waiting,
    /// A dead letter.
    Dead,
    /// Not in the queue.
    Absent,
}

impl Decided {
    /// Settles a committed order: charges it, then ships it. The courier's response determines what
    /// is recorded next.
    pub fn committed(self) -> Settlement {
        let revision = self.revision;
        Settlement {
            rest: Groups::from([vec![Call::CommitPayment], vec![Call::Ship { revision }]]),
            outcome: Outcome::Completed,
        }
    }

    /// Settles a shipped order.
    pub fn completed(self) -> Settlement {
        let revision = self.revision;
        let calls = vec![
            Call::CommitStock,
            self.advance(Status::Completed, None),
            Call::UnpinPayment { revision },
            Call::UnpinParcel { revision },
        ];
        self.finish(Groups::from([calls]), Outcome::Completed)
    }

    /// Refunds an order that the courier refused. After these calls it fails like an unpaid order.
    pub fn refund(self) -> Vec<Call> {
        let revision = self.revision;
        vec![Call::RefundPayment, Call::UnpinParcel { revision }]
    }

    /// Settles an order that has failed permanently.
    pub fn failed(self, reason: &str) -> Settlement {
        let rest = Groups::from([self.give_up(), self.report_failure(reason)]);
        self.finish(rest, Outcome::Failed(reason.into()))
    }

    /// Settles an abandoned attempt. After the last attempt the order remains a dead letter, which
    /// an operator can inspect and redrive.
    pub fn postponed(self, reason: &str) -> Settlement {
        let mut rest = Groups::from([self.give_up()]);
        if self.place != Place::Leased {
            rest.extend(self.died(reason));
            return Settlement {
                rest,
                outcome: Outcome::Failed(reason.into()),
            };
        }
        rest.push_back(vec![Call::Nack {
            token: self.token,
            reason: reason.into(),
        }]);
        Settlement {
            rest,
            outcome: Outcome::Returned(reason.into()),
        }
    }

    /// Returns the remaining calls for a dead order whose reservations have been released.
    pub fn died(self, reason: &str) -> Groups {
        [self.report_failure(reason), vec![self.delete()]].into()
    }

    fn give_up(self) -> Vec<Call> {
        let Self {
            token, revision, ..
        } = self;
        vec![Call::AbortPayment { token }, Call::AbortStock { revision }]
    }

    fn report_failure(self, reason: &str) -> Vec<Call> {
        let revision = self.revision;
        let failed = self.advance(Status::Failed, Some(reason));
        vec![failed, Call::UnpinPayment { revision }]
    }

    fn advance(self, status: Status, reason: Option<&str>) -> Call {
        Call::Advance {
            status,
            attempt: self.token,
            reason: reason.map(str::to_owned),
        }
    }

    /// Removes a finished order from the queue before deleting its record. Otherwise it would be
    /// executed again.
    fn finish(self, mut rest: Groups, outcome: Outcome) -> Settlement {
        let token = self.token;
        match self.place {
            Place::Leased => rest.push_back(vec![Call::Ack { token }]),
            Place::Dead => rest.push_back(vec![Call::Discard]),
            Place::Absent => {}
            Place::Waiting => {
                let outcome = Outcome::Left(QUEUED.into());
                return Settlement { rest, outcome };
            }
        }
        rest.push_back(vec![self.delete()]);
        Settlement { rest, outcome }
    }

    fn delete(self) -> Call {
        Call::Swap {
            expected: Some(self.revision),
            value: None,
        }
    }
}
