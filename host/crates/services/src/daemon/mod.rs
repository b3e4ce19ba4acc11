//! Daemons: components that export `wasi:cli/run` and run for as long as their host does.
//!
//! The supervisor sets the desired state through [`Daemon`]. [`Daemons`] is the thread that all
//! daemons on a host share, so that a busy daemon does not slow down requests. [`keeper`] restarts
//! a daemon after failures and signals it to stop, and [`life`] performs one run. A daemon keeps
//! its store for the whole run and serves no calls from it. Any other functions that it exports run
//! in separate stores.

mod backoff;
mod handle;
mod keeper;
mod life;
mod thread;

pub use handle::{Condition, Daemon, Phase};
pub use thread::{Daemons, Options, start};
