//! The byte stream of one client connection, below HTTP. It enforces timeouts, and closes in a way
//! that lets the last response arrive.
//!
//! - A client may be idle between requests for `cluster.idle-timeout`. Once it starts a request
//!   head, it has [`HEAD_WITHIN`] to finish it.
//! - The client must accept written data within the responding service's `limits.stall`.
//! - A client may half-close the connection and wait for its response. A disconnected client looks
//!   the same until it is sent data, so the response must then start within [`ANSWER_AFTER_END`].
//! - A response may precede the end of its request. Closing a connection with unread input resets
//!   it, and the client loses the response. The remaining input is therefore read and discarded for
//!   a while (RFC 9112, section 9.6).

use bookshop_listener::stall::{StallStream, TimeoutPolicy};
use bookshop_os::Clock;
use bookshop_os::clock::Sleep;
use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Time from the first byte of a request to the end of its head.
pub(super) const HEAD_WITHIN: Duration = Duration::from_secs(30);
/// How long a half-closed client is assumed to be connected while nothing is sent to it.
const ANSWER_AFTER_END: Duration = Duration::from_secs(5);
/// The total and idle time limits of a lingering close. Both match other servers.
const LINGER_MAX: Duration = Duration::from_secs(30);
const LINGER_SILENCE_MAX: Duration = Duration::from_secs(5);
/// Bytes discarded per read.
const DROPPED_BYTES: usize = 16 << 10;

/// The HTTP-level state of a connection, which its bytes alone do not reveal.
#[derive(Clone)]
pub(super) struct ConnectionState(Arc<Mutex<State>>);

struct State {
    /// Number of requests started.
    requests: u64,
    request: Request,
    /// Whether the rest of the last request is left unread. The connection then closes after the
    /// response.
    is_cut: bool,
    /// When the connection became idle.
    idle_since: Duration,
    stall: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Request {
    /// No request is in flight.
    None,
    /// The request body is being read.
    Coming,
    /// Reading has finished, and the response is in progress.
    Read,
}

impl ConnectionState {
    /// Creates the state of a new connection, with `stall` as the write timeout.
    #[must_use]
    pub(super) fn new(now: Duration, stall: Duration) -> Self {
        Self(Arc::new(Mutex::new(State {
            requests: 0,
            request: Request::None,
            is_cut: false,
            idle_since: now,
            stall,
        })))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the start of a request.
    pub(super) fn begins(&self, has_body: bool) {
        let mut state = self.lock();
        state.requests += 1;
        state.is_cut = false;
        state.request = match has_body {
            true => Request::Coming,
            false => Request::Read,
        };
    }

    /// Sets the write timeout for the current request.
    pub(crate) fn set_stall(&self, stall: Duration) {
        self.lock().stall = stall;
    }

    /// Records that reading has finished, because the request is complete or the rest is not
    /// needed.
    pub(super) fn is_read(&self, is_whole: bool) {
        let mut state = self.lock();
        if state.request == Request::Coming {
            state.request = Request::Read;
            state.is_cut = !is_whole;
        }
    }

    /// Whether the request was read to its end.
    #[must_use]
    pub(super) fn is_whole(&self) -> bool {
        let state = self.lock();
        state.request == Request::Read && !state.is_cut
    }

    /// Records that the response has been sent.
    pub(super) fn ends(&self, now: Duration) {
        let mut state = self.lock();
        state.is_cut |= state.request == Request::Coming;
        state.request = Request::None;
        state.idle_since = now;
    }
}

impl TimeoutPolicy for ConnectionState {
    fn stall_max(&self) -> Duration {
        self.lock().stall
    }
}

/// A client stream with timeouts and lingering close.
pub(super) struct Stream<S> {
    stream: StallStream<S, ConnectionState>,
    clock: Arc<dyn Clock>,
    course: ConnectionState,
    idle_max: Duration,
    /// When an incomplete head started, and how many requests had started before it.
    head: Option<(Duration, u64)>,
    /// The time of the client's half-close, or of the last write after it.
    ended: Option<Duration>,
    /// When the lingering close started, and when data last arrived.
    closing: Option<(Duration, Duration)>,
    alarm: Option<(Duration, Sleep)>,
}

impl<S> Stream<S> {
    /// Wraps `stream`, whose client may be idle for `idle_max` between requests.
    pub(super) fn new(
        stream: S,
        clock: Arc<dyn Clock>,
        course: ConnectionState,
        idle_max: Duration,
    ) -> Self {
        Self {
            stream: StallStream::new(stream, Arc::clone(&clock), course.clone()),
            clock,
            course,
            idle_max,
            head: None,
            ended: None,
            closing: None,
            alarm: None,
        }
    }

