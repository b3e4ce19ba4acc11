//! The kind of application that axum's documentation starts with, plus a dependency and a store.

use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use bookshop::{Result, Store};
use heck::ToTitleCase;
use serde::{Deserialize, Serialize};

bookshop::serve!(
    Router::new()
        .route("/", get(async || "Welcome"))
        .route("/users", post(register))
);

#[derive(Deserialize)]
struct Registration {
    username: String,
}

#[derive(Serialize)]
struct Member {
    id: i64,
    username: String,
}

async fn register(Json(form): Json<Registration>) -> Result<(StatusCode, Json<Member>)> {
    let id = Store::open("default")?.increment("members", 1)?;
    let username = form.username.to_title_case();
    Ok((StatusCode::CREATED, Json(Member { id, username })))
}
