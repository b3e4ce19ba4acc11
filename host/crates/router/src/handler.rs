//! Runs HTTP handlers. Each handler has a dedicated task, which outlives its response. A
//! [`HandlerDeadline`] enforces its time limits.

use super::guest_body::GuestBody;
use super::{Router, failures};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{Dispatch, Invocation};
use bookshop_call::handler_deadline::{HandlerDeadline, HandlerTimeout};
use bookshop_os::task::{self, Task};
use bookshop_runtime::service::Service;
use bookshop_services::Slot;
use bookshop_services::admission::Permit;
use bookshop_services::instance::HttpReply;
use bookshop_services::pool;
use bookshop_services::version::Version;
use bookshop_values::payload::{Body, Payload};
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Empty};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::sync::oneshot;

/// A running handler. Dropping it, when the client has disconnected, cancels the handler.
pub(super) struct RunningHandler {
    task: Option<Task<Result<(), CallError>>>,
    service: Arc<Service>,
}

impl RunningHandler {
    /// Polls for the handler's completion. Do not poll again after it is ready.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<Result<(), CallError>> {
        let Some(task) = &mut self.task else {
            return Poll::Ready(Ok(()));
        };
        let ended = ready!(Pin::new(task).poll(context));
        self.task = None;
        Poll::Ready(match ended {
            Ok(served) => served,
            Err(error) => Err(failures::host_failed(&self.service, error)),
        })
    }

    /// Detaches the handler so that it runs to completion.
    pub(super) fn release(mut self) {
        if let Some(task) = self.task.take() {
            task.release();
        }
    }
}

impl Drop for RunningHandler {
    fn drop(&mut self) {
        if self.task.as_ref().is_some_and(|task| !task.is_finished()) {
            self.service.figures.abandoned();
        }
    }
}

impl Router {
    /// Runs an HTTP handler. The response may start long before the handler finishes, so the task
    /// owns the permit and records the metrics.
    pub(super) async fn serve(
        self: Arc<Self>,
        slot: &Slot,
        version: Arc<Version>,
        invocation: Invocation,
        request: Request<Body>,
        permit: Permit,
        started: Duration,
    ) -> Result<Payload, CallError> {
        let deadline = invocation.envelope.deadline;
        let limits = &slot.service.config.limits;
        let pace = HandlerDeadline::of(&request).unwrap_or_else(|| {
            let clock = Arc::clone(&self.os.clock);
            HandlerDeadline::new(clock, started, deadline, limits.time, limits.stall)
        });
        let turnstile = &self.turnstiles[slot.service.id.0 as usize];
        let pass = turnstile.enter(self.os.clock.as_ref(), deadline).await;
        let method = request.method().clone();
        let (service, id) = (Arc::clone(&slot.service), slot.service.id);
        let (sender, replied) = oneshot::channel();
        let (reply, kept) = (HttpReply::new(sender), Arc::clone(&pace));
        let router = Arc::clone(&self);
        let task = task::spawn(async move {
            let _permit = permit;
            let others_wait = || {
                let slot = router.services.get(id);
                slot.is_some_and(|slot| slot.admission.waiting() > 0)
            };
            let dispatch: Arc<dyn Dispatch> = Arc::clone(&router) as Arc<dyn Dispatch>;
            let served = tokio::select! {
                // Prefer a finished result over a timeout.
                biased;
                served = pool::serve(version, invocation, request, reply, &kept, dispatch) => served,
                over = kept.over(others_wait) => Err(ended(&service, over, deadline.saturating_sub(started))),
            };
            conclude(&service, &kept, served)
        });
        let mut handling = RunningHandler {
            task: Some(task),
            service: Arc::clone(&slot.service),
        };
        let trapped = |message| CallError::Trapped {
            service: slot.service.name.to_string(),
            message,
        };
        // A failing guest drops the reply sender, so waiting only for the reply cannot hang.
        match pass.wait_for(replied).await {
            Ok(Ok(response)) => Ok(Payload::Response(answer(response, &method, pace, handling))),
            Ok(Err(code)) => {
                handling.release();
                Err(trapped(format!("responded with the HTTP error {code}")))
            }
            Err(_dropped) => {
                let served = std::future::poll_fn(|context| handling.poll(context)).await;
                served.and_then(|()| Err(trapped("returned without a response".into())))
            }
        }
    }
}

