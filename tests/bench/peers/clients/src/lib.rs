//! Closed-loop load shared by the clients: each of N tasks repeats one operation until the time is
//! up.
//!
//! All tasks run on one thread, to minimize the client's use of the machine that it shares with the
//! servers.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// Operations that start during this initial period are excluded from the latencies and the rate.
pub const WARM_UP: Duration = Duration::from_secs(2);

/// The value that every write carries.
pub const VALUE: [u8; 256] = [b'v'; 256];

/// The results of a run.
#[derive(Default)]
pub struct Tally {
    /// Latencies of the measured operations.
    pub latencies: Vec<Duration>,
    /// All operations, including the warm-up. The whole run's CPU time is divided by this.
    pub done: u32,
}

impl Tally {
    /// Summarizes the operations that started within `time` as JSON.
    ///
    /// # Errors
    /// No operation was measured.
    pub fn report(mut self, time: Duration) -> Result<Value> {
        self.latencies.sort_unstable();
        let last = self.latencies.len().checked_sub(1);
        let last = last.context("no operation completed")?;
        let us = |percent: usize| self.latencies[last * percent / 100].as_secs_f64() * 1e6;
        Ok(json!({
            "rate": self.latencies.len() as f64 / time.as_secs_f64(),
            "p50_us": us(50),
            "p99_us": us(99),
            "max_us": us(100),
            "done": self.done,
        }))
    }
}

/// Runs `clients` tasks for [`WARM_UP`] and then for `time`. Each calls `operation` with its client
/// number and iteration.
///
/// # Errors
/// An operation failed. A rate that includes errors would not be comparable.
pub async fn closed_loop<Running>(
    clients: usize,
    time: Duration,
    operation: impl Fn(usize, u64) -> Running + Clone + Send + 'static,
) -> Result<Value>
where
    Running: Future<Output = Result<()>> + Send,
{
    let counts_from = Instant::now() + WARM_UP;
    let mut tasks = JoinSet::new();
    for client in 0..clients {
        let operation = operation.clone();
        tasks.spawn(async move {
            let mut own = Tally::default();
            while let began = Instant::now()
                && began < counts_from + time
            {
                operation(client, own.done.into()).await?;
                own.done += 1;
                if began >= counts_from {
                    own.latencies.push(began.elapsed());
                }
            }
            anyhow::Ok(own)
        });
    }
    let mut all = Tally::default();
    while let Some(own) = tasks.join_next().await {
        let own = own??;
        all.latencies.extend(own.latencies);
        all.done += own.done;
    }
    all.report(time)
}

/// The arguments of every load client: `WHAT URL[,URL…] CLIENTS SECONDS`.
pub struct Arguments {
    /// The operation.
    pub what: String,
    /// The server URLs.
    pub urls: Vec<String>,
    /// Number of concurrent operations.
    pub clients: usize,
    /// The measurement duration.
    pub time: Duration,
}

impl Arguments {
    /// Parses this process's arguments.
    ///
    /// # Errors
    /// They are not four valid arguments.
    pub fn parse() -> Result<Self> {
        let arguments: Vec<String> = std::env::args().skip(1).collect();
        let arguments = <[String; 4]>::try_from(arguments).ok();
        let [what, urls, clients, seconds] =
            arguments.context("the arguments are WHAT URL[,URL…] CLIENTS SECONDS")?;
        Ok(Self {
            what,
            urls: urls.split(',').map(str::to_owned).collect(),
            clients: clients.parse().context("CLIENTS must be a number")?,
            time: Duration::from_secs(seconds.parse().context("SECONDS must be a number")?),
        })
    }
}
