//! The state machine that takes an order from the queue to the customer: it selects each call and
//! interprets the result.
//!
//! The stages are those of a two-phase commit: begin, reserve, process, decide, settle. Each ends
//! by updating the record, and any reader of the record can resume from there. The same code
//! therefore starts an order, takes it over, and cleans up after it.

use crate::call::{Answer, Call, Entry, Standing, Status, Step};
use crate::lease::Lease;
use crate::order::Order;
use crate::record::{CANCELLED, Record, State};
use crate::settlement::{Decided, Place, QUEUED, Settlement};
use crate::stage::Stage;

/// Initial backoff before a failed call is retried. It doubles with each failure.
const PAUSE_MS: u64 = 100;

/// Maximum backoff.
const PAUSE_MAX_MS: u64 = 5_000;

/// How long an attempt tries to reserve money and books before it is abandoned. Generous, because
/// abandoned attempts count against the order's few attempts, and an unavailable service may be
/// slow to return.
const PATIENCE_MS: u64 = 60_000;

/// A stopping worker still finishes an order if at most this much processing remains, in
/// milliseconds.
const FINISHED_WITHIN_MS: u64 = 2_000;

/// Reasons for leaving an order alone.
const TAKEN_OVER: &str = "another attempt has taken over the order";
const LATER_VERSION: &str = "the order's record was written by a later version";
const NOT_REFUNDED: &str = "payment has no record of the charge to refund";

/// The simulated work on an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Work {
    /// The duration of the work.
    pub duration_ms: u64,
    /// Whether the work fails, so that the order must be retried.
    pub fails: bool,
}

/// The outcome of an execution.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The order was executed.
    Completed,
    /// The order failed for this reason.
    Failed(String),
    /// The order was returned to the queue for this reason.
    Returned(String),
    /// The order was left, for this reason, to another worker or to the recovery of orphaned
    /// records.
    Left(String),
}

/// The execution or cleanup of one order.
#[derive(Debug, Clone)]
pub struct Execution {
    order: Order,
    work: Work,
    /// The attempt's token, from the lease or from the record that was found.
    token: u64,
    /// `None` if this execution holds no lease, or has released it.
    lease: Option<Lease>,
    /// The order's place in the queue if this execution has no lease.
    place: Place,
    /// The last record that was read or written.
    state: State,
    /// The record's revision, or `None` if there is no record.
    revision: Option<u64>,
    stage: Stage,
    /// This stage's outstanding calls.
    open: Vec<Call>,
    now_ms: u64,
    /// Backoff before the outstanding calls are retried.
    pause_ms: Option<u64>,
    failures: u32,
    is_stopping: bool,
}

impl Execution {
    /// Starts executing an order that a worker has leased.
    pub fn leased(order: Order, lease: Lease, work: Work, now_ms: u64) -> Self {
        let mut execution = Self::new(order, lease.token, now_ms);
        execution.work = work;
        execution.lease = Some(lease);
        execution
    }

    /// Starts from a record found in the database. Does nothing if the record is still in use.
    pub fn found(order_id: &str, entry: Entry, now_ms: u64) -> Self {
        // Any other order data that is needed comes from the record.
        let order = Order::unknown(order_id);
        let mut execution = Self::new(order, 0, now_ms);
        match Record::from_bytes(&entry.value) {
            Ok(record) => {
                (execution.token, execution.state) = (record.token, record.state);
                execution.go_to(Stage::Finding(entry), vec![Call::Find]);
            }
            Err(_) => execution.leave(LATER_VERSION),
        }
        execution
    }

    fn new(order: Order, token: u64, now_ms: u64) -> Self {
        Self {
            order,
            work: Work {
                duration_ms: 0,
                fails: false,
            },
            token,
            lease: None,
            place: Place::Absent,
            state: State::Begun,
            revision: None,
            stage: Stage::Reading,
            open: vec![Call::Read],
            now_ms,
            pause_ms: None,
            failures: 0,
            is_stopping: false,
        }
    }

    /// Returns the order that all calls concern.
    pub fn order(&self) -> &Order {
        &self.order
    }

