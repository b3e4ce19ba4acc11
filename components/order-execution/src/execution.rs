//! An order on its way from the queue to the customer: which call comes next, and what its answer means.
//!
//! The stages are those of a two-phase commit: begin, reserve, process, decide, settle. Each ends with a change of the record, and whoever reads the record can go on
//! from there, so the same code begins an order, takes it over, and clears up behind it.

use crate::call::{Answer, Call, Entry, Standing, Status, Step};
use crate::lease::Lease;
use crate::order::Order;
use crate::record::{CANCELLED, Record, State};
use crate::settlement::{Decided, Place, QUEUED, Settlement};
use crate::stage::Stage;

/// The pause before a call that failed is made again. It doubles with each failure.
const PAUSE_MS: u64 = 100;

/// The longest pause.
const PAUSE_MAX_MS: u64 = 5_000;

/// How long an attempt tries to reserve money and books before it is given up. An attempt that is given up counts, and an order has few of them; a service that is
/// away takes longer than others to come back.
const PATIENCE_MS: u64 = 60_000;

/// What is left to process when the worker has to finish, and still is processed. In milliseconds.
const FINISHED_WITHIN_MS: u64 = 2_000;

/// Why an order is left alone.
const TAKEN_OVER: &str = "another attempt at the order has begun";
const LATER_VERSION: &str = "a later version has written the order's record";
const NOT_REFUNDED: &str = "payment does not know the charge that is to be refunded";

/// How the work on an order goes, which is simulated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Work {
    /// How long it takes.
    pub duration_ms: u64,
    /// Whether it fails, so that the order has to be tried again.
    pub fails: bool,
}

/// What an execution came to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The order is carried out.
    Completed,
    /// The order has failed, for this reason.
    Failed(String),
    /// The queue has the order again, for this reason.
    Returned(String),
    /// The order is left to somebody else, for this reason: another worker, or whoever looks for records that nobody cares for.
    Left(String),
}

/// An order that is carried out, or cleared up.
#[derive(Debug, Clone)]
pub struct Execution {
    order: Order,
    work: Work,
    /// Of the attempt: that of the lease, or of the record that was found.
    token: u64,
    /// None if nobody leases the order, or no longer.
    lease: Option<Lease>,
    /// Where the queue has the order if this execution has no lease.
    place: Place,
    /// The last record that was read or written.
    state: State,
    /// The record's revision, none if there is no record.
    revision: Option<u64>,
    stage: Stage,
    /// Calls of this stage that are not answered.
    open: Vec<Call>,
    now_ms: u64,
    /// What to wait before the open calls are made again.
    pause_ms: Option<u64>,
    failures: u32,
    is_stopping: bool,
}

impl Execution {
    /// Begins with an order that a worker has leased.
    pub fn leased(order: Order, lease: Lease, work: Work, now_ms: u64) -> Self {
        let mut execution = Self::new(order, lease.token, now_ms);
        execution.work = work;
        execution.lease = Some(lease);
        execution
    }

    /// Begins with a record that was found in the database. Does nothing if it is still of use.
    pub fn found(order_id: &str, entry: Entry, now_ms: u64) -> Self {
        // What else has to be known of the order is in the record if it is needed.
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

    /// The order that all calls are about.
    pub fn order(&self) -> &Order {
        &self.order
    }

    /// What to do next.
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

    /// The time that [`Step::Wait`] asked for is over.
    pub fn waited(&mut self, now_ms: u64) {
        self.now_ms = now_ms;
        self.pause_ms = None;
        self.work_on();
        self.keep_lease();
    }

    /// The worker has to finish: what is decided or nearly done is finished if nothing is in the way, the rest goes back to the queue.
    pub fn stop(&mut self) {
        self.is_stopping = true;
        self.pause_ms = None;
        self.work_on();
    }

    /// A call was answered. An answer that nobody waits for any more changes nothing.
    ///
    /// # Panics
    /// The call has no such answer: see [`Call`].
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
            // Whoever has written another record since looks after it.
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
                    // Every worker may be waiting for the room that this order's pins take.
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
            // The customer may have cancelled the order in between: the record says.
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
            // What this attempt had reserved is with a later one, which looks after it.
            (Call::AbortPayment { .. }, Answer::Stale) => {}
            // Writing the record again proves that the order is not finished, and gives it a newer revision.
            (Call::PreparePayment { .. } | Call::Ship { .. }, Answer::Forgotten) => {
                self.write(self.state.clone());
            }
            // A hold is never evicted, so the order was charged. Versions without pins evicted charges of unshipped orders.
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
            (call, answer) => panic!("{answer:?} is no answer to {call:?}"),
        }
    }

    /// A call brought nothing: it is made again, unless it is time to give up.
    fn failed(&mut self, reason: String) {
        let is_deletion = |call: &Call| matches!(call, Call::Swap { value: None, .. });
        match (&self.stage, self.lease) {
            // All is done but to delete the record. It is found again, and deleted then.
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
                // A pause that outlasts a short lease would use up an attempt.
                let pause_max_ms = lease.rest_ms(self.now_ms).clamp(PAUSE_MS, PAUSE_MAX_MS);
                self.pause_ms = Some(pause_ms.min(pause_max_ms));
                self.failures += 1;
            }
            (_, Some(_)) => {}
        }
    }

    /// Everything that the stage asked for is answered.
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
            // These go on with the answer itself.
            Stage::Finding(_) | Stage::Reading | Stage::Writing(_) | Stage::Over(_) => {}
        }
    }

    /// Decides, once the work is done.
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
            self.write(State::Postponed("the worker has to finish".into()));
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

    /// Does what the record says.
    fn read(&mut self, entry: Option<Entry>) {
        let Some(Entry { revision, value }) = entry else {
            if self.revision.is_some() || self.lease.is_none() {
                return self.leave("somebody else has finished with the order");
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
                self.write(State::Postponed(
                    "the worker that had the order is gone".into(),
                ));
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

    /// Has the lease extended when it is time, whatever else is under way. An order that leaves the queue needs none.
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
