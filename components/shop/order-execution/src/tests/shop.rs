//! Minimal mocks of the services that an execution calls, with a single order.

use crate::{Answer, Call, Entry, Item, Lease, Order, ShippingMethod, Standing, Status};

/// The lease duration, and the backoff after a failed attempt.
pub const LEASE_MS: u64 = 30_000;
const BACKOFF_MS: u64 = 500;

/// The initial stock, and the number of copies ordered.
pub const STOCK: u64 = 5;
pub const COPIES: u64 = 2;

/// The order's state in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Queued {
    Ready { from_ms: u64 },
    Leased { token: u64, until_ms: u64 },
    Dead,
    Gone,
}

/// Where the money is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Money {
    Customer,
    Held,
    Shop,
    Refunded,
}

/// The problems that the order runs into.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Trouble {
    pub is_declined: bool,
    pub is_out_of_stock: bool,
    pub is_refused: bool,
    pub networks_down_until_ms: u64,
    pub attempts_max: u32,
    /// Payment and fulfilment evict everything they can after every call.
    pub is_full: bool,
}

/// A participant's retained state for the order.
#[derive(Debug, Clone, Copy, Default)]
struct Retained {
    is_known: bool,
    is_pinned: bool,
    /// The pin's revision while the order is known, and the fence after that.
    revision: u64,
}

impl Retained {
    /// Pins the order and returns whether it is now pinned.
    fn pin(&mut self, revision: u64) -> bool {
        self.is_pinned |= revision > self.revision;
        self.revision = self.revision.max(revision);
        self.is_pinned
    }

    fn unpin(&mut self, revision: u64) {
        self.is_pinned &= revision < self.revision;
        self.revision = self.revision.max(revision);
    }
}

/// The services.
#[derive(Debug, Clone)]
pub struct Shop {
    pub now_ms: u64,
    pub trouble: Trouble,
    pub queued: Queued,
    pub attempts: u32,
    last_token: u64,
    pub record: Option<Entry>,
    revision: u64,
    pub money: Money,
    /// The latest attempt that payment has seen, and whether it was aborted.
    paying: (u64, bool),
    charge: Retained,
    parcel: Retained,
    pub available: u64,
    pub reserved: u64,
    pub sold: u64,
    pub parcels: u32,
    pub history: Vec<(Status, Option<String>)>,
    attempt: u64,
}

impl Shop {
    pub fn new(trouble: Trouble) -> Self {
        let available = if trouble.is_out_of_stock { 1 } else { STOCK };
        Self {
            now_ms: 1_000_000,
            trouble,
            queued: Queued::Ready { from_ms: 0 },
            attempts: 0,
            last_token: 0,
            record: None,
            revision: 0,
            money: Money::Customer,
            paying: (0, false),
            charge: Retained::default(),
            parcel: Retained::default(),
            available,
            reserved: 0,
            sold: 0,
            parcels: 0,
            history: Vec::new(),
            attempt: 0,
        }
    }

    /// Expires the lease if it is due.
    fn tick(&mut self) {
        if let Queued::Leased { until_ms, .. } = self.queued
            && until_ms <= self.now_ms
        {
            self.give_back(0);
        }
    }

    fn give_back(&mut self, backoff_ms: u64) {
        self.queued = if self.attempts >= self.trouble.attempts_max {
            Queued::Dead
        } else {
            let from_ms = self.now_ms + backoff_ms;
            Queued::Ready { from_ms }
        };
    }

    pub fn dequeue(&mut self) -> Option<(Order, Lease)> {
        self.tick();
        let Queued::Ready { from_ms } = self.queued else {
            return None;
        };
        if from_ms > self.now_ms {
            return None;
        }
        self.last_token += 1;
        self.attempts += 1;
        let (token, until_ms) = (self.last_token, self.now_ms + LEASE_MS);
        self.queued = Queued::Leased { token, until_ms };
        let order = Order {
            id: "order".into(),
            items: vec![Item {
                name: "Book A".into(),
                quantity: COPIES as i32,
            }],
            shipping_method: ShippingMethod::Express,
        };
        Some((order, Lease::new(token, until_ms, self.now_ms)))
    }

    fn holds(&self, token: u64) -> bool {
        matches!(self.queued, Queued::Leased { token: held, .. } if held == token)
    }

