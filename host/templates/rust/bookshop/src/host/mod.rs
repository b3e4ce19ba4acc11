//! Connects the library to the host. Only `serve!` and the library use this module.

mod body;
mod client;
mod head;
mod runtime;
mod server;

pub use server::handle;
pub use wasip2;

/// The imports that the library calls. The module `fake` has one with the same signatures.
///
/// The linker drops the unused ones, so a service needs to configure only what it calls.
pub(crate) mod platform {
    pub use super::client::send;
    pub use crate::bindings::bookshop::platform::{passwords, postgres, sql, telemetry};
    pub use crate::bindings::wasi::config::store as config;

    pub mod keyvalue {
        pub use crate::bindings::wasi::keyvalue::atomics::{Cas, CasError, increment, swap};
        pub use crate::bindings::wasi::keyvalue::batch::get_many;
        pub use crate::bindings::wasi::keyvalue::store::{Bucket, open};
    }
}
