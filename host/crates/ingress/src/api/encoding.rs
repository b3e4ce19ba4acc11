//! The encodings of arguments and results, selected by the request's `Content-Type`.
//!
//! | `Content-Type` | arguments | results |
//! |---|---|---|
//! | any other, `application/json` | JSON array in order, or object by parameter name: [`bookshop_values::json`] | `{"result": …}` |
//! | [`WAVE`] | `{"arguments": ["WAVE text", …]}` | `{"results": [{"wave": …, "json": …}]}` |
//! | [`VALUES`] | the component model's binary value format, with the header [`TYPE_HEADER`](bookshop_client::TYPE_HEADER) | the same |
//!
//! Errors are always JSON.

use super::error::ApiError;
use super::find::ResolvedFunction;
use bookshop_client::{VALUES, WAVE};
use bookshop_values::codec::Shape;
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Response, header};
use http_body_util::Full;
use serde::Serialize;
use wasmtime::component::Val;
use wasmtime::component::types::Type;

mod json;
mod text;
mod values;
mod wave;

/// A JSON or WAVE body may be this many times larger than `limits.arguments`, which measures
/// values. `255, ` and `\u001f` are the longest encodings of one byte, and most bytes take more
/// than one character. The decoded values are measured again at the call.
const TEXT_BYTES_PER_BYTE: usize = 8;
/// The same factor for binary values. An integer may encode to 1.5 times its measured size, and a
/// case of a large variant may need an extra byte.
const VALUE_BYTES_PER_BYTE: usize = 2;
/// Some editors and systems put this at the start of text. A JSON parser may ignore it (RFC 8259,
/// section 8.1).
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// The encoding of arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BodyEncoding {
    /// Values as JSON.
    Json,
    /// WAVE strings in JSON.
    Wave,
    /// Binary values.
    Values,
}

impl BodyEncoding {
    /// Returns the encoding of a request. Unknown types are treated as JSON, because `curl -d`
    /// labels everything as a web form.
    pub(super) fn of(headers: &HeaderMap) -> Self {
        let media = headers
            .get(header::CONTENT_TYPE)
            .and_then(|value| value.to_str().ok())
            .and_then(|value| value.split(';').next())
            .unwrap_or_default()
            .trim();
        if media.eq_ignore_ascii_case(WAVE) {
            Self::Wave
        } else if media.eq_ignore_ascii_case(VALUES) {
            Self::Values
        } else {
            Self::Json
        }
    }

    /// Returns the maximum encoded size of arguments that measure `arguments_bytes_max`.
    pub(crate) fn body_bytes_max(self, arguments_bytes_max: u64) -> usize {
        let bytes = usize::try_from(arguments_bytes_max).unwrap_or(usize::MAX);
        match self {
            Self::Json | Self::Wave => bytes.saturating_mul(TEXT_BYTES_PER_BYTE),
            Self::Values => bytes.saturating_mul(VALUE_BYTES_PER_BYTE),
        }
    }

    /// Decodes the arguments in `body`.
    ///
    /// # Errors
    /// [`ApiError::Malformed`] with the position, or
    /// [`CallError::Incompatible`](bookshop_call::call_error::CallError::Incompatible) with the
    /// parameter and its type.
    pub(super) fn arguments(
        self,
        found: &ResolvedFunction<'_>,
        headers: &HeaderMap,
        body: &[u8],
    ) -> Result<Vec<Val>, ApiError> {
        let text = body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(body);
        match self {
            Self::Json => json::arguments(found, text),
            Self::Wave => wave::arguments(found, text),
            Self::Values => values::arguments(found, headers, body),
        }
    }

    /// Builds the response for `results`.
    ///
    /// # Errors
    /// The results cannot be represented in this encoding.
    pub(super) fn response(
        self,
        found: &ResolvedFunction<'_>,
        results: &[Val],
    ) -> Result<Response<Full<Bytes>>, ApiError> {
        match self {
            Self::Json => Ok(json_response(&json::result(found, results))),
            Self::Wave => wave::results(found, results).map(|results| json_response(&results)),
            Self::Values => values::response(found, results),
        }
    }
}

/// Builds a 200 response with a JSON body.
pub(crate) fn json_response(value: &impl Serialize) -> Response<Full<Bytes>> {
    let text = serde_json::to_vec(value).expect("JSON keys are strings, and nothing else can fail");
    let mut response = Response::new(Full::new(Bytes::from(text)));
    response.headers_mut().insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/json"),
    );
    response
}

/// Builds the error for a wrong number of arguments.
fn wrong_count(found: &ResolvedFunction<'_>, given: usize) -> ApiError {
    let parameters: Vec<String> = found
        .function
        .ty
        .params()
        .map(|(name, ty)| format!("{name}: {}", short(&ty)))
        .collect();
    found.incompatible(format!(
        "{} takes {} arguments ({}), but {given} were given",
        found.function.name,
        parameters.len(),
        parameters.join(", "),
    ))
}

fn short(ty: &Type) -> String {
    let shape = Shape::of(ty);
    shortened(shape.map_or_else(|error| error.to_string(), |shape| shape.to_string()))
}

/// Truncates a type, because a large record shown in full would obscure the error.
fn shortened(text: String) -> String {
    const CHARACTERS_MAX: usize = 120;
    match text.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}
