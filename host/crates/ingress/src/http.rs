//! The HTTP front end: accepts connections, makes one [`Invocation`] per request, and sends the
//! component's response.
//!
//! It uses HTTP/1.1, as browsers and load balancers do over plaintext. `api` and host-to-host
//! traffic use HTTP/2. Each serving thread has a dedicated [`HttpFrontend`], and runs
//! [`connection`] for its connections. A request never leaves that thread. No service is called
//! until the request's target is validated and, unless the body is large, the whole request has
//! arrived.

use crate::connection_limit::ConnectionSlot;
use bookshop_call::dispatch::{CallLocality, Dispatch, Invocation, ServiceId};
use bookshop_call::envelope::Envelope;
use bookshop_config::Limits;
use bookshop_listener::FirstRequest;
use bookshop_listener::shutdown::serve_until;
use bookshop_os::Os;
use bookshop_runtime::linker::HTTP_INTERFACE;
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::{Body, Payload};
use http::{HeaderValue, Request, Response, StatusCode, header};
use http_body::Body as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use request::{PrefetchedBody, ReadError};
use response_body::ResponseBody;
use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use stream::{ConnectionState, Stream};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use uploads::Uploads;

mod idempotency;
pub mod refusal;
mod request;
mod response_body;
mod stream;
mod target;
pub mod uploads;

/// Maximum combined size of the request line and headers.
const HEADER_BYTES_MAX: usize = 64 << 10;
/// The write timeout for the little that is written before a service's limits are known.
const STALL_MAX: Duration = Duration::from_secs(30);
/// The retry delay for a client that has used its share of a service's slots. Some of its uploads
/// may be complete by then.
const UPLOAD_RETRY_AFTER: Duration = Duration::from_secs(1);

/// A service that serves HTTP under a path prefix.
#[derive(Debug, Clone)]
pub struct Route {
    /// The path prefix, `/` for everything.
    pub prefix: String,
    /// The service that handles the prefix.
    pub service: ServiceId,
    /// The service's limits. `time` is the response timeout.
    pub limits: Limits,
}

/// Settings for a [`HttpFrontend`].
pub struct Options {
    /// The routing table.
    pub routes: Vec<Route>,
    /// The services with `http.deduplicate`.
    pub deduplicating: Vec<ServiceId>,
    /// Executes calls.
    pub dispatch: Arc<dyn Dispatch>,
    /// Maximum length of a call chain.
    pub hops_max: u8,
    /// How long an idle connection stays open.
    pub idle_timeout: Duration,
    /// The large uploads in progress, across all threads.
    pub uploads: Uploads,
    /// The operating system interface.
    pub os: Os,
}

/// State shared by all requests.
pub struct HttpFrontend {
    options: Options,
    function: Arc<FunctionName>,
    caller: Arc<str>,
}

/// The client connection of a request.
struct ClientConnection {
    address: IpAddr,
    course: ConnectionState,
    seat: Arc<ConnectionSlot>,
    /// Becomes true when the host stops.
    stopped: watch::Receiver<bool>,
}

impl HttpFrontend {
    /// Creates a front that passes requests for its routes to `dispatch`.
    #[must_use]
    pub fn new(mut options: Options) -> Self {
        // Sort so that the first matching prefix is the longest.
        options
            .routes
            .sort_by_key(|route| std::cmp::Reverse(route.prefix.len()));
        let function = FunctionName {
            interface: HTTP_INTERFACE.into(),
            function: "handle".into(),
        };
        Self {
            options,
            function: Arc::new(function),
            caller: "http".into(),
        }
    }

    /// Handles a request, and marks the response if the connection cannot be reused.
    async fn answer(
        &self,
        request: Request<Incoming>,
        visitor: &ClientConnection,
    ) -> Response<Body> {
        let answered = self.serve(request, visitor).await;
        let mut response = answered.unwrap_or_else(|refusal| *refusal);
        response_body::disable_proxy_buffering(response.headers_mut());
        if !visitor.course.is_whole() {
            // The rest of the request may never be read, and could not be distinguished from the
            // next request.
            let close = HeaderValue::from_static("close");
            response.headers_mut().insert(header::CONNECTION, close);
        }
        response
    }

    async fn serve(
        &self,
        mut request: Request<Incoming>,
        visitor: &ClientConnection,
    ) -> Result<Response<Body>, Box<Response<Body>>> {
        // The connection reads until its buffer is full, so an oversized head may still arrive
        // whole.
        if target::head_bytes(&request) > HEADER_BYTES_MAX {
            let status = StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE;
            let message =
                format!("request line and headers are longer than {HEADER_BYTES_MAX} bytes");
            return Err(refusal::failure(status, "HEADERS_TOO_LARGE", &message).into());
        }
        target::settle(&mut request).map_err(|error| {
            refusal::failure(StatusCode::BAD_REQUEST, "BAD_REQUEST", &error.to_string())
        })?;
        let path = request.uri().path();
        let mut routes = self.options.routes.iter();
        let Some(route) = routes.find(|route| is_below(path, &route.prefix)) else {
            let message = "no service of this host serves this path";
            let refusal = refusal::failure(StatusCode::NOT_FOUND, "NOT_FOUND", message);
            return Err(refusal.into());
        };
        let key = match self.options.deduplicating.contains(&route.service) {
            true => idempotency::derived(&request).map_err(|error| {
                refusal::failure(StatusCode::BAD_REQUEST, "BAD_REQUEST", &error.to_string())
            })?,
            false => idempotency::random(request.headers(), self.options.os.entropy.as_ref()),
        };
        visitor.course.set_stall(route.limits.stall);
        let request = self.receive(request, route, visitor).await?;
        visitor.seat.works();
        let mut envelope = self.envelope(&request, route);
        envelope.idempotency_key = key;
        let trace_id = envelope.trace_id;
        let invocation = Invocation {
            service: route.service,
            function: Arc::clone(&self.function),
            types: None,
            arguments: Payload::Request(request),
            envelope,
            reach: CallLocality::Cluster,
        };
        match Arc::clone(&self.options.dispatch)
            .dispatch(invocation)
            .await
        {
            Ok(Payload::Response(response)) => Ok(response),
            Ok(Payload::Values(_) | Payload::Request(_)) => Err(refusal::internal(trace_id).into()),
            Err(error) => Err(refusal::refuse(&error, trace_id).into()),
        }
    }

