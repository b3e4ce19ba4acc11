//! The input of a route's handler: the path parameter, the query and the body.

use super::JSON;
use crate::client::{COMPONENT_MEDIA, COMPONENTS_PATH};
use crate::{Admin, AdminError};
use bookshop_os::clock::{Elapsed, timeout};
use http::request::Parts;
use http::{Method, header};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::watch;

/// Body size limit. The largest request holds a 256 KiB cluster file and its component digests.
const BODY_BYTES_MAX: usize = 1 << 20;
/// Timeout for receiving the whole body, sized for a local client. Component uploads have a
/// separate timeout.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// An authorized request.
pub(super) struct Call<'a> {
    pub admin: &'a Admin,
    pub head: &'a Parts,
    /// The value of the path parameter. Empty if the route has none.
    pub name: &'a str,
    pub query: BTreeMap<String, String>,
    /// Whether the request applies to this host only (`scope=host`) or to the whole cluster.
    pub is_local: bool,
    pub body: Body<'a>,
    /// Set when the server shuts down.
    pub stopped: watch::Receiver<bool>,
}

/// A request body that has not been read.
pub(super) struct Body<'a> {
    admin: &'a Admin,
    pub stream: Incoming,
}

impl<'a> Call<'a> {
    pub(super) fn new(
        admin: &'a Admin,
        head: &'a Parts,
        name: &'a str,
        stream: Incoming,
        stopped: watch::Receiver<bool>,
    ) -> Self {
        let query = query(head.uri.query().unwrap_or_default());
        let is_local = query.get("scope").is_some_and(|scope| scope == "host");
        let body = Body { admin, stream };
        Self {
            admin,
            head,
            name,
            query,
            is_local,
            body,
            stopped,
        }
    }

    /// Validates the content type and the scope.
    pub(super) fn check(&self) -> Result<(), AdminError> {
        let media = self.head.headers.get(header::CONTENT_TYPE);
        let media = media.and_then(|value| value.to_str().ok()?.split(';').next());
        let path = self.head.uri.path();
        // A cross-origin page cannot send either type without a CORS preflight.
        let needed = match path {
            COMPONENTS_PATH => COMPONENT_MEDIA,
            _ => JSON,
        };
        if self.head.method != Method::GET && media.map(str::trim) != Some(needed) {
            return Err(AdminError::Invalid(format!(
                "a POST to {path} needs the header Content-Type: {needed}"
            )));
        }
        match self.query.get("scope") {
            Some(scope) if !self.is_local => Err(AdminError::Invalid(format!(
                "invalid scope {scope:?}; use host, or omit the parameter"
            ))),
            _ => Ok(()),
        }
    }
}

impl Body<'_> {
    /// Reads and parses a JSON body of at most [`BODY_BYTES_MAX`].
    pub(super) async fn json<T: DeserializeOwned>(self) -> Result<T, AdminError> {
        self.json_within(BODY_BYTES_MAX).await
    }

    /// Reads and parses a JSON body of at most `bytes_max`.
    pub(super) async fn json_within<T: DeserializeOwned>(
        self,
        bytes_max: usize,
    ) -> Result<T, AdminError> {
        let read = Limited::new(self.stream, bytes_max).collect();
        let read = timeout(self.admin.os.clock.as_ref(), BODY_TIMEOUT, read).await;
        let late = |Elapsed| {
            let seconds = BODY_TIMEOUT.as_secs();
            AdminError::Invalid(format!(
                "the request body did not arrive within {seconds} s"
            ))
        };
        let bytes = read
            .map_err(late)?
            .map_err(|error| AdminError::Invalid(format!("cannot read the request: {error}")))?
            .to_bytes();
        serde_json::from_slice(&bytes)
            .map_err(|error| AdminError::Invalid(format!("invalid request body: {error}")))
    }
}

/// Parses a query string.
fn query(text: &str) -> BTreeMap<String, String> {
    text.split('&')
        .filter_map(|pair| pair.split_once('='))
        .map(|(key, value)| (key.to_owned(), decoded(value)))
        .collect()
}

/// Percent-decodes a value, replacing invalid UTF-8.
fn decoded(value: &str) -> String {
    let mut parts = value.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let digits = part.get(..2);
        match digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) => {
                bytes.push(byte);
                bytes.extend(&part.as_bytes()[2..]);
            }
            None => {
                bytes.push(b'%');
                bytes.extend(part.as_bytes());
            }
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::query;

    #[test]
    fn values_of_a_query_are_decoded() {
        let query = query("a=1&text=a%26b%3D%C3%BC%201&odd=100%&x=%zz%4&none");
        let of = |name: &str| query.get(name).map(String::as_str);
        assert_eq!(
            ["a", "text", "odd", "x", "none"].map(of),
            [
                Some("1"),
                Some("a&b=ü 1"),
                Some("100%"),
                Some("%zz%4"),
                None
            ]
        );
    }
}
