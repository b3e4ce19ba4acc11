//! Shared code of the checkout services: vector clocks, event ordering, and the per-order state
//! that each service holds during a checkout.
//!
//! This library is linked into `orchestrator`, `transaction-verification`, `fraud-detection`,
//! `suggestions`, `orders` and other components. It defines the order in which events may happen,
//! but not what they do.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
pub mod bindings;
mod clock;
mod email;
mod event;
mod failure;
mod kept;
mod misconfigured;
pub mod record;
pub mod refusal;
pub mod store;
pub mod telemetry;

pub use clock::Service;
pub use email::is_email;
pub use event::missing;
pub use failure::InWords;
pub use kept::{Performed, clear, init, perform};
pub use keys::bytes;
pub use misconfigured::Misconfigured;
