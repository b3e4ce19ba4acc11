//! Deliberate coordinator bugs that the simulator must find. They sit between the coordinator and
//! the services: they drop, delay or alter its calls, and falsify the results. The shipped code
//! contains none of them.

use super::wire::{Wired, wired};
use order_execution::{Answer, Call, Order, Record, State};
use serde_json::{Value, json};

/// A deliberate bug of the coordinator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// The decision is recorded after it is executed.
    DecideLate,
    /// The customer is charged before the decision to execute the order.
    ChargeUndecided,
    /// The parcel ships before the customer has paid.
    ShipUnpaid,
    /// The lease is not checked, and payment does not receive the attempt's token. Either safeguard
    /// alone would compensate for the other.
    TrustLease,
    /// A crashed worker's reservation is not released.
    ForgetReservation,
    /// The decision record is deleted before the decision is executed.
    ForgetRecord,
    /// The decision of another attempt, or of the customer, is mistaken for this attempt's.
    MistakeDecision,
    /// Releasing a reservation twice returns the books twice.
    ReleaseTwice,
    /// An order proceeds despite insufficient stock.
    IgnoreRefusal,
    /// A concurrent decision is overwritten.
    OverwriteDecision,
    /// An order that the courier refuses is not refunded.
    ForgetRefund,
    /// The payment is unpinned as soon as it is charged, so it may be evicted before the order is
    /// shipped.
    UnpinEarly,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Self; 12] = [
        Self::DecideLate,
        Self::ChargeUndecided,
        Self::ShipUnpaid,
        Self::TrustLease,
        Self::ForgetReservation,
        Self::ForgetRecord,
        Self::MistakeDecision,
        Self::ReleaseTwice,
        Self::IgnoreRefusal,
        Self::OverwriteDecision,
        Self::ForgetRefund,
        Self::UnpinEarly,
    ];

    /// Returns the mutant's command-line name.
    pub fn name(self) -> &'static str {
        match self {
            Self::DecideLate => "decide-late",
            Self::ChargeUndecided => "charge-undecided",
            Self::ShipUnpaid => "ship-unpaid",
            Self::TrustLease => "trust-lease",
            Self::ForgetReservation => "forget-reservation",
            Self::ForgetRecord => "forget-record",
            Self::MistakeDecision => "mistake-decision",
            Self::ReleaseTwice => "release-twice",
            Self::IgnoreRefusal => "ignore-refusal",
            Self::OverwriteDecision => "overwrite-decision",
            Self::ForgetRefund => "forget-refund",
            Self::UnpinEarly => "unpin-early",
        }
    }
}

/// A token later than all leases.
const ANY_ATTEMPT: u64 = 1 << 40;

/// How a mutant alters a call of the coordinator.
pub enum Twist {
    /// Make the call unchanged.
    Make,
    /// Make a different call instead.
    Instead(Call),
    /// Skip the call and return this result. Also make the listed calls, ignoring their results.
    Pretend(Answer, Vec<Wired>),
}

/// A mutant's state for one order.
#[derive(Debug, Clone, Default)]
pub struct Mistakes {
    pub mutant: Option<Mutant>,
    put_off: Vec<Wired>,
    /// The revision of a record that another writer wrote.
    overtaken: Option<u64>,
    has_charged: bool,
    has_unpinned: bool,
}

fn is_commitment(call: &Call) -> bool {
    let Call::Swap {
        value: Some(value), ..
    } = call
    else {
        return false;
    };
    let record = Record::from_bytes(value);
    record.is_ok_and(|record| matches!(record.state, State::Committed { .. }))
}

/// Returns an order's books to stock, whether or not they are reserved.
fn raw_release(order: &Order) -> Wired {
    let back = |item: &order_execution::Item| {
        let id = catalogue::find(&item.name).map_or("", |book| book.id);
        json!({ "add": { "key": format!("stock/{id}"), "amount": item.quantity } })
    };
    let mut operations: Vec<Value> = order.items.iter().map(back).collect();
    operations.push(json!({ "delete": format!("reservation/{}", order.id) }));
    ("database", "transaction", json!([[], operations, []]))
}

impl Mistakes {
    pub fn of(mutant: Option<Mutant>) -> Self {
        Self {
            mutant,
            ..Self::default()
        }
    }

