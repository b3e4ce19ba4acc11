//! What services that keep state share: ordered keys, timers, a ledger in bounded room, and a compact form for values.
//!
//! A library that becomes part of `orders`, `order-queue`, `database`, `payment` and `fulfilment`. Their logic is written against [`Keys`] and
//! [`Timers`], which are the host's in the component and a [`Memory`] and [`Alarms`] in native tests. The time is no part of it: whoever opens
//! the state passes in what `bookshop:platform/context.now-ms` said.
//!
//! Without the feature `host` there is only [`bytes`], which needs no bindings.

#[cfg(feature = "host")]
#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated: values cross the component's border as raw memory, and the documentation is in the WIT"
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
