//! Stores the requests of the lab1 application (see docs/courses.md).
//!
//! Called by the application's `api` and by users. The configuration determines how many hosts
//! store the requests.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod book;

use bindings::bookshop::platform::call_error::{CallError, Failure};
use bindings::bookshop::platform::context;
use bindings::exports::bookshop::courses::requests::{Guest, Request};
use keys::Storage;

/// The component.
pub struct Db;

impl Guest for Db {
    async fn add(path: String) -> Result<u64, CallError> {
        book::add(&Storage, &path, context::now_ms()).map_err(|error| {
            CallError::Incompatible(Failure {
                service: env!("CARGO_PKG_NAME").into(),
                message: error.to_string(),
            })
        })
    }

    async fn latest(limit: u32) -> Result<Vec<Request>, CallError> {
        let entries = book::latest(&Storage, limit).into_iter();
        let requests = entries.map(|entry| Request {
            number: entry.number,
            path: entry.path,
            received_at_ms: entry.received_at_ms,
        });
        Ok(requests.collect())
    }
}