/// Whether this is a CORS preflight request. A browser needs the service's response to it before it
/// shows the page any other response, including an overload error.
pub(super) fn is_preflight(request: &Request<Body>) -> bool {
    let asks = header::ACCESS_CONTROL_REQUEST_METHOD;
    request.method() == Method::OPTIONS && request.headers().contains_key(asks)
}

/// Logs the details that the client does not see, under the trace ID that the client receives.
pub(super) fn report(service: &Service, error: &CallError, trace_id: u128) {
    if error.blames_callee() {
        service.figures.faulted();
    }
    match error {
        CallError::Trapped { .. }
        | CallError::DeadlineExceeded { .. }
        | CallError::NotGranted { .. }
        | CallError::Incompatible { .. }
        | CallError::HopLimit { .. } => {
            let line = format!("a request failed (trace {trace_id:032x}): {error}");
            service.log.failure_in(trace_id, &line);
        }
        CallError::NotFound { .. }
        | CallError::Overloaded { .. }
        | CallError::Cancelled
        | CallError::Unavailable { .. }
        | CallError::Redirected { .. }
        | CallError::KeyReused { .. }
        | CallError::KeyExpired { .. } => {}
    }
}

/// Builds the outgoing response. The handler continues writing the body, and any work that follows.
fn answer(
    response: Response<Body>,
    method: &Method,
    pace: Arc<HandlerDeadline>,
    handling: RunningHandler,
) -> Response<Body> {
    let has_body = has_body(method, &response);
    let (head, body) = response.into_parts();
    let mut body = GuestBody::new(body, &head.headers, pace, handling);
    if has_body {
        return Response::from_parts(head, body.boxed_unsync());
    }
    // The server never polls a body that it does not send. The handler may still write one, and
    // blocks until it is consumed.
    task::spawn(async move { while body.frame().await.is_some() {} }).release();
    let nothing = Empty::new().map_err(|never| match never {});
    Response::from_parts(head, nothing.boxed_unsync())
}

/// Whether the response body is sent (RFC 9112, section 6.3).
fn has_body(method: &Method, response: &Response<Body>) -> bool {
    let status = response.status();
    let is_empty = response.headers().get(header::CONTENT_LENGTH);
    !(method == Method::HEAD
        || (method == Method::CONNECT && status.is_success())
        || status.is_informational()
        || matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED)
        || is_empty.is_some_and(|length| length == "0"))
}

/// Builds the error for a terminated handler. `time` is how long it had to start its response.
fn ended(service: &Service, over: HandlerTimeout, time: Duration) -> CallError {
    let limits = &service.config.limits;
    let message = match over {
        HandlerTimeout::Late => {
            return failures::late(service, "did not respond", Duration::ZERO, time);
        }
        HandlerTimeout::RequestStalled => return CallError::Cancelled,
        HandlerTimeout::AnswerStalled => format!(
            "was terminated mid-response after sending nothing for {} ms; raise limits.stall",
            limits.stall.as_millis()
        ),
        HandlerTimeout::Unfinished => format!(
            "was terminated because it was still running {} ms after the end of its response; raise limits.time",
            limits.time.as_millis()
        ),
    };
    CallError::DeadlineExceeded {
        service: service.name.to_string(),
        message,
    }
}

/// Records metrics for a call whose response has started, and logs any later failure. Other calls
/// are recorded by the code that waits for the response.
fn conclude(
    service: &Service,
    pace: &HandlerDeadline,
    served: Result<(), CallError>,
) -> Result<(), CallError> {
    let Some(latency) = pace.latency() else {
        // A handler is not at fault if it fails because its client aborted the request.
        return served.map_err(|error| match pace.is_request_broken() {
            true => CallError::Cancelled,
            false => error,
        });
    };
    match &served {
        Ok(()) => service.figures.completed(latency),
        Err(CallError::Cancelled) => service.figures.abandoned(),
        Err(_) if pace.is_request_broken() => service.figures.abandoned(),
        Err(error) => {
            service.figures.refused_or_failed();
            if error.blames_callee() {
                service.figures.faulted();
            }
            let when = match pace.is_answer_written() {
                true => "after its response",
                false => "in the middle of its response",
            };
            service.log.failure(&format!("{when}: {error}"));
        }
    }
    served
}
