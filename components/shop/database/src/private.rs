//! Keys that only services may read and write: customer data, including password hashes.

use crate::bindings::bookshop::platform::call_error::{CallError, Failure};
use crate::bindings::bookshop::platform::context;
use crate::bindings::exports::bookshop::shop::database::AccessError;
use crate::configuration::private_prefixes;

/// The key prefixes that are hidden from the caller.
pub struct Hidden(Vec<String>);

impl Hidden {
    /// Returns the hidden prefixes for the current caller.
    ///
    /// # Errors
    /// [`AccessError::Unusable`]: the configuration cannot be read.
    pub fn of_caller() -> Result<Self, AccessError> {
        let caller = context::caller();
        let is_outside = caller == "api" || caller.starts_with("client:");
        Ok(Self(if is_outside {
            private_prefixes()?
        } else {
            Vec::new()
        }))
    }

    /// Returns whether the key is hidden from the caller.
    pub fn hides(&self, key: &str) -> bool {
        self.0.iter().any(|prefix| key.starts_with(prefix))
    }

    /// Returns a cursor past all keys with the same hidden prefix, or the key itself if it is not
    /// hidden.
    pub fn cursor(&self, key: String) -> String {
        let prefix = self.0.iter().find(|prefix| key.starts_with(*prefix));
        prefix.map_or(key, |prefix| format!("{prefix}{}", char::MAX))
    }

    /// Refuses a call that names a hidden key.
    ///
    /// # Errors
    /// `not-granted`.
    pub fn check<'a>(&self, keys: impl IntoIterator<Item = &'a String>) -> Result<(), AccessError> {
        match keys.into_iter().find(|key| self.hides(key)) {
            None => Ok(()),
            Some(key) => Err(AccessError::Call(CallError::NotGranted(Failure {
                service: env!("CARGO_PKG_NAME").into(),
                message: format!(
                    "{key:?} is private to services; to allow access through api, change private-prefixes in the database's config"
                ),
            }))),
        }
    }
}
