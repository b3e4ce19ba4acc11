//! Clients of the `ledger` fixture.

use crate::Outcome;
use crate::cluster_file::Addresses;
use crate::statistics::Samples;
use bookshop_host::client::{CallOptions, Client, ClientError};
use bookshop_os::{Os, task};
use serde_json::json;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

const ACCOUNTS: usize = 10_000;

/// Clients that call `book`, spread over the hosts, each with one call in flight.
pub struct Load<'a> {
    /// The hosts to call.
    pub hosts: &'a [Addresses],
    /// The service name.
    pub service: &'a str,
    /// The number of clients.
    pub clients: usize,
    /// Whether calls have idempotency keys.
    pub has_keys: bool,
}

/// The results that the clients observed.
#[derive(Default)]
pub struct Felt {
    /// Latencies of the successful calls.
    pub latencies_ms: Samples,
    /// Number of calls that returned an error.
    pub failed: usize,
    /// The time from the first call to the last response.
    pub took: Duration,
}

impl Load<'_> {
    /// Runs the load until `act` returns.
    ///
    /// # Errors
    /// A host refuses the connection, or no call succeeds.
    pub fn during<T: Send>(&self, act: impl FnOnce() -> T + Send) -> Outcome<(Felt, T)> {
        let (is_over, begin) = (Arc::new(AtomicBool::new(false)), Instant::now());
        let runtime = task::runtime()?;
        let clients = (0..self.clients)
            .zip(self.hosts.iter().cycle())
            .map(|(first, host)| {
                let (is_over, step) = (Arc::clone(&is_over), self.clients);
                let goes_on =
                    move |number: &usize| *number == first || !is_over.load(Ordering::Relaxed);
                let numbers = (first..).step_by(step).take_while(goes_on);
                runtime.spawn(book(
                    host.api,
                    self.service.to_owned(),
                    numbers,
                    self.has_keys,
                ))
            });
        let clients: Vec<_> = clients.collect();
        std::thread::scope(|scope| {
            let acting = scope.spawn(|| {
                let done = act();
                is_over.store(true, Ordering::Relaxed);
                done
            });
            let mut felt = Felt::default();
            for client in clients {
                let calls = runtime.block_on(client)??;
                felt.failed += calls.iter().filter(|it| it.is_none()).count();
                felt.latencies_ms.extend(calls.into_iter().flatten());
            }
            felt.took = begin.elapsed();
            if felt.latencies_ms.count() == 0 {
                return Err(format!("all calls of {} failed", self.service).into());
            }
            Ok((felt, acting.join().map_err(|_| "the action panicked")?))
        })
    }
}

/// Returns each call's latency in milliseconds, or `None` for a failure. A call that waited for its
/// own host to restart is included only if it failed.
async fn book(
    api: SocketAddr,
    service: String,
    numbers: impl Iterator<Item = usize>,
    has_keys: bool,
) -> Outcome<Vec<Option<f64>>> {
    let (os, mut calls) = (Os::real(), Vec::new());
    let mut client = Client::connect(api, &os).await?;
    for number in numbers {
        let arguments =
            json!([{ "text": "", "account": (number % ACCOUNTS).to_string(), "amount": 1 }]);
        let options = CallOptions {
            idempotency_key: has_keys.then(|| number.to_string().into()),
            ..CallOptions::default()
        };
        let (begin, mut is_cut) = (Instant::now(), false);
        let answer = loop {
            match client
                .call_json(&service, "book", &arguments, &options)
                .await
            {
                // A restarting host closes its connections but keeps its listener.
                Err(ClientError::Lost { .. }) => {
                    (client, is_cut) = (Client::connect(api, &os).await?, true)
                }
                answer => break answer.inspect_err(|error| eprintln!("{service}: {error}")),
            }
        };
        if !is_cut || answer.is_err() {
            calls.push(answer.ok().map(|_| begin.elapsed().as_secs_f64() * 1e3));
        }
    }
    Ok(calls)
}

/// Writes `batches` batches of 1,000 keys with 1,000 bytes each.
///
/// # Errors
/// A call fails.
pub fn fill(host: &Addresses, service: &str, batches: u32) -> Outcome {
    task::runtime()?.block_on(async {
        let client = Client::connect(host.api, &Os::real()).await?;
        for batch in 0..batches {
            let arguments = json!([batch.to_string(), batch * 1_000, 1_000, 1_000]);
            let options = CallOptions {
                idempotency_key: Some(format!("batch-{batch}").into()),
                ..CallOptions::default()
            };
            client
                .call_json(service, "note", &arguments, &options)
                .await?;
        }
        Ok(())
    })
}
