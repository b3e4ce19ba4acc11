//! Opens the connections of a [`Client`](super::Client): TCP through
//! [`Network`](crate::Network), then a proxy tunnel and TLS where needed.

use super::{Options, cause, public};
use crate::connect::{ConnectFailure, addresses, connect, is_closed};
use crate::network::end_if_silent;
use crate::{Network, Os, trust};
use http::uri::Scheme;
use http::{Extensions, Uri};
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::TlsConnector;
use tower_service::Service;

/// Timeout for a connection whose server has stopped reading. It applies even after the request was
/// dropped.
const SILENT_MAX: Duration = Duration::from_secs(600);

/// The reason a connection attempt failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ConnectError {
    /// The name resolves to one of [`Options::closed`].
    #[error("{0} is the admin interface of a host")]
    Closed(SocketAddr),
    /// The name has no public address, and [`Options::is_public_only`] is set.
    #[error("{0} is not a public address")]
    NotPublic(IpAddr),
    /// The name has no address, or no address accepts the connection.
    #[error("cannot connect: {0}")]
    Unreachable(Arc<io::Error>),
    /// The TLS handshake failed.
    #[error("TLS failed: {0}")]
    Tls(Arc<io::Error>),
    /// The proxy is unreachable or refuses the tunnel.
    #[error(
        "the proxy {proxy} failed: {reason}; check HTTP_PROXY, HTTPS_PROXY, ALL_PROXY and NO_PROXY"
    )]
    Proxy {
        /// The proxy URL, without the password.
        proxy: String,
        /// The cause of the failure.
        reason: String,
    },
}

/// The two addresses of a TCP connection.
#[derive(Debug, Clone, Copy)]
pub struct SocketAddresses {
    /// The server, or the proxy.
    pub remote: SocketAddr,
    /// This process.
    pub local: SocketAddr,
}

/// Records that a connection has delivered a response.
#[derive(Clone, Default)]
pub(super) struct Usage(Arc<AtomicBool>);

impl Usage {
    pub(super) fn mark(extensions: &Extensions) {
        if let Some(Self(used)) = extensions.get() {
            used.store(true, Ordering::Relaxed);
        }
    }

    pub(super) fn was_marked(extensions: &Extensions) -> bool {
        let usage = extensions.get::<Self>();
        usage.is_some_and(|usage| usage.0.load(Ordering::Relaxed))
    }
}

#[derive(Clone)]
pub(super) struct Connector(Arc<Settings>);

struct Settings {
    options: Options,
    proxies: Matcher,
    network: Arc<dyn Network>,
}

impl Connector {
    pub(super) fn new(options: Options, os: &Os) -> Self {
        Self(Arc::new(Settings {
            proxies: options.proxies.matcher(),
            options,
            network: Arc::clone(&os.network),
        }))
    }

    /// Returns the proxy that receives requests for `url` as plain HTTP/1.1. All other proxied
    /// traffic uses a tunnel.
    pub(super) fn forwarding_proxy(&self, url: &Uri) -> Option<Intercept> {
        let options = &self.0.options;
        let is_forwarded = !is_secure(url) && !options.is_http2 && !options.is_public_only;
        self.0.proxies.intercept(url).filter(|_| is_forwarded)
    }

    async fn open(self, url: Uri) -> Result<Stream, ConnectError> {
        let options = &self.0.options;
        let stream = match self.0.proxies.intercept(&url) {
            proxy if options.is_public_only => self.open_public(proxy.as_ref(), &url).await?,
            Some(proxy) => {
                self.check_proxied(&url).await?;
                self.open_through(&proxy, &url).await?
            }
            None => self.open_tcp(&url, &options.closed).await?,
        };
        if !is_secure(&url) {
            return Ok(stream);
        }
        let mut config = options.tls.clone().unwrap_or_else(trust::client);
        if options.is_http2 {
            Arc::make_mut(&mut config).alpn_protocols = vec![b"h2".to_vec()];
        }
        stream
            .secure(config, options.server_name.clone(), &url)
            .await
    }

    /// Connects to the first public address of the URL's host that can be reached.
    async fn open_public(
        &self,
        proxy: Option<&Intercept>,
        url: &Uri,
    ) -> Result<Stream, ConnectError> {
        let (network, closed) = (self.0.network.as_ref(), &self.0.options.closed);
        let mut failed = ConnectError::Unreachable(Arc::new(io::ErrorKind::NotFound.into()));
        for checked in public::destinations(network, closed, host(url), port(url)).await? {
            let opened = match proxy {
                Some(proxy) => self.open_through(proxy, &checked).await,
                None => self.open_tcp(&checked, closed).await,
            };
            match opened {
                Ok(stream) => return Ok(stream),
                Err(error) => failed = error,
            }
        }
        Err(failed)
    }

    async fn open_through(&self, proxy: &Intercept, url: &Uri) -> Result<Stream, ConnectError> {
        let opened = self.open_proxied(proxy, url).await;
        opened.map_err(|reason| ConnectError::Proxy {
            proxy: proxy.uri().to_string(),
            reason,
        })
    }