    /// Returns the request with its complete body, or with a stream for the remainder.
    async fn receive(
        &self,
        request: Request<Incoming>,
        route: &Route,
        visitor: &ClientConnection,
    ) -> Result<Request<Body>, Box<Response<Body>>> {
        let (head, body) = request.into_parts();
        let (clock, time) = (self.options.os.clock.as_ref(), route.limits.stall);
        let begun = request::begin(body, &head.headers, &visitor.course, time, clock).await;
        let body = match begun {
            Ok(PrefetchedBody::Whole(body)) => body,
            Ok(PrefetchedBody::Large(coming)) => {
                let (uploads, places) = (&self.options.uploads, route.limits.concurrency);
                let upload = uploads.begin(route.service, visitor.address, places);
                let upload = upload.ok_or_else(|| {
                    let message = "too many uploads from this address are still in progress";
                    refusal::overloaded(message, UPLOAD_RETRY_AFTER)
                })?;
                http_body_util::BodyExt::boxed_unsync(coming.counted(upload))
            }
            Err(ReadError::Late) => return Err(refusal::timed_out().into()),
            Err(ReadError::Broken) => {
                // The client has most likely disconnected.
                let message = "the request was aborted";
                let refusal = refusal::failure(StatusCode::BAD_REQUEST, "BAD_REQUEST", message);
                return Err(refusal.into());
            }
        };
        Ok(Request::from_parts(head, body))
    }

    fn envelope<B>(&self, request: &Request<B>, route: &Route) -> Envelope {
        let (os, hops_max) = (&self.options.os, self.options.hops_max);
        let deadline = os.clock.monotonic().saturating_add(route.limits.time);
        let entropy = os.entropy.as_ref();
        let mut envelope = Envelope::enter(entropy, &self.caller, deadline, hops_max);
        // Continue the client's trace. If the trace header is missing or invalid, the host starts a
        // new trace.
        envelope.follow(request.headers());
        envelope
    }
}

/// Serves one connection from `address` until it closes or is evicted, or until `stop` becomes true
/// and its current request has completed.
pub async fn connection<S>(
    front: Arc<HttpFrontend>,
    stream: S,
    address: IpAddr,
    seat: ConnectionSlot,
    mut stop: watch::Receiver<bool>,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (seat, clock) = (Arc::new(seat), Arc::clone(&front.options.os.clock));
    let (arrival, course) = (
        FirstRequest::default(),
        ConnectionState::new(clock.monotonic(), STALL_MAX),
    );
    let idle_timeout = front.options.idle_timeout;
    let stream = Stream::new(stream, Arc::clone(&clock), course.clone(), idle_timeout);
    let visitor = Arc::new(ClientConnection {
        address,
        course,
        seat: Arc::clone(&seat),
        stopped: stop.clone(),
    });
    let coming = arrival.clone();
    let service = service_fn(move |request: Request<Incoming>| {
        coming.mark_first_request();
        // Record this immediately, since the next read may be the client's EOF.
        visitor.course.begins(!request.body().is_end_stream());
        let (front, visitor) = (Arc::clone(&front), Arc::clone(&visitor));
        async move {
            let response = front.answer(request, &visitor).await;
            let clock = Arc::clone(&front.options.os.clock);
            let stopped =
                response_body::is_event_stream(response.headers()).then(|| visitor.stopped.clone());
            Ok::<_, Infallible>(
                response.map(|body| ResponseBody::new(body, visitor, clock, stopped)),
            )
        }
    });
    let mut builder = http1::Builder::new();
    // Do not use `pipeline_flush`. It delays a response while input remains, so a malformed request
    // would never get its response.
    builder
        .timer(TokioTimer::new())
        // The stream enforces the real timeouts. This setting only makes hyper keep reading after a
        // response, which starts the stream's timer.
        .header_read_timeout(idle_timeout.saturating_add(stream::HEAD_WITHIN * 2))
        .max_buf_size(HEADER_BYTES_MAX);
    let connection = builder.serve_connection(TokioIo::new(stream), service);
    tokio::pin!(connection);
    let close = arrival.may_end(&mut stop, clock.as_ref());
    tokio::select! {
        biased;
        // An error here means that the client disconnected or used another protocol, so it cannot
        // be reported to the client.
        _ = serve_until(connection, close, |it| it.graceful_shutdown()) => {}
        () = seat.has_to_leave() => {}
    }
}

fn is_below(path: &str, prefix: &str) -> bool {
    prefix == "/"
        || path
            .strip_prefix(prefix)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/') || prefix.ends_with('/'))
}

#[cfg(test)]
mod tests {
    use super::is_below;

    #[track_caller]
    fn check(path: &str, prefix: &str, expected: bool) {
        assert_eq!(is_below(path, prefix), expected, "{path} below {prefix}");
    }

    #[test]
    fn a_prefix_ends_at_a_slash() {
        check("/anything", "/", true);
        check("/api", "/api", true);
        check("/api/orders", "/api", true);
        check("/apiary", "/api", false);
        check("/", "/api", false);
    }
}
