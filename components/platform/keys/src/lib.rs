//! Shared code for stateful services: ordered keys, timers, a size-bounded ledger, and a compact
//! value encoding.
//!
//! This library is linked into `orders`, `order-queue`, `database`, `payment` and `fulfilment`.
//! Their logic is written against [`Keys`] and [`Timers`], which the host implements in the
//! component, and [`Memory`] and [`Alarms`] implement in native tests. It has no clock: the code
//! that opens the state passes in the result of `bookshop:platform/context.now-ms`.
//!
//! Without the `host` feature, only [`bytes`] is available, which needs no bindings.

#[cfg(feature = "host")]
#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
pub mod bytes;
#[cfg(feature = "host")]
mod ledger;
#[cfg(feature = "host")]
mod pin;
#[cfg(feature = "host")]
mod rate;
#[cfg(feature = "host")]
mod storage;
#[cfg(feature = "host")]
mod timers;

#[cfg(feature = "host")]
pub use ledger::{Ledger, Retention, entry_bytes};
#[cfg(feature = "host")]
pub use pin::Pin;
#[cfg(feature = "host")]
pub use rate::Rate;
#[cfg(feature = "host")]
pub use storage::{Bounded, Bytes, Direction, Keys, Memory, SCAN_MAX, Storage, Usage, prefix_end};
#[cfg(feature = "host")]
pub use timers::{Alarms, HostTimers, Timers};
