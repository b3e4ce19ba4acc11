//! Client for single requests to a host's admin interface.

use bookshop_certificates::explain;
use bookshop_os::Os;
use bookshop_os::clock::timeout;
use bookshop_os::http::{Client, ConnectError, Options, SendError, SocketAddresses};
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use http::{Method, Request, StatusCode, header};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use serde_json::Value;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Path of the readiness check.
pub const READY_PATH: &str = "/readyz";
/// Path for uploading components. The response describes the uploaded component.
pub const COMPONENTS_PATH: &str = "/v1/control/components";
/// Media type of a component.
pub(crate) const COMPONENT_MEDIA: &str = "application/wasm";
/// Name of the token file in a host's data directory.
pub const TOKEN_FILE: &str = "admin-token";
/// Token length in hexadecimal digits.
const TOKEN_DIGITS: usize = 64;
/// Response size limit. A log request can return all retained lines.
const ANSWER_BYTES_MAX: usize = 64 << 20;

/// The reason why no response was received.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// Nothing listens on the address.
    #[error(
        "cannot connect to a host at {address}; is it running? (start it with `bookshop-host run`, or pass a different --admin)"
    )]
    Connect {
        /// The address.
        address: SocketAddr,
        /// The reason.
        #[source]
        source: io::Error,
    },
    /// The request timed out.
    #[error("the host at {address} did not respond within {} ms", .after.as_millis())]
    Timeout {
        /// The address.
        address: SocketAddr,
        /// The time waited.
        after: Duration,
    },
    /// The server is not an admin interface, or it disconnected mid-response.
    #[error("cannot read the response from {address}: {reason}; is this a host's admin address?")]
    Protocol {
        /// The address.
        address: SocketAddr,
        /// The reason.
        reason: String,
    },
}

/// Address and TLS settings of an admin interface.
#[derive(Debug, Clone)]
pub struct AdminEndpoint {
    address: SocketAddr,
    /// Client TLS configuration and expected server name. `None` on loopback.
    tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
}

impl AdminEndpoint {
    /// Creates a TLS endpoint, for an interface that other machines can reach.
    #[must_use]
    pub fn secured(
        address: SocketAddr,
        config: Arc<ClientConfig>,
        name: ServerName<'static>,
    ) -> Self {
        Self {
            address,
            tls: Some((config, name)),
        }
    }
}

/// Creates a plaintext endpoint on this machine.
impl From<SocketAddr> for AdminEndpoint {
    fn from(address: SocketAddr) -> Self {
        Self { address, tls: None }
    }
}

/// Sends a request and reads the response. A request with a body is a POST.
///
/// # Errors
/// See [`ClientError`]. A response with an error status is returned as `Ok`.
pub async fn request(
    os: &Os,
    place: impl Into<AdminEndpoint>,
    path: &str,
    body: Option<&Value>,
    within: Duration,
) -> Result<(StatusCode, Value), ClientError> {
    request_with(None, os, place, path, body, within).await
}

/// Like [`request`], but authenticates with the host's token. If `token` is `None` and the host
/// replies with the path of its token file, retries with that token if this user can read it.
///
/// # Errors
/// See [`request`].
pub async fn request_with(
    token: Option<&str>,
    os: &Os,
    place: impl Into<AdminEndpoint>,
    path: &str,
    body: Option<&Value>,
    within: Duration,
) -> Result<(StatusCode, Value), ClientError> {
    let content = body.map(|body| ("application/json", Bytes::from(body.to_string())));
    send(os, &place.into(), path, content, token, within).await
}

/// Uploads a component and reads the response.
///
/// # Errors
/// See [`request`].
pub async fn hand_over(
    token: Option<&str>,
    os: &Os,
    place: impl Into<AdminEndpoint>,
    component: Bytes,
    within: Duration,
) -> Result<(StatusCode, Value), ClientError> {
    let content = Some((COMPONENT_MEDIA, component));
    send(os, &place.into(), COMPONENTS_PATH, content, token, within).await
}

