//! Forwards HTTP requests to handlers on other hosts. Requests and responses are streamed.

use super::Outgoing;
use crate::coalesce::CoalescedBody;
use crate::envelope_headers;
use crate::lane::Lane;
use crate::message::{self, ERROR};
use crate::wire::ExchangeError;
use bookshop_call::call_error::CallError;
use bookshop_call::envelope::Envelope;
use bookshop_call::handler_deadline::{HandlerDeadline, HandlerTimeout};
use bookshop_os::clock::{Elapsed, timeout_at};
use bookshop_services::Slot;
use bookshop_values::payload::Body;
use bytes::Bytes;
use http::{Request, Response, StatusCode};
use http_body_util::BodyExt;
use std::sync::Arc;
use std::time::Duration;

/// A copy of a bodyless HTTP request, for one retry.
struct RetryRequest(Request<()>);

impl RetryRequest {
    /// Returns `None` if the request has a body, because a streamed body cannot be replayed.
    fn of(request: &Request<Body>) -> Option<Self> {
        if !http_body::Body::is_end_stream(request.body()) {
            return None;
        }
        let mut copy = Request::new(());
        *copy.method_mut() = request.method().clone();
        *copy.uri_mut() = request.uri().clone();
        *copy.version_mut() = request.version();
        *copy.headers_mut() = request.headers().clone();
        Some(Self(copy))
    }

    /// Returns the request if a retry after `error` is safe: the peer did not process it, or the
    /// method is safe (RFC 9110, section 9.2.1).
    fn after(self, error: &ExchangeError) -> Option<Request<Body>> {
        let may_repeat = match error {
            ExchangeError::Refused { .. } => true,
            ExchangeError::Lost { .. } => self.0.method().is_safe(),
            // `NotSent` returns the request itself. The others would fail the same way again.
            ExchangeError::NotSent { .. } | ExchangeError::Reset { .. } | ExchangeError::Busy => {
                false
            }
        };
        may_repeat.then(|| self.0.map(|()| message::full(Bytes::new())))
    }
}

impl Outgoing {
    /// Forwards an HTTP request to a handler on another host. An unsent request is tried on other
    /// hosts. After a lost connection, a bodyless request with a safe method is retried once.
    ///
    /// # Errors
    /// Same as for a call.
    pub async fn serve(
        &self,
        slot: &Slot,
        envelope: &Envelope,
        mut request: Request<Body>,
        started: Duration,
    ) -> Result<Response<Body>, CallError> {
        let pace = HandlerDeadline::of(&request);
        message::prepare_forward(&mut request, &slot.service.name);
        envelope_headers::write(envelope, self.os.clock.monotonic(), request.headers_mut());
        if message::header_bytes(request.headers()) > message::REQUEST_HEADER_BYTES_MAX as usize {
            let mut refused = Response::new(message::full(Bytes::new()));
            *refused.status_mut() = StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE;
            return Ok(refused);
        }
        let mut again = RetryRequest::of(&request);
        let mut request =
            request.map(|body| CoalescedBody::new(body, Arc::clone(&self.os.clock)).boxed_unsync());
        let (mut tried, mut last) = (Vec::new(), None);
        while let Some(index) = self.host((slot, 0), envelope, &mut tried).await {
            envelope.sent(index);
            let exchange = self.wire.exchange(index, Lane::Forward, request);
            let late = || self.late(index, slot, envelope, started);
            let exchanged = match &pace {
                Some(pace) => tokio::select! {
                    biased;
                    exchanged = exchange => exchanged,
                    // The remote host manages its own admission slots.
                    over = pace.over(|| false) => return Err(match over {
                        HandlerTimeout::RequestStalled => CallError::Cancelled,
                        HandlerTimeout::Late | HandlerTimeout::AnswerStalled | HandlerTimeout::Unfinished => late(),
                    }),
                },
                None => timeout_at(self.os.clock.as_ref(), envelope.deadline, exchange)
                    .await
                    .map_err(|Elapsed| late())?,
            };
            match exchanged {
                Ok(response) if response.headers().contains_key(ERROR) => {
                    return Err(self.refusal(index, (slot, 0), response).await.error);
                }
                Ok(response) => {
                    return Ok(response.map(|body| body.map_err(Into::into).boxed_unsync()));
                }
                Err(ExchangeError::NotSent {
                    reason,
                    request: unsent,
                }) => {
                    self.peers.get(index).probe_now();
                    // An earlier failure to respond is more informative than being unreachable
                    // afterwards.
                    last = last.or_else(|| Some(self.unavailable(index, slot, &reason, false)));
                    request = *unsent;
                }
                Err(error) => {
                    let repeated = again.take().and_then(|again| again.after(&error));
                    let failed = self.failed(index, slot, error).error;
                    request = repeated.ok_or_else(|| failed.clone())?;
                    last = Some(failed);
                    // The host may be healthy, since only one connection ended.
                    tried.pop();
                }
            }
        }
        Err(last.unwrap_or_else(|| self.nowhere(slot)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_request(method: &str, body: &'static str, expected: [bool; 2]) {
        let refused = ExchangeError::Refused {
            reason: String::new(),
        };
        let lost = ExchangeError::Lost {
            reason: String::new(),
        };
        let is_repeated = [refused, lost].map(|error| {
            let request = Request::builder().method(method).header("x", "1");
            let request = request.body(message::full(body.into())).expect("a request");
            let again = RetryRequest::of(&request).and_then(|again| again.after(&error));
            again.is_some_and(|again| again.method() == method && again.headers().len() == 1)
        });
        assert_eq!(is_repeated, expected, "{method} {body}: refused, lost");
    }

    #[test]
    fn a_request_is_sent_again_only_where_that_cannot_harm() {
        check_request("GET", "", [true, true]);
        check_request("HEAD", "", [true, true]);
        check_request("POST", "", [true, false]);
        check_request("DELETE", "", [true, false]);
        check_request("POST", "{}", [false, false]);
    }
}
