//! Replays an HTTP request across reruns of one call. The body that one run has read is buffered
//! for the next.

use bookshop_values::payload::Body;
use bytes::Bytes;
use http::request::Parts;
use http_body::Frame;
use http_body_util::BodyExt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

/// Maximum buffered body size, equal to the default limit on a service's arguments.
const KEPT_BYTES_MAX: usize = 1 << 20;
/// Overhead counted per chunk, since a body may arrive in very small chunks.
const PIECE_BYTES: usize = 64;

/// Provides the request for each run of a call.
#[expect(
    clippy::large_enum_variant,
    reason = "there is one per call, and boxing would add an allocation"
)]
pub(crate) enum RequestSource {
    /// The call runs only once.
    Once(Option<http::Request<Body>>),
    /// Each run gets the request from the start, as long as the buffer holds everything read so
    /// far.
    Kept(Box<Parts>, ReplayBuffer),
}

/// A body and the buffer of what has been read from it.
#[derive(Clone)]
pub(crate) struct ReplayBuffer(Arc<Mutex<Recording>>);

struct Recording {
    read: Vec<BodyFrame>,
    bytes: usize,
    /// Whether the body overflowed the buffer.
    is_torn: bool,
    rest: Body,
}

#[derive(Clone)]
enum BodyFrame {
    Data(Bytes),
    Trailers(http::HeaderMap),
}

/// The body of one run.
struct ReplayBody {
    tape: ReplayBuffer,
    position: usize,
}

impl RequestSource {
    /// Wraps the request of a call that runs once.
    #[must_use]
    pub(crate) fn once(request: http::Request<Body>) -> Self {
        Self::Once(Some(request))
    }

    /// Wraps the request of a call that may be rerun.
    #[must_use]
    pub(crate) fn kept(request: http::Request<Body>) -> Self {
        let (head, rest) = request.into_parts();
        let recording = Recording {
            read: Vec::new(),
            bytes: 0,
            is_torn: false,
            rest,
        };
        Self::Kept(
            Box::new(head),
            ReplayBuffer(Arc::new(Mutex::new(recording))),
        )
    }

    /// Returns the request for the next run, or `None` if it can no longer be replayed. The
    /// previous run's body must not be used afterwards.
    pub(crate) fn next_run(&mut self) -> Option<http::Request<Body>> {
        match self {
            Self::Once(request) => request.take(),
            Self::Kept(_, tape) if tape.lock().is_torn => None,
            Self::Kept(head, tape) => {
                let playing = ReplayBody {
                    tape: tape.clone(),
                    position: 0,
                };
                let head = Parts::clone(head);
                Some(http::Request::from_parts(head, playing.boxed_unsync()))
            }
        }
    }
}

impl ReplayBuffer {
    fn lock(&self) -> MutexGuard<'_, Recording> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Recording {
    fn keep(&mut self, frame: &Frame<Bytes>) {
        let piece = match (frame.data_ref(), frame.trailers_ref()) {
            (Some(data), _) => BodyFrame::Data(data.clone()),
            (None, Some(trailers)) => BodyFrame::Trailers(trailers.clone()),
            (None, None) => return,
        };
        self.bytes += PIECE_BYTES + frame.data_ref().map_or(0, Bytes::len);
        if self.bytes > KEPT_BYTES_MAX {
            self.is_torn = true;
            self.read = Vec::new();
        }
        if !self.is_torn {
            self.read.push(piece);
        }
    }
}

impl http_body::Body for ReplayBody {
    type Data = Bytes;
    type Error = wasmtime_wasi_http::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let tape = self.tape.clone();
        let mut recording = tape.lock();
        if let Some(piece) = recording.read.get(self.position).cloned() {
            self.position += 1;
            return Poll::Ready(Some(Ok(match piece {
                BodyFrame::Data(data) => Frame::data(data),
                BodyFrame::Trailers(trailers) => Frame::trailers(trailers),
            })));
        }
        let frame = Pin::new(&mut recording.rest).poll_frame(context);
        if let Poll::Ready(Some(Ok(frame))) = &frame {
            recording.keep(frame);
            self.position += 1;
        }
        frame
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::VecDeque;

    /// A body whose chunks are all ready.
    struct Pieces(VecDeque<&'static [u8]>);

    impl http_body::Body for Pieces {
        type Data = Bytes;
        type Error = wasmtime_wasi_http::Error;

        fn poll_frame(
            mut self: Pin<&mut Self>,
            _: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
            let piece = self.0.pop_front();
            Poll::Ready(piece.map(|piece| Ok(Frame::data(Bytes::from_static(piece)))))
        }
    }

    fn request(pieces: &[&'static [u8]]) -> RequestSource {
        let body = Pieces(pieces.iter().copied().collect()).boxed_unsync();
        RequestSource::kept(http::Request::post("/").body(body).unwrap())
    }

    async fn read(request: http::Request<Body>) -> Vec<u8> {
        request
            .into_body()
            .collect()
            .await
            .unwrap()
            .to_bytes()
            .into()
    }

    #[tokio::test]
    async fn every_run_gets_the_request_from_its_beginning() {
        let mut requests = request(&[b"one ", b"two ", b"three"]);
        let mut first = requests.next_run().unwrap();
        let piece = first.body_mut().frame().await.unwrap().unwrap();
        assert_eq!(piece.into_data().unwrap(), "one ");
        drop(first);
        for _ in 0..2 {
            assert_eq!(read(requests.next_run().unwrap()).await, b"one two three");
        }
    }

    #[tokio::test]
    async fn a_large_request_is_whole_once() {
        const LARGE: &[u8] = &[b'x'; KEPT_BYTES_MAX];
        let mut requests = request(&[b"small", LARGE, b"small"]);
        assert_eq!(
            read(requests.next_run().unwrap()).await.len(),
            LARGE.len() + 10
        );
        assert!(requests.next_run().is_none());
    }
}