    /// Decides how to alter a call.
    pub fn twist(&mut self, order: &Order, call: &Call, now_ms: u64) -> Twist {
        let pretend = |answer| Twist::Pretend(answer, Vec::new());
        let wire = |call: &Call| wired(order, call).into_iter();
        match (self.mutant, call) {
            (Some(Mutant::DecideLate), Call::Swap { expected, .. }) if is_commitment(call) => {
                self.put_off.extend(wire(call));
                pretend(Answer::Written(expected.unwrap_or_default()))
            }
            (Some(Mutant::ShipUnpaid), Call::CommitPayment) => {
                self.put_off.extend(wire(call));
                pretend(Answer::Done)
            }
            (Some(Mutant::DecideLate), Call::CommitPayment | Call::Ship { .. })
            | (Some(Mutant::ShipUnpaid), Call::Ship { .. }) => Twist::Make,
            (Some(Mutant::DecideLate | Mutant::ShipUnpaid), _) if !self.put_off.is_empty() => {
                // The coordinator retries, and the call is made then.
                Twist::Pretend(
                    Answer::Failed("put off".into()),
                    std::mem::take(&mut self.put_off),
                )
            }
            (Some(Mutant::ChargeUndecided), _) if is_commitment(call) && !self.has_charged => {
                self.has_charged = true;
                let charge = wire(&Call::CommitPayment).collect();
                Twist::Pretend(Answer::Failed("charged first".into()), charge)
            }
            (Some(Mutant::TrustLease), Call::Extend { .. }) => pretend(Answer::Extended {
                expires_at_ms: now_ms + 1_000,
            }),
            (
                Some(Mutant::TrustLease),
                Call::PreparePayment {
                    amount_cents,
                    revision,
                    ..
                },
            ) => Twist::Instead(Call::PreparePayment {
                amount_cents: *amount_cents,
                token: ANY_ATTEMPT,
                revision: *revision,
            }),
            (Some(Mutant::TrustLease), Call::AbortPayment { .. }) => {
                Twist::Instead(Call::AbortPayment { token: ANY_ATTEMPT })
            }
            (Some(Mutant::ForgetReservation), Call::AbortStock { .. })
            | (Some(Mutant::ForgetRefund), Call::RefundPayment) => pretend(Answer::Done),
            (Some(Mutant::UnpinEarly), Call::Ship { revision }) if !self.has_unpinned => {
                self.has_unpinned = true;
                let unpin = wire(&Call::UnpinPayment {
                    revision: *revision,
                })
                .collect();
                Twist::Pretend(Answer::Failed("unpinned first".into()), unpin)
            }
            (Some(Mutant::ReleaseTwice), Call::AbortStock { .. }) => {
                Twist::Pretend(Answer::Done, vec![raw_release(order)])
            }
            (Some(Mutant::OverwriteDecision), Call::Swap { value, .. }) => {
                match self.overtaken.take() {
                    Some(revision) => Twist::Instead(Call::Swap {
                        expected: Some(revision),
                        value: value.clone(),
                    }),
                    None => Twist::Make,
                }
            }
            _ => Twist::Make,
        }
    }

    /// Returns the result that the coordinator receives instead of `answer`, and any extra calls to
    /// make.
    pub fn mishear(&mut self, order: &Order, call: &Call, answer: Answer) -> (Answer, Vec<Wired>) {
        let answer = match (self.mutant, call, answer) {
            (Some(Mutant::ForgetRecord), _, Answer::Written(revision)) if is_commitment(call) => {
                let forget = Call::Swap {
                    expected: Some(revision),
                    value: None,
                };
                let forget = wired(order, &forget).into_iter().collect();
                return (Answer::Written(revision), forget);
            }
            (Some(Mutant::MistakeDecision), _, Answer::Record(Some(entry)))
                if is_commitment(call) =>
            {
                Answer::Written(entry.revision)
            }
            (Some(Mutant::IgnoreRefusal), Call::PrepareStock { .. }, Answer::Refused(_)) => {
                Answer::Done
            }
            (
                Some(Mutant::OverwriteDecision),
                Call::Swap { value: Some(_), .. },
                Answer::Record(Some(entry)),
            ) => {
                self.overtaken = Some(entry.revision);
                Answer::Failed("overtaken".into())
            }
            (_, _, answer) => answer,
        };
        (answer, Vec::new())
    }
}
