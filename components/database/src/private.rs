//! Keys that only services may read and write: those of customers, with the hashes of their passwords.

use crate::bindings::bookshop::platform::call_error::{CallError, Failure};
use crate::bindings::bookshop::platform::context;
use crate::bindings::exports::bookshop::shop::database::AccessError;
use crate::configuration::private_prefixes;

/// The prefixes of keys that are hidden from the caller.
pub struct Hidden(Vec<String>);

impl Hidden {
    /// Those of this call.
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

    /// Whether the caller must not learn of this key.
    pub fn hides(&self, key: &str) -> bool {
        self.0.iter().any(|prefix| key.starts_with(prefix))
    }

    /// A cursor after all keys that share this one's hidden prefix; the key itself if it is not hidden.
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
                    "{key:?} is only for services; to allow it at api, change private-prefixes in the config of the database"
                ),
            }))),
        }
    }
}
