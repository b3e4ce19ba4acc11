//! An in-memory database that yields before each call, so that concurrent calls can be interleaved
//! in any order.

use crate::bindings::bookshop::shop::database::{
    AccessError, Condition, Entry, Loaded, Operation, OperationResult, Outcome, Page, Pair, Test,
    TransactionError,
};
use crate::database::Database;
use checkout::bindings::bookshop::platform::call_error::{CallError, Unavailability};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::task::{Context, Poll, Waker};

/// Page size. Small, so that scans span several pages.
const PAGE: usize = 60;

/// Maximum number of conditions in a transaction, and of operations in each of its lists.
const STEPS_MAX: usize = 128;

#[derive(Default)]
pub struct Shared {
    /// Values with their revisions.
    pub entries: RefCell<BTreeMap<String, (Vec<u8>, u64)>>,
    revision: Cell<u64>,
    /// Number of further calls before one is executed but loses its response. `None` means never.
    pub lost_after: Cell<Option<u32>>,
}

impl Shared {
    pub fn set(&self, key: &str, value: &[u8]) -> u64 {
        let revision = self.revision.get() + 1;
        self.revision.set(revision);
        let entry = (value.to_vec(), revision);
        self.entries.borrow_mut().insert(key.into(), entry);
        revision
    }

    pub fn find(&self, key: &str) -> Option<Entry> {
        let entries = self.entries.borrow();
        let (value, revision) = entries.get(key)?;
        Some(entry(key, value, *revision))
    }

    pub fn number(&self, key: &str) -> Option<u64> {
        let bytes = self
            .find(key)?
            .value
            .try_into()
            .expect("the value has eight bytes");
        Some(u64::from_le_bytes(bytes))
    }

    fn holds(&self, condition: &Condition) -> bool {
        let found = self.find(&condition.key);
        match &condition.test {
            Test::Absent => found.is_none(),
            Test::AtRevision(revision) => found.is_some_and(|it| it.revision == *revision),
            Test::AtLeast(least) => self.number(&condition.key).unwrap_or(0) >= *least,
            Test::Exists | Test::Equals(_) => panic!("inventory does not use {condition:?}"),
        }
    }

    fn perform(&self, operation: Operation) -> OperationResult {
        match operation {
            Operation::Set(Pair { key, value }) => {
                self.set(&key, &value);
                OperationResult::Set
            }
            Operation::Delete(key) => {
                OperationResult::Deleted(self.entries.borrow_mut().remove(&key).is_some())
            }
            Operation::Get(key) => OperationResult::Got(self.find(&key)),
            Operation::Add(addition) => {
                let number = self.number(&addition.key).unwrap_or(0);
                let sum = number.checked_add_signed(addition.amount);
                let sum = sum.expect("a transaction only subtracts amounts that it has checked");
                self.set(&addition.key, &sum.to_le_bytes());
                OperationResult::Added(sum)
            }
        }
    }

    /// Fails if this call's response is to be lost.
    fn answer(&self) -> Result<(), CallError> {
        let left = self.lost_after.get();
        self.lost_after.set(left.map(|left| left.wrapping_sub(1)));
        if left != Some(0) {
            return Ok(());
        }
        self.lost_after.set(None);
        Err(unavailable())
    }
}

impl Database for Shared {
    async fn get(&self, key: &str) -> Result<Option<Entry>, AccessError> {
        turn().await;
        let found = self.find(key);
        self.answer().map_err(AccessError::Call)?;
        Ok(found)
    }

    async fn scan(&self, prefix: &str, after: Option<String>) -> Result<Page, AccessError> {
        turn().await;
        let entries = self.entries.borrow();
        let after = after.unwrap_or_default();
        let is_meant = |key: &&String| key.starts_with(prefix) && **key > after;
        let keys: Vec<_> = entries.keys().filter(is_meant).take(PAGE + 1).collect();
        let page = keys.iter().take(PAGE);
        Ok(Page {
            entries: page.filter_map(|key| self.find(key)).collect(),
            next: keys.get(PAGE).map(|_| keys[PAGE - 1].clone()),
            revision: self.revision.get(),
        })
    }

    async fn transaction(
        &self,
        conditions: Vec<Condition>,
        then: Vec<Operation>,
        otherwise: Vec<Operation>,
    ) -> Result<Outcome, TransactionError> {
        turn().await;
        for steps in [conditions.len(), then.len(), otherwise.len()] {
            assert!(steps <= STEPS_MAX, "{steps} steps");
        }
        let held = conditions.iter().all(|condition| self.holds(condition));
        let operations = if held { then } else { otherwise };
        let results = operations.into_iter().map(|it| self.perform(it)).collect();
        self.answer().map_err(TransactionError::Call)?;
        Ok(Outcome {
            held,
            results,
            revision: self.revision.get(),
        })
    }

    async fn load(&self, pairs: Vec<Pair>) -> Result<Loaded, AccessError> {
        turn().await;
        let mut added = 0;
        for Pair { key, value } in pairs {
            if self.find(&key).is_none() {
                self.set(&key, &value);
                added += 1;
            }
        }
        self.answer().map_err(AccessError::Call)?;
        Ok(Loaded {
            added,
            revision: self.revision.get(),
        })
    }
}

pub fn unavailable() -> CallError {
    CallError::Unavailable(Unavailability {
        service: "database".into(),
        message: "gone".into(),
        maybe_executed: true,
    })
}

fn entry(key: &str, value: &[u8], revision: u64) -> Entry {
    Entry {
        key: key.into(),
        value: value.into(),
        created_revision: revision,
        revision,
        version: 1,
    }
}

/// Yields once.
pub async fn turn() {
    let mut has_waited = false;
    poll_fn(|_| match std::mem::replace(&mut has_waited, true) {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

/// Runs a future to completion without interleaving.
pub fn alone<T>(work: impl Future<Output = T>) -> T {
    let mut work = std::pin::pin!(work);
    loop {
        let polled = work.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        if let Poll::Ready(result) = polled {
            return result;
        }
    }
}
