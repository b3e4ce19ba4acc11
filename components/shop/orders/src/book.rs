//! The shop's order book: decisions, and the idempotency keys that map to orders.
//!
//! The oldest entries are evicted when storage is full. Unfinished orders are exempt, as are
//! idempotency keys and their orders for 24 hours.

use crate::bindings::exports::bookshop::shop::orders::{
    Change, Claimed, DecidedOrder, OrderRecord, Page, Status,
};
use crate::form;
use crate::history;
use checkout::Service;
use checkout::bindings::bookshop::shop::types::{Decision, Outcome};
use keys::bytes::{Reader, Unreadable, Writer, cut};
use keys::{Keys, Ledger, Retention, entry_bytes};

/// Lifetime of an idempotency key.
const KEY_AGE_MAX_MS: u64 = 24 * 3_600_000;

/// Maximum key length, in bytes.
pub const KEY_BYTES_MAX: usize = 255;

/// Maximum fingerprint length, in bytes.
pub const FINGERPRINT_BYTES_MAX: usize = 128;

/// Maximum length of an order ID, in bytes.
pub const ORDER_ID_BYTES_MAX: usize = 64;

/// Maximum page size.
pub const PAGE_MAX: u32 = 100;

/// Maximum length of a status change's reason, in bytes.
const REASON_BYTES_MAX: usize = 1_024;

/// Padding for an unfinished order, so that its status can change even when storage is full.
const SPARE_BYTES: usize = 128;

/// Limits on the stored basket of a rejected order, which could be as large as a request: lines,
/// and bytes per name.
const REJECTED_ITEMS_MAX: usize = 100;
const REJECTED_NAME_BYTES_MAX: usize = 200;

/// Storage key prefixes.
const ORDER: u8 = b'o';
const KEY: u8 = b'k';
/// Marks an order that has an idempotency key. The value is the key's arrival time.
const CLAIMED: u8 = b'c';

/// Format version of key records.
const KEY_FORM: u64 = 1;

/// The reason the book refused an order or a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BookError {
    /// Unfinished orders and live keys fill the storage.
    Full,
    /// The key is from a version that did not protect its order from eviction, and the order may be
    /// gone.
    KeyExpired,
    /// The stored data is in an unknown format.
    Unreadable,
}

impl From<Unreadable> for BookError {
    fn from(_: Unreadable) -> Self {
        Self::Unreadable
    }
}

/// The book in a service's storage.
pub struct Book<'a, K> {
    keys: &'a K,
    ledger: Ledger<'a, K>,
    now_ms: u64,
}

impl<'a, K: Keys> Book<'a, K> {
    /// Opens the book at time `now_ms`.
    pub fn open(keys: &'a K, now_ms: u64) -> Self {
        Self {
            keys,
            ledger: Ledger::new(keys),
            now_ms,
        }
    }

    /// Returns the time at which the book was opened.
    pub fn now_ms(&self) -> u64 {
        self.now_ms
    }

    /// Returns whether there are orders from an earlier version that this version has not
    /// processed.
    pub fn has_unseen(&self) -> bool {
        self.ledger.has_unseen()
    }

    /// Returns the IDs of unprocessed orders among the next `limit` entries. No ID is returned
    /// twice.
    pub fn look_through(&self, limit: u32) -> Vec<String> {
        let keys = self.ledger.look_through(limit).into_iter();
        let order = |key: Vec<u8>| String::from_utf8(key.strip_prefix(&[ORDER])?.to_vec()).ok();
        keys.filter_map(order).collect()
    }

    /// Records a decision. If the order already has one, returns that decision instead.
    ///
    /// # Errors
    /// Storage is full, or the existing decision is in an unknown format.
    pub fn record(&self, order: &DecidedOrder) -> Result<Option<Decision>, BookError> {
        let key = prefixed(ORDER, &order.decision.order_id);
        if let Some(bytes) = self.ledger.get(&key) {
            return Ok(Some(form::decision(&bytes)?));
        }
        let status = match order.decision.outcome {
            Outcome::Approved(_) => Status::Approved,
            Outcome::Rejected(_) => Status::Rejected,
        };
        let change = Change {
            status,
            at_ms: self.now_ms,
            service: Service::Orchestrator.name().into(),
            clock: order.decision.clock,
            reason: None,
        };
        let mut record = OrderRecord {
            order: order.clone(),
            history: vec![change],
        };
        let mut spare = SPARE_BYTES;
        if status == Status::Rejected {
            spare = 0;
            record.order.items.truncate(REJECTED_ITEMS_MAX);
            for item in &mut record.order.items {
                item.name
                    .truncate(cut(&item.name, REJECTED_NAME_BYTES_MAX).len());
            }
        }
        let mut bytes = form::to_bytes(&record, 0);
        bytes.resize(bytes.len() + spare, 0);
        self.make_room(entry_bytes(&key, &bytes))?;
        self.ledger.add(&key, &bytes);
        Ok(None)
    }

