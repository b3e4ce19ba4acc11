//! The JSON API. Each item is one key in the store.

use axum::extract::{FromRequestParts, Path};
use axum::http::{StatusCode, request::Parts};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, routing::get};
use bookshop::{Result, Store};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::convert::Infallible;

const PREFIX: &str = "todo/";
const TITLE_CHARACTERS_MAX: usize = 500;

/// `path` is where these routes are mounted.
pub fn routes(path: &str) -> Router {
    Router::new()
        .route("/", get(list).post(add).delete(clear))
        .route("/{number}", get(show).patch(change).delete(remove))
        .with_state(path.to_owned())
}

#[derive(Serialize, Deserialize)]
struct Todo {
    id: i64,
    title: Title,
    completed: bool,
    order: Option<i64>,
}

#[derive(Deserialize)]
struct NewTodo {
    title: Title,
    #[serde(default)]
    completed: bool,
    order: Option<i64>,
}

#[derive(Deserialize)]
struct Changes {
    title: Option<Title>,
    completed: Option<bool>,
    order: Option<i64>,
}

/// A valid title. axum answers any other with 422.
#[derive(Clone, Serialize, Deserialize)]
#[serde(try_from = "String")]
struct Title(String);

impl TryFrom<String> for Title {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        match text.trim().chars().count() {
            1..=TITLE_CHARACTERS_MAX => Ok(Self(text.trim().to_owned())),
            _ => Err(format!("must have 1 to {TITLE_CHARACTERS_MAX} characters")),
        }
    }
}

/// An item as the API shows it.
#[derive(Serialize)]
struct Linked {
    #[serde(flatten)]
    todo: Todo,
    url: String,
}

/// The absolute URL of the list, as the client sees it.
struct ListUrl(String);

impl FromRequestParts<String> for ListUrl {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, path: &String) -> Result<Self, Infallible> {
        let header = |name| parts.headers.get(name).and_then(|it| it.to_str().ok());
        let scheme = match header("x-forwarded-proto") {
            Some("https") => "https",
            _ => "http",
        };
        let host = header("host").unwrap_or("localhost");
        Ok(Self(format!("{scheme}://{host}{path}")))
    }
}

impl ListUrl {
    fn link(&self, todo: Todo) -> Linked {
        let url = format!("{}/{}", self.0, todo.id);
        Linked { todo, url }
    }

    fn respond(&self, found: Option<Todo>) -> Response {
        match found {
            Some(todo) => Json(self.link(todo)).into_response(),
            None => (
                StatusCode::NOT_FOUND,
                Json(json!({ "error": "no such item" })),
            )
                .into_response(),
        }
    }
}

fn key(id: i64) -> String {
    format!("{PREFIX}{id}")
}

async fn list(url: ListUrl) -> Result<Json<Vec<Linked>>> {
    let mut items = Store::open("default")?.items_json::<Todo>(PREFIX)?;
    items.sort_by_key(|(_, todo)| (todo.order.unwrap_or(todo.id), todo.id));
    Ok(Json(
        items.into_iter().map(|(_, todo)| url.link(todo)).collect(),
    ))
}

async fn add(url: ListUrl, Json(new): Json<NewTodo>) -> Result<(StatusCode, Json<Linked>)> {
    let store = Store::open("default")?;
    let todo = Todo {
        id: store.increment("last-id", 1)?,
        title: new.title,
        completed: new.completed,
        order: new.order,
    };
    store.set_json(&key(todo.id), &todo)?;
    Ok((StatusCode::CREATED, Json(url.link(todo))))
}

async fn clear() -> Result<StatusCode> {
    let store = Store::open("default")?;
    for key in store.keys(PREFIX)? {
        store.delete(&key)?;
    }
    Ok(StatusCode::NO_CONTENT)
}

async fn show(url: ListUrl, Path(id): Path<i64>) -> Result<Response> {
    Ok(url.respond(Store::open("default")?.get_json(&key(id))?))
}

async fn change(
    url: ListUrl,
    Path(id): Path<i64>,
    Json(changes): Json<Changes>,
) -> Result<Response> {
    let changed = Store::open("default")?.update_json(&key(id), |todo: &mut Todo| {
        if let Some(title) = &changes.title {
            todo.title = title.clone();
        }
        todo.completed = changes.completed.unwrap_or(todo.completed);
        todo.order = changes.order.or(todo.order);
    })?;
    Ok(url.respond(changed))
}

async fn remove(Path(id): Path<i64>) -> Result<StatusCode> {
    Store::open("default")?.delete(&key(id))?;
    Ok(StatusCode::NO_CONTENT)
}