async fn send(
    os: &Os,
    place: &AdminEndpoint,
    path: &str,
    content: Option<(&'static str, Bytes)>,
    token: Option<&str>,
    within: Duration,
) -> Result<(StatusCode, Value), ClientError> {
    let exchange = async {
        let answer = exchange(os, place, path, content.clone(), token).await?;
        match (token, &answer.offered) {
            (None, Some(token)) => exchange(os, place, path, content, Some(token)).await,
            (_, _) => Ok(answer),
        }
    };
    timeout(os.clock.as_ref(), within, exchange)
        .await
        .map_err(|_| ClientError::Timeout {
            address: place.address,
            after: within,
        })?
        .map(|answer| (answer.status, answer.value))
}

/// Reads a token file.
///
/// # Errors
/// `InvalidData` if the file does not contain a token, or any I/O error.
pub fn read_token(file: &Path, os: &Os) -> io::Result<String> {
    let bytes = os.disk.read(file)?;
    let token = std::str::from_utf8(&bytes).unwrap_or_default().trim();
    let is_token = token.len() == TOKEN_DIGITS && token.bytes().all(|it| it.is_ascii_hexdigit());
    match is_token {
        true => Ok(token.to_owned()),
        false => Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "the file does not contain a host token (64 hexadecimal digits)",
        )),
    }
}

/// Returns the token that the host requests, if this user can read it. The server must run as root
/// or as the token file's owner, so that an impostor on the host's port does not receive the token.
fn offered(os: &Os, answer: &Value, theirs: SocketAddr, ours: SocketAddr) -> Option<String> {
    let file = Path::new(answer.pointer("/error/token_file")?.as_str()?);
    if file.file_name()? != TOKEN_FILE {
        return None;
    }
    let owner = os.disk.owner(file).ok()?;
    match os.network.owners(&[(theirs, ours)]).as_deref() {
        Ok([Some(user)]) if *user == 0 || *user == owner => {}
        Ok(_) => return None,
        // If the OS does not report socket owners, the token is the only way for hosts to
        // authenticate each other.
        Err(_) => {}
    }
    read_token(file, os).ok()
}

/// A host's response.
struct AdminResponse {
    status: StatusCode,
    value: Value,
    /// The token to retry with after a 403.
    offered: Option<String>,
}

/// Returns the message of an error response.
#[must_use]
pub fn reason(answer: &Value) -> String {
    let message = answer["error"]["message"].as_str();
    message.unwrap_or("no reason given").to_owned()
}

async fn exchange(
    os: &Os,
    place: &AdminEndpoint,
    path: &str,
    content: Option<(&'static str, Bytes)>,
    token: Option<&str>,
) -> Result<AdminResponse, ClientError> {
    let address = place.address;
    let protocol = |reason: String| ClientError::Protocol { address, reason };
    let scheme = if place.tls.is_some() { "https" } else { "http" };
    let mut builder = Request::builder()
        .method(if content.is_some() {
            Method::POST
        } else {
            Method::GET
        })
        .uri(format!("{scheme}://{address}{path}"))
        .header(header::HOST, address.to_string());
    if let Some(token) = token {
        builder = builder.header(header::AUTHORIZATION, format!("Bearer {token}"));
    }
    let request = match content {
        Some((media, bytes)) => builder.header(header::CONTENT_TYPE, media).body(bytes),
        None => builder.body(Bytes::new()),
    };
    let request = request.map_err(|error| protocol(error.to_string()))?;
    // Use one client per request, because a host may close the connection after refusing a request.
    let (tls, server_name) = place.tls.clone().unzip();
    // No proxy: connect directly, as hosts do with each other.
    let options = Options {
        tls,
        server_name,
        ..Options::default()
    };
    let client = Client::new(options, os);
    let response = client.fetch(request, ANSWER_BYTES_MAX).await;
    let response = response.map_err(|error| match error {
        SendError::Connect(ConnectError::Unreachable(error)) => ClientError::Connect {
            address,
            source: io::Error::new(error.kind(), error),
        },
        SendError::Connect(ConnectError::Tls(error)) => protocol(explain(&error)),
        error => protocol(chain(&error)),
    })?;
    let (status, body) = (response.status(), response.body());
    let value = match path {
        // The readiness check is for orchestrators and returns plain text.
        READY_PATH => Value::String(String::from_utf8_lossy(body).into_owned()),
        _ => serde_json::from_slice(body).map_err(|error| protocol(error.to_string()))?,
    };
    let ends = response.extensions().get::<SocketAddresses>();
    let offered = ends
        .filter(|_| status == StatusCode::FORBIDDEN && token.is_none())
        .and_then(|ends| offered(os, &value, ends.remote, ends.local));
    Ok(AdminResponse {
        status,
        value,
        offered,
    })
}