    /// Executes a call.
    pub fn perform(&mut self, call: &Call) -> Answer {
        self.tick();
        if self.trouble.is_full {
            self.evict();
        }
        match call {
            Call::Read => Answer::Record(self.record.clone()),
            Call::Swap { expected, value } => {
                if self.record.as_ref().map(|entry| entry.revision) != *expected {
                    return Answer::Record(self.record.clone());
                }
                self.revision += 1;
                let revision = self.revision;
                self.record = value.clone().map(|value| Entry { revision, value });
                Answer::Written(revision)
            }
            Call::Find => Answer::Found(match self.queued {
                Queued::Ready { .. } => Standing::Waiting,
                Queued::Leased { token, .. } => Standing::Leased(token),
                Queued::Dead => Standing::Dead,
                Queued::Gone => Standing::Absent,
            }),
            Call::Extend { token } if self.holds(*token) => {
                let (token, expires_at_ms) = (*token, self.now_ms + LEASE_MS);
                let until_ms = expires_at_ms;
                self.queued = Queued::Leased { token, until_ms };
                Answer::Extended { expires_at_ms }
            }
            Call::Ack { token } if self.holds(*token) => {
                self.queued = Queued::Gone;
                Answer::Done
            }
            Call::Nack { token, .. } if self.holds(*token) => {
                self.give_back(BACKOFF_MS);
                let is_dead = self.queued == Queued::Dead;
                Answer::Returned { is_dead }
            }
            Call::Discard if self.queued == Queued::Dead => {
                self.queued = Queued::Gone;
                Answer::Done
            }
            Call::Extend { .. } | Call::Ack { .. } | Call::Nack { .. } | Call::Discard => {
                Answer::Stale
            }
            Call::Advance {
                status,
                attempt,
                reason,
            } => {
                self.advance(*status, *attempt, reason.clone());
                Answer::Done
            }
            Call::PreparePayment { revision, .. } if !self.charge.pin(*revision) => {
                Answer::Forgotten
            }
            Call::PreparePayment { token, .. } => self.prepare_payment(*token),
            Call::CommitPayment | Call::RefundPayment if !self.charge.is_known => Answer::Forgotten,
            Call::UnpinPayment { revision } => {
                self.charge.unpin(*revision);
                if self.money == Money::Held && !self.charge.is_pinned {
                    self.money = Money::Customer;
                }
                Answer::Done
            }
            Call::UnpinParcel { revision } => {
                self.parcel.unpin(*revision);
                Answer::Done
            }
            Call::CommitPayment => {
                assert_ne!(self.money, Money::Customer, "nothing is held");
                if self.money == Money::Held {
                    self.money = Money::Shop;
                }
                Answer::Done
            }
            Call::AbortPayment { token } => {
                if *token < self.paying.0 {
                    return Answer::Stale;
                }
                self.paying = (*token, true);
                if self.money == Money::Held {
                    self.money = Money::Customer;
                }
                Answer::Done
            }
            Call::RefundPayment => {
                assert!(matches!(self.money, Money::Shop | Money::Refunded));
                self.money = Money::Refunded;
                Answer::Done
            }
            Call::PrepareStock { revision } => self.prepare_stock(*revision),
            Call::CommitStock => {
                self.sold += std::mem::take(&mut self.reserved);
                Answer::Done
            }
            Call::AbortStock { revision } => {
                if !self.is_at(*revision) {
                    return Answer::Stale;
                }
                self.available += std::mem::take(&mut self.reserved);
                Answer::Done
            }
            Call::Ship { revision } => self.ship(*revision),
        }
    }

    fn evict(&mut self) {
        let is_paid = matches!(self.money, Money::Shop | Money::Refunded);
        if self.money == Money::Customer || (is_paid && !self.charge.is_pinned) {
            (self.charge.is_known, self.charge.is_pinned) = (false, false);
            self.paying = (0, false);
        }
        self.parcel.is_known &= self.parcel.is_pinned;
    }

    fn ship(&mut self, revision: u64) -> Answer {
        if !self.parcel.pin(revision) && !self.parcel.is_known {
            return Answer::Forgotten;
        }
        let is_new = !std::mem::replace(&mut self.parcel.is_known, true);
        if self.trouble.is_refused {
            return Answer::Refused("There is no such street.".into());
        }
        assert_eq!(self.money, Money::Shop, "an unpaid order was shipped");
        self.parcels += u32::from(is_new);
        Answer::Done
    }

    fn prepare_payment(&mut self, token: u64) -> Answer {
        let (latest, is_aborted) = self.paying;
        if token < latest || (token == latest && is_aborted) {
            return Answer::Stale;
        }
        if self.now_ms < self.trouble.networks_down_until_ms {
            return Answer::Failed("no network answers".into());
        }
        self.paying = (token, false);
        if self.trouble.is_declined {
            return Answer::Refused("The card was declined.".into());
        }
        // A repeated call gets the same vote, however late it arrives.
        if self.money == Money::Customer {
            self.money = Money::Held;
        } else {
            assert!(self.charge.is_known, "the customer is charged twice");
        }
        self.charge.is_known = true;
        Answer::Done
    }

    fn prepare_stock(&mut self, revision: u64) -> Answer {
        if !self.is_at(revision) {
            return Answer::Stale;
        }
        assert_eq!(
            self.sold, 0,
            "books were reserved for an order that has already bought them"
        );
        if self.reserved == 0 && self.available < COPIES {
            return Answer::Refused("There are not enough copies.".into());
        }
        if self.reserved == 0 {
            self.available -= COPIES;
            self.reserved = COPIES;
        }
        Answer::Done
    }

    fn is_at(&self, revision: u64) -> bool {
        let record = self.record.as_ref();
        record.is_some_and(|record| record.revision == revision)
    }

    fn advance(&mut self, status: Status, attempt: u64, reason: Option<String>) {
        let last = self.history.last().cloned();
        let has_ended = |last: &(Status, _)| last.0 != Status::Processing;
        let is_new = attempt > self.attempt || !last.as_ref().is_some_and(has_ended);
        if attempt < self.attempt || !is_new {
            return;
        }
        self.attempt = attempt;
        let change = (status, reason);
        if last.as_ref() != Some(&change) {
            self.history.push(change);
        }
    }
}
