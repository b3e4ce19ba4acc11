//! Forwards the requests of a `[database.NAME]` to the host's SQLite.
//!
//! Embedded in the host (`host/crates/embedded/build.rs`). Because a database is a component, it
//! gets routing, replication, deduplication and state migration like any replicated service. A
//! cluster may keep running the copy that an earlier host version built, so it must have no logic.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;

use bindings::bookshop::database::engine;
use bindings::exports::bookshop::database::requests;
use bindings::exports::bookshop::platform::migration;

/// The component.
pub struct Service;

impl requests::Guest for Service {
    fn read(request: String) -> String {
        engine::run(&request)
    }

    fn write(request: String) -> String {
        engine::run(&request)
    }
}

impl migration::Guest for Service {
    fn migrate(_from: Option<String>) {
        engine::migrate();
    }
}
