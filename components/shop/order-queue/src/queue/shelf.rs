//! Storage layout of an order: its record, its index keys and its timer. They are added and removed
//! symmetrically.

use super::Queue;
use crate::bindings::exports::bookshop::shop::order_queue::{
    DeadError, Entry, EntryState, Holding, LeaseError,
};
use crate::form;
use crate::totals::{Rank, Totals, rank};
use keys::bytes::{Reader, Unreadable, Writer};
use keys::{Keys, Timers};

/// Storage key prefixes.
pub const LIVE: u8 = b'e';
pub const DEAD: u8 = b'd';
const ORDER: u8 = b'o';
pub const READY: u8 = b'r';
pub const LEASE: u8 = b'l';

/// Timer key prefixes, followed by the number or token as a string.
pub const READY_TIMER: &str = "ready/";
pub const LEASE_TIMER: &str = "lease/";

impl<K: Keys, T: Timers> Queue<'_, K, T> {
    /// Writes an order, along with the index keys and timer for its state.
    pub fn enter(&self, totals: &mut Totals, entry: &Entry) {
        totals.add(entry);
        self.put(entry);
        match &entry.state {
            EntryState::Ready => {
                let key = ready_key(rank(entry.order.shipping_method), entry.number);
                self.keys.set(&key, &to_bytes(entry.enqueued_at_ms));
            }
            EntryState::Delayed(until_ms) => {
                self.set_timer(READY_TIMER, entry.number, *until_ms);
            }
            EntryState::Leased(holding) => {
                let key = numbered_key(LEASE, holding.token);
                self.keys.set(&key, &to_bytes(entry.number));
                self.set_timer(LEASE_TIMER, holding.token, holding.expires_at_ms);
            }
            EntryState::Dead(_) => {}
        }
    }

    /// Undoes [`Queue::enter`].
    pub fn leave(&self, totals: &mut Totals, entry: &Entry) -> Result<(), Unreadable> {
        totals.remove(entry)?;
        self.keys.delete(&place(entry));
        match &entry.state {
            EntryState::Ready => {
                let key = ready_key(rank(entry.order.shipping_method), entry.number);
                self.keys.delete(&key);
            }
            EntryState::Delayed(_) => {
                self.timers.cancel(&timer_key(READY_TIMER, entry.number));
            }
            EntryState::Leased(holding) => {
                self.keys.delete(&numbered_key(LEASE, holding.token));
                self.timers.cancel(&timer_key(LEASE_TIMER, holding.token));
            }
            EntryState::Dead(_) => {}
        }
        Ok(())
    }

    /// Rewrites the record of an order that remains in the same state.
    pub fn put(&self, entry: &Entry) {
        self.keys.set(&place(entry), &form::to_bytes(entry));
    }

    /// Sets the timer of an order or lease to fire at `at_ms`.
    pub fn set_timer(&self, prefix: &str, number: u64, at_ms: u64) {
        let after_ms = at_ms.saturating_sub(self.now_ms);
        self.timers.set(&timer_key(prefix, number), after_ms, &[]);
    }

    /// Reads the queue's totals.
    pub fn totals(&self) -> Result<Totals, Unreadable> {
        Totals::read(self.keys)
    }

    /// Loads the order with this number from either the live or the dead prefix.
    pub fn load(&self, prefix: u8, number: u64) -> Result<Option<Entry>, Unreadable> {
        let bytes = self.keys.get(&numbered_key(prefix, number));
        bytes
            .map(|bytes| form::from_bytes(number, &bytes))
            .transpose()
    }

    /// Loads a live order that must exist because an index refers to it.
    pub fn live(&self, number: u64) -> Result<Entry, Unreadable> {
        self.load(LIVE, number)?.ok_or(Unreadable)
    }

    /// Returns the order leased under `token`, or `None` if no such lease is outstanding.
    pub fn lease(&self, token: u64) -> Result<Option<(Entry, Holding)>, Unreadable> {
        let Some(bytes) = self.keys.get(&numbered_key(LEASE, token)) else {
            return Ok(None);
        };
        let entry = self.live(Reader::new(&bytes).number()?)?;
        match entry.state.clone() {
            EntryState::Leased(holding) if holding.token == token => Ok(Some((entry, holding))),
            EntryState::Leased(_)
            | EntryState::Ready
            | EntryState::Delayed(_)
            | EntryState::Dead(_) => Err(Unreadable),
        }
    }

    /// Like `lease`, but a missing lease is an error.
    pub fn leased(&self, token: u64) -> Result<(Entry, Holding), LeaseError> {
        self.lease(token)?.ok_or(LeaseError::StaleToken)
    }

    /// Returns the dead order with this ID.
    pub fn dead_order(&self, order_id: &str) -> Result<Entry, DeadError> {
        let entry = match self.number_of(order_id)? {
            Some(number) => self.load(DEAD, number)?,
            None => None,
        };
        entry.ok_or(DeadError::NotDead)
    }

    /// Returns the number of the order with this ID, or `None` if it is not in the queue.
    pub fn number_of(&self, order_id: &str) -> Result<Option<u64>, Unreadable> {
        let bytes = self.keys.get(&order_key(order_id));
        bytes.map(|bytes| Reader::new(&bytes).number()).transpose()
    }
}

fn place(entry: &Entry) -> [u8; 9] {
    let prefix = match entry.state {
        EntryState::Ready | EntryState::Delayed(_) | EntryState::Leased(_) => LIVE,
        EntryState::Dead(_) => DEAD,
    };
    numbered_key(prefix, entry.number)
}

/// Builds a key that sorts numerically within its prefix.
pub fn numbered_key(prefix: u8, number: u64) -> [u8; 9] {
    let mut key = [prefix; 9];
    key[1..].copy_from_slice(&number.to_be_bytes());
    key
}

fn ready_key(rank: Rank, number: u64) -> [u8; 10] {
    let mut key = [READY; 10];
    key[1] = rank;
    key[2..].copy_from_slice(&number.to_be_bytes());
    key
}

/// Decodes a ready order's number and enqueue time.
pub fn read_ready((key, value): &(Vec<u8>, Vec<u8>)) -> Result<(u64, u64), Unreadable> {
    let number = key.last_chunk().ok_or(Unreadable)?;
    let came_at_ms = Reader::new(value).number()?;
    Ok((u64::from_be_bytes(*number), came_at_ms))
}

/// Returns the key that maps an order ID to its number.
pub fn order_key(order_id: &str) -> Vec<u8> {
    [&[ORDER], order_id.as_bytes()].concat()
}

fn timer_key(prefix: &str, number: u64) -> String {
    format!("{prefix}{number}")
}

/// Encodes an integer as a value.
pub fn to_bytes(number: u64) -> Vec<u8> {
    let mut writer = Writer::with_capacity(10);
    writer.number(number);
    writer.finish()
}

/// Parses the number or token from a timer key with this prefix.
pub fn numbered(timer: &str, prefix: &str) -> Option<u64> {
    timer.strip_prefix(prefix)?.parse().ok()
}
