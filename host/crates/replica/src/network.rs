//! The network interface that a group uses to reach other replicas: outgoing messages, incoming
//! events and requests.
//!
//! `transport::replicas` implements it between hosts, and the simulator has a fake. Messages are
//! opaque bytes here (encoded by [`message`](super::message)), so the transport does not need to
//! understand them.

use super::bytes::{InvalidRecord, Reader, Writer};
use bookshop_config::HostName;
use bytes::Bytes;
use std::pin::Pin;
use std::sync::Arc;

/// Maximum size in bytes of a snapshot chunk that is sent or read. A receiver has capacity for one
/// chunk per lagging group. [`snapshot_chunk`](super::snapshot_chunk) sets the requested size.
pub const CHUNK_BYTES_MAX: usize = 4 << 20;
/// Maximum length of the key after which a chunk starts. Service keys have at most 4,000 bytes,
/// plus a prefix byte.
pub(crate) const AFTER_BYTES_MAX: usize = 8 << 10;
/// Maximum size of a hello response: enough for the maximum number of groups per host, each at its
/// maximum size during a membership change.
pub const HELLO_BYTES_MAX: usize = 4096 * HELLO_GROUP_BYTES;
/// Maximum size of the report on one group: twice seven members with long names, plus some hashes.
const HELLO_GROUP_BYTES: usize = 4 << 10;
/// The only request format so far.
const FORMAT: u8 = 1;

/// Selects one of the two connections to a peer, so that small messages never wait behind large
/// ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplicaLane {
    /// Entries and their responses.
    Append,
    /// Votes, heartbeats, reads, leadership transfers and their responses. They are small, and
    /// useless if late.
    Control,
}

impl ReplicaLane {
    /// All lanes, in index order.
    pub const ALL: [Self; 2] = [Self::Append, Self::Control];

    /// Returns the lane's index among the connections to a peer, which also identifies it in the
    /// first message.
    #[must_use]
    pub fn index(self) -> usize {
        match self {
            Self::Append => 0,
            Self::Control => 1,
        }
    }

    /// Returns a name for display.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Append => "append",
            Self::Control => "control",
        }
    }
}

/// An outgoing message to another replica of a group.
#[derive(Debug, Clone)]
pub struct Frame {
    /// The group.
    pub service: Arc<str>,
    /// The connection to use.
    pub lane: ReplicaLane,
    /// The encoded message.
    pub body: Bytes,
}

/// An event from another host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Incoming {
    /// A message for a group. It counts towards the receive buffer limit until the last slice of
    /// `body` is dropped, so copy anything that is retained.
    Message {
        /// The sender, according to its certificate.
        from: HostName,
        /// The group, as named by the sender.
        service: Box<str>,
        /// The encoded message, checked only for corruption.
        body: Bytes,
    },
    /// Messages can now flow in both directions.
    Connected(HostName),
    /// The peer's process exited or is unreachable. Occurs once for each
    /// [`Connected`](Incoming::Connected).
    Lost(HostName),
}

/// Sends messages to other replicas.
pub trait ReplicaNetwork: Send + Sync {
    /// Fire and forget. The frame is dropped if the peer is not connected, or if its queue is so
    /// long that the frame would arrive too late.
    fn send(&self, to: &HostName, frame: Frame);

    /// Whether messages can flow in both directions.
    fn is_connected(&self, to: &HostName) -> bool;
}

/// A pending response.
pub type FetchFuture<'a> = Pin<Box<dyn Future<Output = Result<Bytes, FetchError>> + Send + 'a>>;

/// Request/response calls to other hosts.
pub trait ReplicaRequests: Send + Sync {
    /// Fetches the next chunk of a service's snapshot from another host.
    fn fetch_chunk<'a>(
        &'a self,
        from: &'a HostName,
        service: &'a str,
        request: ChunkRequest,
    ) -> FetchFuture<'a>;

    /// Sends a hello request to another host and returns the response of its [`HelloSource`].
    fn hello<'a>(&'a self, of: &'a HostName, question: Bytes) -> FetchFuture<'a>;
}

/// A request for a snapshot chunk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChunkRequest {
    /// The snapshot's log index.
    pub index: u64,
    /// The last key already received, or `None` for the first chunk.
    pub after: Option<Bytes>,
    /// The size limit of the chunk, at most [`CHUNK_BYTES_MAX`].
    pub bytes_max: usize,
}

/// The reason a host cannot serve a snapshot chunk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ChunkError {
    /// The host no longer has a snapshot at that index. Start over with another snapshot.
    #[error("the snapshot is no longer available")]
    Gone,
    /// The host has no replica of that service, or the replica is not ready.
    #[error("that host does not serve the service's state")]
    NotServing,
}

