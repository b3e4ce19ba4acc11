//! Wraps an HTTP request body to notify the call's [`HandlerDeadline`] when the handler is waiting
//! for the client.

use bookshop_call::handler_deadline::HandlerDeadline;
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::Request;
use http_body::{Body as _, Frame, SizeHint};
use http_body_util::{BodyExt, Empty};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

struct RequestBody {
    body: Body,
    pace: Arc<HandlerDeadline>,
}

/// Reports the progress of the request body to `pace`, and stores `pace` in the request's
/// extensions.
pub(super) fn watch(request: &mut Request<Body>, pace: Arc<HandlerDeadline>) {
    if !request.body().is_end_stream() {
        let nothing = Empty::new().map_err(|never| match never {});
        let body = std::mem::replace(request.body_mut(), nothing.boxed_unsync());
        let pace = Arc::clone(&pace);
        *request.body_mut() = RequestBody { body, pace }.boxed_unsync();
    }
    request.extensions_mut().insert(pace);
}

impl http_body::Body for RequestBody {
    type Data = Bytes;
    type Error = wasmtime_wasi_http::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let frame = Pin::new(&mut self.body).poll_frame(context);
        match &frame {
            Poll::Pending => self.pace.request_waits(),
            Poll::Ready(None | Some(Ok(_))) => self.pace.request_moves(),
            Poll::Ready(Some(Err(_))) => self.pace.request_breaks(),
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        // A handler that drops the body is no longer waiting for it.
        self.pace.request_moves();
    }
}
