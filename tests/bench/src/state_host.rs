//! One host with replicated services, and the calls made to it.

use crate::cluster::Cluster;
use crate::cluster_file::{ClusterFile, Draft};
use crate::{Outcome, paths};
use bookshop_host::client::{CallOptions, Client, RemoteFunction};
use bookshop_os::Os;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;
use wasmtime::component::Val;

/// The host's name. Its directory is wiped before each start, so no other benchmark uses this name.
pub const HOST: &str = "keeper";
/// The deadline per call. A slower call would be meaningless to measure.
const DEADLINE: Duration = Duration::from_secs(5);
/// The number of keys that writes and reads cycle through.
const KEYS: u64 = 10_000;
/// Key-value pairs per bulk load call.
pub const PAIRS: u32 = 500;
/// The size of a value.
pub const VALUE_BYTES: usize = 256;

/// The host's checkpoint schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Checkpoints {
    /// The shortest configurable interval, which is too short for real use.
    EverySecond,
    /// No checkpoints during the measurement.
    None,
}

/// Writes the cluster file: the database and the order queue, each with fresh and pooled instances.
///
/// # Errors
/// A component is not built.
pub fn file(checkpoints: Checkpoints) -> Outcome<ClusterFile> {
    let interval = match checkpoints {
        Checkpoints::EverySecond => "1s",
        Checkpoints::None => "1h",
    };
    let mut text = format!(
        "[cluster]\nname = \"state\"\ncheckpoint-interval = {interval:?}\ncheckpoint-log = \"16GiB\"\n\n[[host]]\nname = {HOST:?}\n"
    );
    let queries = [
        ("database", "[\"bookshop:shop/database.get\"]"),
        ("order-queue", "[\"bookshop:shop/order-queue.depth\"]"),
    ];
    for (name, queries) in queries {
        let wasm = paths::guest(name)?;
        for (suffix, instance) in [("", "per-call"), ("-pooled", "pooled")] {
            text += &format!(
                "\n[service.{name}{suffix}]\nwasm = {wasm:?}\nhosts = [{HOST:?}]\ninstance = \"{instance}\"\nreplicated = {{ replicas = 1, queries = {queries} }}\nlimits = {{ memory = \"16MiB\", storage = \"1GiB\", arguments = \"64MiB\" }}\n"
            );
        }
    }
    Draft::of(&text)?.write()
}

/// Returns the directory of the host's log and state.
///
/// # Errors
/// See [`paths::target`].
pub fn folder() -> Outcome<PathBuf> {
    Ok(paths::data()?.join(HOST))
}

/// Starts the host with empty state.
///
/// # Errors
/// The host does not start.
pub fn start(program: &std::path::Path, file: &ClusterFile) -> Outcome<Cluster> {
    paths::forget(&[HOST])?;
    let mut cluster = Cluster::start_one(program, file)?;
    cluster.until_running(PATIENCE)?;
    Ok(cluster)
}

/// Timeout for the host to start.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// Returns the host's `api` address.
///
/// # Errors
/// The file has no hosts, which is a bug.
pub fn api(file: &ClusterFile) -> Outcome<SocketAddr> {
    Ok(file.hosts.first().ok_or("the file has no hosts")?.api)
}

/// The operation that a client repeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// `database.set`, a command.
    Set,
    /// `database.set` with a unique idempotency key.
    SetOnce,
    /// `database.get`, a query.
    Get,
    /// Nine [`Get`](Self::Get)s for each [`Set`](Self::Set).
    Mixed,
    /// `order-queue.enqueue`, `dequeue` and `ack`, in sequence.
    Cycle,
}

/// The functions of the fresh or pooled services, over one connection.
#[derive(Clone)]
pub struct Services {
    set: RemoteFunction,
    get: RemoteFunction,
    load: RemoteFunction,
    enqueue: RemoteFunction,
    dequeue: RemoteFunction,
    ack: RemoteFunction,
}

impl Services {
    /// Connects and looks up the functions.
    ///
    /// # Errors
    /// The host or a service does not respond.
    pub async fn connect(api: SocketAddr, is_pooled: bool) -> Outcome<Self> {
        let client = Client::connect(api, &Os::real()).await?;
        let suffix = if is_pooled { "-pooled" } else { "" };
        let (database, queue) = (format!("database{suffix}"), format!("order-queue{suffix}"));
        Ok(Self {
            set: client.function(&database, "set").await?,
            get: client.function(&database, "get").await?,
            load: client.function(&database, "load").await?,
            enqueue: client.function(&queue, "enqueue").await?,
            dequeue: client.function(&queue, "dequeue").await?,
            ack: client.function(&queue, "ack").await?,
        })
    }

