//! Observability: the log, per-service metrics and traces.
//!
//! # Invariants
//! - Logs, metrics and traces use bounded memory.
//! - E-mail addresses and card data are masked before a log line is stored.

#![warn(unreachable_pub)]

use bookshop_os::{Clock, console, json_stderr};
use std::fmt::Display;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

pub mod call_stats;
mod callers;
mod counters;
pub mod exposition;
mod fields;
pub mod histogram;
pub mod log_ring;
mod masking;
pub mod metrics;
pub mod output;
pub mod rate;
pub mod statements;
pub mod traces;

pub use bookshop_os::json_stderr::timestamp;
pub use call_stats::{CallStats, CallStatsSnapshot};
pub use callers::Callers;
pub use counters::{Counters, CountersSnapshot, LogCounters, LogSnapshot};
pub use fields::{Call, Fields};
pub use log_ring::Level;
use log_ring::{LogRecord, LogRing};
use masking::masked;
pub use metrics::Metrics;
use output::PartialLines;
use rate::TokenBucket;

/// Memory budget for the lines that `logs` can show. Older lines remain only in the captured
/// stderr.
const LOG_BYTES_MAX: usize = 4 << 20;
/// Longer lines are truncated.
const LINE_BYTES_MAX: usize = 8 << 10;
/// How far past the end of a truncated line masking looks. Longer than any e-mail address.
const MASK_MARGIN_BYTES: usize = 512;
/// Maximum failures logged per second and service. The rest are only counted.
const FAILURES_PER_SECOND: u32 = 20;

/// A host's log. Lines go to stderr and to a ring buffer that `bookshop-host logs` reads. It is a
/// handle rather than a global because tests and the simulator run several hosts in one process.
#[derive(Clone)]
pub struct Log(Arc<Inner>);

struct Inner {
    host: String,
    clock: Arc<dyn Clock>,
    /// Whether lines also go to stderr.
    is_heard: bool,
    ring: Mutex<LogRing>,
}

impl Log {
    /// Creates an empty log for `host`.
    #[must_use]
    pub fn new(host: &str, clock: Arc<dyn Clock>) -> Self {
        Self::start(host, clock, true)
    }

    /// Creates a log that does not write to stderr. Used by simulations, which run by the thousand.
    #[must_use]
    pub fn silent(host: &str, clock: Arc<dyn Clock>) -> Self {
        Self::start(host, clock, false)
    }

    fn start(host: &str, clock: Arc<dyn Clock>, is_heard: bool) -> Self {
        Self(Arc::new(Inner {
            host: host.to_owned(),
            clock,
            is_heard,
            ring: Mutex::new(LogRing::new(LOG_BYTES_MAX)),
        }))
    }

    /// Logs information that may interest an operator.
    pub fn info(&self, service: Option<&str>, message: &str) {
        self.line(Level::Info, service, message);
    }

    /// Logs a problem that an operator should investigate.
    pub fn warn(&self, service: Option<&str>, message: &str) {
        self.line(Level::Warn, service, message);
    }

    /// Logs a failure.
    pub fn error(&self, service: Option<&str>, message: &str) {
        self.line(Level::Error, service, message);
    }

    /// Logs one line.
    pub fn line(&self, level: Level, service: Option<&str>, message: &str) {
        self.line_with(level, service, message, Fields::default());
    }

    /// Starts a line that has a structured field.
    pub fn with(&self, name: &'static str, value: impl Display) -> Line<'_> {
        let fields = Fields::default().with(name, value);
        Line { log: self, fields }
    }

    /// Logs one line with structured fields. Control characters and bidirectional marks are
    /// escaped, so a guest cannot forge lines or control the terminal. Customer and payment data is
    /// [`masked`].
    pub(crate) fn line_with(
        &self,
        level: Level,
        service: Option<&str>,
        message: &str,
        fields: Fields,
    ) {
        let record = LogRecord {
            sequence: 0,
            wall_ms: u64::try_from(self.0.clock.wall().as_millis()).unwrap_or(u64::MAX),
            host: self.0.host.clone(),
            service: service.map(ToOwned::to_owned),
            level,
            message: clean(message),
            fields: fields.map(clean),
        };
        if self.0.is_heard {
            hear(&record);
        }
        self.lock().push(record);
    }

    /// Locks the ring of retained lines.
    pub fn lock(&self) -> std::sync::MutexGuard<'_, LogRing> {
        self.0.ring.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A host's log line that has fields but no message yet.
///
/// Operators filter by field, so all lines use the same names: `group`, `term`, `leader`, `peer`,
/// `revision`, `version` (the number on this host) and `digest` (the short form).
#[must_use = "a line is logged only once it has a message"]
pub struct Line<'a> {
    log: &'a Log,
    fields: Fields,
}

impl Line<'_> {
    /// Adds a field.
    pub fn with(mut self, name: &'static str, value: impl Display) -> Self {
        self.fields = self.fields.with(name, value);
        self
    }

