//! A network that delays and drops messages between the nodes of `day1-node`, and a demo of it.
//!
//! Called by users through `bookshop:day1/network`. Stateless. The caller's seed determines each
//! message's outcome; only the waiting itself is real.
//!
//! Without the `component` feature this is a library, which the simulator uses to run the demo on
//! hosts that crash.

#[cfg(feature = "component")]
#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
#[cfg(feature = "component")]
mod component;
pub mod network;
pub mod play;
pub mod random;
pub mod steps;
