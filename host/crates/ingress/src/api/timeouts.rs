//! Idle and write timeouts. A connection is closed if its client is silent with no request in
//! flight, or does not read its responses.

use bookshop_listener::stall::{StallStream, TimeoutPolicy};
use bookshop_os::Clock;
use bookshop_os::clock::Sleep;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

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

/// The timeouts of one connection.
pub(super) struct Timeouts {
    clock: Arc<dyn Clock>,
    under_way: InFlightCount,
    /// The time of the last read. The timer is not reset on each read, but checks this when it
    /// fires.
    heard: Duration,
    silence: Sleep,
}

impl Timeouts {
    /// Wraps `stream` so that it fails with `TimedOut` when its client is idle or stalled.
    pub(super) fn wrap<S>(
        stream: S,
        clock: Arc<dyn Clock>,
        under_way: InFlightCount,
    ) -> StallStream<S, Self> {
        let heard = clock.monotonic();
        let silence = clock.sleep_until(heard.saturating_add(SILENCE_MAX));
        let timeouts = Self {
            clock: Arc::clone(&clock),
            under_way,
            heard,
            silence,
        };
        StallStream::new(stream, clock, timeouts)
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
}

impl TimeoutPolicy for Timeouts {
    fn stall_max(&self) -> Duration {
        STALL_MAX
    }

    fn watch_read(
        &mut self,
        context: &mut Context<'_>,
        read: Poll<io::Result<()>>,
    ) -> Poll<io::Result<()>> {
        if read.is_ready() {
            self.heard = self.clock.monotonic();
            return read;
        }
        self.poll_silence(context).map(Err)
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
        let mut patient = Timeouts::wrap(stream, Arc::clone(&clock), under_way.clone());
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
        let mut patient = Timeouts::wrap(stream, Arc::clone(&clock), under_way.clone());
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
