//! Serves calls from other hosts.
//!
//! Each connection is served on the thread that it was assigned to. A connection whose certificate
//! does not name another host of this cluster is closed before any data is read. Calls go to
//! [`Dispatch`] for local execution only.

use crate::backpressure::UnreadBytes;
use crate::chaos::{Chaos, MessageAction};
use crate::coalesce::CoalescedBody;
use crate::components::COMPONENT_PATH;
use crate::handshake_slots::{CROWDED, HandshakeSlots};
use crate::lane::{CONNECTION_WINDOW_BYTES, FORWARD_WINDOW_BYTES};
use crate::message::{
    self, SERVICE, TYPE, TYPES_PATH, WAIT_PATH, WaitRequestBody, WaitResponseBody,
};
use crate::peers::Peers;
use crate::peers::leaders::LeaderReport;
use crate::probe::{self, ProbeBuilder, ProbeMessage};
use crate::replicas::{HELLO_PATH, SNAPSHOT_PATH, Sources};
use crate::{Refusals, envelope_headers, handshake};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallLocality, Dispatch, Invocation};
use bookshop_call::envelope::Envelope;
use bookshop_call::signature::CALL_PATH;
use bookshop_certificates::Credentials;
use bookshop_listener::shutdown::{Close, on_stop_or_change, serve_until};
use bookshop_os::Os;
use bookshop_os::clock::{Elapsed, sleep, timeout, timeout_at};
use bookshop_os::executor::Tasks;
use bookshop_os::network::TcpStream;
use bookshop_runtime::depot::SharedDepot;
use bookshop_services::partitions::Extent;
use bookshop_services::{FunctionType, Services, Slot};
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::{Body, Payload};
use bytes::Bytes;
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming as Arriving;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use serde_json::json;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;

mod components;
mod remote_types;
mod replicas;

/// The time that an authenticated peer has to send its first message.
const FIRST_MESSAGE_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum concurrent calls from one peer thread. This is twice the sender's limit, because the
/// sender may see a stream end first.
const STREAMS_MAX: u32 = 4096;
/// Maximum buffered response bytes per stream.
const SEND_BYTES_MAX: usize = 1 << 20;
/// Reset streams of cancelled calls are tracked briefly, and may arrive in bursts.
const RESET_STREAMS_MAX: usize = 2048;
/// The idle time before a ping, and the timeout for its response. Calls have deadlines, so this
/// only cleans up dead connections.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

/// Maximum size of a wait request, which holds two numbers.
const WAITING_BYTES_MAX: u64 = 1 << 10;

/// State shared by all incoming peer connections.
pub struct Incoming {
    /// The service table.
    pub services: Arc<Services>,
    /// Executes calls on this thread.
    pub dispatch: Arc<dyn Dispatch>,
    /// The function that HTTP handlers export.
    pub handle: Arc<FunctionName>,
    /// The hosts that may call.
    pub peers: Arc<Peers>,
    /// The TLS credentials for authenticating them.
    pub credentials: Credentials,
    /// Injected faults on the links back to them.
    pub chaos: Chaos,
    /// Builds this host's probe responses.
    pub introducer: Arc<ProbeBuilder>,
    /// Serves requests from replicas on other hosts. `None` if this host has no replicas.
    pub replicas: Option<Sources>,
    /// This host's components, stored by digest. `None` if the cluster has no control state.
    pub components: Option<SharedDepot>,
    /// Slots for unauthenticated connections.
    pub greetings: Arc<HandshakeSlots>,
    /// The rate-limited log of refused connections.
    pub refusals: Arc<Refusals>,
    /// The OS interface.
    pub os: Os,
}

