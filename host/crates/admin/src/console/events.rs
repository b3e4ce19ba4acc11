//! `GET /v1/console/events`: the server-sent event stream for an open console.

use super::ConsoleSession;
use super::state::StreamCursor;
use bytes::{Bytes, BytesMut};
use http_body::{Body, Frame};
use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::sync::watch;

/// Resolves to the next events and the follower to continue with, or to `None` at the end of the
/// stream.
type NextEvents = dyn Future<Output = Option<(Bytes, Subscriber)>> + Send;

/// The response body. A slow reader skips intermediate states and receives only the latest.
pub(crate) struct Events(Pin<Box<NextEvents>>);

struct Subscriber {
    seat: ConsoleSession,
    sent: StreamCursor,
    stopped: watch::Receiver<bool>,
}

impl Events {
    /// Streams changes until the console disconnects or the host stops.
    #[must_use]
    pub(crate) fn new(seat: ConsoleSession, stopped: watch::Receiver<bool>) -> Self {
        let follower = Subscriber {
            seat,
            sent: StreamCursor::default(),
            stopped,
        };
        Self(Box::pin(follower.next()))
    }
}

impl Subscriber {
    async fn next(mut self) -> Option<(Bytes, Self)> {
        loop {
            tokio::select! {
                biased;
                _ = self.stopped.wait_for(|stop| *stop) => return None,
                changed = self.seat.shown.changed() => changed.ok()?,
            }
            let (events, sent) = self.seat.shown.borrow_and_update().since(self.sent);
            self.sent = sent;
            if !events.is_empty() {
                let mut bytes = BytesMut::new();
                events
                    .iter()
                    .for_each(|event| bytes.extend_from_slice(event));
                return Some((bytes.freeze(), self));
            }
        }
    }
}

impl Body for Events {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let next = std::task::ready!(self.0.as_mut().poll(context));
        Poll::Ready(next.map(|(bytes, follower)| {
            self.0 = Box::pin(follower.next());
            Ok(Frame::data(bytes))
        }))
    }
}
