//! The library's error, which a handler can return.

use crate::{postgres, sql};
use axum::BoxError;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use std::fmt;
use std::panic::Location;

/// The result of the library's functions.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failure, and the line of the service that met it.
///
/// If a handler returns it, the client gets a 500 without details, and the log gets the details.
#[derive(Debug)]
pub struct Error {
    kind: ErrorKind,
    location: &'static Location<'static>,
}

/// What failed.
#[derive(Debug)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The cluster file lacks a setting. The message names the line to add.
    NotConfigured(String),
    /// A store rejected an operation, or is unavailable.
    Store(String),
    /// A statement on PostgreSQL failed.
    Postgres(postgres::Error),
    /// A statement on a replicated database failed.
    Sql(sql::Error),
    /// A row of a replicated database is missing, or does not fit its type.
    Row(String),
    /// An outgoing request failed, or was not granted.
    Http(String),
    /// A password hash is malformed or too expensive.
    Password(String),
    /// A value does not fit its type.
    Json(serde_json::Error),
    /// Any other error.
    Other(BoxError),
}

impl Error {
    /// Wraps any error or message: `.map_err(|error| Error::other(error))?`.
    #[track_caller]
    pub fn other(error: impl Into<BoxError>) -> Self {
        ErrorKind::Other(error.into()).into()
    }

    /// Returns what failed.
    pub fn kind(&self) -> &ErrorKind {
        &self.kind
    }

    /// For `async` code, where `#[track_caller]` has no effect.
    pub(crate) fn at(location: &'static Location<'static>, kind: ErrorKind) -> Self {
        Self { kind, location }
    }
}

impl<K: Into<ErrorKind>> From<K> for Error {
    #[track_caller]
    fn from(kind: K) -> Self {
        Self::at(Location::caller(), kind.into())
    }
}

impl From<serde_json::Error> for ErrorKind {
    fn from(error: serde_json::Error) -> Self {
        Self::Json(error)
    }
}

impl From<postgres::Error> for ErrorKind {
    fn from(error: postgres::Error) -> Self {
        Self::Postgres(error)
    }
}

impl From<sql::Error> for ErrorKind {
    fn from(error: sql::Error) -> Self {
        Self::Sql(error)
    }
}

impl From<axum::Error> for ErrorKind {
    fn from(error: axum::Error) -> Self {
        Self::Other(error.into())
    }
}

impl From<axum::http::Error> for ErrorKind {
    fn from(error: axum::http::Error) -> Self {
        Self::Other(error.into())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            ErrorKind::NotConfigured(message) | ErrorKind::Http(message) => message.fmt(formatter),
            ErrorKind::Store(message) => write!(formatter, "store: {message}"),
            ErrorKind::Postgres(error) => write!(formatter, "postgres: {error}"),
            ErrorKind::Sql(error) => write!(formatter, "sql: {}", error.message()),
            ErrorKind::Row(message) => write!(formatter, "sql: {message}"),
            ErrorKind::Password(message) => write!(formatter, "password: {message}"),
            ErrorKind::Json(error) => write!(formatter, "JSON: {error}"),
            ErrorKind::Other(error) => error.fmt(formatter),
        }
    }
}

impl std::error::Error for Error {}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        eprintln!("error at {}: {self}", self.location);
        (StatusCode::INTERNAL_SERVER_ERROR, "Internal Server Error\n").into_response()
    }
}
