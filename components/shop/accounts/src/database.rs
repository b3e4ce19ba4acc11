//! Storage interface for accounts, implemented by `bookshop:shop/database` and by a map in tests.

use crate::bindings::bookshop::shop::database::{
    self, AccessError, Addition, Condition, Entry, Operation, Page, Pair, Selection, SwapError,
    Test, TransactionError,
};
use crate::bindings::exports::bookshop::shop::accounts::AccountError;
use checkout::bindings::bookshop::platform::call_error::{CallError, Unavailability};

/// Key of the account counter.
pub const COUNT: &str = "account/count";

/// A key-value store with revisions.
pub trait Database {
    /// Returns the entry for a key.
    async fn get(&self, key: &str) -> Result<Option<Entry>, AccountError>;

    /// Replaces the value if the key is still at `revision`. Otherwise returns the current entry.
    async fn swap(
        &self,
        key: &str,
        revision: u64,
        value: Vec<u8>,
    ) -> Result<Result<(), Option<Entry>>, AccountError>;

    /// Sets the key if it is absent and increments the account counter. Returns whether the key was
    /// absent.
    async fn create(&self, key: &str, value: Vec<u8>) -> Result<bool, AccountError>;

    /// Like `create`, but does not increment the counter.
    async fn load(&self, key: &str, value: Vec<u8>) -> Result<bool, AccountError>;

    /// Returns one page of the entries whose keys start with `prefix`.
    async fn scan(&self, prefix: &str, after: Option<&str>) -> Result<Page, AccountError>;

    /// Returns the capacity in bytes.
    async fn capacity(&self) -> Result<u64, AccountError>;

    /// Deletes a key.
    async fn delete(&self, key: &str) -> Result<(), AccountError>;
}

/// The shop's database.
pub struct Shops;

impl Database for Shops {
    async fn get(&self, key: &str) -> Result<Option<Entry>, AccountError> {
        Ok(database::get(key.into()).await?)
    }

    async fn swap(
        &self,
        key: &str,
        revision: u64,
        value: Vec<u8>,
    ) -> Result<Result<(), Option<Entry>>, AccountError> {
        match database::compare_and_swap(key.into(), Some(revision), Some(value)).await {
            Ok(_) => Ok(Ok(())),
            Err(SwapError::Conflict(entry)) => Ok(Err(entry)),
            Err(SwapError::Call(error)) => Err(AccountError::Call(error)),
            Err(SwapError::OutOfBounds(breach)) => Err(refused(&breach)),
            Err(SwapError::Unusable(text)) => Err(unavailable(text)),
        }
    }

    async fn create(&self, key: &str, value: Vec<u8>) -> Result<bool, AccountError> {
        let is_new = Condition {
            key: key.into(),
            test: Test::Absent,
        };
        let pair = Pair {
            key: key.into(),
            value,
        };
        let one_more = Addition {
            key: COUNT.into(),
            amount: 1,
        };
        let then = vec![Operation::Set(pair), Operation::Add(one_more)];
        match database::transaction(vec![is_new], then, Vec::new()).await {
            Ok(outcome) => Ok(outcome.held),
            Err(TransactionError::Call(error)) => Err(AccountError::Call(error)),
            Err(TransactionError::Unusable(text)) => Err(unavailable(text)),
            Err(error) => Err(refused(&error)),
        }
    }

    async fn load(&self, key: &str, value: Vec<u8>) -> Result<bool, AccountError> {
        let pair = Pair {
            key: key.into(),
            value,
        };
        Ok(database::load(vec![pair]).await?.added > 0)
    }

    async fn scan(&self, prefix: &str, after: Option<&str>) -> Result<Page, AccountError> {
        let selection = Selection::Prefix(prefix.into());
        Ok(database::scan(selection, after.map(str::to_owned), 1_000, false).await?)
    }

    async fn capacity(&self) -> Result<u64, AccountError> {
        Ok(database::capacity().await?)
    }

    async fn delete(&self, key: &str) -> Result<(), AccountError> {
        database::delete(key.into()).await?;
        Ok(())
    }
}

impl From<AccessError> for AccountError {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Call(error) => Self::Call(error),
            AccessError::OutOfBounds(breach) => refused(&breach),
            AccessError::Unusable(text) => unavailable(text),
        }
    }
}

/// Returns the error for a request that the database will always reject, which is a bug in one of
/// the two services.
fn refused(error: &impl std::fmt::Debug) -> AccountError {
    unavailable(format!("it rejected a request from accounts: {error:?}"))
}

fn unavailable(message: String) -> AccountError {
    AccountError::Call(CallError::Unavailable(Unavailability {
        service: "database".into(),
        message,
        maybe_executed: false,
    }))
}

/// Decodes an integer in the database's encoding.
pub fn number(value: &[u8]) -> u64 {
    value.try_into().map_or(0, u64::from_le_bytes)
}

#[cfg(test)]
pub mod tests;
