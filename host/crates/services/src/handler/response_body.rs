//! The body of a returned response, which the handler's tasks are still writing.

use bookshop_values::payload::Body;
use bytes::Bytes;
use http_body::{Frame, SizeHint};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::sync::oneshot;
use wasmtime_wasi_http::Error;

/// Ends only after the handler's changes so far are committed, so a client that has the complete
/// response can rely on them.
pub(super) struct ReturnedBody {
    body: Body,
    /// A HEAD response declares a length but has no body.
    is_head: bool,
    stage: Stage,
    /// Notifies the handler that its response was sent.
    sent: Option<oneshot::Sender<()>>,
}

enum Stage {
    /// More data may follow. At the end, the sender requests a commit from the handler's store.
    Open(oneshot::Sender<oneshot::Sender<()>>),
    /// Waiting for the commit, holding the final frame.
    Ending(oneshot::Receiver<()>, Option<Frame<Bytes>>),
    Over,
}

impl ReturnedBody {
    /// `ends` receives the request to commit at the end of `body`, and `sent` is notified once the
    /// body has ended.
    pub(super) fn new(
        body: Body,
        is_head: bool,
        ends: oneshot::Sender<oneshot::Sender<()>>,
        sent: oneshot::Sender<()>,
    ) -> Self {
        Self {
            body,
            is_head,
            stage: Stage::Open(ends),
            sent: Some(sent),
        }
    }

    fn end(&mut self, last: Option<Frame<Bytes>>) {
        let (took_effect, answer) = oneshot::channel();
        let before = std::mem::replace(&mut self.stage, Stage::Ending(answer, last));
        if let Stage::Open(ends) = before {
            // If the handler is gone, the request is dropped, and its reply channel with it.
            let _ = ends.send(took_effect);
        }
    }
}

impl http_body::Body for ReturnedBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let this = &mut *self;
        if let Stage::Open(_) = this.stage {
            match ready!(Pin::new(&mut this.body).poll_frame(context)) {
                Some(Ok(frame)) if frame.is_trailers() => this.end(Some(frame)),
                Some(Ok(frame)) => return Poll::Ready(Some(Ok(frame))),
                Some(Err(Error::HttpResponseBodySize(Some(0)))) if this.is_head => this.end(None),
                Some(Err(error)) => {
                    this.stage = Stage::Over;
                    return Poll::Ready(Some(Err(error)));
                }
                None => this.end(None),
            }
        }
        let Stage::Ending(took_effect, last) = &mut this.stage else {
            return Poll::Ready(None);
        };
        let has_effect = ready!(Pin::new(took_effect).poll(context)).is_ok();
        let last = last.take().filter(|_| has_effect);
        this.stage = Stage::Over;
        if let Some(sent) = this.sent.take().filter(|_| has_effect) {
            // Few handlers wait for this.
            let _ = sent.send(());
        }
        Poll::Ready(last.map(Ok))
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
