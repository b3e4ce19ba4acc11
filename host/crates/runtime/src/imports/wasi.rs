//! The WASI context of one call: the host's clocks and randomness, output to the log, no files, and
//! only granted sockets.

use crate::imports::capability::{Capability, Link, WASI_VERSIONS};
use crate::imports::logging::GuestOutput;
use crate::imports::sockets;
use crate::service::Service;
use bookshop_config::{Grant, Table};
use bookshop_os::{Clock, Entropy, process};
use bookshop_telemetry::{Call, Level};
use rand_core::TryRng;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use wasmtime_wasi::p2::pipe::MemoryInputPipe;
use wasmtime_wasi::{HostMonotonicClock, HostWallClock, WasiCtx, WasiCtxBuilder};

/// Links all of wasmtime's WASI, including the packages that other capabilities restrict.
pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["wasi:cli", "wasi:clocks", "wasi:random"],
    versions: WASI_VERSIONS,
    link: Link::Shared(bookshop_wasi::add_to_linker),
    ..Capability::DEFAULT
};

/// WASI 0.3 has no `wasi:io`.
pub(super) const IO: Capability = Capability {
    interfaces: &["wasi:io"],
    versions: &["0.2.x"],
    ..Capability::DEFAULT
};

/// Maximum random bytes per request. More than any guest needs, yet small enough to block the
/// thread for only a fraction of a second.
const RANDOM_BYTES_MAX: u64 = 16 << 20;

/// The WASI state of a store: its context, and the output streams that are flushed when a call
/// ends.
pub(super) struct Wasi {
    /// The WASI context.
    pub context: WasiCtx,
    /// `None` if the guest uses this process's standard streams.
    outputs: Option<[GuestOutput; 2]>,
}

impl Wasi {
    /// Creates the context for calls to `service`.
    #[must_use]
    pub(super) fn new(service: &Arc<Service>) -> Self {
        let outputs = [Level::Info, Level::Warn].map(|level| GuestOutput::new(service, level));
        Self {
            context: context(service, &service.name, |builder| {
                let [stdout, stderr] = &outputs;
                builder.stdout(stdout.clone()).stderr(stderr.clone());
            }),
            outputs: Some(outputs),
        }
    }

    /// Creates the context for a command component named `called`, which uses this process's
    /// standard streams.
    #[must_use]
    pub(crate) fn of_program(service: &Arc<Service>, called: &str) -> Self {
        Self {
            context: context(service, called, |builder| {
                builder.inherit_stdio();
            }),
            outputs: None,
        }
    }

    /// Attributes subsequent output to `call`.
    pub(super) fn belong_to(&self, call: Call) {
        let outputs = self.outputs.iter().flatten();
        outputs.for_each(|output| output.belong_to(call));
    }

    /// Flushes incomplete output lines at the end of a call.
    pub(super) fn end_lines(&self) {
        let outputs = self.outputs.iter().flatten();
        outputs.for_each(GuestOutput::end_line);
    }
}

/// Flushes the output of a failed call or a daemon, which end when their store is dropped.
impl Drop for Wasi {
    fn drop(&mut self) {
        self.end_lines();
    }
}

fn context(
    service: &Arc<Service>,
    called: &str,
    connect: impl FnOnce(&mut WasiCtxBuilder),
) -> WasiCtx {
    let os = &service.os;
    let mut builder = WasiCtx::builder();
    builder
        .wall_clock(GuestClock(Arc::clone(&os.clock)))
        .monotonic_clock(GuestClock(Arc::clone(&os.clock)))
        .secure_random(GuestRandom::new(&os.entropy))
        .insecure_random(GuestRandom::new(&os.entropy))
        .insecure_random_seed(u128::from(os.entropy.next()) << 64 | u128::from(os.entropy.next()))
        .max_random_size(RANDOM_BYTES_MAX);
    connect(&mut builder);
    surround(&mut builder, service, called);
    // `sockets` has already checked whether a socket may be created at all.
    let asked = Arc::clone(service);
    builder
        .allow_udp(true)
        .allow_tcp(true)
        .allow_ip_name_lookup(false)
        .socket_addr_check(move |address, purpose| sockets::check(&asked, address, purpose));
    builder.build()
}

