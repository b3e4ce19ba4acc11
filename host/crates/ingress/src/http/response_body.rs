//! The body of an outgoing response. Its end frees the connection for the next request.
//!
//! Server-sent event streams end when the host stops. They may run for hours, and their clients
//! reconnect automatically to a host that is still up.

use super::ClientConnection;
use bookshop_os::Clock;
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, header};
use http_body::{Frame, SizeHint};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::sync::watch;

/// A future that ends a body early.
type StopFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Whether the response is a server-sent event stream.
pub(super) fn is_event_stream(headers: &HeaderMap) -> bool {
    let value = headers
        .get(header::CONTENT_TYPE)
        .and_then(|it| it.to_str().ok());
    let essence = value
        .and_then(|it| it.split(';').next())
        .unwrap_or_default();
    essence.trim().eq_ignore_ascii_case("text/event-stream")
}

/// Makes nginx forward server-sent events immediately, unless the handler set the header itself. By
/// default nginx holds them until a buffer is full.
pub(super) fn disable_proxy_buffering(headers: &mut HeaderMap) {
    if is_event_stream(headers) {
        let entry = headers.entry("x-accel-buffering");
        entry.or_insert(HeaderValue::from_static("no"));
    }
}

/// A response body that marks its connection idle when dropped.
pub(super) struct ResponseBody {
    body: Body,
    visitor: Arc<ClientConnection>,
    clock: Arc<dyn Clock>,
    stopped: Option<StopFuture>,
}

impl ResponseBody {
    /// If `stopped` is given, the body ends when it becomes true.
    pub(super) fn new(
        body: Body,
        visitor: Arc<ClientConnection>,
        clock: Arc<dyn Clock>,
        stopped: Option<watch::Receiver<bool>>,
    ) -> Self {
        let stopped = stopped.map(|mut stopped| -> StopFuture {
            Box::pin(async move {
                // A dropped sender also means stop.
                let _ = stopped.wait_for(|stopped| *stopped).await;
            })
        });
        Self {
            body,
            visitor,
            clock,
            stopped,
        }
    }
}

impl http_body::Body for ResponseBody {
    type Data = Bytes;
    type Error = wasmtime_wasi_http::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        if let Some(stopped) = &mut self.stopped
            && stopped.as_mut().poll(context).is_ready()
        {
            return Poll::Ready(None);
        }
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        let now = self.clock.monotonic();
        self.visitor.course.ends(now);
        self.visitor.seat.waits(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(content_type: &'static str, expected: bool) {
        let value = HeaderValue::from_static(content_type);
        let headers = HeaderMap::from_iter([(header::CONTENT_TYPE, value)]);
        assert_eq!(is_event_stream(&headers), expected, "{content_type}");
    }

    #[test]
    fn server_sent_events_are_known_by_their_type() {
        check("text/event-stream", true);
        check("Text/Event-Stream; charset=utf-8", true);
        check("text/event-streams", false);
        check("text/html", false);
        assert!(!is_event_stream(&HeaderMap::new()));
    }
}
