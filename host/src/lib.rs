//! `bookshop-host` runs distributed applications made of WebAssembly components.
//!
//! See docs/architecture.md for an overview. The modules are layers, listed here in the order in
//! which a request passes through them. Each uses only those below it.
//!
//! [`client`] is for applications outside the cluster. It stays compatible in later versions, as do
//! the types in its signatures ([`os::Os`], [`call_error`], [`codec`]). Everything else is internal
//! and may change in any version.

pub mod simulation;

pub mod cli;
pub mod host;

pub mod admin;
pub mod serve;

pub mod router;
pub mod transport;

pub mod control;
pub mod groups;
pub mod services;

pub mod component;
pub mod replica;
pub mod storage;

pub mod client;

pub mod call;
pub mod config;
pub mod telemetry;
pub mod values;

pub mod os;

pub use call::call_error;
pub use values::codec;
