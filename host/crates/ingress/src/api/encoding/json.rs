//! Arguments and results as JSON.

use super::super::error::ApiError;
use super::super::find::ResolvedFunction;
use super::{shortened, wrong_count};
use bookshop_values::json::{self, ArgumentsError, ShapedValue};
use serde::Serialize;
use wasmtime::component::Val;

/// Parses an array in parameter order, or an object keyed by parameter name. An empty body means no
/// arguments.
pub(super) fn arguments(found: &ResolvedFunction<'_>, body: &[u8]) -> Result<Vec<Val>, ApiError> {
    let function = &found.function;
    let parameters = function.types.arguments.parts();
    let limit = found.slot.service.config.limits.arguments_bytes;
    let bytes_max = usize::try_from(limit).unwrap_or(usize::MAX);
    let ty = |place: usize| shortened(parameters[place].1.to_string());
    let read = json::arguments(body, parameters, bytes_max);
    read.map_err(|error| match error {
        ArgumentsError::NotJson(error) => {
            ApiError::Malformed(format!("the body is not JSON: {error}"))
        }
        ArgumentsError::NoArguments => ApiError::Malformed(
            "the body is neither an array of the arguments in order nor an object by parameter name".into(),
        ),
        ArgumentsError::Count(given) => wrong_count(found, given),
        ArgumentsError::Unknown(unknown) => {
            let names: Vec<&str> = parameters.iter().map(|(name, _)| name.as_str()).collect();
            let known = match names.as_slice() {
                [] => "it has none".to_owned(),
                names => format!("it has {}", names.join(", ")),
            };
            found.incompatible(format!(
                "{} has no parameter {unknown:?}; {known}",
                function.name
            ))
        }
        ArgumentsError::Missing(place) => found.incompatible(format!(
            "argument {} of {} is missing; it is of type {}",
            parameters[place].0,
            function.name,
            ty(place)
        )),
        ArgumentsError::Wrong(place, error) => found.incompatible(format!(
            "argument {} of {} is not JSON of type {}: {error}",
            parameters[place].0,
            function.name,
            ty(place)
        )),
        ArgumentsError::TooLarge(bytes) => found.incompatible(format!(
            "the arguments take {bytes} bytes, but its limit is {limit}; raise limits.arguments"
        )),
    })
}

/// A response body.
#[derive(Serialize)]
pub(super) struct Outcome<'a> {
    result: Option<ShapedValue<'a>>,
}

/// Returns the single result, or null.
pub(super) fn result<'a>(found: &'a ResolvedFunction<'_>, results: &'a [Val]) -> Outcome<'a> {
    let result = found.function.types.results.parts().iter().zip(results);
    let mut result = result.map(|((_, shape), value)| ShapedValue::new(value, shape));
    Outcome {
        result: result.next(),
    }
}
