//! `bookshop-host call`: calls one function of a running service.

use crate::cli::api::Api;
use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_client::CallOptions;
use bookshop_config::duration;
use bookshop_os::Os;
use clap::Args;
use std::time::Duration;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// The function to call: an interface or service, a dot, and the function name
    #[arg(value_name = "TARGET.FUNCTION", value_parser = function)]
    function: String,
    /// One WAVE value per parameter
    // A negative number must not be parsed as an option.
    #[arg(value_name = "ARGS", allow_negative_numbers = true)]
    arguments: Vec<String>,
    /// Print the result as JSON instead of WAVE
    #[arg(long)]
    json: bool,
    /// Timeout for the call, for example 500ms or 5s; defaults to the service's own limit
    #[arg(long, value_name = "TIME", value_parser = duration::parse)]
    timeout: Option<Duration>,
    /// Idempotency key: calls with the same key take effect once
    #[arg(long, value_name = "KEY")]
    idempotency_key: Option<String>,
    /// Let any replica answer a query immediately, from possibly slightly stale state
    #[arg(long)]
    stale_ok: bool,
    #[command(flatten)]
    api: Api,
}

const FUNCTION_FORM: &str =
    "expected an interface or service, a dot and a function, for example suggestions.suggest";

/// Checks only the syntax. The host checks whether the function exists.
fn function(text: &str) -> Result<String, String> {
    match text.rsplit_once('.') {
        Some((target, function)) if !target.is_empty() && !function.is_empty() => {
            Ok(text.to_owned())
        }
        Some(_) | None => Err(FUNCTION_FORM.into()),
    }
}

/// Calls the function and prints its result.
///
/// # Errors
/// The host does not respond, the name or an argument is invalid, or the call failed.
pub(super) async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    let Arguments {
        function,
        arguments,
        json,
        timeout,
        idempotency_key,
        stale_ok,
        api,
    } = arguments;
    let (target, function) = function
        .rsplit_once('.')
        .ok_or_else(|| Failure::usage(FUNCTION_FORM))?;
    let options = CallOptions {
        timeout,
        idempotency_key: idempotency_key.map(Into::into),
        is_stale_ok: stale_ok,
    };
    let client = api.connect(os).await?;
    let results = client
        .call_wave(target, function, &arguments, &options)
        .await?;
    // A function has one result or none.
    for result in results {
        if json {
            output::json(&result.json)?
        } else {
            output::line(&result.wave)?
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_needs_a_target() {
        for text in [
            "suggestions.suggest",
            "bookshop:shop/suggestions@0.1.0.suggest",
        ] {
            assert_eq!(function(text), Ok(text.to_owned()));
        }
        for text in ["suggest", ".suggest", "suggestions.", ""] {
            assert!(function(text).is_err(), "{text}");
        }
    }
}
