//! S1's peers: the same checkout as native programs, from `peers/checkout`.

use crate::child::Owned;
use crate::cluster_file::free_addresses;
use crate::{Outcome, paths};
use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Longest wait for a program to listen.
const PATIENCE: Duration = Duration::from_secs(30);

/// What a variant is called in the tables, and how it is started.
pub type Variant = (&'static str, fn() -> Outcome<Native>);

/// All that is measured.
pub const VARIANTS: [Variant; 2] = [
    ("native, five processes, events", start_events),
    ("native, one process", start_monolith),
];

/// A running shop of native processes, killed when this is dropped: it keeps nothing.
pub struct Native {
    processes: Vec<Owned>,
    /// Where it serves HTTP.
    pub http: SocketAddr,
}

/// Whether the programs are built.
///
/// # Errors
/// See [`paths::peer`].
pub fn check() -> Outcome {
    let names = ["participant", "conductor", "frontend", "monolith"];
    names
        .iter()
        .try_for_each(|name| paths::peer(name).map(drop))
}

/// Five processes that talk gRPC: thirteen calls a checkout, with the events and vector clocks of the shop, and a decision that is synced.
fn start_events() -> Outcome<Native> {
    let addresses: [SocketAddr; 5] = free_addresses(5)?
        .try_into()
        .map_err(|_| "there are not five addresses")?;
    let [verification, fraud, suggestions, orchestrator, http] = addresses;
    let mut processes = Vec::new();
    // The orchestrator's place in the vector clock is 0.
    for (place, address) in (1..).zip([verification, fraud, suggestions]) {
        processes.push(start("participant", place, &[address])?);
    }
    let calls = [orchestrator, verification, fraud, suggestions];
    processes.push(start("conductor", 0, &calls)?);
    processes.push(start("frontend", 0, &[http, orchestrator])?);
    Ok(Native { processes, http })
}

/// The same rules as function calls of one process, with no events and no clocks.
fn start_monolith() -> Outcome<Native> {
    let addresses = free_addresses(1)?;
    Ok(Native {
        http: addresses[0],
        processes: vec![start("monolith", 0, &addresses)?],
    })
}

/// Starts a program with its own address and those it calls, and waits until it listens.
fn start(name: &str, place: u32, addresses: &[SocketAddr]) -> Outcome<Owned> {
    let mut command = Command::new(paths::peer(name)?);
    command.args(addresses.iter().map(SocketAddr::to_string));
    // One thread a process is the faster of the two ways in which these programs run.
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
    /// All its processes.
    #[must_use]
    pub fn pids(&self) -> Vec<u32> {
        self.processes.iter().map(Owned::pid).collect()
    }
}
