//! In-memory fakes of the platform, for `cargo test`.
//!
//! The fakes belong to the current thread, so each test starts with empty ones and tests can run in
//! parallel. Stores and password hashing need no setup.

mod keyvalue;
pub(crate) mod platform;
mod sql;

use crate::http::ResponseExt;
use crate::postgres::{Error, Outcome, Value};
use crate::sql::Statement;
use axum::Router;
use axum::body::Body;
use axum::http::{Request, Response, header};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use tower_service::Service;

type Statements = Rc<dyn Fn(&str, &[Value]) -> Result<Outcome, Error>>;
type SqlHandler = Rc<dyn Fn(&Statement) -> Result<crate::sql::Outcome, crate::sql::Error>>;
type Series = (String, BTreeMap<String, String>);

thread_local! {
    static CONFIG: RefCell<BTreeMap<String, String>> = RefCell::default();
    static METRICS: RefCell<BTreeMap<Series, f64>> = RefCell::default();
    static POSTGRES: RefCell<Option<Statements>> = RefCell::default();
    static SQL: RefCell<Option<SqlHandler>> = RefCell::default();
    static SERVERS: RefCell<Option<Router>> = RefCell::default();
}

/// Sends a request to a `Router`, and returns the whole response. `json` is the body, if not empty.
pub async fn request(mut router: Router, method: &str, path: &str, json: &str) -> Response<String> {
    let mut request = Request::builder()
        .method(method)
        .uri(path)
        .header(header::HOST, "localhost");
    if !json.is_empty() {
        request = request.header(header::CONTENT_TYPE, "application/json");
    }
    let request = request.body(Body::from(json.to_owned()));
    let Ok(response) = router
        .call(request.expect("the method and the path are valid"))
        .await;
    let (parts, body) = response.into_parts();
    let text = Response::new(body).text().await;
    Response::from_parts(parts, text.expect("the response has a complete body"))
}

/// Sets a setting or a secret.
pub fn config(key: &str, value: &str) {
    CONFIG.with_borrow_mut(|config| config.insert(key.to_owned(), value.to_owned()));
}

/// Answers all outgoing HTTP requests with a `Router`.
pub fn http(servers: Router) {
    SERVERS.set(Some(servers));
}

/// Answers all PostgreSQL statements. A transaction also sends `BEGIN`, and `COMMIT` or `ROLLBACK`.
pub fn postgres(handler: impl Fn(&str, &[Value]) -> Result<Outcome, Error> + 'static) {
    POSTGRES.set(Some(Rc::new(handler)));
}

/// Like [`postgres`], for the module [`sql`](crate::sql). [`outcome`] builds a result.
pub fn sql(
    handler: impl Fn(&Statement) -> Result<crate::sql::Outcome, crate::sql::Error> + 'static,
) {
    SQL.set(Some(Rc::new(handler)));
}

/// Returns a result with these columns and rows, for the handler of [`sql()`].
pub fn outcome<R: crate::sql::Parameters>(
    columns: &[&str],
    rows: impl IntoIterator<Item = R>,
) -> crate::sql::Outcome {
    let column = |name: &&str| crate::sql::Column {
        name: (*name).to_owned(),
        declared_type: String::new(),
    };
    crate::sql::Outcome {
        columns: columns.iter().map(column).collect(),
        rows: rows
            .into_iter()
            .map(|row| Statement::new("", row).parameters)
            .collect(),
        affected: 0,
        last_insert_id: 0,
    }
}

/// Returns the value of a counter or a gauge, or the sum of a histogram.
pub fn metric(name: &str, labels: &[(&str, &str)]) -> f64 {
    let series = series(name, &crate::metrics::owned(labels));
    METRICS.with_borrow(|metrics| metrics.get(&series).copied().unwrap_or(0.0))
}

fn series(name: &str, labels: &[(String, String)]) -> Series {
    (name.to_owned(), labels.iter().cloned().collect())
}
