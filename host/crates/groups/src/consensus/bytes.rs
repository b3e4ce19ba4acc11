//! The Raft component. `host/crates/embedded/build.rs` compiles the core module, and this module
//! wraps it as a component.

use std::sync::OnceLock;
use wit_component::ComponentEncoder;

/// Returns the bytes of the component.
///
/// # Errors
/// The module lacks the types of its world, which means that the binary was built incorrectly.
pub fn component_bytes() -> wasmtime::Result<&'static [u8]> {
    static BYTES: OnceLock<Result<Vec<u8>, String>> = OnceLock::new();
    let encode = || {
        let encoder = ComponentEncoder::default()
            .validate(false)
            .module(bookshop_embedded::RAFT);
        let bytes = encoder.and_then(|mut encoder| encoder.encode());
        bytes.map_err(|error| format!("{error:#}"))
    };
    match BYTES.get_or_init(encode) {
        Ok(bytes) => Ok(bytes),
        Err(reason) => Err(wasmtime::Error::msg(reason)),
    }
}