impl Incoming {
    /// Serves one connection until it closes, this host stops or the certificates change. After a
    /// change, the peer reconnects with a new handshake.
    pub async fn connection(self: Arc<Self>, stream: TcpStream, mut stop: watch::Receiver<bool>) {
        let Ok(address) = stream.peer_addr() else {
            return;
        };
        let mut changes = self.credentials.changes();
        let is_of_host = self.peers.have_address(address.ip());
        let mut greeting = self.greetings.enter(address.ip(), is_of_host);
        let shaken = tokio::select! {
            biased;
            shaken = handshake::shake_hands(stream, &self.peers, &self.credentials, &self.os) => shaken,
            () = greeting.lost() => Err(CROWDED.to_owned()),
        };
        drop(greeting);
        let (tls, peer) = match shaken {
            Ok(shaken) => shaken,
            Err(reason) => return self.refusals.report(&self.os, address, "peer", &reason),
        };
        let incoming = Arc::clone(&self);
        let unread = UnreadBytes::default();
        let has_asked = Arc::new(AtomicBool::new(false));
        let asked = Arc::clone(&has_asked);
        let service = service_fn(move |request| {
            asked.store(true, Ordering::Relaxed);
            let (incoming, unread) = (Arc::clone(&incoming), unread.clone());
            async move { Ok::<_, Infallible>(incoming.answer(peer, request, &unread).await) }
        });
        // Cancels the calls when their connection ends, because their responses could not be
        // delivered.
        let tasks = Tasks::default();
        let mut builder = http2::Builder::new(tasks.executor());
        builder
            .timer(TokioTimer::new())
            .max_concurrent_streams(STREAMS_MAX)
            // The connection's lane is unknown before its first message, so use the smallest
            // window.
            .initial_stream_window_size(FORWARD_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_send_buf_size(SEND_BYTES_MAX)
            .max_header_list_size(message::REQUEST_HEADER_BYTES_MAX)
            // A malformed request resets only its stream, however often that happens.
            .max_local_error_reset_streams(None::<usize>)
            .max_pending_accept_reset_streams(RESET_STREAMS_MAX)
            .auto_date_header(false)
            .keep_alive_interval(KEEP_ALIVE)
            .keep_alive_timeout(KEEP_ALIVE);
        let connection = builder.serve_connection(TokioIo::new(tls), service);
        tokio::pin!(connection);
        // Peers connect only to send a message immediately. The keep-alive does not cover the time
        // before HTTP/2 starts.
        let silence = async {
            sleep(self.os.clock.as_ref(), FIRST_MESSAGE_TIMEOUT).await;
            if has_asked.load(Ordering::Relaxed) {
                std::future::pending().await
            }
        };
        let close = async {
            tokio::select! {
                biased;
                () = silence => {
                    let seconds = FIRST_MESSAGE_TIMEOUT.as_secs();
                    let reason = format!("it sent nothing within {seconds} s after its handshake");
                    self.refusals.report(&self.os, address, "peer", &reason);
                    Close::Immediately
                }
                close = on_stop_or_change(&mut stop, &mut changes) => close,
            }
        };
        // Errors here mean that the peer disconnected, and the peer knows the reason.
        let _ = serve_until(connection, close, |it| it.graceful_shutdown()).await;
    }

    async fn answer(
        &self,
        peer: usize,
        request: Request<Arriving>,
        unread: &UnreadBytes,
    ) -> Response<Body> {
        let response = if request.headers().contains_key(SERVICE) {
            self.forwarded(request).await
        } else if request.method() == Method::POST && request.uri().path().starts_with(CALL_PATH) {
            self.call(request, unread).await
        } else if request.method() == Method::POST && request.uri().path().starts_with(TYPES_PATH) {
            self.told(request).await
        } else if request.method() == Method::POST && request.uri().path().starts_with(WAIT_PATH) {
            self.waited(request).await
        } else if request.method() == Method::POST
            && request.uri().path().starts_with(SNAPSHOT_PATH)
        {
            self.chunk(request, unread).await
        } else if request.method() == Method::POST && request.uri().path() == HELLO_PATH {
            self.hello(peer, request, unread).await
        } else if request.method() == Method::POST && request.uri().path() == probe::PATH {
            self.probed(peer, request).await
        } else if request.uri().path().starts_with(COMPONENT_PATH) {
            self.component(request, unread).await
        } else {
            Err(malformed(format!(
                "unknown peer request {} {}",
                request.method(),
                request.uri().path()
            )))
        };
        let response = response.unwrap_or_else(|error| message::failure(&error));
        match self.chaos.fate(peer) {
            MessageAction::Deliver => {}
            MessageAction::Delay(delay) => sleep(self.os.clock.as_ref(), delay).await,
            // The peer eventually times out and cancels, which drops this future.
            MessageAction::Drop => std::future::pending().await,
        }
        response
    }

    async fn call(
        &self,
        request: Request<Arriving>,
        unread: &UnreadBytes,
    ) -> Result<Response<Body>, CallError> {
        let envelope = envelope_headers::read(request.headers(), self.os.clock.monotonic())
            .map_err(|error| malformed(error.to_string()))?;
        let path = &request.uri().path()[CALL_PATH.len()..];
        let (slot, function) = self.find(path)?;
        // For a partitioned service, only the arguments determine the partition.
        let mut extent = match slot.groups.len() {
            0 | 1 => Extent::One(None),
            _ => Extent::All,
        };
        let called = self
            .carry_out(slot, function, envelope, request, unread, &mut extent)
            .await;
        match (extent, called) {
            // The caller may have picked the wrong partition, so report the right one.
            (Extent::One(slice), Err(error)) => {
                let partition = slot.locate(slice);
                let led = slot
                    .group(partition)
                    .map(|it| LeaderReport::from(&*it.standing().borrow()));
                Ok(message::refusal(&error, led.as_ref(), partition))
            }
            (_, called) => called,
        }
    }

    async fn carry_out(
        &self,
        slot: &Slot,
        function: Arc<FunctionType>,
        envelope: Envelope,
        request: Request<Arriving>,
        unread: &UnreadBytes,
        extent: &mut Extent,
    ) -> Result<Response<Body>, CallError> {
        let service = || slot.service.name.to_string();
        let incompatible = |message: String| CallError::Incompatible {
            service: service(),
            message,
        };
        let known = match request.headers().get(TYPE) {
            Some(hash) if *hash == function.hash => Some(Arc::clone(&function.signature)),
            Some(hash) => self
                .services
                .foreign
                .get(&slot.service.name, &function, hash),
            None => None,
        };
        let Some(known) = known else {
            return Ok(message::unknown_types(&incompatible(format!(
                "the caller's host has different types for {}; run the same version on all hosts",
                function.name
            ))));
        };
        unread.check(&slot.service.name)?;
        let arguments_max = slot.service.config.limits.arguments_bytes;
        let read = message::read(request.into_body(), arguments_max);
        let bytes = timeout_at(self.os.clock.as_ref(), envelope.deadline, read)
            .await
            .map_err(|Elapsed| CallError::DeadlineExceeded {
                service: service(),
                message: "the arguments did not arrive in time; the call was not started".into(),
            })?
            .map_err(|error| match error {
                message::ReadError::TooLarge(_) => incompatible(format!(
                    "the arguments exceed {arguments_max} bytes; raise limits.arguments"
                )),
                // The caller is gone and will not see this error.
                message::ReadError::BrokenOff(_) => CallError::Cancelled,
            })?;
        let bytes_max = usize::try_from(arguments_max).unwrap_or(usize::MAX);
        let arguments = known
            .types
            .arguments
            .decode(&bytes, bytes_max)
            .map_err(|error| incompatible(format!("cannot decode the arguments: {error}")))?;
        drop(bytes);
        *extent = slot.extent(&known, &arguments)?;
        let invocation = Invocation {
            service: slot.service.id,
            function: Arc::clone(&function.name),
            types: Some(Arc::clone(&known)),
            arguments: Payload::Values(arguments),
            envelope,
            reach: CallLocality::Here,
        };
        let Payload::Values(results) = Arc::clone(&self.dispatch).dispatch(invocation).await?
        else {
            return Err(incompatible(
                "it returned an HTTP response to a function call".into(),
            ));
        };
        let encoded = known
            .types
            .results
            .encode(&results)
            .map_err(|error| incompatible(format!("cannot encode its result: {error}")))?;
        let answer = unread.answer(encoded.into(), &slot.service.name)?;
        let answer = answer.map_err(|never| match never {}).boxed_unsync();
        let mut response = Response::new(answer);
        let headers = response.headers_mut();
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static(message::VALUES),
        );
        headers.insert(TYPE, known.hash.clone());
        Ok(response)
    }

