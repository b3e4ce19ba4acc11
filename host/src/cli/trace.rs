//! `bookshop-host trace`: shows a request's path through services and hosts, and what was slow or
//! failed.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style, TextStyle};
use crate::cli::table::{Cell, Table};
use bookshop_admin::traces::call_tree::CallTree;
use bookshop_admin::traces::{TraceLists, TraceSummary};
use bookshop_os::Os;
use bookshop_telemetry::timestamp;
use clap::Args;
use std::time::Duration;

mod waterfall;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// A trace ID, or an ID that its calls mention, such as an order ID; omit to list the latest,
    /// slowest and failed traces
    #[arg(value_name = "ORDER|TRACE")]
    id: Option<String>,
    /// Number of traces to list per category
    #[arg(
        long,
        short = 'n',
        value_name = "N",
        default_value_t = 10,
        conflicts_with = "id"
    )]
    lines: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

/// Request timeout. The host queries its peers with a short timeout.
const WITHIN: Duration = Duration::from_secs(10);

/// Shows one call tree, or lists traces.
///
/// # Errors
/// The host does not respond, or no host has the trace.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let style = Style::of_stdout();
    let Some(id) = &arguments.id else {
        let path = format!("/v1/traces?limit={}", arguments.lines);
        let lists: TraceLists = arguments.admin.get(os, &path, WITHIN).await?;
        return match arguments.json {
            true => Ok(output::json(&lists)?),
            false => show(&lists, style),
        };
    };
    // Validate here, because an ID that is invalid in a URL path would get a less helpful error
    // from the host.
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_.:".contains(it);
    if id.is_empty() || !id.chars().all(is_plain) {
        return Err(Failure::usage(format!(
            "invalid order or trace ID {id:?}: use letters, digits, and - _ . :"
        )));
    }
    let path = format!("/v1/traces/{id}");
    let way: CallTree = arguments.admin.get(os, &path, WITHIN).await?;
    if arguments.json {
        return Ok(output::json(&way)?);
    }
    for line in waterfall::lines(&way, style) {
        output::line(&line)?;
    }
    Ok(())
}

fn show(lists: &TraceLists, style: Style) -> Result<(), Failure> {
    if lists.latest.is_empty() {
        output::line(
            "No traces have been recorded yet. Each request starts one, so send some requests.",
        )?;
    }
    let kinds = [
        ("Latest", &lists.latest),
        ("Slowest", &lists.slowest),
        ("Failed", &lists.failed),
    ];
    for (index, (title, traces)) in kinds.into_iter().enumerate() {
        if traces.is_empty() {
            continue;
        }
        if index > 0 {
            output::line("")?;
        }
        output::line(&style.bold(title))?;
        for line in table(traces).lines(style) {
            output::line(&line)?;
        }
    }
    if !lists.silent.is_empty() {
        let silent = lists.silent.join(", ");
        output::line(&format!(
            "\n{silent} did not respond, so some traces may be missing."
        ))?;
    }
    Ok(())
}

fn table(traces: &[TraceSummary]) -> Table {
    let mut table = Table::new(&["TRACE", "STARTED", "CALL", "FROM", "HOST", ">TOOK", "ERROR"]);
    for trace in traces {
        table.row([
            trace.trace.to_string().into(),
            Cell::new(TextStyle::Dim, timestamp(trace.began_ms)),
            format!("{} {}", trace.service, trace.function).into(),
            trace.caller.to_string().into(),
            trace.host.to_string().into(),
            output::microseconds(trace.took_us.into()).into(),
            Cell::new(TextStyle::Bad, trace.error.as_deref().unwrap_or_default()),
        ]);
    }
    table
}
