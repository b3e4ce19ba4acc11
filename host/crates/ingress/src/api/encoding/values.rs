//! Arguments and results in the component model's binary value format, for clients that know the
//! types.

use super::super::error::ApiError;
use super::super::find::ResolvedFunction;
use bookshop_client::{TYPE_HEADER, VALUES};
use bookshop_values::codec::{DecodeError, TypeHash};
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Response, header};
use http_body_util::Full;
use wasmtime::component::Val;

/// Decodes values that were encoded with the function's own types.
pub(super) fn arguments(
    found: &ResolvedFunction<'_>,
    headers: &HeaderMap,
    body: &[u8],
) -> Result<Vec<Val>, ApiError> {
    let types = &found.function.types.arguments;
    let hash = headers
        .get(TYPE_HEADER)
        .and_then(|value| value.to_str().ok()?.parse::<TypeHash>().ok())
        .ok_or_else(|| {
            ApiError::Malformed(format!(
                "binary values need the header {TYPE_HEADER} with the hash of their types (32 hexadecimal characters); GET /types returns it"
            ))
        })?;
    if hash != types.hash() {
        return Err(found.incompatible(format!(
            "the arguments of {} were encoded with type hash {hash}, but it expects {}; request GET /types again",
            found.function.name,
            types.hash()
        )));
    }
    let limit = found.slot.service.config.limits.arguments_bytes;
    let bytes_max = usize::try_from(limit).unwrap_or(usize::MAX);
    types.decode(body, bytes_max).map_err(|error| match error {
        DecodeError::Malformed { .. } => ApiError::Malformed(format!(
            "the body does not contain the expected values: {error}"
        )),
        DecodeError::TooLarge { .. } => {
            found.incompatible(format!("{error}; raise limits.arguments"))
        }
        DecodeError::TooMuchMemory { .. } => found.incompatible(error.to_string()),
    })
}

/// Builds the response with `results` and their type hash.
pub(super) fn response(
    found: &ResolvedFunction<'_>,
    results: &[Val],
) -> Result<Response<Full<Bytes>>, ApiError> {
    let types = &found.function.types.results;
    let bytes = types.encode(results).map_err(|error| {
        found.incompatible(format!(
            "the result cannot be encoded as binary values: {error}"
        ))
    })?;
    let mut response = Response::new(Full::new(Bytes::from(bytes)));
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(VALUES));
    if let Ok(hash) = HeaderValue::try_from(types.hash().to_string()) {
        headers.insert(TYPE_HEADER, hash);
    }
    Ok(response)
}