    /// Returns the read deadline, or `None` if the host is not waiting for the client.
    fn silence_ends(&self) -> Option<Duration> {
        if let Some((since, heard)) = self.closing {
            let silent = heard.saturating_add(LINGER_SILENCE_MAX);
            return Some(silent.min(since.saturating_add(LINGER_MAX)));
        }
        let state = self.course.lock();
        match (state.request, self.ended, self.head) {
            (Request::Read | Request::Coming, Some(ended), _) => {
                Some(ended.saturating_add(ANSWER_AFTER_END))
            }
            (Request::Read | Request::Coming, None, _) => None,
            (Request::None, _, Some((since, before))) if before == state.requests => {
                Some(since.saturating_add(HEAD_WITHIN))
            }
            (Request::None, _, _) => Some(state.idle_since.saturating_add(self.idle_max)),
        }
    }

    /// Resolves when the read deadline has passed.
    fn poll_silence(&mut self, context: &mut Context<'_>) -> Poll<()> {
        loop {
            let Some(until) = self.silence_ends() else {
                return Poll::Pending;
            };
            if until <= self.clock.monotonic() {
                return Poll::Ready(());
            }
            // A timer that fires too early only causes another check.
            let alarm = match &mut self.alarm {
                Some((at, alarm)) if *at <= until => alarm,
                _ => {
                    let alarm = self.clock.sleep_until(until);
                    &mut self.alarm.insert((until, alarm)).1
                }
            };
            ready!(alarm.as_mut().poll(context));
            self.alarm = None;
        }
    }

    /// Whether more input may arrive that will not be read.
    fn has_unread(&self) -> bool {
        let state = self.course.lock();
        let is_head_unfinished = self
            .head
            .is_some_and(|(_, before)| before == state.requests);
        self.ended.is_none() && (state.is_cut || is_head_unfinished)
    }
}

impl<S: AsyncRead + Unpin> Stream<S> {
    /// Reads and discards available input. Resolves at EOF.
    fn poll_drop_input(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let mut bytes = [MaybeUninit::uninit(); DROPPED_BYTES];
        loop {
            let mut buffer = ReadBuf::uninit(&mut bytes);
            let read = ready!(Pin::new(&mut self.stream).poll_read(context, &mut buffer));
            if read.is_err() || buffer.filled().is_empty() {
                self.ended = Some(self.clock.monotonic());
                return Poll::Ready(());
            }
            if let Some((_, heard)) = &mut self.closing {
                *heard = self.clock.monotonic();
            }
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Stream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        let (request, requests) = {
            let state = this.course.lock();
            (state.request, state.requests)
        };
        let is_answered = request == Request::None;
        if this.ended.is_some() && is_answered {
            return Poll::Ready(Ok(()));
        }
        if this.ended.is_none() {
            let before = buffer.filled().len();
            let read = Pin::new(&mut this.stream).poll_read(context, buffer);
            match read {
                Poll::Ready(Ok(())) if buffer.filled().len() == before => {
                    this.ended = Some(this.clock.monotonic());
                    if is_answered {
                        return read;
                    }
                }
                Poll::Ready(Ok(())) => {
                    let is_new = this.head.is_none_or(|(_, before)| before != requests);
                    if request == Request::None && is_new {
                        this.head = Some((this.clock.monotonic(), requests));
                    }
                    return read;
                }
                Poll::Ready(Err(_)) => return read,
                Poll::Pending => {}
            }
        }
        ready!(this.poll_silence(context));
        Poll::Ready(match request {
            // EOF came before the end of the request, and the HTTP layer handles that. Until this
            // timeout, the request may have been complete with its last chunk not yet processed.
            Request::Coming => Ok(()),
            Request::Read | Request::None => Err(io::ErrorKind::TimedOut.into()),
        })
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Stream<S> {
    fn written<T>(
        &mut self,
        context: &mut Context<'_>,
        written: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if written.is_ready() {
            self.ended = self.ended.map(|_| self.clock.monotonic());
        } else if self.ended.is_none() && self.course.lock().is_cut {
            // The client may send its whole request before it reads anything.
            let _ = self.poll_drop_input(context);
        }
        written
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for Stream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.written(context, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, parts);
        self.written(context, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = &mut *self;
        if this.closing.is_none() {
            ready!(Pin::new(&mut this.stream).poll_shutdown(context))?;
            if !this.has_unread() {
                return Poll::Ready(Ok(()));
            }
            let now = this.clock.monotonic();
            this.closing = Some((now, now));
        }
        if this.poll_drop_input(context).is_ready() {
            return Poll::Ready(Ok(()));
        }
        this.poll_silence(context).map(Ok)
    }
}

#[cfg(test)]
mod tests;
