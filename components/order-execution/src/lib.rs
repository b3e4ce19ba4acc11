//! How an approved order is carried out once, whatever dies: decisions without input or output.
//!
//! The coordinator of a two-phase commit between payment and inventory. What it decided about an order is a [`Record`] in the database, changed by
//! compare-and-swap only, so whoever takes the order over finds out what is left to do. The component `order-executor` and the simulator both drive this:
//!
//! 1. A worker that leased an order makes an [`Execution::leased`] of it. Somebody who finds a record in the database, below [`KEY_PREFIX`], makes an
//!    [`Execution::found`], once a minute: it finishes what nobody leases any more, and leaves undecided orders to the queue.
//! 2. Ask [`Execution::next`]. It changes nothing, and says the same until something is heard.
//!    - [`Step::Calls`]: make all of these calls, or any of them, at the same time or one after the other, and give each answer to [`Execution::heard`],
//!      with the call. [`Call`] says which function is meant, and which answers there are.
//!    - [`Step::Wait`]: let the time pass, then call [`Execution::waited`].
//!    - [`Step::Done`]: that was all. Drop it.
//! 3. A worker that has to finish calls [`Execution::stop`], at any time, and goes on as before until it is done.
//!
//! Dropping an execution at any point is a crash of its worker, and does no harm: that is what all this is for. A customer's wish to cancel an order is a
//! [`Cancellation`], which is driven in the same way.
//!
//! All times are of one clock, which should be near that of the queue: milliseconds since 1970-01-01T00:00:00Z.

mod call;
mod cancellation;
mod execution;
mod lease;
mod order;
mod record;
mod settlement;
mod stage;

pub use call::{Answer, Call, Entry, Standing, Status, Step};
pub use cancellation::{Cancellation, Cancelled};
pub use execution::{Execution, Outcome, Work};
pub use lease::Lease;
pub use order::{Item, Order, ShippingMethod};
pub use record::{KEY_PREFIX, Record, State, key};

#[cfg(test)]
mod tests;
