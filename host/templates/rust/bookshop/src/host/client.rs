//! Sends a request through the host.

use super::runtime::Event;
use super::{body, head};
use axum::BoxError;
use axum::body::HttpBody;
use axum::extract::Request;
use axum::http::{header, request::Parts};
use axum::response::Response;
use tokio::sync::oneshot;
use wasip2::http::outgoing_handler;
use wasip2::http::types::{ErrorCode, OutgoingRequest, Scheme};

pub async fn send(request: Request) -> Result<Response, BoxError> {
    let (mut parts, body) = request.into_parts();
    // Some servers reject a chunked body.
    if let Some(bytes) = body.size_hint().exact()
        && (bytes > 0 || !parts.method.is_safe())
    {
        parts.headers.insert(header::CONTENT_LENGTH, bytes.into());
    }
    let outgoing = convert(&parts)?;
    let out = outgoing.body().expect("the body is taken only here");
    let pending = outgoing_handler::handle(outgoing, None).map_err(explain)?;

    // The upload is a task, because a server may start to respond before it has read the request.
    let (report, mut failure) = oneshot::channel();
    tokio::spawn(async move {
        if let Err(error) = body::send(body, out).await {
            let _ = report.send(error);
        }
    });
    Event::new(pending.subscribe()).ready().await;
    let outcome = pending
        .get()
        .and_then(Result::ok)
        .expect("it is ready, and taken only here");
    let incoming = outcome.map_err(|code| failure.try_recv().unwrap_or_else(|_| explain(code)))?;

    let headers = head::from_fields(incoming.headers())?;
    let body = incoming.consume().expect("the body is taken only here");
    let response = Response::builder().status(incoming.status());
    let mut response = response.body(body::incoming(body, &headers))?;
    *response.headers_mut() = headers;
    Ok(response)
}

fn convert(parts: &Parts) -> Result<OutgoingRequest, BoxError> {
    let uri = &parts.uri;
    let scheme = match uri.scheme_str() {
        Some("http") => Scheme::Http,
        _ => Scheme::Https,
    };
    // Unlike `path_and_query`, `path` is never empty.
    let query = uri.query().map(|query| format!("?{query}"));
    let target = uri.path().to_owned() + &query.unwrap_or_default();
    let request = OutgoingRequest::new(head::to_fields(&parts.headers)?);
    (request.set_method(&head::to_method(&parts.method)))
        .and(request.set_scheme(Some(&scheme)))
        .and(request.set_authority(uri.authority().map(|it| it.as_str())))
        .and(request.set_path_with_query(Some(&target)))
        .map_err(|()| "the method or the URL is invalid")?;
    Ok(request)
}

fn explain(code: ErrorCode) -> BoxError {
    match code {
        ErrorCode::HttpRequestDenied => {
            "the server is not granted; the service's log names the grant to add".into()
        }
        code => code.into(),
    }
}
