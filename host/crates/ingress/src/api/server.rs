//! The API's HTTP server: HTTP/1.1 and HTTP/2 on one port, distinguished by the first bytes.
//!
//! Each serving thread has a dedicated [`Api`], and runs [`connection`] or [`secured`] for its
//! connections. A request never leaves that thread.

use super::timeouts::{InFlightCount, Timeouts};
use super::{Api, ApiError, Caller};
use bookshop_call::call_error::CallError;
use bookshop_listener::FirstRequest;
use bookshop_listener::shutdown::serve_until;
use bookshop_listener::tls::{self, HandshakeError};
use bookshop_os::executor::Tasks;
use bookshop_transport::backpressure::{SlicedBody, UnreadBytes};
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Collected, Full};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;

#[cfg(test)]
mod tests;

/// Maximum in-flight requests per connection. Further requests wait in the client.
const STREAMS_MAX: u32 = 1024;
/// Timeout for the request line and headers, and the idle timeout between HTTP/1.1 requests.
const HEADER_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for the TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum combined size of the request line and headers.
const HEADER_BYTES_MAX: u32 = 64 << 10;
/// The interval and timeout of HTTP/2 keepalive pings.
const PING_EVERY: Duration = Duration::from_secs(20);
const PING_TIMEOUT: Duration = Duration::from_secs(20);
/// The name reported in refusals that no service caused.
const HOST: &str = "host";

/// Serves one TLS connection like [`connection`], as the caller that `name` extracts from its
/// certificates. `config` decides which certificates are accepted. A certificate for which `name`
/// returns `None` is also refused.
///
/// # Errors
/// The handshake failed, with the TLS library's message. Nothing was served.
pub async fn secured<S>(
    api: Arc<Api>,
    stream: S,
    config: Arc<ServerConfig>,
    name: impl FnOnce(&[CertificateDer<'static>]) -> Option<Arc<str>>,
    stop: watch::Receiver<bool>,
) -> io::Result<()>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let shaken = tls::handshake(stream, config, api.os.clock.as_ref(), HANDSHAKE_TIMEOUT).await;
    let stream = shaken.map_err(|error| match error {
        HandshakeError::TimedOut => io::ErrorKind::TimedOut.into(),
        HandshakeError::Failed(error) => error,
    })?;
    let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let name = name(chain).ok_or_else(|| {
        io::Error::new(
            io::ErrorKind::PermissionDenied,
            "the certificate does not identify an authorized caller",
        )
    })?;
    connection(api, stream, Caller::Certified(name), stop).await;
    Ok(())
}

/// Serves one connection from `caller` until it closes, or until `stop` becomes true and its
/// requests have completed.
pub async fn connection<S>(
    api: Arc<Api>,
    stream: S,
    caller: Caller,
    mut stop: watch::Receiver<bool>,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    // Aborts any remaining requests when the connection ends.
    let tasks = Tasks::default();
    let under_way = InFlightCount::default();
    let stream = Timeouts::wrap(stream, Arc::clone(&api.os.clock), under_way.clone());
    let unread = UnreadBytes::default();
    let (arrival, clock) = (FirstRequest::default(), Arc::clone(&api.os.clock));
    let coming = arrival.clone();
    let service = service_fn(move |request| {
        coming.mark_first_request();
        let (api, caller, under_way) = (Arc::clone(&api), caller.clone(), under_way.begin());
        let unread = unread.clone();
        async move {
            let _under_way = under_way;
            Ok::<_, Infallible>(answer(&api, request, &caller, &unread).await)
        }
    });
    let mut builder = auto::Builder::new(tasks.executor());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(HEADER_TIMEOUT)
        .max_buf_size(HEADER_BYTES_MAX as usize);
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(STREAMS_MAX)
        .max_header_list_size(HEADER_BYTES_MAX)
        .keep_alive_interval(PING_EVERY)
        .keep_alive_timeout(PING_TIMEOUT);
    let connection = builder.serve_connection(TokioIo::new(stream), service);
    tokio::pin!(connection);
    let close = arrival.may_end(&mut stop, clock.as_ref());
    // An error here means that the client disconnected or used another protocol, so it cannot be
    // reported to the client.
    let _ = serve_until(connection, close, |it| it.graceful_shutdown()).await;
}

/// Handles a request, unless the client has too many unread responses.
async fn answer(
    api: &Api,
    request: Request<Incoming>,
    caller: &Caller,
    unread: &UnreadBytes,
) -> Response<SlicedBody> {
    if let Err(error) = unread.check(HOST) {
        return refusal(error, unread).await;
    }
    let (head, body) = api.answer(request, caller).await.into_parts();
    match unread.answer(whole(body).await, HOST) {
        Ok(answer) => Response::from_parts(head, answer),
        Err(error) => refusal(error, unread).await,
    }
}

async fn refusal(error: CallError, unread: &UnreadBytes) -> Response<SlicedBody> {
    let (head, body) = ApiError::from(error).response().into_parts();
    Response::from_parts(head, unread.refusal(whole(body).await))
}

/// Returns the bytes of an in-memory body.
async fn whole(body: Full<Bytes>) -> Bytes {
    body.collect()
        .await
        .map_or_else(|never| match never {}, Collected::to_bytes)
}
