//! The API for clients outside the cluster, served at each host's `api` address. It calls functions
//! by name and lists them.
//!
//! | request | response |
//! |---|---|
//! | `POST /call/{interface or service}/{function}` | calls the function; see [`encoding`] for the encodings |
//! | `GET /functions` | all callable functions, with signatures |
//! | `GET /types/{interface or service}/{function}` | one function's signature, and its types for the binary encoding |
//! | `GET /` | a description of the endpoint |
//!
//! This module resolves names and converts values. [`Dispatch`] decides where a call runs, so the
//! service need not be placed on this host. [`server`] handles the protocol and calls
//! [`Api::answer`].

use crate::origin;
use bookshop_call::dispatch::{CallLocality, Dispatch, Invocation};
use bookshop_call::envelope::Envelope;
use bookshop_call::envelope::trace;
use bookshop_config::{API, Config, HostName};
use bookshop_os::Os;
use bookshop_os::clock::timeout_at;
use bookshop_services::Services;
use bookshop_values::payload::Payload;
use bytes::Bytes;
use http::{HeaderValue, Method, Request, Response};
use http_body_util::Full;
use std::sync::Arc;
use wasmtime::component::Val;

mod encoding;
mod error;
pub mod server;

mod body;
mod describe;
mod find;
mod options;
mod path;
mod timeouts;

use body::BodyBudget;
use bookshop_call::call_error::CallError;
use encoding::BodyEncoding;
use error::ApiError;
use find::ResolvedFunction;
use options::Options;
use path::Path;

/// The client of a connection.
#[derive(Debug, Clone)]
pub enum Caller {
    /// A plaintext client on this machine. It may be a browser, so each request is checked for
    /// signs that a web page sent it.
    Local,
    /// The holder of a cluster certificate, under the name that services see: `client:NAME`.
    Certified(Arc<str>),
}

/// State shared by all requests.
pub struct Api {
    /// The whole configuration.
    config: Arc<Config>,
    host: HostName,
    services: Arc<Services>,
    dispatch: Arc<dyn Dispatch>,
    /// The name of callers without a certificate.
    local: Arc<str>,
    room: BodyBudget,
    os: Os,
}

impl Api {
    /// Creates the endpoint of `host`.
    #[must_use]
    pub fn new(
        config: Arc<Config>,
        host: HostName,
        services: Arc<Services>,
        dispatch: Arc<dyn Dispatch>,
        os: Os,
    ) -> Self {
        Self {
            config,
            host,
            services,
            dispatch,
            local: API.into(),
            room: BodyBudget::default(),
            os,
        }
    }

    /// Handles one request from `caller`. Dropping the future cancels the call.
    pub async fn answer<B>(&self, request: Request<B>, caller: &Caller) -> Response<Full<Bytes>>
    where
        B: http_body::Body<Data = Bytes> + Unpin,
        B::Error: std::fmt::Display,
    {
        if let Caller::Local = caller
            && let Err(error) = origin::check(&request)
        {
            return ApiError::from(error).response();
        }
        let (parts, body) = request.into_parts();
        let answered = match (&parts.method, Path::parse(parts.uri.path())) {
            (_, Err(error)) => Err(error),
            (&Method::GET, Ok(Path::About)) => Ok(describe::about(&self.config, &self.host)),
            (&Method::GET, Ok(Path::Functions)) => Ok(describe::functions(&self.services)),
            (&Method::GET, Ok(Path::Types { target, function })) => {
                find::find(&self.services, &target, &function).map(|found| describe::types(&found))
            }
            (&Method::POST, Ok(Path::Call { target, function })) => {
                match find::find(&self.services, &target, &function) {
                    Ok(found) => return self.call(&found, &parts, body, caller).await,
                    Err(error) => Err(error),
                }
            }
            (_, Ok(Path::Call { .. })) => Err(ApiError::WrongMethod { allowed: "POST" }),
            (_, Ok(Path::About | Path::Functions | Path::Types { .. })) => {
                Err(ApiError::WrongMethod { allowed: "GET" })
            }
        };
        match answered {
            Ok(value) => encoding::json_response(&value),
            Err(error) => error.response(),
        }
    }

