//! Durable key-value stores.

use crate::bindings::wasi::keyvalue::store::Error as Fault;
use crate::platform::keyvalue::{self, Bucket, Cas, CasError};
use crate::{ErrorKind, Result};
use serde::{Serialize, de::DeserializeOwned};

/// A store from `stores` in the service's section of the cluster file.
///
/// Each operation is atomic. A key has up to 3,000 bytes, and a value up to 1,000,000.
#[derive(Debug)]
pub struct Store(Bucket);

impl Store {
    /// Opens a store by its name in `stores`, usually `"default"`.
    #[track_caller]
    pub fn open(name: &str) -> Result<Self> {
        let bucket = keyvalue::open(name).map_err(|fault| match fault {
            Fault::NoSuchStore => ErrorKind::NotConfigured(format!(
                "the service has no store {name:?}; add stores = {{ {name:?} = \"STORE\" }} to its section"
            )),
            fault => kind(fault),
        });
        Ok(Self(bucket?))
    }

    /// Returns the value of a key.
    #[track_caller]
    pub fn get(&self, key: &str) -> Result<Option<Vec<u8>>> {
        Ok(self.0.get(key).map_err(kind)?)
    }

    /// Sets the value of a key.
    #[track_caller]
    pub fn set(&self, key: &str, value: impl AsRef<[u8]>) -> Result<()> {
        Ok(self.0.set(key, value.as_ref()).map_err(kind)?)
    }

    /// Deletes a key, if it exists.
    #[track_caller]
    pub fn delete(&self, key: &str) -> Result<()> {
        Ok(self.0.delete(key).map_err(kind)?)
    }

    /// Returns whether a key has a value.
    #[track_caller]
    pub fn exists(&self, key: &str) -> Result<bool> {
        Ok(self.0.exists(key).map_err(kind)?)
    }

    /// Adds to a counter and returns the sum. A counter starts at 0 and is stored as decimal digits.
    #[track_caller]
    pub fn increment(&self, key: &str, by: i64) -> Result<i64> {
        Ok(keyvalue::increment(&self.0, key, by).map_err(kind)?)
    }

    /// Sets a key only if it has the value `expected`, where `None` means that it has none. Returns
    /// whether it did.
    #[track_caller]
    pub fn compare_and_swap(
        &self,
        key: &str,
        expected: Option<&[u8]>,
        value: impl AsRef<[u8]>,
    ) -> Result<bool> {
        let seen = Cas::new(&self.0, key).map_err(kind)?;
        if seen.current().map_err(kind)?.as_deref() != expected {
            return Ok(false);
        }
        match keyvalue::swap(seen, value.as_ref()) {
            Ok(()) => Ok(true),
            Err(CasError::CasFailed(_)) => Ok(false),
            Err(CasError::StoreError(fault)) => Err(kind(fault))?,
        }
    }

    /// Returns the keys that start with `prefix`, in order. It does not scan the other keys.
    #[track_caller]
    pub fn keys(&self, prefix: &str) -> Result<Vec<String>> {
        let mut keys = Vec::new();
        // A cursor is a key, and a listing resumes after it.
        let mut cursor = (!prefix.is_empty()).then(|| prefix.to_owned());
        if cursor.is_some() && self.exists(prefix)? {
            keys.push(prefix.to_owned());
        }
        loop {
            let page = self.0.list_keys(cursor.as_deref()).map_err(kind)?;
            let is_past = page.keys.last().is_some_and(|key| !key.starts_with(prefix));
            keys.extend(
                page.keys
                    .into_iter()
                    .take_while(|key| key.starts_with(prefix)),
            );
            cursor = page.cursor;
            if is_past || cursor.is_none() {
                return Ok(keys);
            }
        }
    }

    /// Returns the keys that start with `prefix` and their values, in order.
    #[track_caller]
    pub fn items(&self, prefix: &str) -> Result<Vec<(String, Vec<u8>)>> {
        let items = keyvalue::get_many(&self.0, &self.keys(prefix)?).map_err(kind)?;
        // Another request may have deleted a key since the listing.
        Ok(items
            .into_iter()
            .filter_map(|(key, value)| Some((key, value?)))
            .collect())
    }

    /// Returns the value of a key, parsed as JSON.
    #[track_caller]
    pub fn get_json<T: DeserializeOwned>(&self, key: &str) -> Result<Option<T>> {
        let value = self.get(key)?.map(|value| serde_json::from_slice(&value));
        Ok(value.transpose()?)
    }

    /// Sets a key to a value as JSON.
    #[track_caller]
    pub fn set_json(&self, key: &str, value: &impl Serialize) -> Result<()> {
        self.set(key, serde_json::to_vec(value)?)
    }

    /// Like [`Store::items`], with the values parsed as JSON.
    #[track_caller]
    pub fn items_json<T: DeserializeOwned>(&self, prefix: &str) -> Result<Vec<(String, T)>> {
        let mut items = Vec::new();
        for (key, value) in self.items(prefix)? {
            items.push((key, serde_json::from_slice(&value)?));
        }
        Ok(items)
    }

    /// Changes a JSON value atomically and returns it, or `None` if the key has no value. `change`
    /// runs again if another request writes the key first.
    #[track_caller]
    pub fn update_json<T: Serialize + DeserializeOwned>(
        &self,
        key: &str,
        mut change: impl FnMut(&mut T),
    ) -> Result<Option<T>> {
        while let Some(before) = self.get(key)? {
            let mut value = serde_json::from_slice(&before)?;
            change(&mut value);
            if self.compare_and_swap(key, Some(&before), serde_json::to_vec(&value)?)? {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }
}

fn kind(fault: Fault) -> ErrorKind {
    ErrorKind::Store(match fault {
        Fault::NoSuchStore => "the store does not exist".to_owned(),
        Fault::AccessDenied => "access is denied".to_owned(),
        Fault::Other(message) => message,
    })
}
