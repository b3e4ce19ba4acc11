//! `/v1/stores/NAME`: operator access to a store's keys. Any host serves these requests, using the
//! same calls as services.

use crate::operator::Operator;
use crate::{Admin, AdminError};
use bookshop_call::store::{Store, StoreError};
use bookshop_types::error_chain::chain;
use data_encoding::BASE64;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Call timeout, long enough for several elections.
const WITHIN: Duration = Duration::from_secs(5);

/// A key and, if requested, its value: as text if it is UTF-8, otherwise as base64.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    /// The key.
    pub key: String,
    /// The value, if it is UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The value in base64, otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
}

impl Entry {
    /// Creates an entry, choosing the encoding for `value`.
    #[must_use]
    pub fn new(key: String, value: Vec<u8>) -> Self {
        let (text, base64) = match String::from_utf8(value) {
            Ok(text) => (Some(text), None),
            Err(error) => (None, Some(BASE64.encode(error.as_bytes()))),
        };
        Self { key, text, base64 }
    }

    /// Decodes the value.
    ///
    /// # Errors
    /// Returns a message if neither or both encodings are set, or if the base64 is invalid.
    pub fn value(&self) -> Result<Vec<u8>, String> {
        let key = &self.key;
        match (&self.text, &self.base64) {
            (Some(text), None) => Ok(text.clone().into_bytes()),
            (None, Some(base64)) => BASE64
                .decode(base64.as_bytes())
                .map_err(|error| format!("the value of {key:?} is not base64: {error}")),
            (_, _) => Err(format!("{key:?} needs a value: either text or base64")),
        }
    }
}

/// Body of `POST /v1/stores/NAME/list`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ListRequest {
    /// Key prefix.
    pub prefix: String,
    /// The key to continue after.
    pub after: Option<String>,
    /// Whether to include values.
    pub values: bool,
}

/// Response of `POST /v1/stores/NAME/list`: one page of keys.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ListResponse {
    /// The entries, in byte order of their keys.
    pub entries: Vec<Entry>,
    /// The `after` value for the next page. `None` on the last page.
    pub next: Option<String>,
}

/// Body of `POST /v1/stores/NAME/get`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct GetRequest {
    /// The key.
    pub key: String,
}

/// Response of `POST /v1/stores/NAME/get`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct GetResponse {
    /// The key and its value. `None` if the key does not exist.
    pub entry: Option<Entry>,
}

/// Body of `POST /v1/stores/NAME/set`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SetRequest {
    /// Keys with their values.
    pub entries: Vec<Entry>,
}

/// Body of `POST /v1/stores/NAME/delete`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DeleteRequest {
    /// The keys.
    pub keys: Vec<String>,
}

/// Response of `POST /v1/stores/NAME/set` and `/delete`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WriteResponse {
    /// Number of keys set, or of existing keys deleted.
    pub keys: u64,
}

/// Maximum number of keys per page.
const KEYS_MAX: u32 = 1_000;

/// Lists keys.
///
/// # Errors
/// See [`open`]. [`AdminError::Refused`]: the store does not respond.
pub async fn list(
    admin: &Admin,
    name: &str,
    list: ListRequest,
) -> Result<ListResponse, AdminError> {
    let mut operator = operator(admin);
    let mut store = open(&mut operator, name)?;
    let page = store.scan(&list.prefix, list.after, KEYS_MAX).await;
    let mut page = page.map_err(refused)?;
    if !list.values || page.keys.is_empty() {
        let key = |key| Entry {
            key,
            text: None,
            base64: None,
        };
        return Ok(ListResponse {
            entries: page.keys.into_iter().map(key).collect(),
            next: page.next,
        });
    }
    let values = store.get_first(&page.keys).await.map_err(refused)?;
    if values.len() < page.keys.len() {
        page.next = page.keys.get(values.len() - 1).cloned();
    }
    let pairs = page.keys.into_iter().zip(values);
    // A key deleted since the scan has no value.
    let entries = pairs.filter_map(|(key, value)| Some(Entry::new(key, value?)));
    Ok(ListResponse {
        entries: entries.collect(),
        next: page.next,
    })
}

/// Reads a value.
///
/// # Errors
/// See [`list`].
pub async fn get(admin: &Admin, name: &str, wanted: GetRequest) -> Result<GetResponse, AdminError> {
    let mut operator = operator(admin);
    let mut store = open(&mut operator, name)?;
    let values = store.get(std::slice::from_ref(&wanted.key)).await;
    let value = values.map_err(refused)?.pop().flatten();
    let entry = value.map(|value| Entry::new(wanted.key, value));
    Ok(GetResponse { entry })
}

/// Sets the values of keys.
///
/// # Errors
/// In addition to the errors of [`list`]:
/// - [`AdminError::Invalid`]: an entry has no value.
/// - [`AdminError::Refused`]: the store is full, or the entries are too large.
pub async fn set(
    admin: &Admin,
    name: &str,
    entries: SetRequest,
) -> Result<WriteResponse, AdminError> {
    let mut operator = operator(admin);
    let mut store = open(&mut operator, name)?;
    let keys = entries.entries.len() as u64;
    let pair = |entry: Entry| Ok((entry.key.clone(), entry.value()?));
    let pairs: Result<Vec<_>, String> = entries.entries.into_iter().map(pair).collect();
    let set = store.set(pairs.map_err(AdminError::Invalid)?).await;
    set.map_err(refused)?;
    Ok(WriteResponse { keys })
}

/// Deletes keys.
///
/// # Errors
/// See [`list`].
pub async fn delete(
    admin: &Admin,
    name: &str,
    named: DeleteRequest,
) -> Result<WriteResponse, AdminError> {
    let mut operator = operator(admin);
    let mut store = open(&mut operator, name)?;
    let keys = store.delete(named.keys).await.map_err(refused)?;
    Ok(WriteResponse { keys })
}

fn operator(admin: &Admin) -> Operator<'_> {
    let within = WITHIN;
    Operator { admin, within }
}

/// Opens the named store.
///
/// # Errors
/// [`AdminError::NotFound`]: the store is unknown. The message lists the existing stores.
fn open<'a, 'b>(
    caller: &'a mut Operator<'b>,
    name: &str,
) -> Result<Store<'a, Operator<'b>>, AdminError> {
    let id = caller.find("store", name, |service| service.store.is_some())?;
    Ok(Store { id, caller })
}

fn refused(error: StoreError) -> AdminError {
    AdminError::Refused(chain(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_read_as_it_is_shown() {
        for value in [b"".as_slice(), b"text", &[0xff, 0, 1]] {
            let entry = Entry::new("k".into(), value.into());
            assert_eq!(entry.value().as_deref(), Ok(value));
            let shown = serde_json::to_string(&entry).expect("JSON");
            assert_eq!(serde_json::from_str::<Entry>(&shown).ok(), Some(entry));
        }
        let none: Entry = serde_json::from_str(r#"{ "key": "k" }"#).expect("an entry");
        assert!(none.value().is_err());
    }
}
