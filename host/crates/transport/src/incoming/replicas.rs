//! Serves other hosts' requests about this host's replicas.

use super::{FIRST_MESSAGE_TIMEOUT, Incoming, malformed};
use crate::backpressure::UnreadBytes;
use crate::message;
use crate::replicas::{REQUEST_BYTES_MAX, SNAPSHOT_PATH, seal};
use bookshop_call::call_error::CallError;
use bookshop_os::clock::{Elapsed, timeout};
use bookshop_replica::network::{ChunkError, ChunkRequest};
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming as Arriving;

impl Incoming {
    /// Serves a snapshot chunk.
    pub(super) async fn chunk(
        &self,
        request: Request<Arriving>,
        unread: &UnreadBytes,
    ) -> Result<Response<Body>, CallError> {
        let Some(sources) = &self.replicas else {
            return Ok(refusal(ChunkError::NotServing));
        };
        let service = request.uri().path()[SNAPSHOT_PATH.len()..].to_owned();
        unread.check(&service)?;
        let bytes = self.question(request).await?;
        let request = ChunkRequest::from_bytes(bytes)
            .map_err(|error| malformed(format!("invalid snapshot request: {error}")))?;
        match sources.snapshots.chunk(&service, request).await {
            Ok(part) => answer(unread, seal(&part), &service),
            Err(error) => Ok(refusal(error)),
        }
    }

    /// Serves the hello request of a host that has not contacted this one before.
    pub(super) async fn hello(
        &self,
        peer: usize,
        request: Request<Arriving>,
        unread: &UnreadBytes,
    ) -> Result<Response<Body>, CallError> {
        let Some(sources) = &self.replicas else {
            return Ok(refusal(ChunkError::NotServing));
        };
        let question = self.question(request).await?;
        let from = self.peers.get(peer).name.clone();
        answer(unread, sources.hello.hello(from, question).await, "host")
    }

    async fn question(&self, request: Request<Arriving>) -> Result<Bytes, CallError> {
        let read = Limited::new(request.into_body(), REQUEST_BYTES_MAX).collect();
        let read = timeout(self.os.clock.as_ref(), FIRST_MESSAGE_TIMEOUT, read).await;
        let read =
            read.map_err(|Elapsed| malformed("timed out reading the replica request".into()))?;
        let read =
            read.map_err(|error| malformed(format!("cannot read the replica request: {error}")))?;
        Ok(read.to_bytes())
    }
}

fn answer(unread: &UnreadBytes, bytes: Bytes, service: &str) -> Result<Response<Body>, CallError> {
    let answer = unread.answer(bytes, service)?;
    let answer = answer.map_err(|never| match never {}).boxed_unsync();
    Ok(Response::new(answer))
}

fn refusal(error: ChunkError) -> Response<Body> {
    let mut response = Response::new(message::full(Bytes::new()));
    *response.status_mut() = match error {
        ChunkError::Gone => StatusCode::GONE,
        ChunkError::NotServing => StatusCode::NOT_FOUND,
    };
    response
}