    /// Runs one operation. `number` must be unique.
    ///
    /// # Errors
    /// The call returns an error.
    pub async fn run(&self, work: Work, number: u64) -> Outcome {
        match work {
            Work::Set => self.set(number, None).await,
            Work::SetOnce => self.set(number, Some(format!("bench-{number}"))).await,
            Work::Get => self.get(number).await,
            Work::Mixed if number.is_multiple_of(10) => self.set(number, None).await,
            Work::Mixed => self.get(number).await,
            Work::Cycle => self.cycle(number).await,
        }
    }

    /// Sets every key, so that each query finds a value.
    ///
    /// # Errors
    /// The database returns an error.
    pub async fn fill(&self) -> Outcome {
        for first in (0..u32::try_from(KEYS)?).step_by(PAIRS as usize) {
            self.load(first..first + PAIRS, name).await?;
        }
        Ok(())
    }

    /// Sets many keys in one call.
    ///
    /// # Errors
    /// The database returns an error.
    pub async fn load(&self, numbers: std::ops::Range<u32>, name: fn(u64) -> String) -> Outcome {
        let pair = |number| {
            Val::Record(vec![
                ("key".into(), Val::String(name(number))),
                ("value".into(), value(number)),
            ])
        };
        let pairs = Val::List(numbers.map(|number| pair(number.into())).collect());
        good(&self.load.call(&[pairs], &options(None)).await?).map(drop)
    }

    async fn set(&self, number: u64, key: Option<String>) -> Outcome {
        let arguments = [Val::String(name(number)), value(number)];
        good(&self.set.call(&arguments, &options(key)).await?).map(drop)
    }

    async fn get(&self, number: u64) -> Outcome {
        let answer = self
            .get
            .call(&[Val::String(name(number))], &options(None))
            .await?;
        match good(&answer)? {
            Some(Val::Option(Some(_))) => Ok(()),
            other => Err(format!("the key has no value: {other:?}").into()),
        }
    }

    /// Enqueues one order and dequeues one. With several clients they may be different orders.
    async fn cycle(&self, number: u64) -> Outcome {
        let item = Val::Record(vec![
            ("name".into(), Val::String("Distributed Systems".into())),
            ("quantity".into(), Val::S32(1)),
        ]);
        let order = Val::Record(vec![
            ("order-id".into(), Val::String(format!("order-{number}"))),
            ("items".into(), Val::List(vec![item])),
            ("shipping-method".into(), Val::Enum("standard".into())),
        ]);
        let arguments = [order, Val::String(format!("key-{number}"))];
        good(&self.enqueue.call(&arguments, &options(None)).await?)?;
        let leased = self
            .dequeue
            .call(&[Val::String("bench".into())], &options(None))
            .await?;
        let token = match good(&leased)? {
            Some(Val::Option(Some(lease))) => match &**lease {
                Val::Record(fields) => fields.iter().find(|(name, _)| name == "token"),
                _ => None,
            },
            _ => None,
        };
        let (_, token) = token.ok_or_else(|| format!("there is no lease: {leased:?}"))?;
        good(
            &self
                .ack
                .call(std::slice::from_ref(token), &options(None))
                .await?,
        )
        .map(drop)
    }
}

fn value(number: u64) -> Val {
    let bytes = number.to_be_bytes();
    Val::List(
        bytes
            .into_iter()
            .cycle()
            .take(VALUE_BYTES)
            .map(Val::U8)
            .collect(),
    )
}

fn name(number: u64) -> String {
    /// Coprime with the number of keys, so that consecutive numbers cover all of them.
    const STRIDE: u64 = 7_919;
    // Avoid sequential keys, because the previous key's neighbour would be cached.
    format!("key-{:05}", number % KEYS * STRIDE % KEYS)
}

fn options(idempotency_key: Option<String>) -> CallOptions {
    CallOptions {
        timeout: Some(DEADLINE),
        idempotency_key: idempotency_key.map(Into::into),
        is_stale_ok: false,
    }
}

/// Returns a function's `ok` value, or fails on an error result.
pub(crate) fn good(answer: &[Val]) -> Outcome<Option<&Val>> {
    match answer {
        [Val::Result(Ok(value))] => Ok(value.as_deref()),
        other => Err(format!("the call returned an error: {other:?}").into()),
    }
}
