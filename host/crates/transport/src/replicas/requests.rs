//! Request-response traffic between hosts with replicas: `POST /snapshot/SERVICE` and
//! `POST /replica-hello`. Like all peer requests it uses HTTP, here on the bulk lane.
//!
//! The response to a snapshot chunk request is 200 with `crc32c of the chunk: u32 LE, chunk`.
//! Status 410 means that the snapshot no longer exists, and 404 that the host has no replicas. Any
//! other status is an error.

use super::Replicas;
use crate::lane::Lane;
use crate::message;
use crate::wire::ExchangeError;
use bookshop_config::HostName;
use bookshop_os::clock::timeout;
use bookshop_replica::network::{
    CHUNK_BYTES_MAX, ChunkRequest, FetchError, FetchFuture, HELLO_BYTES_MAX, HelloSource,
    ReplicaRequests, SnapshotSource,
};
use bytes::{BufMut, Bytes, BytesMut};
use http::{Request, StatusCode};
use http_body_util::{BodyExt, Limited};
use std::sync::Arc;
use std::time::Duration;

/// The path prefix for snapshot chunk requests. The service name follows it.
pub const SNAPSHOT_PATH: &str = "/snapshot/";
/// The path at which hosts introduce their replicas.
pub const HELLO_PATH: &str = "/replica-hello";
/// Maximum request size. A request holds a key and a few numbers.
pub const REQUEST_BYTES_MAX: usize = 16 << 10;

/// Allows for reading the largest chunk from disk and sending it over a slow link.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(10);
/// A live host responds to a hello immediately.
const HELLO_TIMEOUT: Duration = Duration::from_secs(1);
/// Size of the checksum that precedes a chunk.
const CHECKSUM_BYTES: usize = 4;

/// The data that this host serves to other hosts with replicas of its services.
#[derive(Clone)]
pub struct Sources {
    /// Serves snapshot chunks.
    pub snapshots: Arc<dyn SnapshotSource>,
    /// Serves hello responses.
    pub hello: Arc<dyn HelloSource>,
}

impl ReplicaRequests for Replicas {
    fn fetch_chunk<'a>(
        &'a self,
        from: &'a HostName,
        service: &'a str,
        request: ChunkRequest,
    ) -> FetchFuture<'a> {
        Box::pin(async move {
            let path = format!("{SNAPSHOT_PATH}{service}");
            let asked = self.ask(
                from,
                &path,
                request.to_bytes(),
                CHECKSUM_BYTES + CHUNK_BYTES_MAX,
                CHUNK_TIMEOUT,
            );
            open(asked.await?).ok_or_else(|| {
                FetchError::Unreadable(format!("{from} sent a corrupt snapshot chunk"))
            })
        })
    }

    fn hello<'a>(&'a self, of: &'a HostName, question: Bytes) -> FetchFuture<'a> {
        Box::pin(self.ask(of, HELLO_PATH, question, HELLO_BYTES_MAX, HELLO_TIMEOUT))
    }
}

impl Replicas {
    async fn ask(
        &self,
        host: &HostName,
        path: &str,
        question: Bytes,
        bytes_max: usize,
        within: Duration,
    ) -> Result<Bytes, FetchError> {
        let unreachable = |reason: &str| FetchError::Unreachable(format!("{host} {reason}"));
        let unreadable = |reason: &str| FetchError::Unreadable(format!("{host} {reason}"));
        let index = self.inner.peers.find(host.as_str());
        let index = index.ok_or_else(|| unreachable("is not a peer in the cluster file"))?;
        let request = Request::post(format!("https://peer{path}"))
            .body(message::full(question))
            .map_err(|error| unreadable(&format!("cannot be queried: {error}")))?;
        let asked = async {
            let response = match self.wire.exchange(index, Lane::Bulk, request).await {
                Ok(response) => response,
                Err(
                    ExchangeError::NotSent { reason, .. }
                    | ExchangeError::Refused { reason }
                    | ExchangeError::Lost { reason }
                    | ExchangeError::Reset { reason },
                ) => return Err(unreachable(&reason)),
                Err(busy @ ExchangeError::Busy) => return Err(unreachable(&busy.to_string())),
            };
            let status = response.status();
            match status {
                StatusCode::OK => {}
                StatusCode::GONE => return Err(FetchError::Gone),
                StatusCode::NOT_FOUND => return Err(FetchError::NotServing),
                _ => return Err(unreachable(&format!("responded with {status}"))),
            }
            let body = Limited::new(response.into_body(), bytes_max)
                .collect()
                .await;
            let body =
                body.map_err(|error| unreadable(&format!("aborted its response: {error}")))?;
            Ok(body.to_bytes())
        };
        let asked = timeout(self.inner.os.clock.as_ref(), within, asked);
        asked.await.unwrap_or_else(|_elapsed| {
            let within_ms = within.as_millis();
            Err(unreachable(&format!(
                "did not respond within {within_ms} ms"
            )))
        })
    }
}

/// Prefixes a chunk with its checksum.
#[must_use]
pub fn seal(part: &Bytes) -> Bytes {
    let mut sealed = BytesMut::with_capacity(CHECKSUM_BYTES + part.len());
    sealed.put_u32_le(crc32c::crc32c(part));
    sealed.extend_from_slice(part);
    sealed.freeze()
}

/// Verifies and strips the checksum. Returns `None` if the chunk is corrupt.
fn open(sealed: Bytes) -> Option<Bytes> {
    let (checksum, part) = sealed.split_first_chunk::<CHECKSUM_BYTES>()?;
    let is_whole = crc32c::crc32c(part) == u32::from_le_bytes(*checksum);
    is_whole.then(|| sealed.slice(CHECKSUM_BYTES..))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_with_any_byte_changed_or_missing_is_not_taken() {
        let part = Bytes::from_static(b"part of a snapshot");
        let sealed = seal(&part);
        assert_eq!(open(sealed.clone()), Some(part));
        for place in 0..sealed.len() {
            let mut changed = sealed.to_vec();
            changed[place] ^= 1;
            assert_eq!(open(changed.into()), None, "{place}");
            assert_eq!(open(sealed.slice(..place)), None, "{place}");
        }
        assert_eq!(open(seal(&Bytes::new())), Some(Bytes::new()));
    }
}