    /// Returns the next action.
    pub fn next(&self) -> Step {
        match (&self.stage, self.pause_ms) {
            (Stage::Over(outcome), _) => Step::Done(outcome.clone()),
            (_, Some(pause_ms)) => Step::Wait(pause_ms),
            (Stage::Processing { until_ms, .. }, None) if self.open.is_empty() => {
                let work_ms = until_ms.saturating_sub(self.now_ms);
                let lease_ms = self.lease.map_or(work_ms, |it| it.rest_ms(self.now_ms));
                Step::Wait(work_ms.min(lease_ms).max(1))
            }
            _ => Step::Calls(self.open.clone()),
        }
    }

    /// Reports that the time requested by [`Step::Wait`] has passed.
    pub fn waited(&mut self, now_ms: u64) {
        self.now_ms = now_ms;
        self.pause_ms = None;
        self.work_on();
        self.keep_lease();
    }

    /// Signals that the worker must stop. Decided or nearly processed orders are finished unless a
    /// call fails. All others return to the queue.
    pub fn stop(&mut self) {
        self.is_stopping = true;
        self.pause_ms = None;
        self.work_on();
    }

    /// Handles the result of a call. Results of calls that are no longer outstanding are ignored.
    ///
    /// # Panics
    /// The result is not valid for the call: see [`Call`].
    pub fn heard(&mut self, now_ms: u64, call: &Call, answer: Answer) {
        self.now_ms = now_ms;
        let Some(place) = self.open.iter().position(|open| open == call) else {
            return;
        };
        if let Answer::Failed(reason) = answer {
            self.failed(reason);
        } else {
            self.open.remove(place);
            self.answered(call, answer);
            if self.open.is_empty() {
                self.go_on();
            }
        }
        self.keep_lease();
    }

    fn answered(&mut self, call: &Call, answer: Answer) {
        match (call, answer) {
            // If the record has been rewritten since, its writer is responsible for it.
            (Call::Swap { value: None, .. }, Answer::Written(_) | Answer::Record(_)) => {}
            (Call::Swap { .. }, Answer::Written(revision)) => {
                self.revision = Some(revision);
                if let Stage::Writing(state) = self.stage.clone() {
                    let token = self.token;
                    self.follow(Record { token, state });
                }
            }
            (Call::Read | Call::Swap { .. }, Answer::Record(entry)) => self.read(entry),
            (Call::Find, Answer::Found(standing)) => {
                self.place = match standing {
                    Standing::Absent => Place::Absent,
                    Standing::Dead => Place::Dead,
                    // All workers may be waiting for the capacity that this order's pins occupy.
                    Standing::Waiting if self.state.has_pins() => Place::Waiting,
                    Standing::Waiting | Standing::Leased(_) => return self.leave(QUEUED),
                };
                if let Stage::Finding(entry) = self.stage.clone() {
                    self.read(Some(entry));
                }
            }
            (Call::Extend { token }, Answer::Extended { expires_at_ms }) => {
                self.lease = Some(Lease::new(*token, expires_at_ms, self.now_ms));
            }
            (Call::Ack { .. }, Answer::Done) => self.lease = None,
            (Call::Nack { reason, .. }, Answer::Returned { is_dead }) => {
                self.lease = None;
                let left = self.decided().died(reason);
                if let Stage::Settling { rest, outcome } = &mut self.stage
                    && is_dead
                {
                    (*rest, *outcome) = (left, Outcome::Failed(reason.clone()));
                }
            }
            // The customer may have cancelled the order, so re-read the record.
            (Call::PrepareStock { .. } | Call::AbortStock { .. }, Answer::Stale) => {
                self.go_to(Stage::Reading, vec![Call::Read]);
            }
            (
                Call::Extend { .. }
                | Call::Ack { .. }
                | Call::Nack { .. }
                | Call::Discard
                | Call::PreparePayment { .. },
                Answer::Stale,
            ) => self.leave(TAKEN_OVER),
            // A later attempt has taken over this attempt's reservation.
            (Call::AbortPayment { .. }, Answer::Stale) => {}
            // Rewriting the record proves that the order is not finished, and gives it a newer
            // revision.
            (Call::PreparePayment { .. } | Call::Ship { .. }, Answer::Forgotten) => {
                self.write(self.state.clone());
            }
            // A hold is never evicted, so the order was charged. Versions without pins evicted
            // charges of unshipped orders.
            (Call::CommitPayment, Answer::Forgotten) => {}
            (Call::RefundPayment, Answer::Forgotten) => self.leave(NOT_REFUNDED),
            (Call::Ship { .. }, Answer::Done) => self.write(State::Shipped),
            (Call::Ship { .. }, Answer::Refused(reason)) => self.write(State::Refused(reason)),
            (Call::PreparePayment { .. } | Call::PrepareStock { .. }, Answer::Refused(reason)) => {
                if let Stage::Preparing { refusal, .. } = &mut self.stage {
                    refusal.get_or_insert(reason);
                }
            }
            (
                Call::Discard
                | Call::Advance { .. }
                | Call::PreparePayment { .. }
                | Call::CommitPayment
                | Call::AbortPayment { .. }
                | Call::RefundPayment
                | Call::PrepareStock { .. }
                | Call::CommitStock
                | Call::AbortStock { .. }
                | Call::UnpinPayment { .. }
                | Call::UnpinParcel { .. },
                Answer::Done,
            ) => {}
            (call, answer) => panic!("{answer:?} is not a valid result of {call:?}"),
        }
    }

