//! `bookshop-host logs`: prints the latest log lines of hosts and optionally follows new ones.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style, TextStyle};
use bookshop_admin::logs::LogPage;
use bookshop_config::ServiceName;
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_os::task;
use bookshop_telemetry::log_ring::LogRecord;
use bookshop_telemetry::{Level, timestamp};
use clap::Args;
use serde_json::Value;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::sync::mpsc;

mod filter;

use filter::Wanted;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// Show only these services; `host` selects the host's own lines
    #[arg(value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    services: Vec<ServiceName>,
    /// Keep printing new lines until Ctrl-C
    #[arg(long, short)]
    follow: bool,
    /// Number of recent lines to show [default: 100; all with --since]
    #[arg(long, short = 'n', value_name = "N")]
    lines: Option<usize>,
    #[command(flatten)]
    wanted: Wanted,
    /// Merge the logs of all hosts in chronological order
    #[arg(long)]
    all_hosts: bool,
    /// Print each line as a JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

/// Default number of recent lines.
const LINES: usize = 100;
/// Long-poll duration: how long a host may wait for a new line.
const WAIT_MS: u64 = 20_000;
/// Request timeout, including the long poll.
const WITHIN: Duration = Duration::from_secs(30);
/// Delay before retrying an unresponsive host when following several hosts.
const PAUSE: Duration = Duration::from_secs(1);
/// Capacity of the queue of responses waiting to be printed.
const PAGES_MAX: usize = 4;

/// Prints the recent lines, then new ones indefinitely with `--follow`.
///
/// # Errors
/// The host does not respond, or a service is unknown.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let query = arguments.wanted.query(&arguments.services, os)?;
    let limit = match (arguments.lines, arguments.wanted.has_begin()) {
        (Some(lines), _) => lines,
        (None, true) => usize::MAX,
        (None, false) => LINES,
    };
    let path = format!("/v1/logs?limit={limit}{query}");
    let hosts = match arguments.all_hosts {
        true => hosts(&arguments.admin, os).await?,
        false => vec![arguments.admin.clone()],
    };
    let (mut lines, mut followed) = (Vec::new(), Vec::new());
    for host in hosts {
        let page: Result<LogPage, Failure> = host.get(os, &path, WITHIN).await;
        match page {
            Ok(page) => {
                lines.extend(page.lines);
                followed.push((host, page.next));
            }
            // Continue with the other hosts. `status` reports what happened to this one.
            Err(_) if arguments.all_hosts => followed.push((host, 0)),
            Err(failure) => return Err(failure),
        }
    }
    // The sort is stable, so each host's lines keep their order.
    lines.sort_by_key(|line| line.wall_ms);
    // Enforce the limit regardless of what the hosts return. A limit of zero follows from now on.
    let skipped = lines.len().saturating_sub(limit);
    arguments.print(&lines[skipped..])?;
    if !arguments.follow {
        return Ok(());
    }
    let (pages, mut coming) = mpsc::channel(PAGES_MAX);
    let following: Vec<_> = followed
        .into_iter()
        .map(|(host, next)| {
            let follower = Follower {
                host,
                next,
                query: query.clone(),
                is_alone: !arguments.all_hosts,
                pages: pages.clone(),
                os: os.clone(),
            };
            task::spawn(follower.run())
        })
        .collect();
    drop(pages);
    while let Some(lines) = coming.recv().await {
        arguments.print(&lines?)?;
    }
    drop(following);
    Ok(())
}

/// Returns the admin interfaces of all hosts, as reported by one of them.
async fn hosts(admin: &Admin, os: &Os) -> Result<Vec<Admin>, Failure> {
    let status: Value = admin.get(os, "/v1/status", WITHIN).await?;
    let hosts = status["hosts"].as_array().into_iter().flatten();
    let known = |host: &Value| {
        let address = host["admin"].as_str()?.parse::<SocketAddr>().ok()?;
        Some((host["name"].as_str()?.to_owned(), address))
    };
    let hosts = hosts.filter_map(known);
    hosts
        .map(|(name, address)| admin.another(&name, address, os))
        .collect()
}

/// Forwards each new log line of a host.
struct Follower {
    host: Admin,
    next: u64,
    query: String,
    /// Whether this is the only host, so that its failure ends the command.
    is_alone: bool,
    pages: mpsc::Sender<Result<Vec<LogRecord>, Failure>>,
    os: Os,
}

impl Follower {
    async fn run(mut self) {
        loop {
            let path = format!(
                "/v1/logs?after={}&wait_ms={WAIT_MS}{}",
                self.next, self.query
            );
            let page: Result<LogPage, Failure> = self.host.get(&self.os, &path, WITHIN).await;
            let lines = match page {
                Ok(page) => {
                    self.next = page.next;
                    Ok(page.lines)
                }
                Err(_) if !self.is_alone => {
                    sleep(self.os.clock.as_ref(), PAUSE).await;
                    continue;
                }
                Err(failure) => Err(failure),
            };
            let is_over = lines.is_err();
            // The receiver is dropped only when the command ends.
            if self.pages.send(lines).await.is_err() || is_over {
                return;
            }
        }
    }
}

impl Arguments {
    fn print(&self, lines: &[LogRecord]) -> Result<(), Failure> {
        let style = Style::of_stdout();
        for line in lines {
            match self.json {
                true => output::json_line(line)?,
                false => output::line(&text(line, self.all_hosts, style))?,
            }
        }
        Ok(())
    }
}

/// Formats a line. Fields appear only on a terminal, so that scripts see a stable format. Scripts
/// that need the fields use JSON.
fn text(line: &LogRecord, has_host: bool, style: Style) -> String {
    let paint = match line.level {
        Level::Trace | Level::Debug => TextStyle::Dim,
        Level::Info => TextStyle::Plain,
        Level::Warn => TextStyle::Warn,
        Level::Error => TextStyle::Bad,
    };
    let (time, level) = (timestamp(line.wall_ms), format!("{:5}", line.level.name()));
    let host = match has_host {
        true => format!("{} ", line.host),
        false => String::new(),
    };
    let who = line.service.as_deref().unwrap_or("host");
    let fields = match style.is_seen() && !line.fields.is_empty() {
        true => format!("  {}", line.fields),
        false => String::new(),
    };
    format!(
        "{} {} {host}{} {}{}",
        style.paint(TextStyle::Dim, &time),
        style.paint(paint, &level),
        style.bold(who),
        style.paint(TextStyle::Plain, &line.message),
        style.paint(TextStyle::Dim, &fields)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_telemetry::Fields;

    #[test]
    fn a_line_says_when_how_bad_who_and_what() {
        let mut line = LogRecord {
            sequence: 1,
            wall_ms: 3_723_004,
            host: "alpha".into(),
            service: Some("payment".into()),
            level: Level::Warn,
            message: "late".into(),
            fields: Fields::default().with("order", 17),
        };
        assert_eq!(
            text(&line, false, Style::PLAIN),
            "1970-01-01T01:02:03.004Z warn  payment late"
        );
        assert!(text(&line, false, Style::of_terminal()).contains("  order=17"));
        line.service = None;
        assert_eq!(
            text(&line, true, Style::PLAIN),
            "1970-01-01T01:02:03.004Z warn  alpha host late"
        );
    }
}
