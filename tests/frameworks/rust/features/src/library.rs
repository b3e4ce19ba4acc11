//! Routes that use the library. They answer the same on a host and against the fakes.

use axum::{Json, Router, routing::get};
use bookshop::postgres::{self, Database};
use bookshop::services::greeter;
use bookshop::{ErrorKind, Result, Store, config, metrics, passwords};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub fn routes() -> Router {
    Router::new()
        .route("/store", get(store))
        .route("/no-store", get(async || Store::open("other").map(drop)))
        .route("/config", get(async || config::require("greeting")))
        .route("/no-config", get(async || config::require("absent"))) // The line of an error.
        .route("/password", get(password))
        .route("/metrics", get(measure))
        .route("/sql", get(sql))
        .route("/greet", get(async || greeter::greet("Ann")))
}

async fn store() -> Result<Json<Value>> {
    let store = Store::open("default")?;
    for key in ["a", "b", "b/2", "b/1", "b/gone", "c"] {
        store.set_json(key, &key.len())?;
    }
    store.delete("b/gone")?;
    let swaps = [
        store.compare_and_swap("new", None, "1")?,
        store.compare_and_swap("new", None, "2")?,
        store.compare_and_swap("new", Some(b"1"), "3")?,
    ];
    Ok(Json(json!({
        "items": store.items_json::<u8>("b")?,
        "none": store.items("z")?,
        "exists": [store.exists("a")?, store.exists("b/gone")?],
        "swaps": swaps,
        "sum": store.increment("new", -5)?,
        "updated": store.update_json("a", |number: &mut u8| *number += 1)?,
        "refused": [store.set("big", vec![0; 1_000_001]).is_err(), store.get_json::<bool>("a").is_err()],
    })))
}

async fn password() -> Result<Json<[bool; 4]>> {
    let hash = passwords::hash("right")?;
    Ok(Json([
        passwords::verify("right", &hash)?,
        passwords::verify("wrong", &hash)?,
        passwords::needs_rehash(&hash),
        passwords::verify("right", "nonsense").is_err(),
    ]))
}

async fn measure() {
    let _span = metrics::span("measure");
    metrics::count("visits", 2, &[("page", "home")]);
    metrics::set("stock", 7.0, &[]);
    metrics::add("stock", -1, &[]);
    metrics::observe("size_bytes", 5.0, &[]);
}

#[derive(Serialize, Deserialize)]
struct Book {
    id: i64,
    title: String,
    cover: Option<Vec<u8>>,
}

async fn sql() -> Result<Json<Value>> {
    const INSERT: &str = "INSERT INTO books VALUES ($1, $2, $3)";
    let database = Database::new("default");
    database.query(
        "CREATE TABLE books (id bigint PRIMARY KEY, title text, cover bytea)",
        &[],
    )?;
    let kept = database.begin()?;
    kept.query(INSERT, &[&1, &"Emma", &vec![1_u8, 2]])?;
    kept.commit()?;
    database
        .begin()?
        .query(INSERT, &[&2, &"Dropped", &None::<Vec<u8>>])?;
    let duplicate = database.query(INSERT, &[&1, &"Again", &None::<Vec<u8>>]);
    let code = match duplicate.as_ref().map_err(|error| error.kind()) {
        Err(ErrorKind::Postgres(postgres::Error::Refused(refusal))) => Some(&refusal.code),
        _ => None,
    };
    let books: Vec<Book> = database.query("SELECT * FROM books", &[])?.decode()?;
    Ok(Json(json!({ "books": books, "code": code })))
}