    /// Resolves `SERVICE/INTERFACE.FUNCTION` to a service and function.
    fn find(&self, path: &str) -> Result<(&Slot, Arc<FunctionType>), CallError> {
        let (service, function) = path
            .split_once('/')
            .ok_or_else(|| malformed(format!("{path:?} is not SERVICE/INTERFACE.FUNCTION")))?;
        let not_found = |message: String| CallError::NotFound {
            service: service.to_owned(),
            message,
        };
        let slot = self.services.find(service).ok_or_else(|| {
            not_found("no such service; all hosts need the same cluster file".into())
        })?;
        let types = slot.types().ok_or_else(|| CallError::Unavailable {
            service: service.to_owned(),
            message: "its component could not be loaded".into(),
            maybe_executed: false,
        })?;
        let found = types.find(function).map(Arc::clone);
        let found = found.ok_or_else(|| {
            not_found(format!(
                "it has no function {function}; run the same version on all hosts"
            ))
        })?;
        Ok((slot, found))
    }

    async fn waited(&self, request: Request<Arriving>) -> Result<Response<Body>, CallError> {
        let envelope = envelope_headers::read(request.headers(), self.os.clock.monotonic())
            .map_err(|error| malformed(error.to_string()))?;
        let service = request.uri().path()[WAIT_PATH.len()..].to_owned();
        let slot = self.services.find(&service);
        let Some(published) = slot.and_then(|slot| slot.service.published.as_ref()) else {
            return Err(CallError::NotFound {
                service,
                message: "its state is not on this host; all hosts need the same cluster file"
                    .into(),
            });
        };
        let clock = self.os.clock.as_ref();
        let read = message::read(request.into_body(), WAITING_BYTES_MAX);
        let bytes = timeout_at(clock, envelope.deadline, read)
            .await
            .map_err(|Elapsed| malformed("timed out reading the wait request".into()))?
            .map_err(|error| malformed(format!("cannot read the wait request: {error}")))?;
        let WaitRequestBody { after, timeout_ms } = serde_json::from_slice(&bytes)
            .map_err(|error| malformed(format!("invalid wait request: {error}")))?;
        let waits = &self.services.waits;
        let beyond = waits.beyond(
            &service,
            published,
            after,
            Duration::from_millis(timeout_ms),
            clock,
        );
        // The caller ignores a response after the deadline.
        let position = timeout_at(clock, envelope.deadline, beyond)
            .await
            .unwrap_or(Ok(after))?;
        let answer = json!(WaitResponseBody { position }).to_string();
        Ok(Response::new(message::full(answer.into())))
    }

