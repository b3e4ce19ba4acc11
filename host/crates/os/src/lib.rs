//! The only code that accesses the outside world: time, network, disk, randomness, processes and
//! the task executor.
//!
//! All other code receives an [`Os`] and can therefore run on seeded fakes. `main.rs` builds the
//! real one. Tasks run on tokio's current-thread runtime, both in production and in the simulator,
//! so [`task`] is a set of functions, not a trait.
//!
//! # Invariants
//! - No other crate of the host reads a clock, opens a file or socket, or starts a task. Clippy and
//!   `cargo xtask tidy` enforce this. The registry client in `cli/oci` is the exception.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this module wraps the operating system"
)]

use std::sync::Arc;

pub mod block;
pub mod clock;
pub mod connect;
pub mod console;
pub mod disk;
pub mod entropy;
pub mod executor;
pub mod fake;
pub mod http;
pub mod json_stderr;
pub mod listeners;
pub mod network;
pub mod owner;
pub mod process;
pub mod public_address;
pub mod service_manager;
pub mod signal;
pub mod stream;
pub mod task;
pub mod temp_dir;
pub mod terminal;
pub mod trust;
pub mod usage;

pub use block::{BlockDisk, BlockFile};
pub use clock::Clock;
pub use disk::Disk;
pub use entropy::Entropy;
pub use network::Network;

/// All sources of nondeterminism.
#[derive(Clone)]
pub struct Os {
    /// Monotonic time, wall time and sleeping.
    pub clock: Arc<dyn Clock>,
    /// This host's files.
    pub disk: Arc<dyn Disk>,
    /// Files that are written in place: the log and the state store.
    pub blocks: Arc<dyn BlockDisk>,
    /// Random bytes.
    pub entropy: Arc<dyn Entropy>,
    /// Listening sockets and connections.
    pub network: Arc<dyn Network>,
}

impl Os {
    /// Returns the implementation backed by the real operating system.
    #[must_use]
    pub fn real() -> Self {
        Self {
            clock: Arc::new(clock::RealClock::start()),
            disk: Arc::new(disk::RealDisk),
            blocks: Arc::new(block::RealBlockDisk),
            entropy: Arc::new(entropy::RealEntropy),
            network: Arc::new(network::RealNetwork::of_this_process()),
        }
    }
}
