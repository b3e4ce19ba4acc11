//! Clients that write continuously to a service with three replicas, recording acknowledgement
//! times and detecting lost writes.

use crate::Outcome;
use crate::cluster_file::Addresses;
use crate::replicas_host::PATIENCE;
use bookshop_host::client::{CallOptions, Client, RemoteFunction};
use bookshop_os::Os;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;
use wasmtime::component::Val;

/// The target service.
pub const SERVICE: &str = "database-pooled";
/// The number of writing clients.
pub const CLIENTS: usize = 16;
/// A client switches to the next host after an error or this timeout, like the etcd client.
const PATIENCE_OF_CLIENT: Duration = Duration::from_millis(100);
const PAUSE: Duration = Duration::from_millis(2);

/// Stops the writers when the concurrent action ends, even by a panic.
struct Over(Arc<AtomicBool>);

impl Drop for Over {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Writing clients. Each uses a separate key, so that lost writes can be detected afterwards.
#[derive(Clone)]
pub struct Writers(Arc<Shared>);

struct Shared {
    hosts: Vec<Addresses>,
    first: usize,
    /// One connection per host, if open.
    connections: Vec<tokio::sync::Mutex<Option<(RemoteFunction, RemoteFunction)>>>,
    acknowledged: Mutex<Vec<Instant>>,
    /// The last number acknowledged to each client.
    last: Vec<AtomicU64>,
}

impl Writers {
    /// Creates clients that start at the host with index `first`.
    #[must_use]
    pub fn new(hosts: &[Addresses], first: usize) -> Self {
        Self(Arc::new(Shared {
            hosts: hosts.to_vec(),
            first,
            connections: hosts
                .iter()
                .map(|_| tokio::sync::Mutex::default())
                .collect(),
            acknowledged: Mutex::default(),
            last: (0..CLIENTS).map(|_| AtomicU64::new(0)).collect(),
        }))
    }

    /// Writes while `act` runs on a separate thread. Returns the sorted acknowledgement times and
    /// the result of `act`.
    ///
    /// The first acknowledgement precedes `act` and the last follows it, however long that takes,
    /// so every gap is closed at both ends.
    ///
    /// # Errors
    /// A client or the thread panicked, `act` failed, or writes are no longer acknowledged.
    pub fn write_while<T: Send>(
        &self,
        runtime: &Runtime,
        act: impl FnOnce() -> Outcome<T> + Send,
    ) -> Outcome<(Vec<Instant>, T)> {
        let (times, done) = std::thread::scope(|scope| {
            let is_over = Arc::new(AtomicBool::new(false));
            let over = Over(Arc::clone(&is_over));
            let acting = scope.spawn(move || {
                let _over = over;
                self.until_acknowledged()?;
                let done = act()?;
                self.until_acknowledged()?;
                Outcome::Ok(done)
            });
            let times = runtime.block_on(self.write_until(&is_over));
            (times, acting.join())
        });
        let done = done.map_err(|_| "the acting thread panicked")??;
        let mut times = times?;
        times.sort_unstable();
        Ok((times, done))
    }

    /// Waits until a write is acknowledged after this call.
    fn until_acknowledged(&self) -> Outcome {
        let begin = Instant::now();
        while self.acknowledged().last().is_none_or(|last| *last < begin) {
            if begin.elapsed() > PATIENCE {
                return Err(
                    format!("no write was acknowledged within {} s", PATIENCE.as_secs()).into(),
                );
            }
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }

    fn acknowledged(&self) -> MutexGuard<'_, Vec<Instant>> {
        let times = self.0.acknowledged.lock();
        times.unwrap_or_else(PoisonError::into_inner)
    }

    async fn write_until(&self, is_over: &Arc<AtomicBool>) -> Outcome<Vec<Instant>> {
        let clients: Vec<_> = (0..CLIENTS)
            .map(|client| tokio::spawn(self.clone().client(client, Arc::clone(is_over))))
            .collect();
        for client in clients {
            client.await?;
        }
        Ok(self.acknowledged().clone())
    }

