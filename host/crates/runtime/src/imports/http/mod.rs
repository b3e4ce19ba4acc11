//! Outgoing HTTP, restricted to `http:HOST:PORT` grants. Wildcards reach only public addresses.

use crate::imports::capability::{Capability, Requirement, WASI_VERSIONS};
use crate::imports::sockets::refused;
use crate::service::Service;
use bookshop_call::envelope::Envelope;
use bookshop_call::envelope::trace::{self, TraceParent};
use http::uri::Scheme;
use http::{HeaderMap, HeaderValue};
use std::sync::Arc;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody, WasiHttpHooks};

mod send;

pub(super) const GRANT_LINE: &str =
    r#"grants = ["http:HOST:PORT"]  # one for each server that it calls"#;

/// Grants are checked on use, because libraries import these interfaces even in components that
/// never send a request.
pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["wasi:http/outgoing-handler", "wasi:http/client"],
    versions: WASI_VERSIONS,
    requirement: Requirement::Grant(GRANT_LINE),
    ..Capability::DEFAULT
};

/// Sends the outgoing requests of a service.
pub(super) struct Outgoing {
    service: Arc<Service>,
    /// Trace context of the sending call, so that the server can continue the trace.
    trace: TraceParent,
    trace_state: Option<Arc<str>>,
}

impl Outgoing {
    /// Creates the sender for requests that `service` makes during `call`.
    #[must_use]
    pub(super) fn new(service: Arc<Service>, call: &Envelope) -> Self {
        Self {
            service,
            trace: call.trace_parent(),
            trace_state: call.trace_state.clone(),
        }
    }

    /// Adds the trace headers to a request, unless the component has set them.
    fn name_trace(&self, headers: &mut HeaderMap) {
        if headers.contains_key(trace::HEADER) {
            return;
        }
        let parent = self.trace.to_string();
        let state = self.trace_state.as_deref();
        let state = state.map(|state| (trace::STATE_HEADER, state));
        for (name, value) in [(trace::HEADER, parent.as_str())].into_iter().chain(state) {
            if let Ok(value) = HeaderValue::from_str(value) {
                headers.insert(name, value);
            }
        }
    }
}

/// Returns the port of a URI, or the default port of its scheme.
fn port(uri: &http::Uri) -> u16 {
    let usual = match uri.scheme() == Some(&Scheme::HTTP) {
        true => 80,
        false => 443,
    };
    uri.port_u16().unwrap_or(usual)
}

/// A future that drives a connection while its response is read.
type Io = Box<dyn Future<Output = Result<(), Error>> + Send>;
/// A response and the future that must run alongside it.
type ResponseWithIo = Result<(http::Response<WasiBody>, Io), Error>;
type ResponseFuture = Box<dyn Future<Output = ResponseWithIo> + Send>;

impl WasiHttpHooks for Outgoing {
    fn send_request(
        &mut self,
        mut request: http::Request<WasiBody>,
        options: Option<RequestOptions>,
        _received: Io,
    ) -> ResponseFuture {
        let (host, port) = (request.uri().host().unwrap_or(""), port(request.uri()));
        let grants = self.service.config.grants.iter();
        let Some(reach) = grants.filter_map(|it| it.http_reach(host, port)).max() else {
            let what = format!("a request to {host}:{port}");
            refused(&self.service, &what, Some(&format!("http:{host}:{port}")));
            return Box::new(std::future::ready(Err(Error::HttpRequestDenied)));
        };
        let service = Arc::clone(&self.service);
        self.name_trace(request.headers_mut());
        let options = options.unwrap_or_default();
        Box::new(async move { send::send(&service, reach, request, options).await })
    }
}

#[cfg(test)]
mod tests;
