//! An HTTP and HTTPS client. Each server needs a grant: `grants = ["http:HOST:PORT"]`.
//!
//! Bodies stream in both directions. The client does not follow redirects, and any status is `Ok`.

use crate::{Error, ErrorKind, Result, platform};
use axum::body::{Body, Bytes};
use axum::http::{Request, Response};
use serde::de::DeserializeOwned;
use std::panic::Location;

/// The largest body that [`ResponseExt`] reads into memory.
pub const BODY_BYTES_MAX: usize = 16 << 20;

/// Sends a `GET` request.
#[track_caller]
pub fn get(url: &str) -> impl Future<Output = Result<Response<Body>>> + Send + use<> {
    let response = match Request::get(url).body(Body::empty()) {
        Ok(request) => Ok(send(request)),
        Err(error) => Err(Error::from(ErrorKind::Http(format!(
            "invalid URL: {error}"
        )))),
    };
    async { response?.await }
}

/// Sends a request, and returns as soon as the response's headers arrive.
#[track_caller]
pub fn send<B: Into<Body>>(
    request: Request<B>,
) -> impl Future<Output = Result<Response<Body>>> + Send + use<B> {
    let (location, request) = (Location::caller(), request.map(Into::into));
    async move {
        let failed = |message| Error::at(location, ErrorKind::Http(message));
        // The message leaves out the rest of the URL, which may contain secrets.
        let (Some("http" | "https"), Some(host)) =
            (request.uri().scheme_str(), request.uri().host())
        else {
            return Err(failed(
                "a URL must start with http:// or https://".to_owned(),
            ));
        };
        let what = format!("{} to {host}", request.method());
        let response = platform::send(request).await;
        response.map_err(|error| failed(format!("{what} failed: {error}")))
    }
}

/// Reads a whole response body, of up to [`BODY_BYTES_MAX`]. Stream larger ones with `into_body`.
pub trait ResponseExt {
    /// Returns the body.
    fn bytes(self) -> impl Future<Output = Result<Bytes>> + Send;

    /// Returns the body as UTF-8, with invalid bytes replaced.
    fn text(self) -> impl Future<Output = Result<String>> + Send;

    /// Returns the body, parsed as JSON.
    fn json<T: DeserializeOwned>(self) -> impl Future<Output = Result<T>> + Send;
}

impl ResponseExt for Response<Body> {
    #[track_caller]
    fn bytes(self) -> impl Future<Output = Result<Bytes>> + Send {
        let location = Location::caller();
        async move {
            let bytes = axum::body::to_bytes(self.into_body(), BODY_BYTES_MAX).await;
            let kind = |error| ErrorKind::Http(format!("cannot read the response: {error}"));
            bytes.map_err(|error| Error::at(location, kind(error)))
        }
    }

    #[track_caller]
    fn text(self) -> impl Future<Output = Result<String>> + Send {
        let bytes = self.bytes();
        async { Ok(String::from_utf8_lossy(&bytes.await?).into_owned()) }
    }

    #[track_caller]
    fn json<T: DeserializeOwned>(self) -> impl Future<Output = Result<T>> + Send {
        let (location, bytes) = (Location::caller(), self.bytes());
        async move {
            let bytes = bytes.await?;
            let json = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
            serde_json::from_slice(json).map_err(|error| Error::at(location, error.into()))
        }
    }
}
