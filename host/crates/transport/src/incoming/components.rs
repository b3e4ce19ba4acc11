//! Serves component downloads and uploads for other hosts.

use super::{Incoming, malformed};
use crate::backpressure::UnreadBytes;
use crate::components::{CARRY_TIMEOUT, COMPONENT_PATH};
use crate::message;
use bookshop_call::call_error::CallError;
use bookshop_os::clock::{Elapsed, timeout};
use bookshop_runtime::depot::{COMPONENT_BYTES_MAX, DepotError, SharedDepot, is_digest};
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming as Arriving;

/// The service name used in errors from these requests.
const HOST: &str = "host";

impl Incoming {
    pub(super) async fn component(
        &self,
        request: Request<Arriving>,
        unread: &UnreadBytes,
    ) -> Result<Response<Body>, CallError> {
        // A cluster without control state does not store components.
        let Some(depot) = &self.components else {
            return Ok(empty(StatusCode::NOT_FOUND));
        };
        let digest = request.uri().path()[COMPONENT_PATH.len()..].to_owned();
        if !is_digest(&digest) {
            return Err(malformed(format!("{digest:?} is not a sha256 digest")));
        }
        match *request.method() {
            Method::HEAD => match depot.has(&digest).await {
                Ok(true) => Ok(empty(StatusCode::OK)),
                Ok(false) => Ok(empty(StatusCode::NOT_FOUND)),
                Err(error) => Err(unavailable(&error)),
            },
            Method::GET => read(depot, &digest, unread).await,
            Method::PUT => self.keep(depot, &digest, request).await,
            _ => Err(malformed(
                "components support only HEAD, GET and PUT".into(),
            )),
        }
    }

    async fn keep(
        &self,
        depot: &SharedDepot,
        digest: &str,
        request: Request<Arriving>,
    ) -> Result<Response<Body>, CallError> {
        let _room = depot.room().await.map_err(|error| unavailable(&error))?;
        let read = Limited::new(request.into_body(), COMPONENT_BYTES_MAX).collect();
        let read = timeout(self.os.clock.as_ref(), CARRY_TIMEOUT, read).await;
        let read = read.map_err(|Elapsed| malformed("timed out reading the component".into()))?;
        let read =
            read.map_err(|error| malformed(format!("cannot read the component: {error}")))?;
        let bytes = read.to_bytes();
        match depot.put(bytes).await {
            Ok(kept) if kept == digest => Ok(empty(StatusCode::OK)),
            // The upload stays under its actual digest until it is removed as unused.
            Ok(kept) => Err(malformed(format!(
                "the component {digest} arrived with digest {kept}"
            ))),
            Err(DepotError::Full { .. }) => Ok(empty(StatusCode::INSUFFICIENT_STORAGE)),
            Err(error) => Err(unavailable(&error)),
        }
    }
}

async fn read(
    depot: &SharedDepot,
    digest: &str,
    unread: &UnreadBytes,
) -> Result<Response<Body>, CallError> {
    unread.check(HOST)?;
    let _room = depot.room().await.map_err(|error| unavailable(&error))?;
    let bytes = match depot.read(digest).await {
        Ok(bytes) => bytes,
        Err(DepotError::Missing(_)) => return Ok(empty(StatusCode::NOT_FOUND)),
        Err(error) => return Err(unavailable(&error)),
    };
    let answer = unread.answer(bytes, HOST)?;
    Ok(Response::new(
        answer.map_err(|never| match never {}).boxed_unsync(),
    ))
}

fn empty(status: StatusCode) -> Response<Body> {
    let mut response = Response::new(message::full(Bytes::new()));
    *response.status_mut() = status;
    response
}

fn unavailable(error: &DepotError) -> CallError {
    CallError::Unavailable {
        service: HOST.into(),
        message: error.to_string(),
        maybe_executed: false,
    }
}
