//! Streams bodies between WASI and axum, in requests and in responses.

use super::head;
use super::runtime::Event;
use axum::BoxError;
use axum::body::{Body, Bytes, HttpBody};
use axum::http::{HeaderMap, header};
use http_body::{Frame, SizeHint};
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};
use wasip2::http::types::{IncomingBody, OutgoingBody};
use wasip2::io::streams::{InputStream, OutputStream, StreamError};

const CHUNK_BYTES_MAX: u64 = 64 << 10;

/// Returns a body that reads `body` on demand.
pub fn incoming(body: IncomingBody, headers: &HeaderMap) -> Body {
    let stream = body.stream().expect("the stream is taken only here");
    let length = headers.get(header::CONTENT_LENGTH);
    Body::new(Incoming {
        readable: Event::new(stream.subscribe()),
        stream,
        _body: body,
        remaining_bytes: length.and_then(|it| it.to_str().ok()?.parse().ok()),
    })
}

/// WASI requires that the first three fields are dropped in this order.
struct Incoming {
    readable: Event,
    stream: InputStream,
    _body: IncomingBody,
    remaining_bytes: Option<u64>,
}

impl HttpBody for Incoming {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        Poll::Ready(match self.stream.read(CHUNK_BYTES_MAX) {
            Ok(chunk) if chunk.is_empty() => {
                self.readable.wake_when_ready(context);
                return Poll::Pending;
            }
            Ok(chunk) => {
                let rest = |bytes: u64| bytes.saturating_sub(chunk.len() as u64);
                self.remaining_bytes = self.remaining_bytes.map(rest);
                Some(Ok(Frame::data(chunk.into())))
            }
            Err(StreamError::Closed) => None,
            Err(StreamError::LastOperationFailed(error)) => {
                Some(Err(error.to_debug_string().into()))
            }
        })
    }

    fn size_hint(&self) -> SizeHint {
        self.remaining_bytes
            .map(SizeHint::with_exact)
            .unwrap_or_default()
    }
}

/// Writes `body` to `out`. If `body` fails, the receiver sees an aborted message.
///
/// A receiver that stops reading is not an error: a client may leave, and a server may answer early.
pub async fn send(mut body: Body, out: OutgoingBody) -> Result<(), BoxError> {
    let stream = out.write().expect("the stream is taken only here");
    let mut trailers = None;
    while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        match frame?.into_data() {
            Ok(data) if write(&stream, &data).await.is_err() => return Ok(()),
            Ok(_) => {}
            Err(frame) => trailers = frame.trailers_ref().map(head::to_fields).transpose()?,
        }
    }
    drop(stream);
    Ok(OutgoingBody::finish(out, trailers)?)
}

async fn write(stream: &OutputStream, mut data: &[u8]) -> Result<(), StreamError> {
    while !data.is_empty() {
        match stream.check_write()?.min(data.len() as u64) as usize {
            0 => Event::new(stream.subscribe()).ready().await,
            permitted => {
                stream.write(&data[..permitted])?;
                data = &data[permitted..];
            }
        }
    }
    Ok(())
}
