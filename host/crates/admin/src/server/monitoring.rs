//! An optional port for orchestrators and Prometheus. It serves only `/livez`, `/readyz` and
//! `/metrics`, over plain HTTP and without a token.
//!
//! The address comes from the environment because it belongs to the deployment, not the
//! application.

use super::{STRANGERS_HEADER_TIMEOUT, ServerResponse, text};
use crate::connection_limit::{AdminSlot, AdminSlots};
use crate::health::Probe;
use crate::{Admin, metrics};
use bookshop_listener::{Connections, Listener};
use bookshop_os::clock::timeout;
use bookshop_os::network::TcpStream;
use bookshop_os::process;
use bookshop_os::task::{self, Task};
use bookshop_telemetry::exposition;
use http::{Method, Request, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

const VARIABLE: &str = "BOOKSHOP_METRICS_ADDRESS";
/// Time limit for a client to send its request and read the response.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(30);

/// Serves the port, if configured, until the task is dropped. If the port cannot be opened, the
/// host logs the error and keeps running.
pub(super) fn start(admin: &Arc<Admin>) -> Option<Task<()>> {
    let address = process::variable(VARIABLE).filter(|address| !address.is_empty())?;
    let parsed = address.parse::<SocketAddr>();
    let parsed = parsed.map_err(|_| io::Error::other("expected IP:PORT, for example 0.0.0.0:9100"));
    match parsed.and_then(|address| admin.os.network.listen(address)) {
        Ok(listener) => {
            let listener = Listener::new(listener, admin.os.clone(), admin.log.clone());
            Some(task::spawn(accept(Arc::clone(admin), listener)))
        }
        Err(error) => {
            let message = format!("cannot listen on {VARIABLE}={address}: {error}");
            admin.log.error(None, &message);
            None
        }
    }
}

async fn accept(admin: Arc<Admin>, mut listener: Listener) {
    let seats = AdminSlots::default();
    let mut open = Connections::default();
    loop {
        let stream = listener.next().await;
        let from = stream.peer_addr().ok();
        if let Some(seat) = from.and_then(|from| seats.enter(from.ip(), false)) {
            open.spawn(connection(Arc::clone(&admin), stream, seat));
        }
    }
}

async fn connection(admin: Arc<Admin>, stream: TcpStream, _seat: AdminSlot) {
    let clock = Arc::clone(&admin.os.clock);
    let service = service_fn(move |request| {
        let admin = Arc::clone(&admin);
        async move { Ok::<_, Infallible>(answer(&admin, request).await) }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(STRANGERS_HEADER_TIMEOUT)
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), service);
    // Errors cannot be reported to a client that disconnected or stalled.
    let _ = timeout(clock.as_ref(), CONNECTION_TIMEOUT, connection).await;
}

async fn answer(admin: &Admin, request: Request<Incoming>) -> ServerResponse {
    let (method, uri) = (request.method().clone(), request.uri().clone());
    if let Some(probe) = Probe::of(&method, uri.path()) {
        let (status, said) = probe.answer(admin, false);
        return text(status, "text/plain", said);
    }
    if method == Method::GET && uri.path() == "/metrics" {
        let page = metrics::page(admin).await;
        return text(StatusCode::OK, exposition::MEDIA, page);
    }
    let said = "this port serves GET /livez, /readyz and /metrics\n";
    text(StatusCode::NOT_FOUND, "text/plain", said.to_owned())
}
