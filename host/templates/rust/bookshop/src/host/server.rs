//! Passes a request from the host to the service's `Router`, and sends the response.

use super::{body, head, runtime};
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::{BoxError, Router};
use tower_service::Service;
use wasip2::http::types::{IncomingRequest, OutgoingResponse, ResponseOutparam};

/// Answers one request.
pub fn handle(
    router: impl Future<Output = Router>,
    request: IncomingRequest,
    out: ResponseOutparam,
) {
    runtime::run(async {
        let Ok(response) = match convert(&request) {
            // A `Router` is always ready.
            Ok(request) => router.await.call(request).await,
            Err(error) => Ok((StatusCode::BAD_REQUEST, format!("{error}\n")).into_response()),
        };
        if let Err(error) = respond(response, out).await {
            eprintln!("cannot send the response: {error}");
        }
    });
}

/// Returns the request as an HTTP/1.1 server would: with a relative URI and a `Host` header.
fn convert(incoming: &IncomingRequest) -> Result<Request, BoxError> {
    let mut headers = head::from_fields(incoming.headers())?;
    if let Some(authority) = incoming.authority() {
        headers.insert(header::HOST, authority.try_into()?);
    }
    let body = incoming.consume().expect("the body is taken only here");
    let mut request = Request::builder()
        .method(head::from_method(incoming.method())?)
        .uri(incoming.path_with_query().unwrap_or_else(|| "/".to_owned()))
        .body(body::incoming(body, &headers))?;
    *request.headers_mut() = headers;
    Ok(request)
}

async fn respond(response: Response, out: ResponseOutparam) -> Result<(), BoxError> {
    let outgoing = OutgoingResponse::new(head::to_fields(response.headers())?);
    let status = outgoing.set_status_code(response.status().as_u16());
    status.map_err(|()| "the status is invalid")?;
    let body = outgoing.body().expect("the body is taken only here");
    ResponseOutparam::set(out, Ok(outgoing));
    body::send(response.into_body(), body).await
}
