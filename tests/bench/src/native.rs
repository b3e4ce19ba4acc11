//! The baselines for S1: the same checkout as native programs, from `peers/checkout`.

use crate::child::Owned;
use crate::cluster_file::free_addresses;
use crate::{Outcome, paths};
use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Timeout for a process to start listening.
const PATIENCE: Duration = Duration::from_secs(30);

/// A variant's table label and start function.
pub type Variant = (&'static str, fn() -> Outcome<Native>);

/// The measured variants.
pub const VARIANTS: [Variant; 2] = [
    ("native, five processes, events", start_events),
    ("native, one process", start_monolith),
];

/// A running shop of native processes. It has no state to preserve, so it is killed on drop.
pub struct Native {
    processes: Vec<Owned>,
    /// The HTTP address.
    pub http: SocketAddr,
}

/// Checks that the binaries are built.
///
/// # Errors
/// See [`paths::peer`].
pub fn check() -> Outcome {
    let names = ["participant", "conductor", "frontend", "monolith"];
    names
        .iter()
        .try_for_each(|name| paths::peer(name).map(drop))
}

/// Starts five gRPC processes. A checkout makes thirteen calls, with the shop's events and vector
/// clocks, and syncs its decision.
fn start_events() -> Outcome<Native> {
    let addresses: [SocketAddr; 5] = free_addresses(5)?
        .try_into()
        .map_err(|_| "expected five addresses")?;
    let [verification, fraud, suggestions, orchestrator, http] = addresses;
    let mut processes = Vec::new();
    // The orchestrator's index in the vector clock is 0.
    for (place, address) in (1..).zip([verification, fraud, suggestions]) {
        processes.push(start("participant", place, &[address])?);
    }
    let calls = [orchestrator, verification, fraud, suggestions];
    processes.push(start("conductor", 0, &calls)?);
    processes.push(start("frontend", 0, &[http, orchestrator])?);
    Ok(Native { processes, http })
}

/// Starts one process that applies the same rules as function calls, without events or clocks.
fn start_monolith() -> Outcome<Native> {
    let addresses = free_addresses(1)?;
    Ok(Native {
        http: addresses[0],
        processes: vec![start("monolith", 0, &addresses)?],
    })
}

/// Starts a binary with its own address and those that it calls, and waits until it listens.
fn start(name: &str, place: u32, addresses: &[SocketAddr]) -> Outcome<Owned> {
    let mut command = Command::new(paths::peer(name)?);
    command.args(addresses.iter().map(SocketAddr::to_string));
    // These binaries are faster with one thread per process than with the multi-threaded runtime.
    command
        .env("THREADS", "1")
        .env("PLACE", place.to_string())
        .env("JOURNAL", paths::data()?.join("native-decisions"))
        .env_remove("RUST_BACKTRACE")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut process = Owned::spawn(&mut command)?;
    process.until_listening(addresses[0], PATIENCE)?;
    Ok(process)
}

impl Native {
    /// Returns the IDs of all its processes.
    #[must_use]
    pub fn pids(&self) -> Vec<u32> {
        self.processes.iter().map(Owned::pid).collect()
    }
}