    async fn client(self, client: usize, is_over: Arc<AtomicBool>) {
        let shared = &self.0;
        let (mut place, mut number) = (shared.first, 0);
        while !is_over.load(Ordering::Relaxed) {
            number += 1;
            let write = self.write(place, client, number);
            match tokio::time::timeout(PATIENCE_OF_CLIENT, write).await {
                Ok(Ok(())) => {
                    shared.last[client].store(number, Ordering::Relaxed);
                    self.acknowledged().push(Instant::now());
                }
                Ok(Err(_)) | Err(_) => {
                    place = (place + 1) % shared.hosts.len();
                    tokio::time::sleep(PAUSE).await;
                }
            }
        }
    }

    async fn write(&self, place: usize, client: usize, number: u64) -> Outcome {
        let (set, _) = self.functions(place).await?;
        let bytes = number.to_be_bytes().into_iter().cycle();
        let value = bytes.take(crate::state_host::VALUE_BYTES).map(Val::U8);
        let arguments = [key(client), Val::List(value.collect())];
        let options = CallOptions {
            timeout: Some(PATIENCE_OF_CLIENT),
            ..CallOptions::default()
        };
        let answer = set.call(&arguments, &options).await;
        match answer {
            Ok(answer) if matches!(answer[..], [Val::Result(Ok(_))]) => Ok(()),
            Ok(answer) => Err(format!("{answer:?}").into()),
            Err(error) => {
                // A restarted host needs a new connection.
                *self.0.connections[place].lock().await = None;
                Err(error.into())
            }
        }
    }

    async fn functions(&self, place: usize) -> Outcome<(RemoteFunction, RemoteFunction)> {
        let mut connection = self.0.connections[place].lock().await;
        if let Some(functions) = &*connection {
            return Ok(functions.clone());
        }
        let client = Client::connect(self.0.hosts[place].api, &Os::real()).await?;
        let set = client.function(SERVICE, "set").await?;
        let get = client.function(SERVICE, "get").await?;
        Ok(connection.insert((set, get)).clone())
    }

    /// Returns the number of clients whose last acknowledged write is missing.
    ///
    /// # Errors
    /// The service does not respond.
    pub async fn lost(&self) -> Outcome<usize> {
        // The host may have been killed while no client was using it.
        *self.0.connections[self.0.first].lock().await = None;
        let mut lost = 0;
        for client in 0..CLIENTS {
            let last = self.0.last[client].load(Ordering::Relaxed);
            if last > 0 && self.read(client).await? < last {
                lost += 1;
            }
        }
        Ok(lost)
    }

    async fn read(&self, client: usize) -> Outcome<u64> {
        let (_, get) = self.functions(self.0.first).await?;
        let options = CallOptions {
            timeout: Some(PATIENCE),
            ..CallOptions::default()
        };
        let answer = get.call(&[key(client)], &options).await?;
        number(&answer).ok_or_else(|| format!("no value: {answer:?}").into())
    }
}

/// Returns the longest interval between consecutive times.
///
/// # Errors
/// There are fewer than two times.
pub fn longest_gap(times: &[Instant]) -> Outcome<Duration> {
    let gaps = times.windows(2).map(|pair| pair[1] - pair[0]);
    gaps.max().ok_or_else(|| "no write was acknowledged".into())
}

fn key(client: usize) -> Val {
    Val::String(format!("gap-{client}"))
}

/// Extracts the number encoded in a value.
fn number(answer: &[Val]) -> Option<u64> {
    let [Val::Result(Ok(Some(found)))] = answer else {
        return None;
    };
    let Val::Option(Some(entry)) = &**found else {
        return None;
    };
    let Val::Record(fields) = &**entry else {
        return None;
    };
    let (_, value) = fields.iter().find(|(name, _)| name == "value")?;
    let Val::List(bytes) = value else {
        return None;
    };
    let mut number = [0; 8];
    for (to, from) in number.iter_mut().zip(bytes) {
        let Val::U8(byte) = from else {
            return None;
        };
        *to = *byte;
    }
    Some(u64::from_be_bytes(number))
}