    async fn forwarded(&self, request: Request<Arriving>) -> Result<Response<Body>, CallError> {
        let envelope = envelope_headers::read(request.headers(), self.os.clock.monotonic())
            .map_err(|error| malformed(error.to_string()))?;
        let name = request.headers()[SERVICE].to_str().unwrap_or_default();
        let slot = self
            .services
            .find(name)
            .ok_or_else(|| CallError::NotFound {
                service: name.to_owned(),
                message: "no such service; all hosts need the same cluster file".into(),
            })?;
        let id = slot.service.id;
        let trace_id = envelope.trace_id;
        let mut request = request.map(|body| body.map_err(Into::into).boxed_unsync());
        message::restore_forward(&mut request);
        let invocation = Invocation {
            service: id,
            function: Arc::clone(&self.handle),
            types: None,
            arguments: Payload::Request(request),
            envelope,
            reach: CallLocality::Here,
        };
        match Arc::clone(&self.dispatch).dispatch(invocation).await? {
            Payload::Response(response) => {
                let bytes = message::header_bytes(response.headers());
                if bytes > message::ANSWER_HEADER_BYTES_MAX as usize {
                    let error = CallError::Incompatible {
                        service: slot.service.name.to_string(),
                        message: format!(
                            "its response has {bytes} bytes of headers, but at most {} can be forwarded to another host; send fewer or shorter headers",
                            message::ANSWER_HEADER_BYTES_MAX
                        ),
                    };
                    // The client receives only the trace ID, so log the reason.
                    let line = format!("a request failed (trace {trace_id:032x}): {error}");
                    slot.service.log.failure_in(trace_id, &line);
                    return Err(error);
                }
                let clock = Arc::clone(&self.os.clock);
                Ok(response.map(|body| CoalescedBody::new(body, clock).boxed_unsync()))
            }
            Payload::Values(_) | Payload::Request(_) => Err(malformed(
                "the service did not return an HTTP response".into(),
            )),
        }
    }

    async fn probed(
        &self,
        peer: usize,
        request: Request<Arriving>,
    ) -> Result<Response<Body>, CallError> {
        let read = Limited::new(request.into_body(), probe::PROBE_BYTES_MAX).collect();
        let bytes = timeout(self.os.clock.as_ref(), FIRST_MESSAGE_TIMEOUT, read)
            .await
            .map_err(|Elapsed| malformed("timed out reading the probe".into()))?
            .map_err(|error| malformed(format!("cannot read the probe: {error}")))?
            .to_bytes();
        let said: ProbeMessage = serde_json::from_slice(&bytes)
            .map_err(|error| malformed(format!("invalid probe: {error}")))?;
        let known = self.peers.get(peer);
        if said.host != known.name.as_str() {
            return Err(malformed(format!(
                "host {} claims to be {}",
                known.name, said.host
            )));
        }
        if said.is_stopping {
            self.peers.leaves(peer, said.is_restarting);
        } else {
            self.peers.heard(&said.leads);
            self.peers.moved(peer, said.peer);
            // The peer reached this host, so it is probably reachable.
            if matches!(known.view().health, crate::peers::Health::Down { .. }) {
                known.probe_now();
            }
        }
        let own = serde_json::to_vec(&self.introducer.introduction())
            .map_err(|error| malformed(format!("cannot encode the response: {error}")))?;
        let mut response = Response::new(message::full(Bytes::from(own)));
        *response.status_mut() = StatusCode::OK;
        Ok(response)
    }
}

/// Builds the error for an unintelligible request. The sender runs another version, or is not a
/// host.
fn malformed(message: String) -> CallError {
    CallError::Incompatible {
        service: "host".into(),
        message,
    }
}
