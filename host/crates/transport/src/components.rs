//! Component transfer between hosts: `HEAD`, `GET` and `PUT /component/DIGEST` on the bulk lane.
//!
//! Received bytes are verified against the digest before use, so neither side has to trust the
//! other host or its memory.

use crate::lane::Lane;
use crate::message;
use crate::peers::Peers;
use crate::wire::{ExchangeError, PeerConnections};
use bookshop_os::Os;
use bookshop_os::clock::timeout;
use bookshop_os::task::TaskError;
use bookshop_runtime::depot::COMPONENT_BYTES_MAX;
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use std::sync::Arc;
use std::time::Duration;

/// The path prefix for components. The digest follows it.
pub(crate) const COMPONENT_PATH: &str = "/component/";

/// Timeout for a `HEAD` request. A live host responds immediately, because it checked all its
/// components at startup.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for a transfer. Allows for the largest component, a slow link and a slow fsync.
pub const CARRY_TIMEOUT: Duration = Duration::from_secs(60);

/// A failed component transfer. The message is meant to follow the peer's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ComponentTransferError(String);

impl From<TaskError> for ComponentTransferError {
    fn from(ended: TaskError) -> Self {
        Self(format!("could not be queried to completion: {ended}"))
    }
}

/// Fetches components from peers and uploads components to them.
#[derive(Clone)]
pub struct ComponentClient {
    peers: Arc<Peers>,
    wire: Arc<PeerConnections>,
    os: Os,
}

impl ComponentClient {
    /// Creates a carrier that uses one thread's connections.
    #[must_use]
    pub fn new(peers: Arc<Peers>, wire: Arc<PeerConnections>, os: Os) -> Self {
        Self { peers, wire, os }
    }

    /// Returns the indexes of the other hosts in the cluster.
    pub fn others(&self) -> impl Iterator<Item = usize> + use<> {
        self.peers.indexes()
    }

    /// Returns a peer's name.
    #[must_use]
    pub fn name(&self, host: usize) -> &str {
        self.peers.get(host).name.as_str()
    }

    /// Returns whether a peer has a component on disk.
    ///
    /// # Errors
    /// See [`ComponentTransferError`].
    pub async fn has(&self, host: usize, digest: &str) -> Result<bool, ComponentTransferError> {
        let asked = self.ask(host, Method::HEAD, digest, Bytes::new());
        let status = within(&self.os, QUESTION_TIMEOUT, asked).await?.status();
        match status {
            StatusCode::OK => Ok(true),
            StatusCode::NOT_FOUND => Ok(false),
            _ => Err(unexpected(status)),
        }
    }

    /// Uploads a component to a peer. It is durable there when this returns.
    ///
    /// # Errors
    /// See [`ComponentTransferError`].
    pub(crate) async fn hand(
        &self,
        host: usize,
        digest: &str,
        bytes: Bytes,
    ) -> Result<(), ComponentTransferError> {
        let handed = self.ask(host, Method::PUT, digest, bytes);
        let status = within(&self.os, CARRY_TIMEOUT, handed).await?.status();
        match status {
            StatusCode::OK => Ok(()),
            StatusCode::INSUFFICIENT_STORAGE => {
                Err(ComponentTransferError("has no disk space for it".into()))
            }
            _ => Err(unexpected(status)),
        }
    }

    /// Fetches a component from a peer. Returns `None` if the peer does not have it.
    ///
    /// # Errors
    /// See [`ComponentTransferError`].
    pub async fn fetch(
        &self,
        host: usize,
        digest: &str,
    ) -> Result<Option<Bytes>, ComponentTransferError> {
        let fetched = async {
            let response = self.ask(host, Method::GET, digest, Bytes::new()).await?;
            match response.status() {
                StatusCode::OK => {}
                StatusCode::NOT_FOUND => return Ok(None),
                status => return Err(unexpected(status)),
            }
            let body = Limited::new(response.into_body(), COMPONENT_BYTES_MAX).collect();
            let body = body.await;
            let body = body.map_err(|error| {
                ComponentTransferError(format!("aborted the transfer: {error}"))
            })?;
            Ok(Some(body.to_bytes()))
        };
        within(&self.os, CARRY_TIMEOUT, fetched).await
    }

    async fn ask(
        &self,
        host: usize,
        method: Method,
        digest: &str,
        bytes: Bytes,
    ) -> Result<Response<Incoming>, ComponentTransferError> {
        let request: Request<Body> = Request::builder()
            .method(method)
            .uri(format!("https://peer{COMPONENT_PATH}{digest}"))
            .body(message::full(bytes))
            .map_err(|error| ComponentTransferError(format!("cannot be queried: {error}")))?;
        let exchanged = self.wire.exchange(host, Lane::Bulk, request).await;
        exchanged.map_err(|error| match error {
            ExchangeError::NotSent { reason, .. }
            | ExchangeError::Refused { reason }
            | ExchangeError::Lost { reason }
            | ExchangeError::Reset { reason } => ComponentTransferError(reason),
            busy @ ExchangeError::Busy => ComponentTransferError(busy.to_string()),
        })
    }
}

async fn within<T>(
    os: &Os,
    time: Duration,
    work: impl Future<Output = Result<T, ComponentTransferError>>,
) -> Result<T, ComponentTransferError> {
    let done = timeout(os.clock.as_ref(), time, work).await;
    done.unwrap_or_else(|_elapsed| {
        let reason = format!("did not respond within {} s", time.as_secs());
        Err(ComponentTransferError(reason))
    })
}

fn unexpected(status: StatusCode) -> ComponentTransferError {
    ComponentTransferError(format!("responded with {status}"))
}
