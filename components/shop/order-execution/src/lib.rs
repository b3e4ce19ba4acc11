//! Executes an approved order exactly once despite crashes. This crate holds only the decision
//! logic and does no I/O.
//!
//! It coordinates a two-phase commit between payment and inventory. Its decision for an order is a
//! [`Record`] in the database, updated only by compare-and-swap, so a worker that takes over can
//! determine what remains to be done. Both the `order-executor` component and the simulator drive
//! it as follows:
//!
//! 1. A worker that has leased an order calls [`Execution::leased`]. Once a minute, recovery calls
//!    [`Execution::found`] for each record under [`KEY_PREFIX`] in the database. This finishes
//!    orders that are no longer leased, and leaves undecided orders to the queue.
//! 2. Call [`Execution::next`]. It has no side effects, and returns the same step until a result is
//!    reported.
//!    - [`Step::Calls`]: make any or all of these calls, concurrently or sequentially, and pass
//!      each call and its result to [`Execution::heard`]. [`Call`] documents each function and its
//!      possible results.
//!    - [`Step::Wait`]: wait, then call [`Execution::waited`].
//!    - [`Step::Done`]: the execution is finished and can be dropped.
//! 3. A worker that must stop calls [`Execution::stop`] at any time, and continues driving until
//!    the execution is done.
//!
//! Dropping an execution at any point is equivalent to a worker crash, and is safe by design. A
//! customer's request to cancel an order is a [`Cancellation`], which is driven in the same way.
//!
//! All times are milliseconds since 1970-01-01T00:00:00Z on a single clock, which should be close
//! to the queue's.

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
