//! `bookshop-host vectors`: generates test values for function types, and checks that a service
//! returns them unchanged.
//!
//! The running service reports its types, and [`vectors`] chooses the values.

use crate::cli::api::Api;
use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_client::{CallOptions, Callable, Client, RemoteFunction};
use bookshop_os::Os;
use bookshop_types::interface;
use bookshop_values::codec::Shape;
use bookshop_values::json::ShapedValue;
use bookshop_values::vectors;
use clap::Args;
use serde::Serialize;
use serde_json::{Value, json};
use wasmtime::component::Val;

/// Maximum number of mismatches shown per function.
const SHOWN_MAX: usize = 5;
/// Maximum number of characters shown per value.
const SHOWN_CHARACTERS: usize = 200;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// A running service or one of its interfaces, optionally followed by a dot and a function
    #[arg(value_name = "INTERFACE")]
    target: String,
    /// Call the functions that echo their input, and compare the results
    #[arg(long)]
    check: bool,
    /// Print a single JSON value for all functions
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

/// The check result for one function.
#[derive(Debug, Serialize)]
struct CheckResult {
    service: String,
    function: String,
    values: usize,
    different: Vec<ValueMismatch>,
}

#[derive(Debug, Serialize)]
struct ValueMismatch {
    sent: Value,
    returned: Value,
}

/// Runs the command.
///
/// # Errors
/// Nothing with this name is running. With `--check`, also fails if a value came back changed or no
/// function echoes its input.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let client = arguments.api.connect(os).await?;
    let mut functions = Vec::new();
    for callable in chosen(&client.functions().await?, &arguments.target)? {
        let function = client
            .function(&callable.service, &callable.function)
            .await?;
        functions.push((callable, function));
    }
    match arguments.check {
        true => check(functions, arguments, &client).await,
        false => show(&functions, arguments.json),
    }
}

/// Returns the functions that `target` selects.
fn chosen(all: &[Callable], target: &str) -> Result<Vec<Callable>, Failure> {
    let is_named = |it: &Callable, name: &str| {
        it.service == name
            || !it.interface.is_empty()
                && interface::without_version(&it.interface) == interface::without_version(name)
    };
    let of = |name: &str, function: Option<&str>| -> Vec<Callable> {
        let is_meant =
            |it: &&Callable| is_named(it, name) && function.is_none_or(|name| it.function == name);
        all.iter().filter(is_meant).cloned().collect()
    };
    // Versions also contain dots, so try the last part as a function name first.
    let (name, function) = target.rsplit_once('.').unwrap_or_default();
    let mut chosen = of(name, Some(function));
    if chosen.is_empty() {
        chosen = of(target, None);
    }
    match chosen.is_empty() {
        false => Ok(chosen),
        true => Err(Failure::usage(format!(
            "{target} is not a running service, interface or function; `bookshop-host status` lists the services"
        ))),
    }
}

fn show(functions: &[(Callable, RemoteFunction)], is_json: bool) -> Result<(), Failure> {
    let mut all = Vec::new();
    for (callable, function) in functions {
        let parts = function.arguments().parts();
        let rows = vectors::rows(parts.iter().map(|(_, shape)| shape));
        if is_json {
            let row = |row: &Vec<Val>| -> Vec<Value> {
                let values = row.iter().zip(parts);
                values
                    .map(|(value, (_, shape))| as_json(value, shape))
                    .collect()
            };
            all.push(json!({
                "service": callable.service,
                "interface": callable.interface,
                "function": callable.function,
                "signature": callable.signature,
                "arguments": rows.iter().map(row).collect::<Vec<_>>(),
            }));
            continue;
        }
        output::line(&format!("# {}", callable.signature))?;
        for row in rows {
            let mut line = format!("{}.{}", callable.service, callable.function);
            for value in row {
                let text = value.to_wave();
                let text = text.map_err(|error| Failure::failed(format!("{error:#}")))?;
                line.push_str(&format!(" {}", quoted(&text)));
            }
            output::line(&line)?;
        }
    }
    match is_json {
        true => Ok(output::json(&all)?),
        false => Ok(()),
    }
}

/// Quotes a string as one shell word, so that an output line can be passed to `bookshop-host call`.
fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

