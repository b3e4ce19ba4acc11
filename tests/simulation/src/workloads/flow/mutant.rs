//! Deliberate bugs of the coordinator, which the simulator must find. They are between it and the services: what it asks for is left out, put off or changed,
//! and what it hears is not what was said. What ships has none of them.

use super::wire::{Wired, wired};
use order_execution::{Answer, Call, Order, Record, State};
use serde_json::{Value, json};

/// A deliberate bug of the coordinator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// The decision is recorded after it was carried out.
    DecideLate,
    /// The customer is charged before it is decided that the order is carried out.
    ChargeUndecided,
    /// The parcel leaves before the customer has paid.
    ShipUnpaid,
    /// Nobody makes sure that the lease is still out, and payment is not told which attempt it is. Either alone is made up for by the other.
    TrustLease,
    /// What a crashed worker had reserved is not given back.
    ForgetReservation,
    /// The record of the decision is deleted before it is carried out.
    ForgetRecord,
    /// The decision of another attempt, or of the customer, counts as that of this one.
    MistakeDecision,
    /// Giving books back twice gives them back twice.
    ReleaseTwice,
    /// An order goes on although there are too few books.
    IgnoreRefusal,
    /// What somebody else has decided meanwhile is written over.
    OverwriteDecision,
    /// An order that the courier refuses stays paid for.
    ForgetRefund,
    /// The payment is unpinned as soon as it is charged, so it may be evicted before the order is shipped.
    UnpinEarly,
}

impl Mutant {
    /// All of them.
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

    /// Its name on the command line.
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

/// What becomes of a call that the coordinator wants made.
pub enum Twist {
    /// It is made.
    Make,
    /// Another one is made in its place.
    Instead(Call),
    /// It is not made, and this is said to be its answer. These are made without anybody listening.
    Pretend(Answer, Vec<Wired>),
}

/// A mutant at work on one order.
#[derive(Debug, Clone, Default)]
pub struct Mistakes {
    pub mutant: Option<Mutant>,
    put_off: Vec<Wired>,
    /// The revision of a record that somebody else has written.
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

/// Gives the books of an order back whether they are reserved or not.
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

    /// What becomes of a call.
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
                // The coordinator asks again, and the call is made then.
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

    /// What the coordinator hears in place of an answer, and what is done besides.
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