    /// Appends a status change by `service`, which has no vector clock, to an order's history.
    /// Returns whether the order is still stored.
    ///
    /// # Errors
    /// The stored order is in an unknown format.
    pub fn change(
        &self,
        order_id: &str,
        status: Status,
        service: &str,
        reason: Option<&str>,
    ) -> Result<bool, Unreadable> {
        self.edit(order_id, |record, attempt| {
            let change = self.changed(record, status, service, reason);
            history::add(&mut record.history, change);
            Some(attempt)
        })
    }

    /// Appends an attempt's status report to the history of an approved order. Returns whether the
    /// order is still stored.
    ///
    /// # Errors
    /// The stored order is in an unknown format.
    pub fn advance(
        &self,
        order_id: &str,
        status: Status,
        (service, attempt): (&str, u64),
        reason: Option<&str>,
    ) -> Result<bool, Unreadable> {
        self.edit(order_id, |record, latest| {
            let change = self.changed(record, status, service, reason);
            let is_approved = matches!(record.order.decision.outcome, Outcome::Approved(_));
            let is_news =
                is_approved && history::advance(&mut record.history, latest, attempt, change);
            is_news.then_some(attempt)
        })
    }

    fn changed(
        &self,
        record: &OrderRecord,
        status: Status,
        service: &str,
        reason: Option<&str>,
    ) -> Change {
        Change {
            status,
            at_ms: self.now_ms,
            service: service.into(),
            clock: record.order.decision.clock,
            reason: reason.map(|reason| cut(reason, REASON_BYTES_MAX).into()),
        }
    }

    /// Edits an order. `edit` receives the latest attempt and returns the attempt to store, or
    /// `None` to leave the order unchanged. Returns whether the order exists.
    fn edit(
        &self,
        order_id: &str,
        edit: impl FnOnce(&mut OrderRecord, u64) -> Option<u64>,
    ) -> Result<bool, Unreadable> {
        let key = prefixed(ORDER, order_id);
        let Some(bytes) = self.ledger.get(&key) else {
            return Ok(false);
        };
        let mut record = form::from_bytes(&bytes)?;
        if let Some(attempt) = edit(&mut record, form::attempt(&bytes)?) {
            let mut edited = form::to_bytes(&record, attempt);
            // The order can only be evicted once it is finished, so this write must not be refused.
            let usage = self.keys.usage();
            let free = (usage.bytes_max - usage.bytes_max / 16).saturating_sub(usage.bytes);
            let bytes_max = free.saturating_add(bytes.len() as u64);
            while edited.len() as u64 > bytes_max && history::shorten(&mut record.history) {
                edited = form::to_bytes(&record, attempt);
            }
            if !history::is_finished(&record.history) {
                edited.resize(edited.len().max(bytes.len()), 0);
            }
            self.ledger.replace(&key, &edited);
        }
        Ok(true)
    }

    fn make_room(&self, bytes: u64) -> Result<(), BookError> {
        let retention = |key: &[u8], value: &[u8]| match self.is_needed(key, value) {
            Ok(false) => Retention::Evictable(0),
            Ok(true) | Err(Unreadable) => Retention::Needed,
        };
        let fits = self.ledger.make_room(bytes, retention);
        fits.then_some(()).ok_or(BookError::Full)
    }

    fn is_needed(&self, key: &[u8], value: &[u8]) -> Result<bool, Unreadable> {
        let is_claimed = |mark: &[u8]| Ok(self.is_live(Reader::new(mark).number()?));
        match key.split_first() {
            Some((&KEY, _)) => Ok(self.is_live(Holder::from_bytes(value)?.at_ms)),
            Some((&CLAIMED, _)) => is_claimed(value),
            Some((&ORDER, order_id)) => match self.ledger.get(&[&[CLAIMED], order_id].concat()) {
                Some(mark) if is_claimed(&mark)? => Ok(true),
                Some(_) | None => Ok(!history::is_finished(&form::from_bytes(value)?.history)),
            },
            Some(_) | None => Err(Unreadable),
        }
    }

