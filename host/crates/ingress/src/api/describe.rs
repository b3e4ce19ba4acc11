//! Describes the endpoint and the callable functions.

use super::find::ResolvedFunction;
use bookshop_config::{API, Config, HostName};
use bookshop_services::{FunctionType, Services, Slot};
use bookshop_values::codec::MessageType;
use serde_json::{Value, json};

/// Describes the endpoint, for a user who opens its address.
pub(super) fn about(config: &Config, host: &HostName) -> Value {
    json!({
        "program": "bookshop-host",
        "version": env!("CARGO_PKG_VERSION"),
        "cluster": config.cluster.name.as_str(),
        "host": host.as_str(),
        "requests": {
            "POST /call/{interface or service}/{function}": "calls a function; the body is a JSON array of its arguments, or an object by parameter name",
            "GET /functions": "lists all callable functions",
            "GET /types/{interface or service}/{function}": "describes one function and its types",
        },
    })
}

/// Lists every function that external clients may call, by service in configuration order.
pub(super) fn functions(services: &Services) -> Value {
    let mut functions = Vec::new();
    let callable = |slot: &&Slot| {
        let (name, callers) = (&slot.service.name, &slot.service.config.callers);
        callers.refusal(name, API).is_none()
    };
    for slot in services.iter().filter(callable) {
        let Some(types) = slot.types() else { continue };
        functions.extend(types.iter().map(|function| {
            json!({
                "service": &*slot.service.name,
                "interface": function.name.interface,
                "function": function.name.function,
                "signature": signature(function),
            })
        }));
    }
    json!({ "functions": functions })
}

/// Describes one function and its types.
pub(super) fn types(found: &ResolvedFunction<'_>) -> Value {
    let function = &found.function;
    json!({
        "service": &*found.slot.service.name,
        "interface": function.name.interface,
        "function": function.name.function,
        "signature": signature(function),
        "arguments": message(&function.types.arguments),
        "results": message(&function.types.results),
    })
}

/// Returns the type information needed to encode or decode binary values.
fn message(ty: &MessageType) -> Value {
    json!({ "hash": ty.hash().to_string(), "parts": ty.parts() })
}

/// Formats the function as a WIT declaration. Types are shown structurally, because compiled code
/// no longer has their names.
pub(super) fn signature(function: &FunctionType) -> String {
    let parameters: Vec<String> = function
        .types
        .arguments
        .parts()
        .iter()
        .map(|(name, shape)| format!("{name}: {shape}"))
        .collect();
    let asynchronous = if function.ty.async_() { "async " } else { "" };
    let result = function.types.results.parts().first();
    let result = result.map_or_else(String::new, |(_, shape)| format!(" -> {shape}"));
    format!(
        "{}: {asynchronous}func({}){result};",
        function.name.function,
        parameters.join(", ")
    )
}
