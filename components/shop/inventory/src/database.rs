//! The database functions that inventory needs, implemented by the database service or by a map in
//! tests.

use crate::bindings::bookshop::shop::database::{
    self, AccessError, Condition, Entry, Loaded, Operation, Outcome, Page, Pair, Selection,
    TransactionError,
};

/// Maximum page size.
const PAGE_MAX: u32 = 1_000;

/// A database, as in `bookshop:shop/database`.
pub trait Database {
    /// Returns the entry for a key.
    async fn get(&self, key: &str) -> Result<Option<Entry>, AccessError>;

    /// Returns one page of the entries whose keys start with `prefix`.
    async fn scan(&self, prefix: &str, after: Option<String>) -> Result<Page, AccessError>;

    /// Runs `then` if all conditions hold, and `otherwise` if not.
    async fn transaction(
        &self,
        conditions: Vec<Condition>,
        then: Vec<Operation>,
        otherwise: Vec<Operation>,
    ) -> Result<Outcome, TransactionError>;

    /// Sets those keys that do not exist yet.
    async fn load(&self, pairs: Vec<Pair>) -> Result<Loaded, AccessError>;
}

/// The shop's database.
pub struct Service;

impl Database for Service {
    async fn get(&self, key: &str) -> Result<Option<Entry>, AccessError> {
        database::get(key.into()).await
    }

    async fn scan(&self, prefix: &str, after: Option<String>) -> Result<Page, AccessError> {
        database::scan(Selection::Prefix(prefix.into()), after, PAGE_MAX, false).await
    }

    async fn transaction(
        &self,
        conditions: Vec<Condition>,
        then: Vec<Operation>,
        otherwise: Vec<Operation>,
    ) -> Result<Outcome, TransactionError> {
        database::transaction(conditions, then, otherwise).await
    }

    async fn load(&self, pairs: Vec<Pair>) -> Result<Loaded, AccessError> {
        database::load(pairs).await
    }
}
