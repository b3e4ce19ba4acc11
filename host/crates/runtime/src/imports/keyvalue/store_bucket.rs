//! Buckets backed by stores. Each operation is a separate call to the store and commits
//! immediately.

use super::Fault;
use super::state_bucket::mark;
use crate::imports::CallState;
use bookshop_call::dispatch::{Dispatch, ServiceId};
use bookshop_call::envelope::Envelope;
use bookshop_call::store::{Caller, Page, Store, StoreError};
use bookshop_config::DEFAULT_BUCKET;
use std::sync::Arc;
use std::time::Duration;

/// Keys per `list-keys` page. The caller continues with the cursor.
const PAGE_KEYS: u32 = 1_000;
/// How long this host caches the position of a numeric cursor. After that, or on another host, the
/// position is found by scanning.
const CURSOR_AGE: Duration = Duration::from_secs(600);

impl From<StoreError> for Fault {
    fn from(error: StoreError) -> Self {
        Self::Other(error.to_string())
    }
}

impl Caller for CallState {
    fn envelope(&mut self, function: &str) -> Envelope {
        self.next_call(function)
    }

    fn new_key(&self) -> Arc<str> {
        bookshop_call::store::random_key(self.service.os.entropy.as_ref())
    }

    fn dispatch(&self) -> Arc<dyn Dispatch> {
        Arc::clone(&self.dispatch)
    }
}

impl CallState {
    pub(super) fn store(&mut self, id: ServiceId) -> Store<'_, Self> {
        Store { caller: self, id }
    }

    /// Resolves a bucket name to a store. The interface's error for an unknown name has no message,
    /// so the details are logged.
    pub(super) fn open_store(&self, name: &str) -> Result<ServiceId, Fault> {
        let name = match name {
            "" => DEFAULT_BUCKET,
            name => name,
        };
        if let Some(id) = self.service.stores.get(name) {
            return Ok(*id);
        }
        self.service.log.warn(&format!(
            "the service opens the bucket {name:?}, which is not among its stores; add to stores of [service.{}]: {name:?} = \"STORE\"",
            self.service.name
        ));
        Err(Fault::NoSuchStore)
    }

    /// Returns the page after `after`. The page is empty only if no keys remain.
    pub(super) async fn page_of_store(
        &mut self,
        id: ServiceId,
        after: Option<String>,
    ) -> Result<Page, Fault> {
        let mut page = self.store(id).scan("", after, PAGE_KEYS).await?;
        // Expired keys that have not been removed yet count toward the page size but are not
        // returned.
        while page.keys.is_empty() && page.next.is_some() {
            page = self.store(id).scan("", page.next, PAGE_KEYS).await?;
        }
        Ok(page)
    }

    /// Returns a page for a numeric cursor, which is the hash of the page's first key.
    pub(super) async fn marked_page(
        &mut self,
        id: ServiceId,
        cursor: Option<u64>,
    ) -> Result<(Vec<String>, Option<u64>), Fault> {
        let after = match cursor {
            Some(cursor) => self.after_cursor(id, cursor).await?,
            None => None,
        };
        let mut page = self.page_of_store(id, after).await?;
        if page.keys.len() == 1 && page.next.is_some() {
            let more = self.page_of_store(id, page.next).await?;
            page.keys.extend(more.keys);
            page.next = more.next;
        }
        // The last key becomes the first key of the next page.
        let next = page.next.and_then(|_| page.keys.pop());
        let cursor = next.map(|next| mark(next.as_bytes()));
        if let (Some(cursor), Some(last)) = (cursor, page.keys.last()) {
            self.remember(id, cursor, last);
        }
        Ok((page.keys, cursor))
    }

    /// Returns the key after which a cursor's page starts. Returns `None` for the first page, which
    /// is also the result if the cursor's key has been deleted.
    async fn after_cursor(&mut self, id: ServiceId, cursor: u64) -> Result<Option<String>, Fault> {
        let now = self.service.os.clock.monotonic();
        let known = self.scratch().get(now, &cursor_key(id, cursor));
        if let Some((after, _)) = known {
            return Ok(Some(String::from_utf8_lossy(&after).into_owned()));
        }
        let mut before = None;
        loop {
            let page = self.page_of_store(id, before.clone()).await?;
            for key in page.keys {
                if mark(key.as_bytes()) == cursor {
                    return Ok(before);
                }
                before = Some(key);
            }
            if page.next.is_none() {
                return Ok(None);
            }
            before = page.next;
        }
    }

    /// Caches a cursor's position. If the scratch space is full, the next lookup scans again.
    fn remember(&self, id: ServiceId, cursor: u64, after: &str) {
        let (now, scratch) = (self.service.os.clock.monotonic(), self.scratch());
        let key = cursor_key(id, cursor);
        let revision = scratch.get(now, &key).map(|(_, revision)| revision);
        let _ = scratch.put_if(now, &key, revision, after.into(), CURSOR_AGE);
    }
}

fn cursor_key(id: ServiceId, cursor: u64) -> String {
    format!("wasi:keyvalue {} {cursor}", id.0)
}
