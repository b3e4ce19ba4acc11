//! An in-memory database, and helpers that run concurrent calls against it.

use super::*;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};

/// A database backed by a map. Every call yields once, so that calls interleave.
#[derive(Default)]
pub struct Map {
    pub entries: RefCell<BTreeMap<String, (u64, Vec<u8>)>>,
    /// `None` means unlimited.
    pub capacity: Cell<Option<u64>>,
    revision: Cell<u64>,
}

impl Map {
    fn entry(&self, key: &str) -> Option<Entry> {
        let entries = self.entries.borrow();
        entries.get(key).map(|(revision, value)| Entry {
            key: key.into(),
            value: value.clone(),
            created_revision: *revision,
            revision: *revision,
            version: 1,
        })
    }

    fn set(&self, key: &str, value: Vec<u8>) {
        self.revision.set(self.revision.get() + 1);
        let entry = (self.revision.get(), value);
        self.entries.borrow_mut().insert(key.into(), entry);
    }
}

impl Database for &Map {
    async fn get(&self, key: &str) -> Result<Option<Entry>, AccountError> {
        wait().await;
        Ok(self.entry(key))
    }

    async fn swap(
        &self,
        key: &str,
        revision: u64,
        value: Vec<u8>,
    ) -> Result<Result<(), Option<Entry>>, AccountError> {
        wait().await;
        let entry = self.entry(key);
        if entry.as_ref().map(|entry| entry.revision) != Some(revision) {
            return Ok(Err(entry));
        }
        self.set(key, value);
        Ok(Ok(()))
    }

    async fn create(&self, key: &str, value: Vec<u8>) -> Result<bool, AccountError> {
        let is_new = self.load(key, value).await?;
        if is_new {
            let count = self.entry(COUNT).map_or(0, |entry| number(&entry.value));
            self.set(COUNT, (count + 1).to_le_bytes().into());
        }
        Ok(is_new)
    }

    async fn load(&self, key: &str, value: Vec<u8>) -> Result<bool, AccountError> {
        wait().await;
        let is_new = self.entry(key).is_none();
        if is_new {
            self.set(key, value);
        }
        Ok(is_new)
    }

    async fn scan(&self, prefix: &str, after: Option<&str>) -> Result<Page, AccountError> {
        wait().await;
        let keys: Vec<String> = self.entries.borrow().keys().cloned().collect();
        let keys = keys.iter().filter(|key| key.starts_with(prefix));
        let mut keys = keys.filter(|key| after.is_none_or(|after| key.as_str() > after));
        let entries: Vec<Entry> = keys
            .by_ref()
            .take(300)
            .filter_map(|key| self.entry(key))
            .collect();
        let last = entries.last().map(|entry| entry.key.clone());
        Ok(Page {
            entries,
            next: last.filter(|_| keys.next().is_some()),
            revision: self.revision.get(),
        })
    }

    async fn capacity(&self) -> Result<u64, AccountError> {
        wait().await;
        Ok(self.capacity.get().unwrap_or(u64::MAX))
    }

    async fn delete(&self, key: &str) -> Result<(), AccountError> {
        wait().await;
        self.entries.borrow_mut().remove(key);
        Ok(())
    }
}

async fn wait() {
    let mut has_waited = false;
    poll_fn(|_| match std::mem::replace(&mut has_waited, true) {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

/// Runs calls concurrently, polling them round-robin.
pub fn together<T>(calls: Vec<Pin<Box<dyn Future<Output = T> + '_>>>) -> Vec<T> {
    let mut calls: Vec<_> = calls.into_iter().map(|call| (call, None)).collect();
    let mut context = Context::from_waker(Waker::noop());
    while calls.iter().any(|(_, answer)| answer.is_none()) {
        for (call, answer) in calls.iter_mut().filter(|(_, answer)| answer.is_none()) {
            if let Poll::Ready(it) = call.as_mut().poll(&mut context) {
                *answer = Some(it);
            }
        }
    }
    calls.into_iter().filter_map(|(_, answer)| answer).collect()
}

/// Runs one call.
pub fn alone<T>(call: impl Future<Output = T>) -> T {
    let mut call = pin!(call);
    let mut context = Context::from_waker(Waker::noop());
    loop {
        if let Poll::Ready(answer) = call.as_mut().poll(&mut context) {
            return answer;
        }
    }
}
