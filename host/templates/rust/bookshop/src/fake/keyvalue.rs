//! The fake of `wasi:keyvalue`, with the host's limits. Every name opens a store.

use crate::bindings::wasi::keyvalue::store::{Error, KeyResponse};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Bound;

const KEY_BYTES_MAX: usize = 3_000;
const VALUE_BYTES_MAX: usize = 1_000_000;
const PAGE_KEYS_MAX: usize = 1_000;

type Entries = BTreeMap<String, Vec<u8>>;
type Found = Option<Vec<u8>>;

thread_local! {
    static STORES: RefCell<BTreeMap<String, Entries>> = RefCell::default();
}

#[derive(Debug, Clone)]
pub struct Bucket(String);

pub fn open(name: &str) -> Result<Bucket, Error> {
    Ok(Bucket(
        if name.is_empty() { "default" } else { name }.to_owned(),
    ))
}

impl Bucket {
    fn with<T>(&self, action: impl FnOnce(&mut Entries) -> T) -> Result<T, Error> {
        Ok(STORES.with_borrow_mut(|stores| action(stores.entry(self.0.clone()).or_default())))
    }

    pub fn get(&self, key: &str) -> Result<Found, Error> {
        self.with(|entries| entries.get(key).cloned())
    }

    pub fn set(&self, key: &str, value: &[u8]) -> Result<(), Error> {
        if key.len() > KEY_BYTES_MAX || value.len() > VALUE_BYTES_MAX {
            return Err(Error::Other(format!(
                "a key has at most {KEY_BYTES_MAX} bytes, and a value at most {VALUE_BYTES_MAX}"
            )));
        }
        self.with(|entries| drop(entries.insert(key.to_owned(), value.to_owned())))
    }

    pub fn delete(&self, key: &str) -> Result<(), Error> {
        self.with(|entries| drop(entries.remove(key)))
    }

    pub fn exists(&self, key: &str) -> Result<bool, Error> {
        self.with(|entries| entries.contains_key(key))
    }

    pub fn list_keys(&self, cursor: Option<&str>) -> Result<KeyResponse, Error> {
        let start = cursor.map_or(Bound::Unbounded, Bound::Excluded);
        self.with(|entries| {
            let rest = entries.range::<str, _>((start, Bound::Unbounded));
            let keys: Vec<_> = rest
                .take(PAGE_KEYS_MAX)
                .map(|(key, _)| key.clone())
                .collect();
            let cursor = keys.get(PAGE_KEYS_MAX - 1).cloned();
            KeyResponse { keys, cursor }
        })
    }
}

pub fn get_many(bucket: &Bucket, keys: &[String]) -> Result<Vec<(String, Found)>, Error> {
    keys.iter()
        .map(|key| Ok((key.clone(), bucket.get(key)?)))
        .collect()
}

pub fn increment(bucket: &Bucket, key: &str, by: i64) -> Result<i64, Error> {
    let digits = bucket.get(key)?.unwrap_or_else(|| b"0".to_vec());
    let before = String::from_utf8_lossy(&digits).parse::<i64>().ok();
    let invalid = "the value or the sum is not a decimal integer that fits in 64 bits";
    let sum = before
        .and_then(|it| it.checked_add(by))
        .ok_or(Error::Other(invalid.to_owned()))?;
    bucket.set(key, sum.to_string().as_bytes())?;
    Ok(sum)
}

pub struct Cas {
    bucket: Bucket,
    key: String,
    seen: Found,
}

pub enum CasError {
    StoreError(Error),
    CasFailed(()),
}

impl Cas {
    pub fn new(bucket: &Bucket, key: &str) -> Result<Self, Error> {
        Ok(Self {
            bucket: bucket.clone(),
            key: key.to_owned(),
            seen: bucket.get(key)?,
        })
    }

    pub fn current(&self) -> Result<Found, Error> {
        Ok(self.seen.clone())
    }
}

pub fn swap(Cas { bucket, key, seen }: Cas, value: &[u8]) -> Result<(), CasError> {
    if bucket.get(&key).map_err(CasError::StoreError)? != seen {
        return Err(CasError::CasFailed(()));
    }
    bucket.set(&key, value).map_err(CasError::StoreError)
}
