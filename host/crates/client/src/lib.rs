//! Calls services from outside their cluster, through the `api` endpoint of a host.
//!
//! One connection carries many concurrent calls, and a [`Client`] is a cheap handle to it. The
//! client is tied to the runtime on which it connected. It does not reconnect: after the connection
//! is lost, the caller must connect again, to this host or another.
//!
//! ```no_run
//! # async fn example(os: &bookshop_os::Os) -> Result<(), bookshop_client::ClientError> {
//! # mod bookshop_host { pub use bookshop_client as client; }
//! use bookshop_host::client::{CallOptions, Client};
//! let client = Client::connect("127.0.0.1:7201".parse().expect("an address"), os).await?;
//! let arguments = serde_json::json!([[{ "name": "Book A", "quantity": 1 }]]);
//! let books = client.call_json("bookshop:shop/suggestions", "recommend", &arguments, &CallOptions::default()).await?;
//! # drop(books);
//! # Ok(())
//! # }
//! ```
//!
//! # Invariants
//! - The public API is released, so it stays compatible across versions.

use bookshop_os::Os;
use bookshop_os::clock::timeout;
use bookshop_os::executor::Tasks;
use bookshop_os::task::{self, Task};
use bytes::Bytes;
use http_body_util::Full;
use hyper::client::conn::http2::{self, SendRequest};
use hyper_util::rt::{TokioIo, TokioTimer};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use serde::Deserialize;
use serde_json::{Value, json};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;

mod error;
mod exchange;
mod function;

pub use error::ClientError;
pub use function::RemoteFunction;
pub use wasmtime::component::Val;

use exchange::Content;

/// Header that carries the call's timeout, in milliseconds.
pub const TIMEOUT_HEADER: &str = "bookshop-timeout-ms";
/// Header that carries the idempotency key. Calls with the same key take effect once.
pub const IDEMPOTENCY_KEY_HEADER: &str = "idempotency-key";
/// Media type of arguments and results in WAVE, the syntax used on the command line.
pub const WAVE: &str = "application/vnd.bookshop.wave+json";
/// Media type of arguments and results in the component model's binary value format.
pub const VALUES: &str = "application/vnd.bookshop.values";
/// Header that carries the hash of the types used to encode [`VALUES`].
pub const TYPE_HEADER: &str = "bookshop-type";

/// A host that takes longer than this to accept a connection is considered unreachable.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval and timeout of the keep-alive pings sent while calls are in flight.
const PING_EVERY: Duration = Duration::from_secs(10);
const PING_TIMEOUT: Duration = Duration::from_secs(10);

/// Options for a call.
#[derive(Debug, Clone, Default)]
pub struct CallOptions {
    /// Time limit for the callee. The callee's own limit applies if it is shorter or this is
    /// `None`.
    pub timeout: Option<Duration>,
    /// Calls with the same key take effect once. 1 to 256 ASCII characters.
    pub idempotency_key: Option<Arc<str>>,
    /// Whether any replica may serve a query immediately, from slightly stale state.
    pub is_stale_ok: bool,
}

/// A connection to the `api` endpoint of a host.
#[derive(Clone)]
pub struct Client(Arc<Connection>);

struct Connection {
    address: SocketAddr,
    scheme: &'static str,
    sender: SendRequest<Full<Bytes>>,
    os: Os,
    _driver: Task<()>,
    _tasks: Tasks,
}

/// A result of [`Client::call_wave`].
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct WaveResult {
    /// The value as WAVE text.
    pub wave: String,
    /// The value as JSON.
    pub json: Value,
}

/// A function that can be called.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Callable {
    /// The service that exports the function.
    pub service: String,
    /// The compatible name of the function's interface, or empty if the service exports the
    /// function directly.
    pub interface: String,
    /// The function's name.
    pub function: String,
    /// The function's signature in WIT syntax.
    pub signature: String,
}

impl Client {
    /// Connects without TLS. Hosts serve plaintext only on loopback addresses.
    ///
    /// # Errors
    /// [`ClientError::Connect`], or [`ClientError::Protocol`] if the server does not support
    /// HTTP/2.
    pub async fn connect(address: SocketAddr, os: &Os) -> Result<Self, ClientError> {
        let stream = open(address, os, os.network.connect(address)).await?;
        Self::over(stream, address, "http", os).await
    }

