//! The HTTP client for outgoing requests: those of components, the admin commands, the trace
//! exporter and registry logins.
//!
//! A [`Client`] keeps idle connections for reuse, uses the proxies in the environment and trusts
//! [`trust`](super::trust). It opens every socket through [`Network`](super::Network) and never
//! follows redirects. Clients share no connections, so each one is a boundary between its users.

use super::executor::Tasks;
use super::{Clock, Os};
use bytes::Bytes;
use connector::{Connector, Usage};
use http::{Extensions, HeaderMap, Method, Request, Response, header};
use http_body::Body as _;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper_util::client::legacy;
use hyper_util::rt::TokioTimer;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use std::error::Error;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

mod connector;
mod proxies;
mod public;

pub use connector::{ConnectError, SocketAddresses};
pub use proxies::{Proxies, is_loopback};

/// The `User-Agent` of the host's own requests.
pub const USER_AGENT: &str = concat!("bookshop-host/", env!("CARGO_PKG_VERSION"));
/// Shorter than the 5 s after which Node and Apache close idle connections, so that a request
/// rarely races with the close.
const IDLE_MAX: Duration = Duration::from_secs(4);
/// Maximum idle connections per client and server.
const IDLE_CONNECTIONS_MAX: usize = 8;

/// A type-erased error.
pub type BoxError = Box<dyn Error + Send + Sync>;
/// The body of a request. The default is empty.
pub type Body = UnsyncBoxBody<Bytes, BoxError>;

/// Connection options for a [`Client`].
#[derive(Default)]
pub struct Options {
    /// The default is no proxy.
    pub proxies: Proxies,
    /// Addresses that the client refuses to reach, directly or through a proxy.
    pub closed: Arc<[SocketAddr]>,
    /// Reaches only addresses on the public internet. Through a proxy, every request then uses a
    /// tunnel to an address that this host has resolved and checked.
    pub is_public_only: bool,
    /// Replaces the default TLS configuration for the server, though not for a proxy.
    pub tls: Option<Arc<ClientConfig>>,
    /// The name to expect in the server's certificate, if not the host of the URL.
    pub server_name: Option<ServerName<'static>>,
    /// Uses HTTP/2, as gRPC requires, instead of HTTP/1.1.
    pub is_http2: bool,
}

/// The reason a request got no response.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// Nothing was sent.
    #[error(transparent)]
    Connect(ConnectError),
    /// A proxy could misread the request, so it was not sent.
    #[error("CONNECT, TRACE and targets that do not start with / cannot go through a proxy")]
    NotForProxy,
    /// The server may have received the request.
    #[error("the connection failed")]
    Exchange(#[source] BoxError),
}

/// An HTTP client with a connection pool. Use it on one runtime only. Dropping it closes all
/// connections, including those whose response is still being read.
pub struct Client {
    pool: legacy::Client<Connector, Body>,
    connector: Connector,
    _tasks: Tasks,
}

