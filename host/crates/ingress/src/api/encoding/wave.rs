//! Arguments and results as WAVE strings, as typed on the command line.

use super::super::error::ApiError;
use super::super::find::ResolvedFunction;
use super::{short, text, wrong_count};
use bookshop_values::json::to_json;
use serde::Deserialize;
use serde_json::{Value, json};
use wasmtime::component::Val;

/// The body of a request.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Arguments {
    /// One string per parameter.
    #[serde(default)]
    arguments: Vec<String>,
}

/// Parses one string per parameter.
pub(super) fn arguments(found: &ResolvedFunction<'_>, body: &[u8]) -> Result<Vec<Val>, ApiError> {
    let Arguments { arguments } = serde_json::from_slice(body).map_err(|error| {
        ApiError::Malformed(format!(
            "the body is not {{\"arguments\": [\"WAVE text\", …]}}: {error}"
        ))
    })?;
    let function = &found.function;
    if function.ty.params().len() != arguments.len() {
        return Err(wrong_count(found, arguments.len()));
    }
    function
        .ty
        .params()
        .zip(&arguments)
        .map(|((name, ty), written)| {
            text::read(&ty, written).map_err(|error| {
                found.incompatible(format!(
                    "argument {name} of {} is not WAVE text of type {}: {error:#}",
                    function.name,
                    short(&ty)
                ))
            })
        })
        .collect()
}

/// Returns the results as both WAVE and JSON.
pub(super) fn results(found: &ResolvedFunction<'_>, results: &[Val]) -> Result<Value, ApiError> {
    let result = |(ty, value): (wasmtime::component::types::Type, &Val)| {
        let wave = text::shown(value).to_wave().map_err(|error| {
            found.incompatible(format!("the result cannot be written as WAVE: {error:#}"))
        })?;
        Ok(json!({ "wave": wave, "json": to_json(value, &ty) }))
    };
    let results = found.function.ty.results().zip(results).map(result);
    Ok(json!({ "results": results.collect::<Result<Vec<_>, ApiError>>()? }))
}
