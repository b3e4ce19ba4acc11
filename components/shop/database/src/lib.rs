//! A key-value database with revisions for the shop's shared state.
//!
//! Called by other services and by users through `bookshop:shop/database`. All state is in the
//! host's storage. The configuration determines whether it is replicated, and on how many hosts.
//! Values are opaque, except when used as integers.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod bounds;
mod configuration;
mod database;
mod draft;
mod eviction;
mod history;
mod private;
mod stored;
mod totals;
mod transaction;

use bindings::exports::bookshop::shop::database::{
    AccessError, ChangePage, ChangesError, Condition, Entry, Figures, Guest, Loaded, Operation,
    Outcome, Page, Pair, Selection, SwapError, TransactionError,
};
use configuration::history_max;
use database::Database;
use keys::{Keys, Storage};
use private::Hidden;

/// The component.
pub struct Service;

impl Guest for Service {
    async fn set(key: String, value: Vec<u8>) -> Result<u64, AccessError> {
        open_for([&key])?.set(&key, value, history_max()?)
    }

    async fn update(key: String, value: Vec<u8>) -> Result<Option<u64>, AccessError> {
        open_for([&key])?.update(&key, value, history_max()?)
    }

    async fn delete(key: String) -> Result<Option<u64>, AccessError> {
        open_for([&key])?.delete(&key, history_max()?)
    }

    async fn get(key: String) -> Result<Option<Entry>, AccessError> {
        open_for([&key])?.get(key)
    }

    async fn scan(
        selection: Selection,
        after: Option<String>,
        limit: u32,
        keys_only: bool,
    ) -> Result<Page, AccessError> {
        let (database, hidden) = (open()?, Hidden::of_caller()?);
        let mut page = database.scan(&selection, after.as_deref(), limit, keys_only)?;
        page.entries.retain(|entry| !hidden.hides(&entry.key));
        page.next = page.next.map(|key| hidden.cursor(key));
        Ok(page)
    }

    async fn compare_and_swap(
        key: String,
        expected: Option<u64>,
        value: Option<Vec<u8>>,
    ) -> Result<u64, SwapError> {
        open_for([&key])?.compare_and_swap(key, expected, value, history_max()?)
    }

    async fn transaction(
        conditions: Vec<Condition>,
        then: Vec<Operation>,
        otherwise: Vec<Operation>,
    ) -> Result<Outcome, TransactionError> {
        let tested = conditions.iter().map(|condition| &condition.key);
        let operated = then.iter().chain(&otherwise).map(transaction::key_of);
        open_for(tested.chain(operated))?.transaction(&conditions, then, otherwise, history_max()?)
    }

    async fn load(pairs: Vec<Pair>) -> Result<Loaded, AccessError> {
        open_for(pairs.iter().map(|pair| &pair.key))?.load(pairs, history_max()?)
    }

    async fn changes(after: u64, prefix: String, limit: u32) -> Result<ChangePage, ChangesError> {
        let hidden = Hidden::of_caller()?;
        let mut page = open()?.changes(after, &prefix, limit)?;
        page.changes.retain(|change| !hidden.hides(&change.key));
        Ok(page)
    }

    async fn status() -> Result<Figures, AccessError> {
        Ok(open()?.status())
    }

    async fn capacity() -> Result<u64, AccessError> {
        Ok(Storage.usage().bytes_max)
    }
}

/// Opens the database if the caller may use all of these keys.
fn open_for<'a>(
    keys: impl IntoIterator<Item = &'a String>,
) -> Result<Database<'static, Storage>, AccessError> {
    Hidden::of_caller()?.check(keys)?;
    open()
}

fn open() -> Result<Database<'static, Storage>, AccessError> {
    Database::open(&Storage)
}
