//! Holds the keys of a store, which services read and write through `wasi:keyvalue` if the cluster
//! file grants them `stores`.
//!
//! Embedded in the host (`host/crates/embedded/build.rs`), which runs it as a replicated service
//! for each `[store.NAME]` and calls it on behalf of those services. All state is in the host's
//! storage, and time is the time of the store's history.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod number;
mod record;
mod store;

use bindings::bookshop::platform::context;
use bindings::exports::bookshop::platform::timer_handler;
use bindings::exports::bookshop::store::keys::{Guest, Page, Value};
use bindings::wasi::config::store as config;
use data_encoding::BASE64;
use keys::{Bytes, HostTimers, Storage};
use store::Store;

/// The component.
pub struct Service;

impl Guest for Service {
    fn get(keys: Vec<String>) -> Vec<Option<Value>> {
        let values = open().get(&keys).into_iter();
        values.map(|value| value.map(carried)).collect()
    }

    fn size(key: String) -> Option<u32> {
        open().size(&key)
    }

    fn scan(prefix: String, after: Option<String>, limit: u32) -> Page {
        let store::Page { keys, next } = open().scan(&prefix, after.as_deref(), limit);
        Page { keys, next }
    }

    fn set(pairs: Vec<(String, Value)>) -> Result<(), String> {
        let pair = |(key, value)| Ok((key, bytes(value)?));
        let pairs: Result<Vec<_>, String> = pairs.into_iter().map(pair).collect();
        open().set(&pairs?)
    }

    fn delete(keys: Vec<String>) -> u32 {
        open().delete(&keys)
    }

    fn increment(key: String, by: u64) -> Result<u64, String> {
        open().add(&key, i128::from(by))
    }

    fn add(key: String, number: i64) -> Result<i64, String> {
        open().add(&key, i128::from(number))
    }

    fn swap(key: String, old: Option<Value>, new: Value) -> Result<bool, String> {
        let old = old.map(bytes).transpose()?;
        open().swap(&key, old, bytes(new)?)
    }
}

impl timer_handler::Guest for Service {
    fn on_timer(key: String, _payload: Vec<u8>) {
        // Ignore the timers of later versions, which set them again.
        if key == store::TIMER {
            open().expire();
        }
    }
}

fn open() -> Store<'static, Storage, HostTimers> {
    let ttl_ms = config::get("ttl-ms").ok().flatten();
    Store {
        keys: &Storage,
        timers: &HostTimers,
        now_ms: context::now_ms(),
        ttl_ms: ttl_ms.map(|text| text.parse().expect("the host writes a number")),
    }
}

/// Encodes a value for transport.
fn carried(bytes: Bytes) -> Value {
    match String::from_utf8(bytes) {
        Ok(text) => Value::Text(text),
        Err(error) => Value::Base64(BASE64.encode(error.as_bytes())),
    }
}

/// Decodes a received value.
fn bytes(value: Value) -> Result<Bytes, String> {
    match value {
        Value::Text(text) => Ok(text.into_bytes()),
        Value::Base64(text) => BASE64
            .decode(text.as_bytes())
            .map_err(|error| format!("the value is not base64: {error}")),
    }
}
