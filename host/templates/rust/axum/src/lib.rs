//! A to-do list: a page at `/`, and a JSON API at `/todos`.

mod todos;

use axum::Router;
use axum::response::Html;
use axum::routing::get;
use tower_http::cors::CorsLayer;

bookshop::serve!(app(&std::env::var("BASE_PATH").unwrap_or_default()));

/// `base` is the path under which the host mounts the service: empty, or like `/list`.
fn app(base: &str) -> Router {
    let page = get(Html(include_str!("index.html")));
    let mut app = Router::new().route(&format!("{base}/"), page.clone());
    if !base.is_empty() {
        app = app.route(base, page);
    }
    let api = format!("{base}/todos");
    app.nest(&api, todos::routes(&api))
        .layer(CorsLayer::permissive())
}

#[cfg(test)]
mod tests {
    use super::app;
    use bookshop::fake::request;
    use serde_json::{Value, json};

    /// Returns the status and the JSON body. Each test has its own in-memory store.
    async fn call(method: &str, path: &str, body: &str) -> (u16, Value) {
        let response = request(app(""), method, path, body).await;
        let json = serde_json::from_str(response.body()).unwrap_or_default();
        (response.status().as_u16(), json)
    }

    #[tokio::test]
    async fn adds_completes_and_deletes() {
        let (status, added) = call("POST", "/todos", r#"{"title": "Read Emma"}"#).await;
        assert_eq!(
            (status, &added["url"]),
            (201, &json!("http://localhost/todos/1"))
        );

        call("PATCH", "/todos/1", r#"{"completed": true}"#).await;
        let (_, list) = call("GET", "/todos", "").await;
        assert_eq!(list[0]["title"], "Read Emma");
        assert_eq!(list[0]["completed"], true);

        assert_eq!(call("DELETE", "/todos/1", "").await.0, 204);
        assert_eq!(call("GET", "/todos/1", "").await.0, 404);
    }

    #[tokio::test]
    async fn refuses_invalid_input() {
        let long = json!({ "title": "a".repeat(501) }).to_string();
        for body in ["{}", r#"{"title": " "}"#, r#"{"title": 1}"#, &long] {
            assert_eq!(call("POST", "/todos", body).await.0, 422);
        }
        assert_eq!(call("GET", "/todos", "").await.1, json!([]));
    }

    #[tokio::test]
    async fn serves_under_a_prefix() {
        for path in ["/list", "/list/", "/list/todos"] {
            assert_eq!(request(app("/list"), "GET", path, "").await.status(), 200);
        }
    }
}