impl Client {
    /// Creates a client with an empty pool.
    #[must_use]
    pub fn new(options: Options, os: &Os) -> Self {
        let tasks = Tasks::default();
        let is_http2 = options.is_http2;
        let connector = Connector::new(options, os);
        let pool = legacy::Client::builder(tasks.executor())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_MAX)
            .pool_max_idle_per_host(IDLE_CONNECTIONS_MAX)
            .http2_only(is_http2)
            .build(connector.clone());
        Self {
            pool,
            connector,
            _tasks: tasks,
        }
    }

    /// Sends a request to an absolute URL and returns once the response headers have arrived. The
    /// caller is responsible for the timeout. The response extensions contain the
    /// [`SocketAddresses`] of the connection.
    ///
    /// # Errors
    /// See [`SendError`]. A response with an error status is not an error.
    pub async fn send(&self, mut request: Request<Body>) -> Result<Response<Incoming>, SendError> {
        if let Some(proxy) = self.connector.forwarding_proxy(request.uri()) {
            // A proxy echoes the headers of a TRACE request, which include the proxy password.
            let is_special = [Method::CONNECT, Method::TRACE].contains(request.method());
            if is_special || !request.uri().path().starts_with('/') {
                return Err(SendError::NotForProxy);
            }
            if let Some(password) = proxy.basic_auth() {
                let headers = request.headers_mut();
                headers.insert(header::PROXY_AUTHORIZATION, password.clone());
            }
        }
        loop {
            let copy = repeatable(&request);
            let error = match self.pool.request(request).await {
                Ok(response) => {
                    Usage::mark(response.extensions());
                    return Ok(response);
                }
                Err(error) => error,
            };
            let mut connection = Extensions::new();
            if let Some(connected) = error.connect_info() {
                connected.get_extras(&mut connection);
            }
            // A server may close an idle connection just as a request is written. Each retry
            // discards one such connection.
            match copy.filter(|_| Usage::was_marked(&connection)) {
                Some(copy) => request = copy,
                None => {
                    return Err(match cause::<ConnectError>(&error) {
                        Some(cause) => SendError::Connect(cause.clone()),
                        None => SendError::Exchange(error.into()),
                    });
                }
            }
        }
    }

    /// Like [`send`](Self::send), for an in-memory body. Reads the whole response, whose body is
    /// limited to `bytes_max` bytes. Trailers are added to the headers.
    ///
    /// # Errors
    /// See [`SendError`].
    pub async fn fetch(
        &self,
        request: Request<Bytes>,
        bytes_max: usize,
    ) -> Result<Response<Bytes>, SendError> {
        let mut request = request.map(|body| Full::new(body).map_err(Into::into).boxed_unsync());
        let agent = request.headers_mut().entry(header::USER_AGENT);
        agent.or_insert(http::HeaderValue::from_static(USER_AGENT));
        let (mut head, body) = self.send(request).await?.into_parts();
        let body = Limited::new(body, bytes_max).collect().await;
        let body = body.map_err(SendError::Exchange)?;
        head.headers
            .extend(body.trailers().cloned().unwrap_or_default());
        Ok(Response::from_parts(head, body.to_bytes()))
    }
}

/// Returns a copy of the request if it is safe to retry: a GET or HEAD without a body.
fn repeatable(request: &Request<Body>) -> Option<Request<Body>> {
    let is_read = [Method::GET, Method::HEAD].contains(request.method());
    // hyper sends the body of these methods only if its length is known.
    let has_body = request.headers().contains_key(header::CONTENT_LENGTH)
        || request.body().size_hint().lower() > 0;
    (is_read && !has_body).then(|| {
        let mut copy = Request::new(Body::default());
        *copy.method_mut() = request.method().clone();
        *copy.uri_mut() = request.uri().clone();
        *copy.headers_mut() = request.headers().clone();
        *copy.extensions_mut() = request.extensions().clone();
        copy
    })
}

/// Returns the first error of type `E` in the source chain of `error`.
#[must_use]
pub fn cause<'a, E: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a E> {
    std::iter::successors(Some(error), |&error| error.source()).find_map(|it| it.downcast_ref())
}

/// Parses the delay in a `Retry-After` header, given in seconds or as a date.
#[must_use]
pub fn retry_after(headers: &HeaderMap, clock: &dyn Clock) -> Option<Duration> {
    let value = headers.get(header::RETRY_AFTER)?.to_str().ok()?.trim();
    if let Ok(seconds) = value.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = httpdate::parse_http_date(value).ok()?;
    let date = date.duration_since(UNIX_EPOCH).ok()?;
    Some(date.saturating_sub(clock.wall()))
}

/// Truncates and sanitizes text from a server for use in a one-line error or log message.
#[must_use]
pub fn excerpt(text: &str) -> String {
    const CHARACTERS_MAX: usize = 300;
    let printable = |it: char| if it.is_control() { ' ' } else { it };
    let characters = text.trim().chars().take(CHARACTERS_MAX);
    characters.map(printable).collect()
}

#[cfg(test)]
mod tests;
