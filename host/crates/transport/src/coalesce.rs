//! Coalesces the chunks of forwarded HTTP bodies into reasonably sized frames.
//!
//! A client or handler may write single bytes or empty chunks while the reader is stalled. HTTP/2
//! counts small frames until they are read, and empty ones forever. Too many close the connection,
//! failing everything else in flight on it. Small chunks are therefore joined and empty ones
//! dropped before sending: by `outgoing` for requests and by `incoming` for responses.

use bookshop_os::Clock;
use bookshop_os::clock::Sleep;
use bookshop_values::payload::Body;
use bytes::{Bytes, BytesMut};
use http_body::{Frame, SizeHint};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

/// Chunks of at least this size are sent unchanged. It is far above 256 bytes, the size from which
/// a frame costs its reader no more than its payload.
const ENOUGH_BYTES: usize = 4 << 10;
/// After a small chunk is sent, further ones are buffered for this long. The delay is imperceptible
/// in an event stream, and limits a trickling body to 50 frames per second. A small chunk that
/// arrives later is sent immediately.
const JOIN_WITHIN: Duration = Duration::from_millis(20);

/// A body with the same content in fewer chunks.
pub(crate) struct CoalescedBody {
    body: Body,
    clock: Arc<dyn Clock>,
    /// Buffered small chunks.
    joined: BytesMut,
    /// The item that follows them: a large chunk, trailers or an error.
    next: Option<Result<Frame<Bytes>, wasmtime_wasi_http::Error>>,
    is_done: bool,
    /// The timer that ends the current coalescing period.
    pause: Option<Sleep>,
}

impl CoalescedBody {
    /// Wraps `body` to coalesce its chunks.
    pub(crate) fn new(body: Body, clock: Arc<dyn Clock>) -> Self {
        Self {
            body,
            clock,
            joined: BytesMut::new(),
            next: None,
            is_done: false,
            pause: None,
        }
    }

    fn has_kept(&self) -> bool {
        !self.joined.is_empty() || self.next.is_some()
    }

    fn poll_pause(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if let Some(pause) = &mut self.pause {
            ready!(pause.as_mut().poll(context));
            self.pause = None;
        }
        Poll::Ready(())
    }
}

