//! Stores the requests of the lab1 application in PostgreSQL, as a replacement for `lab1-db`. Both
//! are explained in docs/courses.md.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;

use bindings::bookshop::platform::call_error::{CallError, Failure, Unavailability};
use bindings::bookshop::platform::context;
use bindings::bookshop::platform::postgres::{self, Error, Outcome, Transaction, Value};
use bindings::exports::bookshop::courses::requests::{Guest, Request};

/// Name of the database in the configuration.
const DATABASE: &str = "default";

/// Number of requests retained. The oldest are evicted.
const KEPT_MAX: i64 = 10_000;
/// Maximum number of requests that `latest` returns.
const LATEST_MAX: u32 = 100;
/// Maximum path length, in bytes.
const PATH_BYTES_MAX: usize = 1024;

const CREATE: &str = "CREATE TABLE IF NOT EXISTS lab1_requests (number bigint PRIMARY KEY, path text NOT NULL, received_at_ms bigint NOT NULL)";
/// Serializes writers, so that each gets a unique number. Readers are not blocked.
const LOCK: &str = "LOCK TABLE lab1_requests IN EXCLUSIVE MODE";
const ADD: &str = "INSERT INTO lab1_requests SELECT coalesce(max(number), 0) + 1, $1::text, $2::bigint FROM lab1_requests RETURNING number";
const FORGET: &str = "DELETE FROM lab1_requests WHERE number <= $1::bigint";
const LATEST: &str =
    "SELECT number, path, received_at_ms FROM lab1_requests ORDER BY number DESC LIMIT $1";

/// SQLSTATEs.
const NO_TABLE: &str = "42P01";
/// Another session has just created the table.
const IS_THERE: [&str; 2] = ["23505", "42P07"];

/// The component.
pub struct Requests;

impl Guest for Requests {
    async fn add(path: String) -> Result<u64, CallError> {
        if path.len() > PATH_BYTES_MAX {
            return Err(CallError::Incompatible(Failure {
                service: service(),
                message: format!(
                    "the path has {} bytes, the limit is {PATH_BYTES_MAX}",
                    path.len()
                ),
            }));
        }
        with_table(|| add(&path)).map_err(failed)
    }

    async fn latest(limit: u32) -> Result<Vec<Request>, CallError> {
        let limit = Value::Integer(limit.min(LATEST_MAX).into());
        let limit = std::slice::from_ref(&limit);
        let outcome = with_table(|| postgres::query(DATABASE, LATEST, limit)).map_err(failed)?;
        Ok(outcome.rows.into_iter().map(request).collect())
    }
}

fn add(path: &str) -> Result<u64, Error> {
    let received_at_ms = i64::try_from(context::now_ms()).unwrap_or(i64::MAX);
    let transaction = Transaction::begin(DATABASE)?;
    transaction.query(LOCK, &[])?;
    let values = [Value::Text(path.to_owned()), Value::Integer(received_at_ms)];
    let number = number(&transaction.query(ADD, &values)?);
    transaction.query(FORGET, &[Value::Integer(number - KEPT_MAX)])?;
    transaction.commit()?;
    Ok(number.unsigned_abs())
}

fn number(outcome: &Outcome) -> i64 {
    let mut values = outcome.rows.iter().flatten();
    match values.next() {
        Some(Value::Integer(number)) => *number,
        _ => 0,
    }
}

/// Runs `work`, creating the table if it does not exist.
fn with_table<T>(work: impl Fn() -> Result<T, Error>) -> Result<T, Error> {
    match work() {
        Err(Error::Refused(refusal)) if refusal.code == NO_TABLE => {}
        other => return other,
    }
    match postgres::query(DATABASE, CREATE, &[]) {
        Err(Error::Refused(refusal)) if IS_THERE.contains(&refusal.code.as_str()) => {}
        Err(error) => return Err(error),
        Ok(_) => {}
    }
    work()
}

fn request(row: Vec<Value>) -> Request {
    let mut request = Request {
        number: 0,
        path: String::new(),
        received_at_ms: 0,
    };
    if let Ok(
        [
            Value::Integer(number),
            Value::Text(path),
            Value::Integer(at),
        ],
    ) = <[Value; 3]>::try_from(row)
    {
        request.number = number.unsigned_abs();
        request.path = path;
        request.received_at_ms = at.unsigned_abs();
    }
    request
}

/// Converts a database error to the call error returned to the API.
fn failed(error: Error) -> CallError {
    let (message, maybe_executed) = match error {
        Error::Unavailable(outage) => (outage.message, outage.maybe_executed),
        Error::Refused(refusal) => (format!("{}: {}", refusal.code, refusal.message), false),
        Error::NotConfigured(message) | Error::Invalid(message) | Error::TooLarge(message) => {
            (message, false)
        }
    };
    CallError::Unavailable(Unavailability {
        service: service(),
        message,
        maybe_executed,
    })
}

fn service() -> String {
    env!("CARGO_PKG_NAME").into()
}
