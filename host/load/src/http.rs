//! A connection to one host, reused until it fails.

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Method, StatusCode, header};
use hyper_util::rt::TokioIo;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Response timeout: twice the shop's own checkout timeout. A paused host accepts connections but
/// never responds.
const ANSWER_MAX: Duration = Duration::from_secs(10);

/// Response size limit, far above the size of the full catalogue.
const ANSWER_BYTES_MAX: usize = 16 << 20;

/// A request that can be retried on any host.
#[derive(Debug, Clone)]
pub struct Request {
    pub method: Method,
    pub path: String,
    /// Idempotency key shared by all attempts.
    pub key: Option<String>,
    pub body: Bytes,
}

impl Request {
    /// Creates a GET request.
    pub fn get(path: impl Into<String>) -> Self {
        Self {
            method: Method::GET,
            path: path.into(),
            key: None,
            body: Bytes::new(),
        }
    }
}

/// A host's response.
#[derive(Debug, Clone)]
pub struct HostResponse {
    pub status: StatusCode,
    /// Retry delay requested by the host.
    pub retry_after: Option<Duration>,
    pub body: Bytes,
}

/// The reason why no response arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RequestFailure {
    #[error("no connection")]
    NoConnection,
    #[error("the connection broke")]
    Broken,
    #[error("no response within {} s", ANSWER_MAX.as_secs())]
    Late,
}

/// A host's address and its connection, if open.
pub struct Connection {
    address: SocketAddr,
    open: Option<ActiveConnection>,
}

struct ActiveConnection {
    sender: SendRequest<Full<Bytes>>,
    /// Drives the connection and ends when it closes.
    _driver: JoinSet<()>,
}

impl Connection {
    /// Creates the handle without connecting.
    pub fn new(address: SocketAddr) -> Self {
        Self {
            address,
            open: None,
        }
    }

    /// Sends the request once.
    ///
    /// # Errors
    /// The host may have executed the request, unless the error is
    /// [`RequestFailure::NoConnection`].
    pub async fn ask(&mut self, request: &Request) -> Result<HostResponse, RequestFailure> {
        // Take the connection so that it is not reused if this request is abandoned.
        let open = self.open.take();
        let (open, answer) = timeout(ANSWER_MAX, exchange(self.address, open, request))
            .await
            .map_err(|_| RequestFailure::Late)??;
        self.open = Some(open);
        Ok(answer)
    }
}

async fn exchange(
    address: SocketAddr,
    open: Option<ActiveConnection>,
    request: &Request,
) -> Result<(ActiveConnection, HostResponse), RequestFailure> {
    let kept = match open {
        // The host may have closed the idle connection.
        Some(mut open) => open.sender.ready().await.is_ok().then_some(open),
        None => None,
    };
    let mut open = match kept {
        Some(open) => open,
        None => connect(address).await.ok_or(RequestFailure::NoConnection)?,
    };
    let mut message = hyper::Request::builder()
        .method(&request.method)
        .uri(&request.path)
        .header(header::HOST, address.to_string())
        .header(header::CONTENT_TYPE, "application/json");
    if let Some(key) = &request.key {
        message = message.header("idempotency-key", key);
    }
    let message = message
        .body(Full::new(request.body.clone()))
        .expect("paths and keys contain only letters, digits, slashes and dashes");
    let broken = |_| RequestFailure::Broken;
    let answer = open.sender.send_request(message).await.map_err(broken)?;
    let (head, body) = answer.into_parts();
    let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await;
    let seconds = head.headers.get(header::RETRY_AFTER);
    let seconds = seconds.and_then(|seconds| seconds.to_str().ok()?.parse().ok());
    let answer = HostResponse {
        status: head.status,
        retry_after: seconds.map(Duration::from_secs),
        body: body.map_err(|_| RequestFailure::Broken)?.to_bytes(),
    };
    Ok((open, answer))
}

async fn connect(address: SocketAddr) -> Option<ActiveConnection> {
    let stream = TcpStream::connect(address).await.ok()?;
    // A request is a single small write, and the response waits on it.
    stream.set_nodelay(true).ok()?;
    let (sender, connection) = handshake(TokioIo::new(stream)).await.ok()?;
    let mut driver = JoinSet::new();
    // The pending request observes any connection error.
    driver.spawn(async move { drop(connection.await) });
    Some(ActiveConnection {
        sender,
        _driver: driver,
    })
}