async fn check(
    functions: Vec<(Callable, RemoteFunction)>,
    arguments: &Arguments,
    client: &Client,
) -> Result<(), Failure> {
    let mut all = Vec::new();
    for (callable, function) in functions {
        let ([(_, given)], [(_, returned)]) =
            (function.arguments().parts(), function.results().parts())
        else {
            continue;
        };
        if given == returned {
            all.push(returns(callable, &function, given).await?);
        }
    }
    if all.is_empty() {
        return Err(Failure::usage(format!(
            "no function of {} takes one value and returns the same type, so there is nothing to compare; write one for the types that you want to test",
            arguments.target
        )));
    }
    let is_well = all.iter().all(|it| it.different.is_empty());
    if arguments.json {
        output::json(&all)?;
    } else {
        for checked in &all {
            output::line(&checked.to_string())?;
        }
    }
    match is_well {
        true => Ok(()),
        false => Err(Failure::failed(format!(
            "some values came back changed from {}",
            client.address()
        ))),
    }
}

/// Calls a function with each test value of its type.
async fn returns(
    callable: Callable,
    function: &RemoteFunction,
    shape: &Shape,
) -> Result<CheckResult, Failure> {
    let values = vectors::vectors(shape);
    let mut different = Vec::new();
    for value in &values {
        let sent = std::slice::from_ref(value);
        let returned = match function.call(sent, &CallOptions::default()).await {
            // This equality is identity: NaN equals NaN, and 0 differs from -0.
            Ok(returned) if returned == sent => continue,
            Ok(returned) => returned.first().map(|value| as_json(value, shape)),
            Err(error) => Some(json!({ "error": error.to_string() })),
        };
        different.push(ValueMismatch {
            sent: as_json(value, shape),
            returned: returned.unwrap_or_default(),
        });
    }
    Ok(CheckResult {
        service: callable.service,
        function: callable.function,
        values: values.len(),
        different,
    })
}

fn as_json(value: &Val, shape: &Shape) -> Value {
    serde_json::to_value(ShapedValue::new(value, shape)).unwrap_or_default()
}

impl std::fmt::Display for CheckResult {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self {
            service,
            function,
            values,
            different,
        } = self;
        let equal = values - different.len();
        write!(
            formatter,
            "{service}.{function}: {equal} of {values} values returned unchanged"
        )?;
        let short = |value: &Value| -> String {
            value.to_string().chars().take(SHOWN_CHARACTERS).collect()
        };
        for ValueMismatch { sent, returned } in different.iter().take(SHOWN_MAX) {
            write!(
                formatter,
                "\n  sent {}\n  got  {}",
                short(sent),
                short(returned)
            )?;
        }
        match different.len().saturating_sub(SHOWN_MAX) {
            0 => Ok(()),
            more => write!(formatter, "\n  and {more} more"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    #[test]
    fn functions_are_found_by_service_interface_and_name() {
        let callable = |service: &str, interface: &str, function: &str| Callable {
            service: service.into(),
            interface: interface.into(),
            function: function.into(),
            signature: String::new(),
        };
        let all = [
            callable("echo", "shop:echo/echo@0.1", "text"),
            callable("echo", "shop:echo/echo@0.1", "number"),
            callable("plain", "", "text"),
        ];
        let count = |target: &str| chosen(&all, target).map_or(0, |found| found.len());
        for (target, expected) in [
            ("echo", 2),
            ("shop:echo/echo", 2),
            ("shop:echo/echo@0.1.0", 2),
            ("shop:echo/echo@0.1.0.text", 1),
            ("echo.number", 1),
            ("plain", 1),
            ("text", 0),
            ("", 0),
        ] {
            assert_eq!(count(target), expected, "{target}");
        }
    }

    #[test]
    fn what_differs_is_shown_and_not_all_of_it() {
        let different = || ValueMismatch {
            sent: json!("é"),
            returned: json!("e"),
        };
        let checked = CheckResult {
            service: "echo".into(),
            function: "text".into(),
            values: 9,
            different: (0..7).map(|_| different()).collect(),
        };
        let text = checked.to_string();
        let ends: Vec<&str> = text.lines().take(3).chain(text.lines().last()).collect();
        expect![[r#"
            echo.text: 2 of 9 values returned unchanged
              sent "é"
              got  "e"
              and 2 more"#]]
        .assert_eq(&ends.join("\n"));
        assert_eq!(quoted("'a'"), r"''\''a'\'''");
    }
}
