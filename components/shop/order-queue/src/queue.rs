//! The queue: orders by state and priority, stored in ordered keys.
//!
//! | key | value |
//! |---|---|
//! | `t` | the totals |
//! | `e` number | an order that is not dead |
//! | `d` number | a dead order |
//! | `o` order id | the order's number |
//! | `r` rank number | the enqueue time of a ready order |
//! | `l` token | the number of a leased order |
//! | `k` key, `a` number | the retained idempotency keys |
//!
//! Numbers are eight big-endian bytes, so keys sort numerically. Every operation reads and writes
//! only a few keys, regardless of the queue's length. A delayed or leased order has a timer that
//! makes it ready again. This module never reads a clock: the queue is opened with the time of the
//! call. A lease remains valid, and its worker may still acknowledge it, until its timer fires.

mod look;
mod shelf;

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;

use crate::bindings::exports::bookshop::shop::order_queue::{
    DeadError, EnqueueError, Entry, EntryState, Holding, Lease, LeaseError, QueueError,
    QueuedOrder, Returned,
};
use crate::remembered::{self, Bounds};
use crate::settings::Settings;
use crate::totals::{RANKS, Rank, Totals};
use keys::bytes::{Unreadable, cut};
use keys::{Keys, Timers};

pub use look::PAGE_MAX;
use shelf::{LEASE_TIMER, LIVE, READY, READY_TIMER, numbered, order_key, read_ready, to_bytes};

/// Maximum length of a stored reason, in bytes.
const REASON_BYTES_MAX: usize = 1_024;

/// The queue in a service's storage.
pub struct Queue<'a, K, T> {
    keys: &'a K,
    timers: &'a T,
    now_ms: u64,
    remembered: Bounds,
}

/// The effect of a fired timer.
#[derive(Debug, PartialEq)]
pub enum WentOff {
    /// The order with this ID may be leased again.
    Ready(String),
    /// An order's lease expired.
    RanOut {
        /// The order ID.
        order_id: String,
        /// The worker that held the lease.
        worker: String,
        /// The order's new state.
        returned: Returned,
    },
    /// No effect: the timer's condition no longer holds.
    Nothing,
}

impl<'a, K: Keys, T: Timers> Queue<'a, K, T> {
    /// Opens the queue at time `now_ms`.
    pub fn open(keys: &'a K, timers: &'a T, now_ms: u64) -> Self {
        Self {
            keys,
            timers,
            now_ms,
            remembered: Bounds::within(keys.usage().bytes_max),
        }
    }

    /// Appends an order, unless it was already enqueued with `key`, and returns its number.
    ///
    /// # Errors
    /// As specified by the interface.
    pub fn enqueue(
        &self,
        settings: &Settings,
        order: QueuedOrder,
        key: &str,
    ) -> Result<u64, EnqueueError> {
        if let Some(known) = remembered::find(self.keys, key, self.now_ms, self.remembered)? {
            return if known.order_id == order.order_id {
                Ok(known.number)
            } else {
                Err(EnqueueError::KeyReused)
            };
        }
        if let Some(number) = self.number_of(&order.order_id)? {
            return Err(EnqueueError::AlreadyQueued(number));
        }
        let mut totals = self.totals()?;
        // The remaining storage is reserved for leasing the queued orders. Without it, no order
        // could ever leave.
        if totals.all() >= settings.depth_max || self.keys.usage().is_tight() {
            return Err(EnqueueError::Full(totals.all()));
        }
        let number = totals.next_number;
        totals.next_number += 1;
        let known = (key, number, order.order_id.as_str());
        remembered::add(self.keys, &mut totals, known, self.now_ms, self.remembered)?;
        let order_key = order_key(&order.order_id);
        self.keys.set(&order_key, &to_bytes(number));
        let entry = Entry {
            number,
            order,
            enqueued_at_ms: self.now_ms,
            attempts: 0,
            state: EntryState::Ready,
            reason: None,
        };
        self.enter(&mut totals, &entry);
        totals.write(self.keys);
        Ok(number)
    }

    /// Leases the next order. Writes nothing if there is none.
    ///
    /// # Errors
    /// As specified by the interface.
    pub fn dequeue(&self, settings: &Settings, worker: &str) -> Result<Option<Lease>, QueueError> {
        let mut totals = self.totals()?;
        if settings.exclusive && totals.leased() > 0 {
            return Ok(None);
        }
        let Some(number) = self.next(settings, &totals)? else {
            return Ok(None);
        };
        let mut entry = self.live(number)?;
        let token = totals.next_token;
        totals.next_token += 1;
        let expires_at_ms = self.now_ms + settings.lease_ms;
        self.leave(&mut totals, &entry)?;
        entry.attempts = entry.attempts.saturating_add(1);
        entry.state = EntryState::Leased(Holding {
            token,
            worker: worker.into(),
            expires_at_ms,
        });
        self.enter(&mut totals, &entry);
        totals.write(self.keys);
        Ok(Some(Lease {
            order: entry.order,
            token,
            attempt: entry.attempts,
            expires_at_ms,
        }))
    }

    /// Renews a lease from the current time and returns its expiry time.
    ///
    /// # Errors
    /// As specified by the interface.
    pub fn extend(&self, settings: &Settings, token: u64) -> Result<u64, LeaseError> {
        let (mut entry, mut holding) = self.leased(token)?;
        let expires_at_ms = holding.expires_at_ms.max(self.now_ms + settings.lease_ms);
        holding.expires_at_ms = expires_at_ms;
        entry.state = EntryState::Leased(holding);
        self.put(&entry);
        self.set_timer(LEASE_TIMER, token, expires_at_ms);
        Ok(expires_at_ms)
    }

