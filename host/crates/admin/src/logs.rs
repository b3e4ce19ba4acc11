//! `GET /v1/logs`: this host's latest log lines, or those after a sequence number, with optional
//! long polling.

use crate::{Admin, AdminError};
use bookshop_os::clock::sleep;
use bookshop_telemetry::Level;
use bookshop_telemetry::log_ring::LogRecord;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// Default and maximum number of lines per response.
const LINES_MAX: usize = 10_000;
/// Maximum wait for a new line. A following client then polls again.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// Interval at which a waiting request checks for new lines.
const POLL: Duration = Duration::from_millis(50);
/// The service name that selects the host's own lines.
const HOST: &str = "host";

/// The response to `GET /v1/logs`.
#[derive(Debug, Serialize, Deserialize)]
pub struct LogPage {
    /// The selected lines, oldest first.
    pub lines: Vec<LogRecord>,
    /// The `after` value for the next request.
    pub next: u64,
}

/// A log filter.
struct LogFilter {
    /// `host` selects the host's own lines. Empty selects all lines.
    services: Vec<String>,
    level: Level,
    since_ms: u64,
    /// Search string, in lower case.
    text: Option<String>,
}

impl LogFilter {
    fn of(admin: &Admin, query: &BTreeMap<String, String>) -> Result<Self, AdminError> {
        let services = query.get("service").into_iter();
        let services: Vec<String> = services
            .flat_map(|it| it.split(','))
            .map(str::to_owned)
            .collect();
        let is_unknown = |name: &&String| *name != HOST && admin.services.find(name).is_none();
        if let Some(service) = services.iter().find(is_unknown) {
            return Err(AdminError::NotFound(format!(
                "no service {service} in the configuration"
            )));
        }
        let level = query.get("level").map(|name| {
            let level = Level::ALL.into_iter().find(|level| level.name() == name);
            level.ok_or_else(|| {
                let names = Level::ALL.map(Level::name).join(", ");
                AdminError::Invalid(format!("unknown log level {name}; expected one of {names}"))
            })
        });
        Ok(Self {
            services,
            level: level.transpose()?.unwrap_or(Level::Trace),
            since_ms: number(query, "since_ms")?.unwrap_or(0),
            text: query.get("grep").map(|text| text.to_lowercase()),
        })
    }

    fn has(&self, line: &LogRecord) -> bool {
        let service = line.service.as_deref().unwrap_or(HOST);
        let says = |text: &String| {
            line.message.to_lowercase().contains(text)
                || line.fields.to_string().to_lowercase().contains(text)
        };
        (self.services.is_empty() || self.services.iter().any(|it| it == service))
            && line.level >= self.level
            && line.wall_ms >= self.since_ms
            && self.text.as_ref().is_none_or(says)
    }
}

/// Returns the log lines selected by the query:
/// - `service=a,b`: only these services. `host` selects the host's own lines.
/// - `level=`: minimum severity.
/// - `since_ms=`: earliest timestamp.
/// - `grep=`: case-insensitive substring of the message or fields.
/// - `limit=`: return the last `limit` lines.
/// - `after=`: return the first lines after this sequence number instead, waiting up to `wait_ms=`.
///
/// # Errors
/// - [`AdminError::Invalid`]: a number or level is invalid.
/// - [`AdminError::NotFound`]: a service is unknown.
pub(crate) async fn read(
    admin: &Admin,
    query: &BTreeMap<String, String>,
) -> Result<LogPage, AdminError> {
    let wanted = LogFilter::of(admin, query)?;
    let wanted = |line: &LogRecord| wanted.has(line);
    let limit = number(query, "limit")?.and_then(|limit| usize::try_from(limit).ok());
    let limit = limit.unwrap_or(LINES_MAX).min(LINES_MAX);
    let wait = Duration::from_millis(number(query, "wait_ms")?.unwrap_or(0)).min(WAIT_MAX);
    let Some(after) = number(query, "after")? else {
        let ring = admin.log.lock();
        let (lines, next) = (ring.last(limit, wanted), ring.last_sequence());
        return Ok(LogPage { lines, next });
    };
    // Sequence numbers start from 1 again after a host restarts.
    let is_of_before = after > admin.log.lock().last_sequence();
    let after = if is_of_before { 0 } else { after };
    let until = admin.os.clock.monotonic() + wait;
    loop {
        {
            let ring = admin.log.lock();
            let lines = ring.after(after, limit, wanted);
            if !lines.is_empty() || admin.os.clock.monotonic() >= until {
                // Resume after the last returned line if the response is truncated, otherwise after
                // all scanned lines.
                let cut_off = lines.last().filter(|_| lines.len() == limit);
                let next = cut_off.map_or(ring.last_sequence(), |line| line.sequence);
                return Ok(LogPage { lines, next });
            }
        }
        sleep(admin.os.clock.as_ref(), POLL).await;
    }
}

pub(super) fn number(
    query: &BTreeMap<String, String>,
    key: &str,
) -> Result<Option<u64>, AdminError> {
    let parse = |text: &String| {
        let invalid =
            |_| AdminError::Invalid(format!("{key}={text} is not a non-negative integer"));
        text.parse::<u64>().map_err(invalid)
    };
    query.get(key).map(parse).transpose()
}
