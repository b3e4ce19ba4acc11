//! Names and small types that the other crates share. Nothing here performs I/O or uses wasmtime.

#![warn(unreachable_pub)]

pub mod error_chain;
pub mod interface;
pub mod slice;

/// The product's name in user agents and telemetry.
pub const PRODUCT: &str = "bookshop-host";