    /// Logs the line like [`Log::info`].
    pub fn info(self, service: Option<&str>, message: &str) {
        self.log
            .line_with(Level::Info, service, message, self.fields);
    }

    /// Logs the line like [`Log::warn`].
    pub fn warn(self, service: Option<&str>, message: &str) {
        self.log
            .line_with(Level::Warn, service, message, self.fields);
    }

    /// Logs the line like [`Log::error`].
    pub fn error(self, service: Option<&str>, message: &str) {
        self.log
            .line_with(Level::Error, service, message, self.fields);
    }
}

/// Writes a line to stderr.
fn hear(record: &LogRecord) {
    let time = timestamp(record.wall_ms);
    if json_stderr::is_on() {
        let line = serde_json::to_value(record).ok();
        let mut line = line.and_then(|line| line.as_object().cloned());
        // Sequence numbers are only assigned in the ring.
        line.iter_mut()
            .for_each(|line| drop(line.remove("sequence")));
        let mut line = line.unwrap_or_default();
        line.insert("time".into(), time.into());
        return json_stderr::write(line);
    }
    let (level, service) = (record.level.name(), record.service.as_deref());
    let (service, message) = (service.unwrap_or("host"), &record.message);
    console::line(&format!("{time} {level:5} {service} {message}"));
}

fn clean(message: &str) -> String {
    // Mask before truncating, because half a card number would not be recognised.
    let scanned = &message[..message.floor_char_boundary(LINE_BYTES_MAX + MASK_MARGIN_BYTES)];
    let shown = masked(scanned);
    let end = shown.floor_char_boundary(LINE_BYTES_MAX);
    let mut text = console::visible(&shown[..end], console::IN_LINE).into_owned();
    if end < shown.len() || scanned.len() < message.len() {
        text.push('…');
    }
    text
}

/// One service's rate-limited handle to the log.
pub struct ServiceLog {
    log: Log,
    service: Arc<str>,
    guest: Mutex<TokenBucket>,
    failures: Mutex<TokenBucket>,
    unfinished: PartialLines,
}

impl ServiceLog {
    /// Creates a handle that limits the guest to `lines_per_second`.
    #[must_use]
    pub fn new(log: Log, service: Arc<str>, lines_per_second: u32) -> Self {
        let guest = Mutex::new(TokenBucket::new(lines_per_second, lines_per_second));
        Self {
            log,
            service,
            guest,
            failures: Mutex::new(TokenBucket::new(FAILURES_PER_SECOND, FAILURES_PER_SECOND)),
            unfinished: PartialLines::default(),
        }
    }

    fn now(&self) -> Duration {
        self.log.0.clock.monotonic()
    }

    /// Logs a line written by the guest.
    pub fn guest_line(&self, level: Level, message: &str, fields: impl Into<Fields>) {
        self.limited(&self.guest, level, message, fields);
    }

    /// Logs a failed call.
    pub fn failure(&self, message: &str) {
        self.limited(&self.failures, Level::Error, message, Fields::default());
    }

    /// Logs a failed call with its trace ID.
    pub fn failure_in(&self, trace_id: u128, message: &str) {
        let call = Call {
            trace_id,
            version: 0,
        };
        self.limited(&self.failures, Level::Error, message, call);
    }

    /// Logs a warning about the service. Shares its rate limit with failures.
    pub fn warn(&self, message: &str) {
        self.limited(&self.failures, Level::Warn, message, Fields::default());
    }

    /// Builds the fields only if the line passes the rate limit.
    fn limited(
        &self,
        bucket: &Mutex<TokenBucket>,
        level: Level,
        message: &str,
        fields: impl Into<Fields>,
    ) {
        let now = self.now();
        let dropped = {
            let mut bucket = bucket.lock().unwrap_or_else(PoisonError::into_inner);
            if !bucket.allow(now) {
                return;
            }
            bucket.take_dropped()
        };
        if dropped > 0 {
            self.log.warn(
                Some(&self.service),
                &format!("{dropped} lines were dropped: limits.log-lines-per-second exceeded"),
            );
        }
        let service = Some(&*self.service);
        self.log.line_with(level, service, message, fields.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_leave_the_message_unchanged() {
        let log = Log::silent("alpha", bookshop_os::Os::real().clock);
        log.with("group", "orders")
            .with("term", 3)
            .warn(None, "text");
        let lines = log.lock().last(1, |_| true);
        assert_eq!((lines[0].level, &*lines[0].message), (Level::Warn, "text"));
        assert_eq!(lines[0].fields.to_string(), "group=orders term=3");
    }

    #[test]
    fn a_card_number_at_the_end_of_a_truncated_line_is_masked() {
        let padding = "x".repeat(LINE_BYTES_MAX - 13);
        let line = clean(&format!("{padding} 4111111111111111 {padding}"));
        assert!(!line.contains("4111") && line.ends_with('…'));
    }
}
