//! A stream that cuts off a client that does not read its responses.

use bookshop_os::Clock;
use bookshop_os::clock::Sleep;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A port's timeouts for one connection.
pub trait TimeoutPolicy: Unpin {
    /// Returns how long a write may stay blocked. Called each time a write starts to block.
    fn stall_max(&self) -> Duration;

    /// Sees the outcome of every read, and may turn a pending read into an error.
    fn watch_read(
        &mut self,
        _context: &mut Context<'_>,
        read: Poll<io::Result<()>>,
    ) -> Poll<io::Result<()>> {
        read
    }
}

/// A stream that fails with `TimedOut` when a write, flush or shutdown is blocked for too long.
pub struct StallStream<S, P> {
    stream: S,
    clock: Arc<dyn Clock>,
    policy: P,
    stall: Option<Sleep>,
}

impl<S, P: TimeoutPolicy> StallStream<S, P> {
    /// Wraps `stream`.
    pub fn new(stream: S, clock: Arc<dyn Clock>, policy: P) -> Self {
        Self {
            stream,
            clock,
            policy,
            stall: None,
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
        let (clock, policy) = (&self.clock, &self.policy);
        let stall = self.stall.get_or_insert_with(|| {
            clock.sleep_until(clock.monotonic().saturating_add(policy.stall_max()))
        });
        ready!(stall.as_mut().poll(context));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Unpin, P: TimeoutPolicy> AsyncRead for StallStream<S, P> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        self.policy.watch_read(context, read)
    }
}

impl<S: AsyncWrite + Unpin, P: TimeoutPolicy> AsyncWrite for StallStream<S, P> {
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
