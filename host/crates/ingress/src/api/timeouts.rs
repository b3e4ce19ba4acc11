//! Idle and write timeouts. A connection is closed if its client is silent with no request in
//! flight, or does not read its responses.

use bookshop_os::Clock;
use bookshop_os::clock::Sleep;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The idle timeout before and between requests. An HTTP/2 client stays active by responding to
/// pings.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// The client must accept written data within this time.
const STALL_MAX: Duration = Duration::from_secs(30);

/// Counts the in-flight requests on a connection.
#[derive(Clone, Default)]
pub(super) struct InFlightCount(Arc<AtomicUsize>);

/// Marks one request as in flight until dropped.
pub(super) struct InFlightRequest(Arc<AtomicUsize>);

impl InFlightCount {
    /// Registers a new request.
    pub(super) fn begin(&self) -> InFlightRequest {
        self.0.fetch_add(1, Ordering::Relaxed);
        InFlightRequest(Arc::clone(&self.0))
    }

    fn is_none(&self) -> bool {
        self.0.load(Ordering::Relaxed) == 0
    }
}

impl Drop for InFlightRequest {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A stream that fails with `TimedOut` when its client is idle or stalled for too long.
pub(super) struct TimeoutStream<S> {
    stream: S,
    clock: Arc<dyn Clock>,
    under_way: InFlightCount,
    /// The time of the last read. The timer is not reset on each read, but checks this when it
    /// fires.
    heard: Duration,
    silence: Sleep,
    stall: Option<Sleep>,
}

impl<S> TimeoutStream<S> {
    /// Wraps `stream`.
    pub(super) fn new(stream: S, clock: Arc<dyn Clock>, under_way: InFlightCount) -> Self {
        let heard = clock.monotonic();
        let silence = clock.sleep_until(heard.saturating_add(SILENCE_MAX));
        Self {
            stream,
            clock,
            under_way,
            heard,
            silence,
            stall: None,
        }
    }

    fn poll_silence(&mut self, context: &mut Context<'_>) -> Poll<io::Error> {
        loop {
            ready!(self.silence.as_mut().poll(context));
            let now = self.clock.monotonic();
            if !self.under_way.is_none() {
                self.heard = now;
            }
            let until = self.heard.saturating_add(SILENCE_MAX);
            if until <= now {
                return Poll::Ready(io::ErrorKind::TimedOut.into());
            }
            self.silence = self.clock.sleep_until(until);
        }
    }

    /// Returns the result of a write, or a timeout error if it has been pending for too long.
    fn watch<T>(
        &mut self,
        context: &mut Context<'_>,
        written: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if written.is_ready() {
            self.stall = None;
            return written;
        }
        let clock = &self.clock;
        let stall = self
            .stall
            .get_or_insert_with(|| clock.sleep_until(clock.monotonic().saturating_add(STALL_MAX)));
        ready!(stall.as_mut().poll(context));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TimeoutStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        if let Poll::Ready(read) = Pin::new(&mut this.stream).poll_read(context, buffer) {
            this.heard = this.clock.monotonic();
            return Poll::Ready(read);
        }
        this.poll_silence(context).map(Err)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TimeoutStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.watch(context, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, parts);
        self.watch(context, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(context);
        self.watch(context, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let shut = Pin::new(&mut self.stream).poll_shutdown(context);
        self.watch(context, shut)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    /// A clock that jumps to the end of every sleep, like tokio's paused clock when the runtime is
    /// idle.
    #[derive(Default)]
    struct Jumping(Arc<Mutex<Duration>>);

    impl Clock for Jumping {
        fn monotonic(&self) -> Duration {
            *self.0.lock().unwrap()
        }

        fn wall(&self) -> Duration {
            self.monotonic()
        }

        fn sleep_until(&self, moment: Duration) -> Sleep {
            let now = Arc::clone(&self.0);
            Box::pin(async move {
                // Let ready tasks run before time advances.
                bookshop_os::task::yield_now().await;
                let mut now = now.lock().unwrap();
                *now = moment.max(*now);
            })
        }
    }

    fn kind<T>(result: io::Result<T>) -> Option<io::ErrorKind> {
        result.err().map(|error| error.kind())
    }

    #[tokio::test]
    async fn a_silent_client_is_cut_off_unless_it_waits_for_an_answer() {
        let clock: Arc<dyn Clock> = Arc::new(Jumping::default());
        let (stream, _client) = duplex(64);
        let under_way = InFlightCount::default();
        let mut patient = TimeoutStream::new(stream, Arc::clone(&clock), under_way.clone());
        let request = under_way.begin();
        let mut buffer = [0; 8];
        let read = patient.read(&mut buffer);
        tokio::pin!(read);
        let passes = async {
            while clock.monotonic() < SILENCE_MAX * 3 {
                bookshop_os::task::yield_now().await;
            }
        };
        tokio::select! {
            biased;
            result = &mut read => panic!("disconnected in the middle of a call: {result:?}"),
            () = passes => {}
        }
        let answered = clock.monotonic();
        drop(request);
        assert_eq!(kind(read.await), Some(io::ErrorKind::TimedOut));
        let silent = clock.monotonic() - answered;
        assert!(silent <= SILENCE_MAX, "{silent:?}");
    }

    #[tokio::test]
    async fn a_client_that_does_not_read_is_cut_off() {
        let clock: Arc<dyn Clock> = Arc::new(Jumping::default());
        let (stream, mut client) = duplex(4);
        let under_way = InFlightCount::default();
        let _request = under_way.begin();
        let mut patient = TimeoutStream::new(stream, Arc::clone(&clock), under_way.clone());
        let mut four = [0; 4];
        patient.write_all(b"1234").await.unwrap();
        client.read_exact(&mut four).await.unwrap();
        assert_eq!(clock.monotonic(), Duration::ZERO);
        assert_eq!(
            kind(patient.write_all(b"12345").await),
            Some(io::ErrorKind::TimedOut)
        );
        assert_eq!(clock.monotonic(), STALL_MAX);
    }
}