    /// Removes an executed order from the queue and returns its ID.
    ///
    /// # Errors
    /// As specified by the interface.
    pub fn ack(&self, token: u64) -> Result<String, LeaseError> {
        let (entry, _) = self.leased(token)?;
        Ok(self.remove(entry)?)
    }

    /// Puts back an order that could not be executed. Returns its ID and new state.
    ///
    /// # Errors
    /// As specified by the interface.
    pub fn nack(
        &self,
        settings: &Settings,
        token: u64,
        reason: &str,
    ) -> Result<(String, Returned), LeaseError> {
        let (entry, _) = self.leased(token)?;
        Ok(self.fail(settings, entry, reason)?)
    }

    /// Makes a dead order ready again.
    ///
    /// # Errors
    /// As specified by the interface.
    pub fn redrive(&self, order_id: &str) -> Result<(), DeadError> {
        let mut entry = self.dead_order(order_id)?;
        let mut totals = self.totals()?;
        self.leave(&mut totals, &entry)?;
        entry.attempts = 0;
        entry.state = EntryState::Ready;
        self.enter(&mut totals, &entry);
        totals.write(self.keys);
        Ok(())
    }

    /// Removes a dead order from the queue.
    ///
    /// # Errors
    /// As specified by the interface.
    pub fn discard(&self, order_id: &str) -> Result<(), DeadError> {
        let entry = self.dead_order(order_id)?;
        self.remove(entry)?;
        Ok(())
    }

    /// Handles a fired timer.
    ///
    /// # Errors
    /// The stored data is in an unknown format.
    pub fn went_off(&self, settings: &Settings, timer: &str) -> Result<WentOff, Unreadable> {
        if let Some(token) = numbered(timer, LEASE_TIMER) {
            self.lease_went_off(settings, token)
        } else if let Some(number) = numbered(timer, READY_TIMER) {
            self.wait_went_off(number)
        } else {
            Ok(WentOff::Nothing)
        }
    }

    fn lease_went_off(&self, settings: &Settings, token: u64) -> Result<WentOff, Unreadable> {
        let Some((entry, holding)) = self.lease(token)? else {
            return Ok(WentOff::Nothing);
        };
        if self.now_ms < holding.expires_at_ms {
            self.set_timer(LEASE_TIMER, token, holding.expires_at_ms);
            return Ok(WentOff::Nothing);
        }
        let reason = format!("the lease of {} expired", holding.worker);
        let (order_id, returned) = self.fail(settings, entry, &reason)?;
        Ok(WentOff::RanOut {
            order_id,
            worker: holding.worker,
            returned,
        })
    }

    fn wait_went_off(&self, number: u64) -> Result<WentOff, Unreadable> {
        let Some(mut entry) = self.load(LIVE, number)? else {
            return Ok(WentOff::Nothing);
        };
        let EntryState::Delayed(until_ms) = entry.state else {
            return Ok(WentOff::Nothing);
        };
        if self.now_ms < until_ms {
            self.set_timer(READY_TIMER, number, until_ms);
            return Ok(WentOff::Nothing);
        }
        let mut totals = self.totals()?;
        self.leave(&mut totals, &entry)?;
        entry.state = EntryState::Ready;
        self.enter(&mut totals, &entry);
        totals.write(self.keys);
        Ok(WentOff::Ready(entry.order.order_id))
    }

    /// Returns the number of the next order. Only the oldest order of each rank is a candidate,
    /// since it is also promoted first.
    fn next(&self, settings: &Settings, totals: &Totals) -> Result<Option<u64>, Unreadable> {
        let mut next: Option<(Rank, u64)> = None;
        for rank in 0..RANKS {
            if totals.ready(rank) == 0 {
                continue;
            }
            let (low, high) = ([READY, rank], [READY, rank + 1]);
            let first = self.keys.first(&low, Some(&high)).ok_or(Unreadable)?;
            let (number, came_at_ms) = read_ready(&first)?;
            let candidate = (promoted(settings, rank, came_at_ms, self.now_ms), number);
            next = Some(next.map_or(candidate, |next| next.min(candidate)));
        }
        Ok(next.map(|(_, number)| number))
    }

    /// Ends a failed attempt.
    fn fail(
        &self,
        settings: &Settings,
        mut entry: Entry,
        reason: &str,
    ) -> Result<(String, Returned), Unreadable> {
        let mut totals = self.totals()?;
        self.leave(&mut totals, &entry)?;
        let returned = if entry.attempts >= settings.attempts_max {
            entry.state = EntryState::Dead(self.now_ms);
            Returned::Dead
        } else {
            let until_ms = self.now_ms + settings.backoff_after_ms(entry.attempts);
            entry.state = EntryState::Delayed(until_ms);
            Returned::Delayed(until_ms)
        };
        entry.reason = Some(cut(reason, REASON_BYTES_MAX).into());
        self.enter(&mut totals, &entry);
        totals.write(self.keys);
        Ok((entry.order.order_id, returned))
    }

    /// Removes an order from the queue and returns its ID.
    fn remove(&self, entry: Entry) -> Result<String, Unreadable> {
        let mut totals = self.totals()?;
        self.leave(&mut totals, &entry)?;
        self.keys.delete(&order_key(&entry.order.order_id));
        totals.write(self.keys);
        Ok(entry.order.order_id)
    }
}

/// Returns the effective rank of an order that has waited since `came_at_ms`.
fn promoted(settings: &Settings, rank: Rank, came_at_ms: u64, now_ms: u64) -> Rank {
    let steps = now_ms.saturating_sub(came_at_ms) / settings.promote_after_ms;
    rank.saturating_sub(steps.min(RANKS.into()) as Rank)
}
