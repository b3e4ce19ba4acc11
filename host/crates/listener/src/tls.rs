//! The server side of TLS.
//!
//! The port's [`ServerConfig`] selects the certificate, the accepted clients and the ALPN
//! protocols. The session reports the outcome.

use bookshop_os::Clock;
use bookshop_os::clock::timeout;
use rustls::{ServerConfig, ServerConnection};
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// A failed handshake.
#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    /// The client did not finish in time.
    #[error("the handshake timed out")]
    TimedOut,
    /// One side refused the other, or the connection broke.
    #[error(transparent)]
    Failed(io::Error),
}

/// Performs the handshake, which the client must finish `within` this time.
///
/// # Errors
/// See [`HandshakeError`].
pub async fn handshake<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    config: Arc<ServerConfig>,
    clock: &dyn Clock,
    within: Duration,
) -> Result<TlsStream<S>, HandshakeError> {
    timeout(clock, within, TlsAcceptor::from(config).accept(stream))
        .await
        .map_err(|_elapsed| HandshakeError::TimedOut)?
        .map_err(HandshakeError::Failed)
}

/// A connection of a port on which TLS is optional.
pub enum MaybeTls<S> {
    /// Without TLS.
    Plain(S),
    /// After a successful handshake.
    Tls(Box<TlsStream<S>>),
}

trait Io: AsyncRead + AsyncWrite + Unpin {}

impl<S: AsyncRead + AsyncWrite + Unpin> Io for S {}

impl<S: AsyncRead + AsyncWrite + Unpin> MaybeTls<S> {
    /// Performs the [`handshake`] if the port has a `config`.
    ///
    /// # Errors
    /// See [`HandshakeError`].
    pub async fn accept(
        stream: S,
        config: Option<Arc<ServerConfig>>,
        clock: &dyn Clock,
        within: Duration,
    ) -> Result<Self, HandshakeError> {
        Ok(match config {
            Some(config) => Self::Tls(Box::new(handshake(stream, config, clock, within).await?)),
            None => Self::Plain(stream),
        })
    }

    /// Returns the TLS session, which has the client's certificates, the server name (SNI) and the
    /// negotiated protocol (ALPN).
    pub fn session(&self) -> Option<&ServerConnection> {
        match self {
            Self::Plain(_) => None,
            Self::Tls(stream) => Some(stream.get_ref().1),
        }
    }

    fn io(self: Pin<&mut Self>) -> Pin<&mut dyn Io> {
        let stream: &mut dyn Io = match self.get_mut() {
            Self::Plain(stream) => stream,
            Self::Tls(stream) => stream,
        };
        Pin::new(stream)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for MaybeTls<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.io().poll_read(context, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for MaybeTls<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.io().poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.io().poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plain(stream) => stream.is_write_vectored(),
            Self::Tls(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.io().poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.io().poll_shutdown(context)
    }
}
