//! Runs an axum `Router` as a service, and gives it typed access to the platform.
//!
//! Outside WebAssembly the platform is replaced by the in-memory fakes in the module `fake`, so
//! `cargo test` needs no host. bookshop-host replaces this directory on every build: do not edit it.

pub mod config;
mod error;
pub mod http;
pub mod metrics;
pub mod passwords;
pub mod postgres;
pub mod sql;
mod store;

#[cfg(not(target_family = "wasm"))]
pub mod fake;
#[cfg(target_family = "wasm")]
#[doc(hidden)]
pub mod host;

#[cfg(not(target_family = "wasm"))]
use fake::platform;
#[cfg(target_family = "wasm")]
use host::platform;

pub use error::{Error, ErrorKind, Result};
pub use store::Store;

/// The interfaces that `bookshop-host new --import` added, one module each.
///
/// In a test, `fake_NAME(handler)` supplies the function `NAME`.
pub mod services {
    include!(concat!(env!("OUT_DIR"), "/services.rs"));
}

/// The generated bindings of all imports. They have no fakes, except for those in [`services`].
#[allow(warnings, clippy::all, reason = "generated code")]
pub mod bindings {
    include!(concat!(env!("OUT_DIR"), "/bindings.rs"));
}

#[doc(hidden)]
pub use axum::Router;

/// Serves the `Router` that an expression returns: `bookshop::serve!(app());`.
///
/// The expression runs for every request, and may use `.await`.
#[macro_export]
macro_rules! serve {
    ($router:expr) => {
        const _: () = {
            #[cfg_attr(not(target_family = "wasm"), allow(dead_code))]
            async fn bookshop_router() -> $crate::Router {
                $router
            }

            #[cfg(target_family = "wasm")]
            const _: () = {
                use $crate::host::wasip2::{self, exports, http::types};

                struct Handler;
                wasip2::http::proxy::export!(Handler);

                impl exports::http::incoming_handler::Guest for Handler {
                    fn handle(request: types::IncomingRequest, out: types::ResponseOutparam) {
                        $crate::host::handle(bookshop_router(), request, out);
                    }
                }
            };
        };
    };
}