    /// Returns whether a key that arrived at `at_ms` is still valid.
    fn is_live(&self, at_ms: u64) -> bool {
        self.now_ms.saturating_sub(at_ms) < KEY_AGE_MAX_MS
    }

    /// Returns an order's record.
    ///
    /// # Errors
    /// The stored order is in an unknown format.
    pub fn get(&self, order_id: &str) -> Result<Option<OrderRecord>, Unreadable> {
        let bytes = self.ledger.get(&prefixed(ORDER, order_id));
        bytes.map(|bytes| form::from_bytes(&bytes)).transpose()
    }

    /// Returns up to `limit` of the newest orders.
    ///
    /// # Errors
    /// One of the stored orders is in an unknown format.
    pub fn newest(&self, before: Option<u64>, limit: u32) -> Result<Page, Unreadable> {
        let (keys, next) = self.ledger.newest(ORDER, before, limit as usize);
        let records = keys.iter().filter_map(|key| self.ledger.get(key));
        let orders = records.map(|bytes| form::from_bytes(&bytes));
        Ok(Page {
            orders: orders.collect::<Result<_, _>>()?,
            next,
        })
    }

    /// Returns the order that a key maps to, or maps the key to `order_id`.
    ///
    /// # Errors
    /// See [`BookError`].
    pub fn claim(
        &self,
        key: &str,
        fingerprint: &str,
        order_id: &str,
    ) -> Result<Claimed, BookError> {
        if let Some(bytes) = self.find_key(key) {
            let holder = Holder::from_bytes(&bytes)?;
            if self.is_live(holder.at_ms) {
                return self.held(&holder, fingerprint);
            }
            self.ledger.remove(holder.number);
        }
        let holder = Holder {
            number: self.ledger.next_number(),
            at_ms: self.now_ms,
            fingerprint,
            order_id,
        };
        let (key, holder) = (prefixed(KEY, key), holder.to_bytes());
        let mut mark = Writer::default();
        mark.number(self.now_ms);
        let (mark_key, mark) = (prefixed(CLAIMED, order_id), mark.finish());
        self.make_room(entry_bytes(&key, &holder) + entry_bytes(&mark_key, &mark))?;
        self.ledger.add(&key, &holder);
        if self.ledger.get(&mark_key).is_some() {
            self.ledger.replace(&mark_key, &mark);
        } else {
            self.ledger.add(&mark_key, &mark);
        }
        Ok(Claimed::Undecided(order_id.into()))
    }

    /// Looks up a key, also in quoted form, because earlier versions treated the quotes as part of
    /// the key.
    fn find_key(&self, key: &str) -> Option<Vec<u8>> {
        let found = self.ledger.get(&prefixed(KEY, key));
        found.or_else(|| self.ledger.get(&prefixed(KEY, &format!("\"{key}\""))))
    }

    fn held(&self, holder: &Holder, fingerprint: &str) -> Result<Claimed, BookError> {
        if holder.fingerprint != fingerprint {
            return Ok(Claimed::OtherRequest);
        }
        let bytes = self.ledger.get(&prefixed(ORDER, holder.order_id));
        let is_marked = || {
            self.ledger
                .get(&prefixed(CLAIMED, holder.order_id))
                .is_some()
        };
        Ok(match bytes {
            Some(bytes) => Claimed::Decided(form::decision(&bytes)?),
            None if self.ledger.was_skipped(holder.number) && !is_marked() => {
                return Err(BookError::KeyExpired);
            }
            None => Claimed::Undecided(holder.order_id.into()),
        })
    }
}

/// The record of an idempotency key.
struct Holder<'a> {
    /// The record's number in the ledger.
    number: u64,
    /// The key's arrival time.
    at_ms: u64,
    fingerprint: &'a str,
    order_id: &'a str,
}

impl<'a> Holder<'a> {
    fn to_bytes(&self) -> Vec<u8> {
        let mut writer = Writer::with_capacity(128);
        writer.number(KEY_FORM);
        writer.number(self.number);
        writer.number(self.at_ms);
        writer.text(self.fingerprint);
        writer.text(self.order_id);
        writer.finish()
    }

    fn from_bytes(bytes: &'a [u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        if reader.number()? != KEY_FORM {
            return Err(Unreadable);
        }
        Ok(Self {
            number: reader.number()?,
            at_ms: reader.number()?,
            fingerprint: reader.text()?,
            order_id: reader.text()?,
        })
    }
}

fn prefixed(prefix: u8, name: &str) -> Vec<u8> {
    [&[prefix], name.as_bytes()].concat()
}

#[cfg(test)]
pub mod tests;
