//! A component's WASI 0.2 or 0.3 HTTP handler: how each receives a request, and when its response
//! is sent.
//!
//! A 0.2 handler passes its response to the host and keeps running. `component::imports::answer`
//! controls when its changes take effect. A 0.3 handler returns its response while its tasks keep
//! writing the body, and this module commits at the end of that body.

use crate::instance::HttpReply;
use bookshop_runtime::imports::{HasCallState, StoreData};
use bookshop_runtime::linker::HANDLERS;
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::Body;
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{Request, header};
use http_body_util::BodyExt;
use response_body::ReturnedBody;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use tokio::sync::oneshot;
use wasmtime::component::{Accessor, Instance, InstancePre};
use wasmtime::{Store, error::Context as _};
use wasmtime_wasi_http::p2::bindings::http::types::Scheme as P2Scheme;
use wasmtime_wasi_http::p2::bindings::{Proxy, ProxyIndices};
use wasmtime_wasi_http::p3::bindings::{Service, ServiceIndices};
use wasmtime_wasi_http::{Error, WasiHttpView, p3};

mod response_body;

/// The export indices of a component's handler, valid for all of its instances.
pub enum HandlerIndices {
    /// WASI 0.2.
    Old(ProxyIndices),
    /// WASI 0.3.
    New(ServiceIndices),
}

/// The handler of an instance.
pub enum Handler {
    /// WASI 0.2.
    Old(Proxy),
    /// WASI 0.3.
    New(Service),
}

impl HandlerIndices {
    /// Finds the handler among `functions`. If both versions are exported, the older 0.2 takes
    /// precedence.
    #[must_use]
    pub fn find<'a>(
        pre: &InstancePre<StoreData>,
        functions: impl Iterator<Item = &'a FunctionName> + Clone,
    ) -> Option<Self> {
        let exports = |interface| functions.clone().any(|name| name.interface == interface);
        let [old, new] = HANDLERS;
        if exports(old) {
            return ProxyIndices::new(pre).ok().map(Self::Old);
        }
        let indices = exports(new).then(|| ServiceIndices::new(pre))?;
        indices.ok().map(Self::New)
    }

    /// Loads the handler of an instance.
    ///
    /// # Errors
    /// Returns wasmtime's error.
    pub fn load(
        &self,
        store: &mut Store<StoreData>,
        instance: &Instance,
    ) -> wasmtime::Result<Handler> {
        Ok(match self {
            Self::Old(indices) => Handler::Old(indices.load(store, instance)?),
            Self::New(indices) => Handler::New(indices.load(store, instance)?),
        })
    }
}

impl Handler {
    /// Handles a request and returns when the handler is done. The response is sent through
    /// `reply`, possibly much earlier.
    ///
    /// # Errors
    /// The error that terminated the handler.
    pub async fn serve(
        &self,
        store: &mut Store<StoreData>,
        request: Request<Body>,
        reply: &HttpReply,
    ) -> wasmtime::Result<()> {
        match self {
            Self::Old(proxy) => {
                let mut http = store.data_mut().state_mut().http();
                let request = http.new_incoming_request(P2Scheme::Http, request)?;
                let send = reply.callback();
                let out = http.new_response_outparam_from_callback(move |answer| {
                    send(answer.map_err(|code| code.to_string()));
                })?;
                let handler = proxy.wasi_http_incoming_handler();
                handler.call_handle(store, request, out).await
            }
            Self::New(service) => {
                let serve = async |accessor: &Accessor<StoreData>| {
                    returning(service, accessor, request, reply).await
                };
                store.run_concurrent(serve).await.flatten()
            }
        }
    }
}

/// Makes one call to a handler that returns its response (WASI 0.3).
async fn returning(
    service: &Service,
    accessor: &Accessor<StoreData>,
    request: Request<Body>,
    reply: &HttpReply,
) -> wasmtime::Result<()> {
    let is_head = request.method() == http::Method::HEAD;
    let request = addressed(request)?;
    let request = accessor.with(|mut access| {
        let (request, _processed) =
            p3::Request::from_http(access.data_mut().state_mut().http().hooks, request);
        request
    });
    let send = reply.callback();
    let (ends, ended) = oneshot::channel();
    match service.handle(accessor, request).await? {
        Ok(response) => {
            let (sent, is_sent) = oneshot::channel();
            let is_sent = async move { is_sent.await.map_err(|_| Error::HttpResponseIncomplete) };
            let response = accessor.with(|mut access| {
                access.data_mut().state_mut().return_answer()?;
                response.into_http(&mut access, is_sent)
            })?;
            send(Ok(response.map(|body| {
                ReturnedBody::new(body, is_head, ends, sent).boxed_unsync()
            })));
        }
        Err(code) => {
            accessor.with(|mut access| access.data_mut().state_mut().commit())?;
            drop(ends);
            send(Err(code.to_string()));
        }
    }
    finish(accessor, ended).await
}

/// Waits for the end of the response, which commits the changes made so far, and then for the
/// handler's tasks to finish.
async fn finish(
    accessor: &Accessor<StoreData>,
    mut ended: oneshot::Receiver<oneshot::Sender<()>>,
) -> wasmtime::Result<()> {
    let mut is_ended = false;
    poll_fn(|context| {
        if !is_ended && let Poll::Ready(asked) = Pin::new(&mut ended).poll(context) {
            is_ended = true;
            // An aborted response never requests the commit.
            if let Ok(took_effect) = asked {
                accessor.with(|mut access| access.data_mut().state_mut().end_answer())?;
                let _ = took_effect.send(());
            }
        }
        match is_ended {
            true => accessor.poll_no_interesting_tasks(context).map(Ok),
            false => Poll::Pending,
        }
    })
    .await
}

/// Adds the scheme and authority to the request's URL, where a handler expects them.
fn addressed(mut request: Request<Body>) -> wasmtime::Result<Request<Body>> {
    let mut parts = std::mem::take(request.uri_mut()).into_parts();
    if parts.authority.is_none() {
        let host = request.headers().get(header::HOST);
        let host = host.context("the request has no Host header")?;
        parts.authority = Some(Authority::try_from(host.as_bytes())?);
    }
    parts.scheme = Some(Scheme::HTTP);
    // A request for the whole server has no path.
    parts
        .path_and_query
        .get_or_insert_with(|| PathAndQuery::from_static("/"));
    *request.uri_mut() = http::Uri::from_parts(parts)?;
    Ok(request)
}