/// The reason a request to another host failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FetchError {
    /// See [`ChunkError::Gone`].
    #[error("the snapshot is no longer available")]
    Gone,
    /// See [`ChunkError::NotServing`].
    #[error("that host does not serve the service's state")]
    NotServing,
    /// The host did not respond. A retry may succeed.
    #[error("host {0}")]
    Unreachable(String),
    /// The response does not match the request. A retry is fine, since the bytes may have been
    /// corrupted in transit.
    #[error("host {0}")]
    Unreadable(String),
}

/// A pending read of a snapshot chunk.
pub type ChunkFuture<'a> = Pin<Box<dyn Future<Output = Result<Bytes, ChunkError>> + Send + 'a>>;

/// Serves snapshot chunks to other hosts. Called on the serving threads.
pub trait SnapshotSource: Send + Sync {
    /// Returns a chunk of at most `request.bytes_max` bytes, or a single pair. The transport treats
    /// it as opaque.
    fn chunk<'a>(&'a self, service: &'a str, request: ChunkRequest) -> ChunkFuture<'a>;
}

/// A pending hello response.
pub type HelloFuture<'a> = Pin<Box<dyn Future<Output = Bytes> + Send + 'a>>;

/// Serves hello requests from hosts that have not contacted this one before. Called on the serving
/// threads.
pub trait HelloSource: Send + Sync {
    /// Returns at most [`HELLO_BYTES_MAX`] bytes, which the transport treats as opaque. `from`
    /// comes from the requester's certificate.
    fn hello(&self, from: HostName, question: Bytes) -> HelloFuture<'_>;
}

impl ChunkRequest {
    /// Encodes the request.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let after_bytes = self.after.as_ref().map_or(0, Bytes::len);
        let mut writer = Writer::with_capacity(after_bytes + 24);
        writer.byte(FORMAT);
        writer.number(self.index);
        writer.number(self.bytes_max as u64);
        writer.byte(self.after.is_some().into());
        if let Some(after) = &self.after {
            writer.text(after);
        }
        writer.finish()
    }

    /// Decodes the output of [`to_bytes`](Self::to_bytes), and caps the requested size at
    /// [`CHUNK_BYTES_MAX`].
    ///
    /// # Errors
    /// [`InvalidRecord`] if the input is invalid or comes from a newer host version.
    pub fn from_bytes(bytes: Bytes) -> Result<Self, InvalidRecord> {
        let mut reader = Reader::new(bytes);
        if reader.byte()? != FORMAT {
            return Err(InvalidRecord);
        }
        let index = reader.number()?;
        let bytes_max = usize::try_from(reader.number()?).unwrap_or(usize::MAX);
        let after = match reader.byte()? {
            0 => None,
            1 => Some(reader.text()?),
            _ => return Err(InvalidRecord),
        };
        let is_too_long = after
            .as_ref()
            .is_some_and(|after| after.len() > AFTER_BYTES_MAX);
        if is_too_long || !reader.is_at_end() {
            return Err(InvalidRecord);
        }
        Ok(Self {
            index,
            after,
            bytes_max: bytes_max.min(CHUNK_BYTES_MAX),
        })
    }
}

impl From<ChunkError> for FetchError {
    fn from(error: ChunkError) -> Self {
        match error {
            ChunkError::Gone => Self::Gone,
            ChunkError::NotServing => Self::NotServing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(after: Option<Bytes>, bytes_max: usize) -> ChunkRequest {
        ChunkRequest {
            index: 300,
            after,
            bytes_max,
        }
    }

    #[test]
    fn a_request_is_read_as_it_was_written_and_nowhere_when_cut() {
        for after in [None, Some(Bytes::new()), Some(Bytes::from_static(b"key"))] {
            let written = request(after, 1 << 20).to_bytes();
            let read = ChunkRequest::from_bytes(written.clone()).expect("the request is complete");
            assert_eq!(read.to_bytes(), written);
            for length in 0..written.len() {
                let read = ChunkRequest::from_bytes(written.slice(..length));
                assert_eq!(read, Err(InvalidRecord), "{length}");
            }
        }
    }

    #[test]
    fn a_request_gets_no_more_than_anybody() {
        let read = ChunkRequest::from_bytes(request(None, usize::MAX).to_bytes());
        assert_eq!(read, Ok(request(None, CHUNK_BYTES_MAX)));
        let long = Bytes::from(vec![0; AFTER_BYTES_MAX + 1]);
        let read = ChunkRequest::from_bytes(request(Some(long), 1).to_bytes());
        assert_eq!(read, Err(InvalidRecord));
    }
}