    /// Connects over TLS to the host called `name`. `config` holds the client certificate and the
    /// CA that must have issued the host's certificate.
    ///
    /// # Errors
    /// Same as [`connect`](Self::connect). A rejected certificate is a [`ClientError::Connect`].
    pub async fn connect_tls(
        address: SocketAddr,
        config: Arc<ClientConfig>,
        name: ServerName<'static>,
        os: &Os,
    ) -> Result<Self, ClientError> {
        let secured = async {
            let stream = os.network.connect(address).await?;
            TlsConnector::from(config).connect(name, stream).await
        };
        let stream = open(address, os, secured).await?;
        Self::over(stream, address, "https", os).await
    }

    /// Creates a client from a stream that is connected to the host at `address`.
    ///
    /// # Errors
    /// [`ClientError::Protocol`] if the server does not support HTTP/2.
    async fn over<S>(
        stream: S,
        address: SocketAddr,
        scheme: &'static str,
        os: &Os,
    ) -> Result<Self, ClientError>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let tasks = Tasks::default();
        let shake = http2::Builder::new(tasks.executor())
            .timer(TokioTimer::new())
            .keep_alive_interval(PING_EVERY)
            .keep_alive_timeout(PING_TIMEOUT)
            .handshake(TokioIo::new(stream));
        let (sender, connection) = shake.await.map_err(|error| ClientError::Protocol {
            address,
            reason: error.to_string(),
        })?;
        // A connection error also fails each call on the connection, so it can be dropped here.
        let driver = task::spawn(async move { drop(connection.await) });
        Ok(Self(Arc::new(Connection {
            address,
            scheme,
            sender,
            os: os.clone(),
            _driver: driver,
            _tasks: tasks,
        })))
    }

    /// Returns the host's address.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.0.address
    }

    /// Calls `function` of `target`, which is an interface or a service. `arguments` is an array in
    /// parameter order or an object keyed by parameter name. Returns null for a function without a
    /// result.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn call_json(
        &self,
        target: &str,
        function: &str,
        arguments: &Value,
        options: &CallOptions,
    ) -> Result<Value, ClientError> {
        let path = exchange::path("call", target, function);
        let content = Content::json("application/json", arguments);
        let answer = self.post(&path, content, options).await?;
        let mut answer: Value = self.parse(&answer.body)?;
        match answer.get_mut("result") {
            Some(result) => Ok(result.take()),
            None => Err(self.protocol("the response has no result")),
        }
    }

    /// Calls `function` of `target` with one WAVE string per parameter, and returns its zero or one
    /// results.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn call_wave(
        &self,
        target: &str,
        function: &str,
        arguments: &[String],
        options: &CallOptions,
    ) -> Result<Vec<WaveResult>, ClientError> {
        #[derive(Deserialize)]
        struct Answer {
            results: Vec<WaveResult>,
        }
        let path = exchange::path("call", target, function);
        let content = Content::json(WAVE, &json!({ "arguments": arguments }));
        let answer = self.post(&path, content, options).await?;
        self.parse::<Answer>(&answer.body)
            .map(|answer| answer.results)
    }

    /// Lists all callable functions.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn functions(&self) -> Result<Vec<Callable>, ClientError> {
        #[derive(Deserialize)]
        struct Answer {
            functions: Vec<Callable>,
        }
        let answer = self.get("/functions").await?;
        self.parse::<Answer>(&answer.body)
            .map(|answer| answer.functions)
    }

    /// Looks up a function's current types, so that it can be called with binary values.
    ///
    /// # Errors
    /// See [`ClientError`]. Returns [`ClientError::Refused`] if the function does not exist.
    pub async fn function(
        &self,
        target: &str,
        function: &str,
    ) -> Result<RemoteFunction, ClientError> {
        let answer = self.get(&exchange::path("types", target, function)).await?;
        RemoteFunction::new(self.clone(), target, function, self.parse(&answer.body)?)
    }
}

/// Waits for a connection for at most [`CONNECT_TIMEOUT`].
async fn open<S>(
    address: SocketAddr,
    os: &Os,
    connecting: impl Future<Output = io::Result<S>>,
) -> Result<S, ClientError> {
    timeout(os.clock.as_ref(), CONNECT_TIMEOUT, connecting)
        .await
        .unwrap_or_else(|_elapsed| Err(io::ErrorKind::TimedOut.into()))
        .map_err(|source| ClientError::Connect { address, source })
}
