//! Receives the types with which other hosts call functions.

use super::{FIRST_MESSAGE_TIMEOUT, Incoming, malformed};
use crate::message::{self, TYPES_PATH};
use bookshop_call::call_error::CallError;
use bookshop_os::clock::{Elapsed, timeout};
use bookshop_services::remote_types::SentTypes;
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming as Arriving;

/// A function's types have at most 1 MiB of structure per message, and a few times that as JSON.
const TOLD_BYTES_MAX: usize = 8 << 20;

impl Incoming {
    pub(super) async fn told(
        &self,
        request: Request<Arriving>,
    ) -> Result<Response<Body>, CallError> {
        let path = request.uri().path()[TYPES_PATH.len()..].to_owned();
        let (slot, function) = self.find(&path)?;
        let read = Limited::new(request.into_body(), TOLD_BYTES_MAX).collect();
        let bytes = timeout(self.os.clock.as_ref(), FIRST_MESSAGE_TIMEOUT, read)
            .await
            .map_err(|Elapsed| malformed("timed out reading the types".into()))?
            .map_err(|error| malformed(format!("cannot read the types: {error}")))?
            .to_bytes();
        let told: SentTypes = serde_json::from_slice(&bytes)
            .map_err(|error| malformed(format!("invalid types: {error}")))?;
        self.services
            .foreign
            .learn(&slot.service.name, &function, told);
        Ok(Response::new(message::full(Bytes::new())))
    }
}
