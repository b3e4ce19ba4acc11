//! Converts methods and headers between WASI and axum.

use axum::BoxError;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method};
use wasip2::http::types::{self, Fields, HeaderError};

pub fn from_fields(fields: Fields) -> Result<HeaderMap, BoxError> {
    let mut headers = HeaderMap::new();
    for (name, value) in fields.entries() {
        headers.try_append(HeaderName::try_from(name)?, HeaderValue::try_from(value)?)?;
    }
    Ok(headers)
}

/// Leaves out the headers that the host manages, such as `Connection` and `Host`.
pub fn to_fields(headers: &HeaderMap) -> Result<Fields, BoxError> {
    let fields = Fields::new();
    for (name, value) in headers {
        match fields.append(name.as_str(), value.as_bytes()) {
            Ok(()) | Err(HeaderError::Forbidden) => {}
            Err(error) => return Err(format!("the header {name} is invalid: {error}").into()),
        }
    }
    Ok(fields)
}

macro_rules! methods {
    ($($http:ident $wasi:ident)*) => {
        pub fn from_method(method: types::Method) -> Result<Method, BoxError> {
            Ok(match method {
                $(types::Method::$wasi => Method::$http,)*
                types::Method::Other(name) => name.parse()?,
            })
        }

        pub fn to_method(method: &Method) -> types::Method {
            match *method {
                $(Method::$http => types::Method::$wasi,)*
                _ => types::Method::Other(method.to_string()),
            }
        }
    };
}

methods!(GET Get HEAD Head POST Post PUT Put DELETE Delete CONNECT Connect OPTIONS Options TRACE Trace PATCH Patch);