/// Sets a component's environment variables, arguments and standard input from its configuration.
fn surround(builder: &mut WasiCtxBuilder, service: &Service, called: &str) {
    let around = &service.config.surroundings;
    let granted = service
        .config
        .grants
        .iter()
        .filter_map(|grant| match grant {
            Grant::Env { name } => Some(name),
            _ => None,
        });
    // Values set in `env` take precedence over the host's environment.
    let is_set =
        |name: &&String| !around.env.contains_key(*name) && !around.env_secrets.contains_key(*name);
    for name in granted.filter(is_set) {
        if let Some(value) = process::variable(name) {
            builder.env(name, value);
        }
    }
    let secrets = service.secrets.table(Table::ENV);
    for (name, value) in around.env.iter().chain(&*secrets) {
        builder.env(name, value);
    }
    // By convention, the first argument is the command name.
    builder.arg(called).args(&around.args);
    let stdin = service.files.given().stdin.clone();
    if !stdin.is_empty() {
        builder.stdin(MemoryInputPipe::new(stdin));
    }
}

struct GuestClock(Arc<dyn Clock>);

impl HostWallClock for GuestClock {
    fn resolution(&self) -> Duration {
        Duration::from_nanos(1)
    }

    fn now(&self) -> Duration {
        self.0.wall()
    }
}

impl HostMonotonicClock for GuestClock {
    fn resolution(&self) -> u64 {
        1
    }

    fn now(&self) -> u64 {
        u64::try_from(self.0.monotonic().as_nanos()).unwrap_or(u64::MAX)
    }
}

/// Buffered randomness for one call. The buffer grows with demand, because wasmtime requests one
/// number at a time even when a guest wants a megabyte.
struct GuestRandom {
    entropy: Arc<dyn Entropy>,
    drawn: Vec<u8>,
    used: usize,
}

impl GuestRandom {
    /// Most calls need only a number or two.
    const DRAWN_MIN: usize = 32;
    const DRAWN_MAX: usize = 16 << 10;

    fn new(entropy: &Arc<dyn Entropy>) -> Self {
        Self {
            entropy: Arc::clone(entropy),
            drawn: Vec::new(),
            used: 0,
        }
    }

    fn next<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        if self.drawn.len() - self.used < N {
            let more = (self.drawn.len() * 2).clamp(Self::DRAWN_MIN, Self::DRAWN_MAX);
            self.drawn.resize(more, 0);
            self.entropy.fill(&mut self.drawn);
            self.used = 0;
        }
        bytes.copy_from_slice(&self.drawn[self.used..self.used + N]);
        self.used += N;
        bytes
    }
}

impl TryRng for GuestRandom {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok(u32::from_le_bytes(self.next()))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(u64::from_le_bytes(self.next()))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        self.entropy.fill(bytes);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;

    /// Counts up, so that reused bytes are detected.
    struct Counting(Mutex<u64>);

    impl Entropy for Counting {
        fn fill(&self, bytes: &mut [u8]) {
            for chunk in bytes.chunks_mut(8) {
                let mut next = self.0.lock().expect("the lock is not poisoned");
                chunk.copy_from_slice(&next.to_le_bytes()[..chunk.len()]);
                *next += 1;
            }
        }
    }

    #[test]
    fn no_randomness_is_given_twice() {
        let entropy: Arc<dyn Entropy> = Arc::new(Counting(Mutex::new(0)));
        let mut random = GuestRandom::new(&entropy);
        let drawn =
            (0..100_000).map(|_| random.try_next_u64().unwrap_or_else(|never| match never {}));
        assert!(drawn.is_sorted_by(|one, next| one < next));
    }
}