    async fn open_tcp(&self, url: &Uri, closed: &[SocketAddr]) -> Result<Stream, ConnectError> {
        let unreachable = |error| ConnectError::Unreachable(Arc::new(error));
        let stream = match connect(self.0.network.as_ref(), closed, host(url), port(url)).await {
            Ok(stream) => stream,
            Err(ConnectFailure::Closed(address)) => return Err(ConnectError::Closed(address)),
            Err(ConnectFailure::Failed(error)) => return Err(unreachable(error)),
        };
        end_if_silent(&stream, SILENT_MAX).map_err(unreachable)?;
        Ok(Stream {
            ends: SocketAddresses {
                remote: stream.peer_addr().map_err(unreachable)?,
                local: stream.local_addr().map_err(unreachable)?,
            },
            io: Box::new(stream),
            is_forwarded: false,
        })
    }

    /// The proxy resolves the name, so the check for closed addresses needs a separate lookup.
    async fn check_proxied(&self, url: &Uri) -> Result<(), ConnectError> {
        let (closed, port) = (&self.0.options.closed, port(url));
        let Some(same_port) = closed.iter().find(|closed| closed.port() == port) else {
            return Ok(());
        };
        // A name that only the proxy can resolve might point anywhere.
        let found = addresses(self.0.network.as_ref(), host(url)).await;
        let found = found.map_err(|_| ConnectError::Closed(*same_port))?;
        let mut found = found.into_iter().map(|ip| SocketAddr::new(ip, port));
        match found.find(|address| is_closed(closed, *address)) {
            Some(address) => Err(ConnectError::Closed(address)),
            None => Ok(()),
        }
    }

    async fn open_proxied(&self, proxy: &Intercept, url: &Uri) -> Result<Stream, String> {
        if !matches!(proxy.uri().scheme_str(), Some("http" | "https")) {
            return Err("only http and https proxies are supported".into());
        }
        if self.forwarding_proxy(url).is_some() {
            let opened = ProxyConnector(self.clone()).call(proxy.uri().clone()).await;
            let mut stream = opened.map_err(|error| error.to_string())?.into_inner();
            stream.is_forwarded = true;
            return Ok(stream);
        }
        let mut tunnel = Tunnel::new(proxy.uri().clone(), ProxyConnector(self.clone()));
        if let Some(password) = proxy.basic_auth() {
            tunnel = tunnel.with_auth(password.clone());
        }
        let opened = tunnel.call(url.clone()).await;
        let stream = opened.map_err(|error| match cause::<ConnectError>(&error) {
            Some(cause) => cause.to_string(),
            None => error.to_string(),
        })?;
        Ok(stream.into_inner())
    }
}

fn is_secure(url: &Uri) -> bool {
    url.scheme() != Some(&Scheme::HTTP)
}

fn host(url: &Uri) -> &str {
    url.host().unwrap_or_default().trim_matches(['[', ']'])
}

fn port(url: &Uri) -> u16 {
    url.port_u16()
        .unwrap_or(if is_secure(url) { 443 } else { 80 })
}

type StreamFuture = Pin<Box<dyn Future<Output = Result<TokioIo<Stream>, ConnectError>> + Send>>;

impl Service<Uri> for Connector {
    type Response = TokioIo<Stream>;
    type Error = ConnectError;
    type Future = StreamFuture;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ConnectError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> StreamFuture {
        let connector = self.clone();
        Box::pin(async move { connector.open(url).await.map(TokioIo::new) })
    }
}

/// Connects to the proxy itself.
struct ProxyConnector(Connector);

impl Service<Uri> for ProxyConnector {
    type Response = TokioIo<Stream>;
    type Error = ConnectError;
    type Future = StreamFuture;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ConnectError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, proxy: Uri) -> StreamFuture {
        let connector = self.0.clone();
        Box::pin(async move {
            let mut stream = connector.open_tcp(&proxy, &[]).await?;
            if is_secure(&proxy) {
                stream = stream.secure(trust::client(), None, &proxy).await?;
            }
            Ok(TokioIo::new(stream))
        })
    }
}

trait Io: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// An open connection, with any layers of TLS.
pub(super) struct Stream {
    io: Box<dyn Io>,
    ends: SocketAddresses,
    /// Whether requests go to a proxy, which needs absolute URLs.
    is_forwarded: bool,
}

impl Stream {
    async fn secure(
        mut self,
        config: Arc<ClientConfig>,
        name: Option<ServerName<'static>>,
        url: &Uri,
    ) -> Result<Self, ConnectError> {
        let failed = |error| ConnectError::Tls(Arc::new(error));
        let name = name.map_or_else(|| ServerName::try_from(host(url).to_owned()), Ok);
        let name = name.map_err(|error| failed(io::Error::other(error)))?;
        let secured = TlsConnector::from(config).connect(name, self.io).await;
        self.io = Box::new(secured.map_err(failed)?);
        Ok(self)
    }
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        let connected = Connected::new().proxy(self.is_forwarded);
        connected.extra(self.ends).extra(Usage::default())
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(context, buffer)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(context)
    }
}
