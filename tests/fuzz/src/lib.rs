//! One fuzz function for each parser of untrusted input. Each takes bytes and panics if the parser
//! violates a guarantee.
//!
//! Both cargo-fuzz (`fuzz_targets/`) and the bounded run of `cargo test` (`tests/`) use these
//! functions. A new parser needs a module here, a fuzz target and a test.

mod decode;
mod json;
pub mod message;
mod replica;
mod sql;
mod text;

pub use decode::{check_bytes, decode};
pub use json::{TYPES, json};
pub use replica::replica;
pub use sql::sql_protocol;
pub use text::{
    component_header, config, embedded_files, password_hash, postgres_address, store_file,
};