    /// Handles a call. The response identifies the trace whether or not the call succeeded.
    async fn call<B>(
        &self,
        found: &ResolvedFunction<'_>,
        parts: &http::request::Parts,
        body: B,
        caller: &Caller,
    ) -> Response<Full<Bytes>>
    where
        B: http_body::Body<Data = Bytes> + Unpin,
        B::Error: std::fmt::Display,
    {
        let mut envelope = match Options::read(&parts.headers) {
            Ok(options) => self.envelope(found, options, caller),
            Err(error) => return error.response(),
        };
        envelope.follow(&parts.headers);
        // Decide now, because the response reports whether the trace is sampled.
        self.dispatch.choose(found.slot.service.id, &mut envelope);
        let trace_parent = envelope.trace_parent().to_string();
        let form = BodyEncoding::of(&parts.headers);
        let called = match self.carry_out(found, parts, &form, body, envelope).await {
            Ok(results) => form.response(found, &results),
            Err(error) => Err(error),
        };
        let mut response = called.unwrap_or_else(|error| error.response());
        if let Ok(value) = HeaderValue::try_from(trace_parent) {
            response.headers_mut().insert(trace::HEADER, value);
        }
        response
    }

    fn envelope(
        &self,
        found: &ResolvedFunction<'_>,
        options: Options,
        caller: &Caller,
    ) -> Envelope {
        let limit = found.slot.service.config.limits.time;
        let time = options.timeout.map_or(limit, |asked| asked.min(limit));
        let name = match caller {
            Caller::Local => &self.local,
            Caller::Certified(name) => name,
        };
        let mut envelope = Envelope::enter(
            self.os.entropy.as_ref(),
            name,
            self.os.clock.monotonic().saturating_add(time),
            self.config.cluster.hops_max,
        );
        envelope.idempotency_key = options.idempotency_key;
        envelope.is_stale_ok = options.is_stale_ok;
        envelope
    }

    async fn carry_out<B>(
        &self,
        found: &ResolvedFunction<'_>,
        parts: &http::request::Parts,
        form: &BodyEncoding,
        body: B,
        envelope: Envelope,
    ) -> Result<Vec<Val>, ApiError>
    where
        B: http_body::Body<Data = Bytes> + Unpin,
        B::Error: std::fmt::Display,
    {
        let limit = form.body_bytes_max(found.slot.service.config.limits.arguments_bytes);
        let read = body::read(body, limit, &self.room, &found.slot.service.name);
        let clock = self.os.clock.as_ref();
        let read = timeout_at(clock, envelope.deadline, read).await;
        let bytes = read.map_err(|_elapsed| late(found))??;
        let arguments = form.arguments(found, &parts.headers, &bytes)?;
        // Release the body's memory budget for other requests while the call runs.
        drop(bytes);
        let invocation = Invocation {
            service: found.slot.service.id,
            function: Arc::clone(&found.function.name),
            types: Some(Arc::clone(&found.function.signature)),
            arguments: Payload::Values(arguments),
            envelope,
            reach: CallLocality::Cluster,
        };
        match Arc::clone(&self.dispatch).dispatch(invocation).await? {
            Payload::Values(results) => Ok(results),
            Payload::Request(_) | Payload::Response(_) => Err(CallError::Incompatible {
                service: found.slot.service.name.to_string(),
                message: "the function does not return values".into(),
            }
            .into()),
        }
    }
}

fn late(found: &ResolvedFunction<'_>) -> ApiError {
    CallError::DeadlineExceeded {
        service: found.slot.service.name.to_string(),
        message: "the arguments did not arrive in time; the call was not started".into(),
    }
    .into()
}
