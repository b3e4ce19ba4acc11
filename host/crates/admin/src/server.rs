//! The HTTP server of the admin interface.
//!
//! Only operators and read-only clients are served ([`Authenticator`](super::Authenticator)). Every
//! change is logged with its requester.
//!
//! A web page in an operator's browser can also send requests to loopback. [`origin`] refuses them
//! unless they come from this host's console. In addition, a POST must have the content type
//! `application/json`, or `application/wasm` for component uploads. A cross-origin page needs a
//! CORS preflight to send those types, and preflights are never granted. The console's files are
//! public because they contain no cluster data.

use crate::auth::Principal;
use crate::connection_limit::{AdminSlot, AdminSlots};
use crate::console::events::Events;
use crate::console::page::File;
use crate::health::Probe;
use crate::routes::{JSON, Reply, Route};
use crate::{Admin, AdminError, console};
use bookshop_certificates as certificates;
use bookshop_ingress::origin::{self, OriginError};
use bookshop_listener::shutdown::serve_until;
use bookshop_listener::tls::MaybeTls;
use bookshop_listener::{Connections, FirstRequest, Listener};
use bookshop_os::network::{TcpListener, TcpStream};
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use http::{HeaderValue, Request, Response, StatusCode, header};
use http_body_util::{Either, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use serde_json::{Value, json};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

mod monitoring;

const HEADER_TIMEOUT: Duration = Duration::from_secs(30);
const STRANGERS_HEADER_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum batch size for socket owner lookups. A batch takes as long as a single lookup.
const TOGETHER_MAX: usize = 256;

/// A complete response or an event stream.
type ServerResponse = Response<Either<Full<Bytes>, Events>>;

/// Authentication state of a connection.
#[derive(Clone)]
struct ConnectionAuth {
    known: Option<Principal>,
    /// Whether the connection uses TLS.
    is_secured: bool,
}

/// Serves the admin interface until `stopped`, then finishes the requests in flight.
pub async fn serve(admin: Arc<Admin>, listener: TcpListener, mut stopped: watch::Receiver<bool>) {
    let mut open = Connections::default();
    let seats = AdminSlots::default();
    let own = admin.config.host(admin.host.as_str());
    let is_remote = own.is_some_and(|own| !own.admin.ip().is_loopback());
    let mut listener = Listener::new(listener, admin.os.clone(), admin.log.clone());
    let _console = console::start(&admin);
    let _monitoring = monitoring::start(&admin);
    while let Some(stream) = listener.next_until(&mut stopped).await {
        // A burst of connections delays other clients briefly but does not take their slots.
        let mut streams = vec![stream];
        while streams.len() < TOGETHER_MAX
            && let Some(stream) = listener.waiting().await
        {
            streams.push(stream);
        }
        let ends = |stream: &TcpStream| Some((stream.peer_addr().ok()?, stream.local_addr().ok()?));
        let (ends, streams): (Vec<_>, Vec<_>) = streams
            .into_iter()
            .filter_map(|stream| Some((ends(&stream)?, stream)))
            .unzip();
        let from: Vec<_> = ends.iter().map(|(theirs, _)| theirs.ip()).collect();
        let known = admin.door.know(ends, &admin.os).await;
        for ((stream, from), known) in streams.into_iter().zip(from).zip(known) {
            // Without a slot, the connection is closed immediately. An operator sees the failure
            // and can retry.
            if let Some(seat) = seats.enter(from, known.is_some()) {
                let (admin, stopped) = (Arc::clone(&admin), stopped.clone());
                open.spawn(authenticate(admin, stream, is_remote, known, seat, stopped));
            }
        }
    }
    open.drain().await;
}

/// Completes a connection's authentication, then serves it. A port that other machines can reach
/// uses TLS, where a client certificate identifies the client.
async fn authenticate(
    admin: Arc<Admin>,
    stream: TcpStream,
    is_remote: bool,
    known: Option<Principal>,
    mut seat: AdminSlot,
    stopped: watch::Receiver<bool>,
) {
    let config = match (is_remote, &admin.credentials) {
        (false, _) => None,
        (true, Some(credentials)) => Some(credentials.admin_server()),
        (true, None) => return,
    };
    let clock = admin.os.clock.as_ref();
    // The TLS library reports the handshake failure to the client.
    let Ok(stream) = MaybeTls::accept(stream, config, clock, STRANGERS_HEADER_TIMEOUT).await else {
        return;
    };
    let chain = stream.session().and_then(|it| it.peer_certificates());
    let who = chain.and_then(|chain| certificates::identity(chain).ok());
    let certified = who.and_then(|who| admin.door.certified(&who));
    if certified.is_some() {
        match seat.known() {
            Some(own) => seat = own,
            None => return,
        }
    }
    let coming = ConnectionAuth {
        known: certified.or(known),
        is_secured: stream.session().is_some(),
    };
    connection(Arc::clone(&admin), stream, coming, stopped).await;
    drop(seat);
}

async fn connection(
    admin: Arc<Admin>,
    stream: MaybeTls<TcpStream>,
    coming: ConnectionAuth,
    mut stopped: watch::Receiver<bool>,
) {
    let (arrival, clock) = (FirstRequest::default(), Arc::clone(&admin.os.clock));
    let arriving = arrival.clone();
    let until = stopped.clone();
    let header_timeout = match coming.known {
        Some(_) => HEADER_TIMEOUT,
        None => STRANGERS_HEADER_TIMEOUT,
    };
    let service = service_fn(move |request| {
        arriving.mark_first_request();
        let (admin, coming, until) = (Arc::clone(&admin), coming.clone(), until.clone());
        async move { Ok::<_, Infallible>(answer(&admin, request, coming, until).await) }
    });
    let mut builder = http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(header_timeout);
    let connection = builder.serve_connection(TokioIo::new(stream), service);
    tokio::pin!(connection);
    let close = arrival.may_end(&mut stopped, clock.as_ref());
    // If the client disconnects mid-request, there is nowhere to report the error.
    let _ = serve_until(connection, close, |it| it.graceful_shutdown()).await;
}

async fn answer(
    admin: &Admin,
    request: Request<Incoming>,
    coming: ConnectionAuth,
    stopped: watch::Receiver<bool>,
) -> ServerResponse {
    match respond(admin, request, coming, stopped).await {
        Ok(answer) => answer,
        Err(error) => {
            let (status, value) = refusal(&error);
            let mut answer = text(status, JSON, value.to_string());
            if let AdminError::Method { allowed, .. } = &error
                && let Ok(allowed) = HeaderValue::from_str(allowed)
            {
                answer.headers_mut().insert(header::ALLOW, allowed);
            }
            answer
        }
    }
}

async fn respond(
    admin: &Admin,
    request: Request<Incoming>,
    ConnectionAuth { known, is_secured }: ConnectionAuth,
    stopped: watch::Receiver<bool>,
) -> Result<ServerResponse, AdminError> {
    let (method, uri) = (request.method().clone(), request.uri().clone());
    let file = File::of(&method, uri.path());
    let is_page = file.is_some_and(File::is_page);
    let came = origin::check_with_page(&request, is_page, is_secured);
    let by_token = admin.door.visitor(request.headers());
    // A page that uses DNS rebinding appears to be the browser's user. But it has no token, cannot
    // complete TLS, and sends `Host`.
    let is_program = !request.headers().contains_key(header::ORIGIN)
        && !request.headers().contains_key("sec-fetch-site");
    let visitor = match came {
        Ok(()) => Ok(known.or(by_token)),
        Err(OriginError::Name(_))
            if is_program && (is_secured || !request.headers().contains_key(header::HOST)) =>
        {
            Ok(known.or(by_token))
        }
        Err(OriginError::Name(_)) if is_program && by_token.is_some() => Ok(by_token),
        Err(error @ OriginError::Name(_)) => {
            Err(format!("{error}; other host names require a token"))
        }
        Err(error) => Err(error.to_string()),
    };
    if let Some(probe) = Probe::of(&method, uri.path()) {
        let (status, said) = probe.answer(admin, matches!(visitor, Ok(Some(_))));
        return Ok(text(status, "text/plain", said));
    }
    let visitor = visitor.map_err(AdminError::Invalid)?;
    if let Some(file) = file {
        return Ok(file.answer().map(Either::Left));
    }
    let visitor = visitor.ok_or_else(|| AdminError::Stranger {
        token_file: admin.door.token_file().to_owned(),
    })?;
    let route = Route::find(&method, uri.path())?;
    Ok(match route.run(admin, visitor, request, stopped).await? {
        Reply::Text(media, body) => text(StatusCode::OK, media, body),
        Reply::Events(stream) => events(stream),
    })
}

fn text(status: StatusCode, media: &'static str, text: String) -> ServerResponse {
    let mut response = Response::new(Either::Left(Full::new(Bytes::from(text))));
    *response.status_mut() = status;
    let media = HeaderValue::from_static(media);
    response.headers_mut().insert(header::CONTENT_TYPE, media);
    response
}

fn events(events: Events) -> ServerResponse {
    let mut response = Response::new(Either::Right(events));
    for (name, value) in [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
        // Otherwise nginx buffers the events.
        (header::HeaderName::from_static("x-accel-buffering"), "no"),
    ] {
        let value = HeaderValue::from_static(value);
        response.headers_mut().insert(name, value);
    }
    response
}

fn refusal(error: &AdminError) -> (StatusCode, Value) {
    let (status, code) = match error {
        AdminError::Invalid(_) => (StatusCode::BAD_REQUEST, "invalid"),
        AdminError::NotFound(_) => (StatusCode::NOT_FOUND, "not-found"),
        AdminError::Method { .. } => (StatusCode::METHOD_NOT_ALLOWED, "wrong-method"),
        AdminError::Refused(_) | AdminError::Sql { .. } => (StatusCode::CONFLICT, "refused"),
        AdminError::Busy(_) => (StatusCode::SERVICE_UNAVAILABLE, "busy"),
        AdminError::ReadOnly { .. } | AdminError::Stranger { .. } => {
            (StatusCode::FORBIDDEN, "not-allowed")
        }
    };
    let mut said = json!({ "code": code, "message": chain(error) });
    if let AdminError::Stranger { token_file } = error {
        said["token_file"] = json!(token_file);
    }
    if let AdminError::Sql { code, .. } = error {
        said["sqlite_code"] = json!(code);
        said["sqlite_name"] = json!(bookshop_sql::Error::name(*code));
    }
    (status, json!({ "error": said }))
}
