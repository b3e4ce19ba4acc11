//! One route for each feature that test_rust.py checks.

mod library;
#[cfg(test)]
mod tests;

use axum::body::Body;
use axum::extract::{Multipart, Query, Request};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use axum::routing::{any, get, post};
use axum::{Json, Router};
use bookshop::http::ResponseExt;
use bookshop::{Error, Result, Store};
use futures_util::stream;
use serde::Deserialize;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::sleep;
use tower::ServiceBuilder;
use tower_http::{compression::CompressionLayer, timeout::TimeoutLayer};

bookshop::serve!(app());

fn app() -> Router {
    // The host never sends this status itself.
    let timeout =
        TimeoutLayer::with_status_code(StatusCode::IM_A_TEAPOT, Duration::from_millis(50));
    Router::new()
        .route("/headers", any(headers))
        .route("/redirect", get(Redirect::to("/headers")))
        .route("/echo", post(async |body: Body| body))
        .route("/events", get(events))
        .route("/broken", get(broken))
        .route("/upload", post(upload))
        .route(
            "/gzip",
            get("a".repeat(1000)).layer(ServiceBuilder::new().layer(CompressionLayer::new())),
        )
        .route(
            "/slow",
            get(async || sleep(Duration::from_secs(60)).await).layer(timeout),
        )
        .route("/slow-proxy", get(proxy).layer(timeout))
        .route("/proxy", any(proxy))
        .route("/both", get(both))
        .route("/later", post(later))
        .route("/panic", get(panics))
        .merge(library::routes())
}

async fn headers(uri: Uri, headers: HeaderMap) -> impl IntoResponse {
    let text = |name| headers.get(name).and_then(|it| it.to_str().ok());
    let sent = [
        ("set-cookie", "a=1"),
        ("set-cookie", "b=2"),
        ("connection", "keep-alive"),
    ];
    let seen = json!({ "uri": uri.to_string(), "host": text("host"), "cookie": text("cookie") });
    (AppendHeaders(sent), Json(seen))
}

/// An endless stream.
async fn events() -> Body {
    Body::from_stream(stream::unfold(0, async |number| {
        sleep(Duration::from_millis(5)).await;
        Some((Ok::<_, Error>(format!("{number}\n")), number + 1))
    }))
}

async fn broken() -> Body {
    Body::from_stream(stream::iter([
        Ok("start"),
        Err(Error::other("the source broke")),
    ]))
}

async fn upload(
    mut form: Multipart,
) -> Result<Json<Value>, axum::extract::multipart::MultipartError> {
    let mut sizes = json!({});
    while let Some(field) = form.next_field().await? {
        let name = field.file_name().unwrap_or_default().to_owned();
        sizes[name] = field.bytes().await?.len().into();
    }
    Ok(Json(sizes))
}

#[derive(Deserialize)]
struct Target {
    url: String,
}

async fn proxy(Query(target): Query<Target>, mut request: Request) -> Result<Response> {
    *request.uri_mut() = target.url.parse().map_err(|error| Error::other(error))?;
    bookshop::http::send(request).await // The line of a failed request.
}

/// Two concurrent requests, one of them from a task.
async fn both(Query(target): Query<Target>) -> Result<Json<[Value; 2]>> {
    let task = tokio::spawn(bookshop::http::get(&target.url));
    let first = bookshop::http::get(&target.url).await?;
    let second = task.await.expect("the task does not panic")?;
    Ok(Json([first.json().await?, second.json().await?]))
}

async fn later() {
    tokio::spawn(async {
        sleep(Duration::from_millis(20)).await;
        println!(
            "the task outlived the response: {:?}",
            Store::open("default").is_ok()
        );
    });
}

async fn panics() {
    panic!("out of ink"); // The line of the panic.
}
