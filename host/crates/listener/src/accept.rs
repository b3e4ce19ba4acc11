//! An accept loop that keeps retrying, so that no server exits or spins when the process runs out
//! of file descriptors.

use crate::shutdown::stopped;
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_os::network::{TcpListener, TcpStream};
use bookshop_telemetry::Log;
use std::io;
use std::time::Duration;
use tokio::sync::watch;

/// The delay after a failed accept. The connection stays in the kernel's queue, so an immediate
/// retry would fail again.
const PAUSE: Duration = Duration::from_millis(50);
/// Minimum interval between warnings about failed accepts.
const SAY_EVERY: Duration = Duration::from_secs(10);

/// A listener with accept error handling.
pub struct Listener {
    listener: TcpListener,
    os: Os,
    log: Log,
    said: Option<Duration>,
}

impl Listener {
    /// Wraps `listener`.
    #[must_use]
    pub fn new(listener: TcpListener, os: Os, log: Log) -> Self {
        Self {
            listener,
            os,
            log,
            said: None,
        }
    }

    /// Waits for the next connection.
    pub async fn next(&mut self) -> TcpStream {
        loop {
            match self.listener.accept().await {
                // This fails only if the client has already disconnected.
                Ok((stream, _)) if stream.set_nodelay(true).is_ok() => return stream,
                Ok(_) => {}
                Err(error) if is_of_client(&error) => {}
                Err(error) => {
                    self.say(&error);
                    sleep(self.os.clock.as_ref(), PAUSE).await;
                }
            }
        }
    }

    /// Waits for the next connection. Returns `None` once `stop` is true, and leaves any queued
    /// connections for the process that takes over the socket.
    pub async fn next_until(&mut self, stop: &mut watch::Receiver<bool>) -> Option<TcpStream> {
        tokio::select! {
            biased;
            () = stopped(stop) => None,
            stream = self.next() => Some(stream),
        }
    }

    /// Returns the next connection if one is already queued.
    pub async fn waiting(&mut self) -> Option<TcpStream> {
        tokio::select! {
            biased;
            stream = self.next() => Some(stream),
            () = std::future::ready(()) => None,
        }
    }

    fn say(&mut self, error: &io::Error) {
        let now = self.os.clock.monotonic();
        let is_new = |said: Duration| said.saturating_add(SAY_EVERY) <= now;
        if self.said.is_none_or(is_new) {
            self.said = Some(now);
            let message = format!(
                "cannot accept connections: {error}; if the process is out of file descriptors, raise the limit on open files (ulimit -n)"
            );
            self.log.warn(None, &message);
        }
    }
}

/// Whether the connection ended before it was accepted.
fn is_of_client(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::Interrupted
    )
}
