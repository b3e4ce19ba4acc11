//! Sends a request that a grant allows, over the connection pool of its service.

use super::{Io, ResponseWithIo, port};
use crate::imports::sockets::{closed, refused};
use crate::service::Service;
use bookshop_config::HttpReach;
use bookshop_os::clock::{Elapsed, Sleep, sleep};
use bookshop_os::http::{Client, ConnectError, Options, Proxies, SendError, cause};
use bookshop_os::{Clock, clock, trust};
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use http::{Request, Uri};
use http_body::{Body, Frame};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper_util::client::legacy::connect::capture_connection;
use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::Duration;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody};

/// Timeout for each phase of a request, unless the component sets one. The call's deadline comes
/// first.
const WAIT_MAX: Duration = Duration::from_secs(600);

type OwnedClient = (Weak<Service>, HttpReach, Arc<Client>);

thread_local! {
    /// One client per service and reach, so that services never share a connection, and a wildcard
    /// never gets one that was opened without its check. Per thread, because a connection belongs to
    /// the runtime that opened it.
    static CLIENTS: RefCell<Vec<OwnedClient>> = const { RefCell::new(Vec::new()) };
}

pub(super) fn client(service: &Arc<Service>, reach: HttpReach) -> Arc<Client> {
    CLIENTS.with_borrow_mut(|clients| {
        let key = Arc::downgrade(service);
        let is_it =
            |(owner, its_reach, _): &&OwnedClient| owner.ptr_eq(&key) && *its_reach == reach;
        if let Some((.., client)) = clients.iter().find(is_it) {
            return Arc::clone(client);
        }
        clients.retain(|(owner, ..)| owner.strong_count() > 0);
        let options = Options {
            proxies: Proxies::from_environment(),
            closed: Arc::clone(&service.closed),
            is_public_only: reach == HttpReach::Public,
            ..Options::default()
        };
        let client = Arc::new(Client::new(options, &service.os));
        clients.push((key, reach, Arc::clone(&client)));
        client
    })
}

/// Sends a request whose host and port are granted, and returns the response once its head has
/// arrived. Logs failures.
pub(super) async fn send(
    service: &Arc<Service>,
    reach: HttpReach,
    mut request: Request<WasiBody>,
    options: RequestOptions,
) -> ResponseWithIo {
    let uri = request.uri();
    let target = format!("{}:{}", uri.host().unwrap_or_default(), port(uri));
    // A proxy must see exactly the host and port that were checked, without user info or
    // alternative spellings.
    let mut parts = uri.clone().into_parts();
    parts.authority = Some(target.parse().map_err(|_| Error::HttpRequestUriInvalid)?);
    *request.uri_mut() = Uri::from_parts(parts).map_err(|_| Error::HttpRequestUriInvalid)?;
    let mut request = request.map(|body| body.map_err(Into::into).boxed_unsync());

    let (client, clock) = (client(service, reach), &service.os.clock);
    let mut connection = capture_connection(&mut request);
    let late = async {
        let connected = async {
            connection.wait_for_connection_metadata().await;
        };
        let within = options.connect_timeout.unwrap_or(WAIT_MAX);
        if let Err(Elapsed) = clock::timeout(clock.as_ref(), within, connected).await {
            return Error::ConnectionTimeout;
        }
        let within = options.first_byte_timeout.unwrap_or(WAIT_MAX);
        sleep(clock.as_ref(), within).await;
        Error::ConnectionReadTimeout
    };
    let sent = tokio::select! {
        biased;
        sent = client.send(request) => sent.map_err(|error| convert(service, &target, &error)),
        error = late => Err((error.to_string(), error)),
    };
    let response = sent.map_err(|(reason, error)| {
        let line = format!("a request to {target} failed: {reason}");
        service.log.warn(&line);
        error
    })?;
    let within = options.between_bytes_timeout.unwrap_or(WAIT_MAX);
    let response =
        response.map(|body| TimeoutBody::new(body, within, Arc::clone(clock)).boxed_unsync());
    // The client drives the connection.
    let io: Io = Box::new(std::future::ready(Ok(())));
    Ok((response, io))
}

/// Returns the reason for the log and the error for the component.
fn convert(service: &Service, target: &str, error: &SendError) -> (String, Error) {
    let copy = |error: &io::Error| io::Error::new(error.kind(), error.to_string());
    let mut reason = chain(error);
    let converted = match error {
        SendError::Connect(ConnectError::Closed(address)) => {
            refused(service, &closed(*address), None);
            Error::HttpRequestDenied
        }
        SendError::Connect(ConnectError::NotPublic(_)) => {
            let what =
                format!("a request to {target}, because wildcards reach only public addresses");
            refused(service, &what, Some(&format!("http:{target}")));
            Error::HttpRequestDenied
        }
        SendError::Connect(ConnectError::Unreachable(error)) => Error::Connect(copy(error)),
        SendError::Connect(ConnectError::Tls(error)) => {
            reason.push_str(trust::REMEDY);
            Error::Tls(copy(error))
        }
        SendError::Connect(ConnectError::Proxy { .. }) => Error::DestinationUnavailable,
        SendError::NotForProxy => Error::HttpRequestDenied,
        SendError::Exchange(_) => match cause::<Error>(error) {
            Some(Error::HttpRequestBodySize(size)) => Error::HttpRequestBodySize(*size),
            _ => Error::HttpProtocolError,
        },
    };
    (reason, converted)
}

pin_project_lite::pin_project! {
    /// A response body that fails if it stalls for longer than the component's timeout.
    struct TimeoutBody {
        #[pin]
        body: Incoming,
        within: Duration,
        clock: Arc<dyn Clock>,
        late: Sleep,
    }
}

impl TimeoutBody {
    fn new(body: Incoming, within: Duration, clock: Arc<dyn Clock>) -> Self {
        let late = clock.sleep_until(clock.monotonic().saturating_add(within));
        Self {
            body,
            within,
            clock,
            late,
        }
    }
}

impl Body for TimeoutBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let this = self.project();
        match this.body.poll_frame(context) {
            Poll::Ready(frame) => {
                let moment = this.clock.monotonic().saturating_add(*this.within);
                *this.late = this.clock.sleep_until(moment);
                Poll::Ready(frame.map(|frame| frame.map_err(Error::from)))
            }
            Poll::Pending => this
                .late
                .as_mut()
                .poll(context)
                .map(|()| Some(Err(Error::ConnectionReadTimeout))),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> http_body::SizeHint {
        self.body.size_hint()
    }
}