impl http_body::Body for CoalescedBody {
    type Data = Bytes;
    type Error = wasmtime_wasi_http::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let this = &mut *self;
        while this.joined.len() < ENOUGH_BYTES && this.next.is_none() && !this.is_done {
            match Pin::new(&mut this.body).poll_frame(context) {
                Poll::Ready(Some(Ok(frame))) => match frame.into_data() {
                    Ok(piece) if piece.len() < ENOUGH_BYTES => {
                        this.joined.extend_from_slice(&piece);
                    }
                    Ok(piece) => this.next = Some(Ok(Frame::data(piece))),
                    Err(trailers) => this.next = Some(Ok(trailers)),
                },
                Poll::Ready(Some(Err(error))) => this.next = Some(Err(error)),
                Poll::Ready(None) => this.is_done = true,
                Poll::Pending if this.joined.is_empty() => return Poll::Pending,
                Poll::Pending => {
                    ready!(this.poll_pause(context));
                    break;
                }
            }
        }
        if this.joined.is_empty() {
            return Poll::Ready(this.next.take());
        }
        let until = this.clock.monotonic().saturating_add(JOIN_WITHIN);
        this.pause = Some(this.clock.sleep_until(until));
        Poll::Ready(Some(Ok(Frame::data(this.joined.split().freeze()))))
    }

    fn is_end_stream(&self) -> bool {
        !self.has_kept() && (self.is_done || self.body.is_end_stream())
    }

    fn size_hint(&self) -> SizeHint {
        // Called before the first chunk, to set the content length.
        if self.has_kept() {
            SizeHint::default()
        } else {
            self.body.size_hint()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::clock::RealClock;
    use http_body::Body as _;
    use http_body_util::BodyExt;
    use std::collections::VecDeque;

    /// One step of a scripted body.
    enum Step {
        Piece(usize),
        /// No data until this much time has passed.
        Wait(Duration),
        Trailers,
        Break,
    }

    struct Scripted {
        steps: VecDeque<Step>,
        clock: Arc<dyn Clock>,
        waiting: Option<Sleep>,
    }

    impl http_body::Body for Scripted {
        type Data = Bytes;
        type Error = wasmtime_wasi_http::Error;

        fn poll_frame(
            mut self: Pin<&mut Self>,
            context: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
            loop {
                if let Some(waiting) = &mut self.waiting {
                    ready!(waiting.as_mut().poll(context));
                    self.waiting = None;
                }
                return Poll::Ready(match self.steps.pop_front() {
                    None => None,
                    Some(Step::Piece(length)) => {
                        Some(Ok(Frame::data(Bytes::from(vec![b'x'; length]))))
                    }
                    Some(Step::Trailers) => Some(Ok(Frame::trailers(http::HeaderMap::new()))),
                    Some(Step::Break) => {
                        Some(Err(wasmtime_wasi_http::Error::HttpResponseIncomplete))
                    }
                    Some(Step::Wait(time)) => {
                        let until = self.clock.monotonic() + time;
                        self.waiting = Some(self.clock.sleep_until(until));
                        continue;
                    }
                });
            }
        }
    }

    /// Returns the lengths of the output chunks, with `trailers` and `broken` for the other items.
    async fn joined(steps: Vec<Step>) -> Vec<String> {
        let clock: Arc<dyn Clock> = Arc::new(RealClock::start());
        let scripted = Scripted {
            steps: steps.into(),
            clock: Arc::clone(&clock),
            waiting: None,
        };
        let mut pieces = CoalescedBody::new(scripted.boxed_unsync(), clock);
        let mut came = Vec::new();
        while let Some(frame) = pieces.frame().await {
            came.push(match frame.map(Frame::into_data) {
                Ok(Ok(piece)) => piece.len().to_string(),
                Ok(Err(_trailers)) => "trailers".to_owned(),
                Err(_) => "broken".to_owned(),
            });
        }
        assert!(pieces.is_end_stream());
        came
    }

    #[tokio::test]
    async fn small_pieces_are_joined_and_empty_ones_left_out() {
        let small = |count| (0..count).map(|_| Step::Piece(5));
        assert_eq!(joined(small(100).collect()).await, ["500"]);
        assert_eq!(joined(small(1_000).collect()).await, ["4100", "900"]);
        assert_eq!(
            joined((0..1_000).map(|_| Step::Piece(0)).collect()).await,
            Vec::<String>::new()
        );
        let large = vec![
            Step::Piece(3),
            Step::Piece(0),
            Step::Piece(ENOUGH_BYTES),
            Step::Piece(1 << 20),
        ];
        assert_eq!(joined(large).await, ["3", "4096", "1048576"]);
    }

    #[tokio::test]
    async fn what_ends_a_body_comes_behind_all_pieces() {
        let trailers = vec![Step::Piece(1), Step::Piece(2), Step::Trailers];
        assert_eq!(joined(trailers).await, ["3", "trailers"]);
        assert_eq!(
            joined(vec![Step::Piece(1), Step::Break]).await,
            ["1", "broken"]
        );
    }

    #[tokio::test]
    async fn a_piece_after_a_pause_is_sent_at_once_and_those_soon_after_it_together() {
        let soon = || Step::Wait(Duration::from_millis(1));
        let later = || Step::Wait(JOIN_WITHIN * 20);
        let mut steps = vec![
            Step::Piece(1),
            soon(),
            Step::Piece(2),
            soon(),
            Step::Piece(3),
        ];
        steps.extend([later(), Step::Piece(7), later(), Step::Piece(8)]);
        assert_eq!(joined(steps).await, ["1", "5", "7", "8"]);
    }
}