    /// Handles a failed call: retries it, unless it is time to give up.
    fn failed(&mut self, reason: String) {
        let is_deletion = |call: &Call| matches!(call, Call::Swap { value: None, .. });
        match (&self.stage, self.lease) {
            // Only deleting the record remains. Recovery will find and delete it.
            (Stage::Settling { outcome, .. }, None) if self.open.iter().all(is_deletion) => {
                self.go_to(Stage::Over(outcome.clone()), Vec::new());
            }
            (Stage::Returning(_), _) | (_, None) => self.leave(&reason),
            (_, Some(lease)) if lease.is_over(self.now_ms) => self.leave(&reason),
            (Stage::Announcing { until_ms } | Stage::Preparing { until_ms, .. }, Some(_))
                if self.is_stopping || self.now_ms >= *until_ms =>
            {
                self.write(State::Postponed(reason));
            }
            (_, Some(_)) if self.is_stopping => self.give_back(reason),
            (_, Some(lease)) if self.pause_ms.is_none() => {
                let pause_ms = PAUSE_MS << self.failures.min(6);
                // A backoff that outlasts a short lease would use up an attempt.
                let pause_max_ms = lease.rest_ms(self.now_ms).clamp(PAUSE_MS, PAUSE_MAX_MS);
                self.pause_ms = Some(pause_ms.min(pause_max_ms));
                self.failures += 1;
            }
            (_, Some(_)) => {}
        }
    }

    /// Advances once all of the stage's calls have completed.
    fn go_on(&mut self) {
        match &mut self.stage {
            Stage::Announcing { until_ms } => match self.order.amount_cents() {
                Ok(amount_cents) => {
                    let stage = Stage::Preparing {
                        until_ms: *until_ms,
                        amount_cents,
                        refusal: None,
                    };
                    let revision = self.revision.unwrap_or_default();
                    let payment = Call::PreparePayment {
                        amount_cents,
                        token: self.token,
                        revision,
                    };
                    self.go_to(stage, vec![payment, Call::PrepareStock { revision }]);
                }
                Err(reason) => self.write(State::Aborted(reason)),
            },
            Stage::Preparing {
                amount_cents,
                refusal,
                ..
            } => {
                if let Some(reason) = refusal.take() {
                    return self.write(State::Aborted(reason));
                }
                let stage = Stage::Processing {
                    until_ms: self.now_ms + self.work.duration_ms,
                    amount_cents: *amount_cents,
                };
                self.go_to(stage, Vec::new());
                self.work_on();
            }
            Stage::Processing { .. } => self.work_on(),
            Stage::Settling { rest, outcome } => match rest.pop_front() {
                Some(calls) => self.open = calls,
                None => self.stage = Stage::Over(outcome.clone()),
            },
            Stage::Refunding(reason) => {
                let failed = State::Aborted(reason.clone());
                self.write(failed);
            }
            Stage::Returning(reason) => self.stage = Stage::Over(Outcome::Returned(reason.clone())),
            // These stages advance when the result itself is handled.
            Stage::Finding(_) | Stage::Reading | Stage::Writing(_) | Stage::Over(_) => {}
        }
    }

