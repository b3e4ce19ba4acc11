//! Closed-loop clients of a host with replicated services, and the cost of their operations.

use crate::pair::microseconds;
use crate::report::{Row, grouped};
use crate::state_host::{Services, Work};
use crate::statistics::{Samples, Sorted};
use crate::{Outcome, process};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// Maximum number of connections. Using several involves more than one host thread.
pub const CONNECTIONS: usize = 4;

/// The parameters of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Variant {
    /// The operation that each client repeats.
    pub work: Work,
    /// Whether instances are reused.
    pub is_pooled: bool,
    /// The number of clients.
    pub clients: usize,
}

/// A measured run.
pub struct Load {
    /// Operations per second.
    pub rate: f64,
    latencies: Latencies,
    cpu_ms: f64,
    syncs: f64,
    client_cores: f64,
}

/// A run's operation latencies, in microseconds.
enum Latencies {
    /// All samples.
    All(Sorted),
    /// Percentiles reported by an external load client.
    Known { p50: f64, p99: f64, max: f64 },
}

impl Latencies {
    /// Returns p50, p99, p99.9 and the maximum, in column order. Unknown values are NaN.
    fn percentiles(&self) -> [f64; 4] {
        match self {
            Self::All(sorted) => {
                [50.0, 99.0, 99.9, 100.0].map(|percent| sorted.percentile(percent))
            }
            Self::Known { p50, p99, max } => [*p50, *p99, f64::NAN, *max],
        }
    }
}

/// Runs a variant for `warm_up`, then measures it for `time`. The calls run on the current runtime.
///
/// # Errors
/// A call fails.
pub async fn run(
    variant: Variant,
    api: SocketAddr,
    hosts: &[u32],
    warm_up: Duration,
    time: Duration,
) -> Outcome<Load> {
    let mut connections = Vec::new();
    for _ in 0..CONNECTIONS.min(variant.clients) {
        connections.push(Arc::new(Services::connect(api, variant.is_pooled).await?));
    }
    let operations = connections
        .into_iter()
        .cycle()
        .take(variant.clients)
        .map(|services| {
            move |number| {
                let services = Arc::clone(&services);
                async move { services.run(variant.work, number).await }
            }
        });
    closed_loop(operations.collect(), hosts, warm_up, time).await
}

/// Like [`run`], with one client for each of `operations`. Each call gets a unique number.
///
/// # Errors
/// An operation fails.
pub async fn closed_loop<Running: Future<Output = Outcome> + Send>(
    operations: Vec<impl Fn(u64) -> Running + Clone + Send + 'static>,
    hosts: &[u32],
    warm_up: Duration,
    time: Duration,
) -> Outcome<Load> {
    /// Continues across runs, because a reused number would be a known order or key.
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let run = async |time| -> Outcome<Samples> {
        let end = Instant::now() + time;
        let clients: Vec<_> = operations
            .iter()
            .cloned()
            .map(|operation| {
                tokio::spawn(async move {
                    let mut latencies = Vec::new();
                    while Instant::now() < end {
                        let number = NEXT.fetch_add(1, Ordering::Relaxed);
                        let started = Instant::now();
                        operation(number).await?;
                        latencies.push(microseconds(started.elapsed()));
                    }
                    Outcome::Ok(latencies)
                })
            })
            .collect();
        let mut latencies = Samples::default();
        for client in clients {
            latencies.extend(client.await??);
        }
        Ok(latencies)
    };
    run(warm_up).await?;
    let before = (
        cpu(hosts)?,
        process::cpu(std::process::id())?,
        process::flushes()?,
    );
    let started = Instant::now();
    let latencies = run(time).await?;
    let seconds = started.elapsed().as_secs_f64();
    let count = f64::from(u32::try_from(latencies.count())?);
    Ok(Load {
        rate: count / seconds,
        latencies: Latencies::All(latencies.sorted()),
        cpu_ms: (cpu(hosts)? - before.0).as_secs_f64() * 1e3 / count,
        syncs: (process::flushes()? - before.2) / count,
        client_cores: (process::cpu(std::process::id())? - before.1).as_secs_f64() / seconds,
    })
}

/// Returns the total CPU time of these processes.
fn cpu(hosts: &[u32]) -> Outcome<Duration> {
    hosts.iter().map(|host| process::cpu(*host)).sum()
}

impl Load {
    /// Builds a run from a load client's report, which has only p50, p99 and the maximum, in
    /// microseconds.
    #[must_use]
    pub fn reported(
        rate: f64,
        [p50, p99, max]: [f64; 3],
        cpu_ms: f64,
        syncs: f64,
        client_cores: f64,
    ) -> Self {
        Self {
            rate,
            latencies: Latencies::Known { p50, p99, max },
            cpu_ms,
            syncs,
            client_cores,
        }
    }

    /// Returns the median latency in microseconds.
    #[must_use]
    pub fn p50_us(&self) -> f64 {
        self.latencies.percentiles()[0]
    }
}

/// Returns the run with the median rate, and the range of all rates.
#[must_use]
pub fn median(mut loads: Vec<Load>) -> Option<(Load, String)> {
    loads.sort_by(|one, other| one.rate.total_cmp(&other.rate));
    let (low, high) = (loads.first()?.rate, loads.last()?.rate);
    let middle = (loads.len() - 1) / 2;
    let spread = format!("{}–{}", grouped(low, 0), grouped(high, 0));
    Some((loads.swap_remove(middle), spread))
}

/// Appends a run's cells to `row`.
#[must_use]
pub fn cells(row: Row, load: &Load, spread: String) -> Row {
    let [p50, p99, p999, max] = load.latencies.percentiles();
    row.number("per s", load.rate, 0)
        .text("spread", spread)
        .number("p50 µs", p50, 0)
        .number("p99 µs", p99, 0)
        .number("p99.9 µs", p999, 0)
        .number("max µs", max, 0)
        .number("CPU-ms each", load.cpu_ms, 3)
        .number("syncs each", load.syncs, 2)
        .number("client cores", load.client_cores, 2)
}
