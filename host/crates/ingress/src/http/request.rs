//! Client request bodies. A small body is read completely before the handler is called. A large
//! body is streamed to the handler.

use super::stream::ConnectionState;
use super::uploads::Upload;
use bookshop_os::Clock;
use bookshop_os::clock::timeout;
use bookshop_values::payload::Body;
use bytes::{Bytes, BytesMut};
use http::{HeaderMap, header};
use http_body::{Body as _, Frame, SizeHint};
use http_body_util::{BodyExt, Empty, Full};
use hyper::body::Incoming;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

/// Bytes read before calling the handler. This is about the size of a connection's buffers, and
/// covers typical forms and orders.
const FIRST_BYTES: usize = 64 << 10;

/// The reason a request could not be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReadError {
    /// The rest did not arrive in time.
    Late,
    /// The client aborted the request.
    Broken,
}

/// A body whose first bytes have been read.
pub(super) enum PrefetchedBody {
    /// The complete body.
    Whole(Body),
    /// A body with more data to come.
    Large(StreamingBody),
}

/// A body that is still arriving.
pub(super) struct StreamingBody {
    first: Option<Bytes>,
    rest: Incoming,
    course: ConnectionState,
    /// This upload's share of the client's slots.
    upload: Option<Upload>,
}

/// Reads the start of `body` within `time`.
///
/// # Errors
/// See [`ReadError`].
pub(super) async fn begin(
    mut body: Incoming,
    headers: &HeaderMap,
    course: &ConnectionState,
    time: Duration,
    clock: &dyn Clock,
) -> Result<PrefetchedBody, ReadError> {
    if body.is_end_stream() {
        let nothing = Empty::new().map_err(|never| match never {});
        return Ok(PrefetchedBody::Whole(nothing.boxed_unsync()));
    }
    // Leave `Expect` to the handler, which may refuse the request based on its headers.
    let asks = headers.contains_key(header::EXPECT);
    let is_large = body.size_hint().lower() > FIRST_BYTES as u64;
    let mut first = None;
    if !(asks && is_large) {
        let read = timeout(clock, time, read(&mut body)).await;
        let beginning = read.map_err(|_elapsed| ReadError::Late)??;
        if beginning.is_whole {
            course.is_read(true);
            return Ok(PrefetchedBody::Whole(beginning.into_body()));
        }
        first = Some(beginning.bytes);
    }
    Ok(PrefetchedBody::Large(StreamingBody {
        first,
        rest: body,
        course: course.clone(),
        upload: None,
    }))
}

/// The first bytes of a body.
struct BodyPrefix {
    bytes: Bytes,
    /// Trailers that followed the body.
    trailers: Option<HeaderMap>,
    is_whole: bool,
}

impl BodyPrefix {
    fn into_body(self) -> Body {
        let bytes = Full::new(self.bytes);
        match self.trailers {
            None => bytes.map_err(|never| match never {}).boxed_unsync(),
            Some(trailers) => bytes
                .with_trailers(std::future::ready(Some(Ok(trailers))))
                .map_err(|never| match never {})
                .boxed_unsync(),
        }
    }
}

async fn read(body: &mut Incoming) -> Result<BodyPrefix, ReadError> {
    // Most bodies are a single chunk, which is used without copying. Multiple chunks are copied,
    // because a small chunk may pin a large buffer.
    let (mut first, mut all, mut trailers) = (Bytes::new(), BytesMut::new(), None);
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_broken| ReadError::Broken)?;
        let data = match frame.into_data() {
            Ok(data) => data,
            Err(frame) => {
                trailers = frame.into_trailers().ok();
                continue;
            }
        };
        if first.is_empty() && all.is_empty() {
            first = data;
        } else {
            all.extend_from_slice(&std::mem::take(&mut first));
            all.extend_from_slice(&data);
        }
        if first.len() + all.len() >= FIRST_BYTES && !body.is_end_stream() {
            return Ok(BodyPrefix {
                bytes: joined(first, all),
                trailers: None,
                is_whole: false,
            });
        }
    }
    Ok(BodyPrefix {
        bytes: joined(first, all),
        trailers,
        is_whole: true,
    })
}

fn joined(first: Bytes, all: BytesMut) -> Bytes {
    match all.is_empty() {
        true => first,
        false => all.freeze(),
    }
}

impl StreamingBody {
    /// Holds `upload` until the body ends.
    #[must_use]
    pub(super) fn counted(mut self, upload: Upload) -> Self {
        self.upload = Some(upload);
        self
    }

    fn end(&mut self, is_whole: bool) {
        self.course.is_read(is_whole);
        self.upload = None;
    }
}

impl http_body::Body for StreamingBody {
    type Data = Bytes;
    type Error = wasmtime_wasi_http::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        if let Some(first) = self.first.take() {
            return Poll::Ready(Some(Ok(Frame::data(first))));
        }
        let frame = Pin::new(&mut self.rest).poll_frame(context);
        if matches!(frame, Poll::Ready(None)) || self.rest.is_end_stream() {
            self.end(true);
        }
        frame.map_err(Into::into)
    }

    fn size_hint(&self) -> SizeHint {
        let (mut hint, first) = (self.rest.size_hint(), self.first.as_ref());
        let first = first.map_or(0, |first| first.len() as u64);
        match hint.exact() {
            Some(rest) => hint = SizeHint::with_exact(first + rest),
            None => hint.set_lower(hint.lower() + first),
        }
        hint
    }
}

impl Drop for StreamingBody {
    fn drop(&mut self) {
        self.end(false);
    }
}
