//! Daemons: components that export `wasi:cli/run` and run for as long as their host does.
//!
//! The supervisor sets the desired state through [`Daemon`]. [`Daemons`] is the thread that all
//! daemons on a host share, so that a busy daemon does not slow down requests. [`runner`] restarts
//! a daemon after failures and signals it to stop, and [`execution`] performs one run. A daemon
//! keeps its store for the whole run and serves no calls from it. Any other functions that it
//! exports run in separate stores.

mod backoff;
mod execution;
mod handle;
mod runner;
mod thread;

pub use handle::{Daemon, DaemonState, Phase};
pub use thread::{Daemons, Options, start};
