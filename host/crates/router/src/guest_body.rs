//! The body of an HTTP response that its handler is still producing.

use super::handler::RunningHandler;
use bookshop_call::handler_deadline::HandlerDeadline;
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::{HeaderMap, header};
use http_body::{Body as _, Frame};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use wasmtime_wasi_http::Error;

/// A body that a guest is still producing. A client that disconnects before the end cancels the
/// guest.
///
/// The end is sent only after the handler has confirmed that the body is complete. With a
/// `Content-Length`, the last bytes are held back too, since they signal the end to the client.
pub(super) struct GuestBody {
    body: Body,
    pace: Arc<HandlerDeadline>,
    /// The handler, held until its whole response is sent.
    handling: Option<RunningHandler>,
    /// The remaining bytes, if the response has a `Content-Length`.
    missing: Option<u64>,
    /// The final frame, held until the end is confirmed.
    last: Option<Frame<Bytes>>,
    is_over: bool,
}

impl GuestBody {
    pub(super) fn new(
        body: Body,
        head: &HeaderMap,
        pace: Arc<HandlerDeadline>,
        handling: RunningHandler,
    ) -> Self {
        Self {
            body,
            pace,
            handling: Some(handling),
            missing: length(head),
            last: None,
            is_over: false,
        }
    }

    /// Ends the body. The handler may keep running, bounded by its pace and counted by its permit.
    fn end(&mut self) {
        self.is_over = true;
        self.pace.answer_ends();
        if let Some(handling) = self.handling.take() {
            handling.release();
        }
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        loop {
            let frame = match Pin::new(&mut self.body).poll_frame(context) {
                Poll::Ready(Some(Ok(frame))) => frame,
                Poll::Ready(Some(Err(error))) => {
                    // The handler reports an incomplete response, which the client must also see.
                    self.end();
                    return Poll::Ready(Some(Err(error)));
                }
                Poll::Ready(None) if self.pace.is_answer_written() => {
                    self.end();
                    return Poll::Ready(self.last.take().map(Ok));
                }
                // Either no data is ready yet, or the guest was terminated, which drops its body
                // and looks like a normal end.
                Poll::Ready(None) | Poll::Pending => return self.poll_handling(context),
            };
            self.pace.answer_moves();
            if frame.is_trailers() {
                self.end();
                return Poll::Ready(Some(Ok(frame)));
            }
            if let (Some(missing), Some(data)) = (&mut self.missing, frame.data_ref()) {
                *missing = missing.saturating_sub(data.len() as u64);
                if *missing == 0 {
                    self.last = Some(frame);
                    continue;
                }
            }
            return Poll::Ready(Some(Ok(frame)));
        }
    }

    /// Polls the handler when it has produced no frame: it is either still running or will write no
    /// more.
    fn poll_handling(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        self.pace.answer_waits();
        if let Some(handling) = &mut self.handling
            && handling.poll(context).is_pending()
        {
            return Poll::Pending;
        }
        // The client must not mistake a partial body for a complete one.
        self.is_over = true;
        self.handling = None;
        Poll::Ready(Some(Err(Error::HttpResponseIncomplete)))
    }
}

/// Parses the response's `Content-Length`.
fn length(head: &HeaderMap) -> Option<u64> {
    head.get(header::CONTENT_LENGTH)?
        .to_str()
        .ok()?
        .parse()
        .ok()
}

impl http_body::Body for GuestBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        if self.is_over {
            return Poll::Ready(None);
        }
        self.poll(context)
    }

    fn is_end_stream(&self) -> bool {
        self.is_over
    }

    fn size_hint(&self) -> http_body::SizeHint {
        self.body.size_hint()
    }
}
