//! Fuzzes the messages that replicas receive from peers: `replica::message`, `replica::network` and
//! their framing.

use bookshop_replica::identity::Identity;
use bookshop_replica::message::{self, CONTEXT_BYTES_MAX, ENTRIES_MAX};
use bookshop_replica::network::{CHUNK_BYTES_MAX, ChunkRequest};
use bookshop_transport::replicas::frame;
use bytes::Bytes;

/// Runs every parser of replica input and returns whether the bytes are a valid message.
///
/// # Panics
/// A bound is exceeded, or the decoded message does not round-trip.
pub fn replica(input: &[u8]) -> bool {
    let bytes = Bytes::copy_from_slice(input);
    if let Ok((service, rest)) = frame::read_message(bytes.clone()) {
        assert!(!service.is_empty() && input.ends_with(&rest));
    }
    let _ = frame::read_greeting(input, "shop");
    if let Ok(request) = ChunkRequest::from_bytes(bytes.clone()) {
        assert!(request.bytes_max <= CHUNK_BYTES_MAX);
        assert_eq!(ChunkRequest::from_bytes(request.to_bytes()), Ok(request));
    }
    if let Ok(identity) = Identity::from_bytes(bytes.clone()) {
        let written = identity.to_bytes();
        assert_eq!(
            Identity::from_bytes(written).map(|it| it.lineage),
            Ok(identity.lineage)
        );
    }
    let Ok(read) = message::decode(bytes) else {
        return false;
    };
    assert!(read.context.len() <= CONTEXT_BYTES_MAX && read.entries.len() <= ENTRIES_MAX);
    let data: usize = read.entries.iter().map(|entry| entry.data.len()).sum();
    assert!(data <= input.len(), "{data} bytes of {}", input.len());
    let written = message::encode(&read).expect("decoded message should encode");
    assert_eq!(message::decode(written), Ok(read));
    true
}
