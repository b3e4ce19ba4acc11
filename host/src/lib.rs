//! `bookshop-host` runs distributed applications made of WebAssembly components.
//!
//! This package owns the command line. The host itself is in the crates of `host/crates`, which
//! docs/architecture.md describes.
//!
//! The public API is [`client`] and the types in its signatures: [`os::Os`], [`call_error`] and
//! [`codec`]. It stays compatible across versions. Everything else is internal.

#![warn(unreachable_pub)]

#[doc(hidden)]
pub mod cli;

pub use bookshop_call::call_error;
pub use bookshop_client as client;
pub use bookshop_os as os;
pub use bookshop_values::codec;

/// An earlier release's path to [`call_error`].
#[doc(hidden)]
pub mod call {
    pub use crate::call_error;
}

/// An earlier release's path to [`codec`].
#[doc(hidden)]
pub mod values {
    pub use crate::codec;
}
