//! Machine-readable stderr: each line is a JSON object with `time`, `level` and `message`. Once
//! enabled, it applies to the whole process, since there is only one stderr.

use super::console;
use serde_json::{Map, Value, json};
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};
use time::OffsetDateTime;

static IS_ON: AtomicBool = AtomicBool::new(false);

/// Enables JSON output.
pub fn start() {
    IS_ON.store(true, Ordering::Relaxed);
}

/// Whether JSON output is enabled.
#[must_use]
pub fn is_on() -> bool {
    IS_ON.load(Ordering::Relaxed)
}

/// Writes one JSON line. A missing `time` defaults to now.
pub fn write(mut line: Map<String, Value>) {
    line.entry("time").or_insert_with(|| {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let wall_ms = now.unwrap_or_default().as_millis();
        timestamp(u64::try_from(wall_ms).unwrap_or(u64::MAX)).into()
    });
    let text = Value::Object(line).to_string();
    let text = format!("{}\n", console::visible_json(&text));
    // As with plain output, a closed stderr only loses the line.
    let _ = std::io::stderr().lock().write_all(text.as_bytes());
}

/// Writes a message that is not part of the log.
pub fn say(message: &str) {
    write(said(message));
}

fn said(message: &str) -> Map<String, Value> {
    let level = match message.starts_with("error: ") {
        true => "error",
        false => "info",
    };
    let line = json!({ "level": level, "message": message });
    line.as_object().cloned().unwrap_or_default()
}

/// Parses a line from a host's process and adds the host's name. A line that is not a JSON object
/// is wrapped in one.
#[must_use]
pub fn of_host(host: &str, line: &str) -> Map<String, Value> {
    let own = serde_json::from_str(line);
    // A panic message, or output from a library.
    let mut own = own.unwrap_or_else(|_| said(line));
    own.entry("host").or_insert_with(|| host.into());
    own
}

/// Formats a time as RFC 3339 in UTC, such as `2026-12-18T18:19:09.123Z`, so that lines sort across
/// hosts and days.
#[must_use]
pub fn timestamp(wall_ms: u64) -> String {
    let moment = i64::try_from(wall_ms / 1000)
        .ok()
        .and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok())
        .unwrap_or(OffsetDateTime::UNIX_EPOCH);
    format!(
        "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z",
        moment.year(),
        u8::from(moment.month()),
        moment.day(),
        moment.hour(),
        moment.minute(),
        moment.second(),
        wall_ms % 1000
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_sort_as_texts() {
        assert_eq!(timestamp(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(timestamp(1_797_617_949_123), "2026-12-18T18:19:09.123Z");
        let moments = [951_782_399_999, 951_782_400_000, 1_797_617_949_123];
        assert!(moments.map(timestamp).is_sorted());
    }

    #[test]
    fn what_a_host_writes_stays_an_object_and_the_rest_becomes_one() {
        let check = |line: &str, expected: Value| {
            assert_eq!(Value::Object(of_host("alpha", line)), expected);
        };
        let own = json!({ "host": "alpha", "level": "warn", "message": "late", "time": "x" });
        check(&own.to_string(), own);
        check(
            "thread 'main' panicked",
            json!({ "host": "alpha", "level": "info", "message": "thread 'main' panicked" }),
        );
        check(
            "error: no disk",
            json!({ "host": "alpha", "level": "error", "message": "error: no disk" }),
        );
        check(
            "[1]",
            json!({ "host": "alpha", "level": "info", "message": "[1]" }),
        );
    }
}
