//! What follows from a decision: the calls that make it true, in their order. Each may be made again, by whoever takes the order over.

use crate::call::{Call, Status};
use crate::execution::Outcome;
use std::collections::VecDeque;

/// Why an order is left to the workers.
pub const QUEUED: &str = "the queue has the order";

/// Calls, those of each group at the same time.
pub type Groups = VecDeque<Vec<Call>>;

/// What is left to do about an order whose decision is recorded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settlement {
    /// The calls.
    pub rest: Groups,
    /// What it comes to when they are done.
    pub outcome: Outcome,
}

/// The record of a decision, and how its order leaves the queue.
#[derive(Debug, Clone, Copy)]
pub struct Decided {
    /// The token of the attempt.
    pub token: u64,
    /// The revision of the record.
    pub revision: u64,
    /// Where the queue has the order.
    pub place: Place,
}

/// Where the queue has an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Leased to whoever settles it.
    Leased,
    /// Waiting for a worker, which takes it out of the queue and deletes its record.
    Waiting,
    /// Among the dead.
    Dead,
    /// Nowhere.
    Absent,
}

impl Decided {
    /// The order is committed: it is charged, then shipped. The courier's answer decides what is recorded next.
    pub fn committed(self) -> Settlement {
        let revision = self.revision;
        Settlement {
            rest: Groups::from([vec![Call::CommitPayment], vec![Call::Ship { revision }]]),
            outcome: Outcome::Completed,
        }
    }

    /// The order is shipped.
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

    /// The courier refused the order. After these calls it fails like one that was never paid.
    pub fn refund(self) -> Vec<Call> {
        let revision = self.revision;
        vec![Call::RefundPayment, Call::UnpinParcel { revision }]
    }

    /// The order fails for good.
    pub fn failed(self, reason: &str) -> Settlement {
        let rest = Groups::from([self.give_up(), self.report_failure(reason)]);
        self.finish(rest, Outcome::Failed(reason.into()))
    }

    /// The attempt is given up. If it was the last one, the order stays among the dead, where somebody can look at it and have it tried again.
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

    /// What is left to do about an order that is dead once nothing is reserved for it.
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

    /// An order that is done with leaves the queue before its record goes: otherwise it would be carried out again.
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