    /// Records the decision once the work is done.
    fn work_on(&mut self) {
        let Stage::Processing {
            until_ms,
            amount_cents,
        } = self.stage
        else {
            return;
        };
        let rest_ms = until_ms.saturating_sub(self.now_ms);
        if self.is_stopping && rest_ms > FINISHED_WITHIN_MS {
            self.write(State::Postponed("the worker is stopping".into()));
        } else if rest_ms == 0 && self.work.fails {
            self.write(State::Postponed("the work failed".into()));
        } else if rest_ms == 0 {
            let order = self.order.clone();
            self.write(State::Committed {
                amount_cents,
                order,
            });
        }
    }

    /// Acts on the record that was read.
    fn read(&mut self, entry: Option<Entry>) {
        let Some(Entry { revision, value }) = entry else {
            if self.revision.is_some() || self.lease.is_none() {
                return self.leave("another worker has finished the order");
            }
            return self.write(State::Begun);
        };
        self.revision = Some(revision);
        match Record::from_bytes(&value) {
            Ok(record) if record.token > self.token => self.leave(TAKEN_OVER),
            Ok(record) => self.follow(record),
            Err(_) => self.give_back(LATER_VERSION.into()),
        }
    }

    fn follow(&mut self, record: Record) {
        let is_own = record.token == self.token;
        self.state = record.state.clone();
        match record.state {
            State::Begun | State::Postponed(_) if !is_own => self.write(State::Begun),
            State::Begun if self.lease.is_none() => {
                self.write(State::Postponed("the order's worker is gone".into()));
            }
            State::Begun => {
                let stage = Stage::Announcing {
                    until_ms: self.now_ms + PATIENCE_MS,
                };
                let token = self.token;
                let processing = Call::Advance {
                    status: Status::Processing,
                    attempt: token,
                    reason: None,
                };
                self.go_to(stage, vec![Call::Extend { token }, processing]);
            }
            State::Postponed(reason) => self.settle(self.decided().postponed(&reason)),
            State::Committed { order, .. } => {
                self.order = order;
                self.settle(self.decided().committed());
            }
            State::Shipped => self.settle(self.decided().completed()),
            State::Aborted(reason) => self.settle(self.decided().failed(&reason)),
            State::Cancelled => self.settle(self.decided().failed(CANCELLED)),
            State::Refused(reason) => self.go_to(Stage::Refunding(reason), self.decided().refund()),
        }
    }

    fn decided(&self) -> Decided {
        Decided {
            token: self.token,
            revision: self.revision.unwrap_or_default(),
            place: self.lease.map_or(self.place, |_| Place::Leased),
        }
    }

    fn settle(&mut self, Settlement { mut rest, outcome }: Settlement) {
        let first = rest.pop_front().unwrap_or_default();
        self.go_to(Stage::Settling { rest, outcome }, first);
    }

    fn write(&mut self, state: State) {
        let record = Record {
            token: self.token,
            state,
        };
        let swap = Call::Swap {
            expected: self.revision,
            value: Some(record.to_bytes()),
        };
        self.go_to(Stage::Writing(record.state), vec![swap]);
    }

    fn give_back(&mut self, reason: String) {
        let nack = Call::Nack {
            token: self.token,
            reason: reason.clone(),
        };
        self.go_to(Stage::Returning(reason), vec![nack]);
    }

    fn leave(&mut self, reason: &str) {
        self.go_to(Stage::Over(Outcome::Left(reason.into())), Vec::new());
    }

    fn go_to(&mut self, stage: Stage, open: Vec<Call>) {
        self.stage = stage;
        self.open = open;
        self.pause_ms = None;
        self.failures = 0;
    }

    /// Extends the lease when it is due, regardless of other outstanding calls. An order that is
    /// leaving the queue needs no extension.
    fn keep_lease(&mut self) {
        let needs_none = |call: &Call| {
            matches!(
                call,
                Call::Extend { .. } | Call::Ack { .. } | Call::Nack { .. }
            )
        };
        let is_over = matches!(self.stage, Stage::Over(_));
        if let Some(lease) = self.lease
            && lease.rest_ms(self.now_ms) == 0
            && !is_over
            && !self.open.iter().any(needs_none)
        {
            self.open.push(Call::Extend { token: lease.token });
        }
    }
}
