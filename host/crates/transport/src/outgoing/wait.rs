//! Waits for changes to a service whose state is on another host.

use super::Outgoing;
use crate::lane::Lane;
use crate::message::{self, WAIT_PATH, WaitRequestBody, WaitResponseBody};
use crate::wire::ExchangeError;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::WaitRequest;
use bookshop_os::clock::{Elapsed, timeout_at};
use bookshop_services::Slot;
use bookshop_services::waits::{RETRY_AFTER, WaiterSlot};
use http::{HeaderValue, Request, Response, header};
use hyper::body::Incoming;
use serde_json::json;
use std::time::Duration;

/// Maximum concurrent remote waits per thread. This is half a connection's stream limit, which
/// leaves capacity for calls.
const WAITS_MAX: u32 = 1024;
/// Maximum size of a response, which holds one number.
const ANSWER_BYTES_MAX: u64 = 1 << 10;

impl Outgoing {
    /// Waits on another host. If that host is unreachable or stops, retries on another host that
    /// has the state.
    ///
    /// # Errors
    /// Same as for a call. A wait has no effects, so it is always safe to retry.
    pub async fn wait(&self, slot: &Slot, wait: &WaitRequest) -> Result<u64, CallError> {
        let _place =
            WaiterSlot::take(&self.waits, WAITS_MAX).ok_or_else(|| CallError::Overloaded {
                service: wait.service.clone(),
                retry_after: RETRY_AFTER,
            })?;
        let clock = self.os.clock.as_ref();
        let started = clock.monotonic();
        let until = started.saturating_add(wait.timeout);
        let (mut tried, mut last) = (Vec::new(), None);
        while let Some(index) = self.host((slot, 0), &wait.envelope, &mut tried).await {
            let left = until.saturating_sub(clock.monotonic());
            let asked = self.ask(index, slot, wait, left);
            match timeout_at(clock, wait.envelope.deadline, asked).await {
                Ok(Ok(position)) => return Ok(position),
                Ok(Err(error @ CallError::Unavailable { .. })) => last = Some(error),
                Ok(Err(error)) => return Err(error),
                Err(Elapsed) => return Err(self.late(index, slot, &wait.envelope, started)),
            }
        }
        Err(last.unwrap_or_else(|| self.nowhere(slot)))
    }

    async fn ask(
        &self,
        index: usize,
        slot: &Slot,
        wait: &WaitRequest,
        left: Duration,
    ) -> Result<u64, CallError> {
        let mut sent = self.send_wait(index, wait, left).await;
        if matches!(sent, Err(ExchangeError::Refused { .. })) {
            // The peer closed the connection deliberately, for example after a certificate change,
            // but is still up.
            sent = self.send_wait(index, wait, left).await;
        }
        let response = sent.map_err(|error| self.failed(index, slot, error).error)?;
        if !response.status().is_success() {
            return Err(self.refusal(index, (slot, 0), response).await.error);
        }
        let read = message::read(response.into_body(), ANSWER_BYTES_MAX).await;
        let answer = read.map_err(|error| {
            let reason = format!("aborted its response: {error}");
            self.unavailable(index, slot, &reason, false)
        })?;
        let answer = serde_json::from_slice::<WaitResponseBody>(&answer);
        let answer = answer.map_err(|error| CallError::Incompatible {
            service: wait.service.clone(),
            message: format!(
                "invalid response from host {} ({error}); run the same version on all hosts",
                self.peers.get(index).name
            ),
        })?;
        Ok(answer.position)
    }

    async fn send_wait(
        &self,
        index: usize,
        wait: &WaitRequest,
        left: Duration,
    ) -> Result<Response<Incoming>, ExchangeError> {
        let waiting = WaitRequestBody {
            after: wait.after,
            timeout_ms: u64::try_from(left.as_millis()).unwrap_or(u64::MAX),
        };
        let body = json!(waiting).to_string();
        let uri = format!("https://peer{WAIT_PATH}{}", wait.service);
        let mut request = Request::new(message::full(body.into()));
        *request.method_mut() = http::Method::POST;
        *request.uri_mut() = uri
            .parse()
            .expect("service names contain only letters, digits and dashes");
        let headers = request.headers_mut();
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/json"),
        );
        crate::envelope_headers::write(&wait.envelope, self.os.clock.monotonic(), headers);
        self.wire.exchange(index, Lane::Call, request).await
    }
}
