//! One request to the admin interface of a host.

use crate::os::Os;
use crate::os::clock::timeout;
use crate::os::http::{Client, ConnectError, Ends, Options, SendError};
use crate::transport::certificates::explain;
use crate::values::error_chain::chain;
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

/// Whether a host can serve.
pub const READY_PATH: &str = "/readyz";
/// Where components are handed over, and what they are then.
pub const COMPONENTS_PATH: &str = "/v1/control/components";
/// Media type of a component.
pub const COMPONENT_MEDIA: &str = "application/wasm";
/// The file with the token of a host, in the folder of that host.
pub const TOKEN_FILE: &str = "admin-token";
/// Hexadecimal digits of a token.
const TOKEN_DIGITS: usize = 64;
/// The largest answer that is read: a log request may return all lines that are kept.
const ANSWER_BYTES_MAX: usize = 64 << 20;

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// Nobody listens there.
    #[error(
        "no host answers at {address}; is it running? (`bookshop-host run`, or give another --admin)"
    )]
    Connect {
        /// The address.
        address: SocketAddr,
        /// The reason.
        #[source]
        source: io::Error,
    },
    /// The answer did not come in time.
    #[error("the host at {address} did not answer within {} ms", .after.as_millis())]
    Timeout {
        /// The address.
        address: SocketAddr,
        /// The time waited.
        after: Duration,
    },
    /// What listens there is no admin interface, or it went away in the middle.
    #[error("the answer of {address} cannot be read: {reason}; is it the admin address of a host?")]
    Protocol {
        /// The address.
        address: SocketAddr,
        /// The reason.
        reason: String,
    },
}

/// Where an admin interface is, and how to speak to it.
#[derive(Debug, Clone)]
pub struct Place {
    address: SocketAddr,
    /// What to show there, and whose certificate to expect; none on loopback.
    tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
}

impl Place {
    /// One that other machines reach.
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

/// One on this machine.
impl From<SocketAddr> for Place {
    fn from(address: SocketAddr) -> Self {
        Self { address, tls: None }
    }
}

/// Sends a request and reads the answer. A body makes it a POST.
///
/// # Errors
/// See [`ClientError`]. An answer with an error status is an answer.
pub async fn request(
    os: &Os,
    place: impl Into<Place>,
    path: &str,
    body: Option<&Value>,
    within: Duration,
) -> Result<(StatusCode, Value), ClientError> {
    request_with(None, os, place, path, body, within).await
}

/// The same by somebody who has the token of the host. Without one, what a host says where its token is read there, if this user may.
///
/// # Errors
/// As for [`request`].
pub async fn request_with(
    token: Option<&str>,
    os: &Os,
    place: impl Into<Place>,
    path: &str,
    body: Option<&Value>,
    within: Duration,
) -> Result<(StatusCode, Value), ClientError> {
    let content = body.map(|body| ("application/json", Bytes::from(body.to_string())));
    send(os, &place.into(), path, content, token, within).await
}

/// Hands a component over, and reads the answer.
///
/// # Errors
/// As for [`request`].
pub async fn hand_over(
    token: Option<&str>,
    os: &Os,
    place: impl Into<Place>,
    component: Bytes,
    within: Duration,
) -> Result<(StatusCode, Value), ClientError> {
    let content = Some((COMPONENT_MEDIA, component));
    send(os, &place.into(), COMPONENTS_PATH, content, token, within).await
}

async fn send(
    os: &Os,
    place: &Place,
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

/// The token in a file.
///
/// # Errors
/// `InvalidData`: it has something else. Others as the operating system says.
pub fn read_token(file: &Path, os: &Os) -> io::Result<String> {
    let bytes = os.disk.read(file)?;
    let token = std::str::from_utf8(&bytes).unwrap_or_default().trim();
    let is_token = token.len() == TOKEN_DIGITS && token.bytes().all(|it| it.is_ascii_hexdigit());
    match is_token {
        true => Ok(token.to_owned()),
        false => Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "it has no token of a host, which is 64 hexadecimal digits",
        )),
    }
}

/// The token that a host asks for, if this user may read it. It is for the owner of its file: whoever else listens in place of the host does not get it.
fn offered(os: &Os, answer: &Value, theirs: SocketAddr, ours: SocketAddr) -> Option<String> {
    let file = Path::new(answer.pointer("/error/token_file")?.as_str()?);
    if file.file_name()? != TOKEN_FILE {
        return None;
    }
    let owner = os.disk.owner(file).ok()?;
    match os.network.owners(&[(theirs, ours)]).as_deref() {
        Ok([Some(user)]) if *user == 0 || *user == owner => {}
        Ok(_) => return None,
        // Where the system tells nobody, hosts have only their tokens to know each other by.
        Err(_) => {}
    }
    read_token(file, os).ok()
}

/// What a host answered.
struct Answer {
    status: StatusCode,
    value: Value,
    /// The token with which it would answer otherwise.
    offered: Option<String>,
}

/// The reason that an answer with an error status gives.
#[must_use]
pub fn reason(answer: &Value) -> String {
    let message = answer["error"]["message"].as_str();
    message.unwrap_or("no reason given").to_owned()
}

async fn exchange(
    os: &Os,
    place: &Place,
    path: &str,
    content: Option<(&'static str, Bytes)>,
    token: Option<&str>,
) -> Result<Answer, ClientError> {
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
    // One client per request: a host that refuses a request may close its connection.
    let (tls, server_name) = place.tls.clone().unzip();
    // No proxy: hosts are reached directly, as they reach each other.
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
        // Made for orchestrators, and a text.
        READY_PATH => Value::String(String::from_utf8_lossy(body).into_owned()),
        _ => serde_json::from_slice(body).map_err(|error| protocol(error.to_string()))?,
    };
    let ends = response.extensions().get::<Ends>();
    let offered = ends
        .filter(|_| status == StatusCode::FORBIDDEN && token.is_none())
        .and_then(|ends| offered(os, &value, ends.remote, ends.local));
    Ok(Answer {
        status,
        value,
        offered,
    })
}
