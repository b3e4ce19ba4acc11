//! A size-bounded ring buffer of a host's latest log lines, shown by `bookshop-host logs`.
//!
//! It only stores records. Rate limiting is in [`rate`](super::rate), and the log handles the other
//! outputs.

use super::fields::Fields;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// Log severity, from lowest to highest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Step-by-step output for debugging.
    Trace,
    /// Details for debugging.
    Debug,
    /// Information that may interest an operator.
    Info,
    /// A problem that an operator should investigate.
    Warn,
    /// A failure.
    Error,
}

impl Level {
    /// All levels, in ascending order.
    pub const ALL: [Self; 5] = [
        Self::Trace,
        Self::Debug,
        Self::Info,
        Self::Warn,
        Self::Error,
    ];

    /// Returns the lower-case name used in JSON.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Trace => "trace",
            Self::Debug => "debug",
            Self::Info => "info",
            Self::Warn => "warn",
            Self::Error => "error",
        }
    }
}

/// One log line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogRecord {
    /// Position in the host's log, counting from 1 at host start.
    pub sequence: u64,
    /// Timestamp by the host's clock, in milliseconds since 1970-01-01T00:00:00Z.
    pub wall_ms: u64,
    /// The host that wrote the line.
    pub host: String,
    /// The service that the line concerns, or `None` for the host itself.
    pub service: Option<String>,
    /// The severity.
    pub level: Level,
    /// The message text.
    pub message: String,
    /// Structured fields.
    #[serde(default, skip_serializing_if = "Fields::is_empty")]
    pub fields: Fields,
}

impl LogRecord {
    /// Returns the memory used, in bytes.
    fn bytes(&self) -> usize {
        let service_bytes = self.service.as_ref().map_or(0, String::len);
        let texts = self.host.len() + service_bytes + self.message.len();
        size_of::<Self>() + texts + self.fields.bytes()
    }
}

/// The latest log lines that fit in a byte budget. New lines evict the oldest.
#[derive(Debug)]
pub struct LogRing {
    /// Sequence numbers are consecutive.
    records: VecDeque<LogRecord>,
    bytes: usize,
    bytes_max: usize,
    last_sequence: u64,
    /// Line counts per level, including evicted lines.
    written: [u64; Level::ALL.len()],
}

impl LogRing {
    /// Creates an empty ring that holds at most `bytes_max` bytes of records.
    #[must_use]
    pub fn new(bytes_max: usize) -> Self {
        Self {
            records: VecDeque::new(),
            bytes: 0,
            bytes_max,
            last_sequence: 0,
            written: Default::default(),
        }
    }

    /// Adds a line, assigning and returning its sequence number. A line larger than the whole
    /// budget gets a number but is not retained.
    pub fn push(&mut self, mut record: LogRecord) -> u64 {
        self.last_sequence += 1;
        self.written[record.level as usize] += 1;
        record.sequence = self.last_sequence;
        self.bytes += record.bytes();
        self.records.push_back(record);
        while self.bytes > self.bytes_max {
            let oldest = self
                .records
                .pop_front()
                .expect("a non-zero byte count implies at least one record");
            self.bytes -= oldest.bytes();
        }
        self.last_sequence
    }

    /// Returns the first `limit` retained lines after `sequence` that pass `filter`, oldest first.
    ///
    /// A caller that passes the last number it received gets every line exactly once, except for
    /// lines evicted in between. 0 starts at the oldest retained line.
    #[must_use]
    pub fn after(
        &self,
        sequence: u64,
        limit: usize,
        filter: impl Fn(&LogRecord) -> bool,
    ) -> Vec<LogRecord> {
        let start = self
            .records
            .partition_point(|record| record.sequence <= sequence);
        self.records
            .range(start..)
            .filter(|record| filter(record))
            .take(limit)
            .cloned()
            .collect()
    }

    /// Returns the last `limit` retained lines that pass `filter`, oldest first.
    #[must_use]
    pub fn last(&self, limit: usize, filter: impl Fn(&LogRecord) -> bool) -> Vec<LogRecord> {
        let newest_first = self.records.iter().rev();
        let mut lines: Vec<LogRecord> = newest_first
            .filter(|record| filter(record))
            .take(limit)
            .cloned()
            .collect();
        lines.reverse();
        lines
    }

    /// Returns the total number of lines added per level.
    #[must_use]
    pub fn written(&self) -> [(Level, u64); Level::ALL.len()] {
        Level::ALL.map(|level| (level, self.written[level as usize]))
    }

    /// Returns the newest line's sequence number, even if it was evicted, or 0 before the first
    /// line.
    #[must_use]
    pub fn last_sequence(&self) -> u64 {
        self.last_sequence
    }
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};

    use super::*;

    #[test]
    fn a_reader_gets_every_line_once_and_in_order() {
        let ring = filled(10, 1 << 20);
        check(&ring, 0, 4, expect!["1 2 3 4"]);
        check(&ring, 4, 4, expect!["5 6 7 8"]);
        check(&ring, 8, 4, expect!["9 10"]);
        check(&ring, 10, 4, expect![""]);
        check(&ring, u64::MAX, 4, expect![""]);
        check(&ring, 0, 0, expect![""]);
    }

    #[test]
    fn old_lines_make_room_within_the_bound() {
        let line_bytes = size_of::<LogRecord>() + "alpha".len() + "line 1".len();
        let ring = filled(9, 3 * line_bytes);
        assert!(ring.bytes <= 3 * line_bytes);
        check(&ring, 0, 10, expect!["7 8 9"]);
        // A reader that fell behind continues with the oldest retained line.
        check(&ring, 2, 1, expect!["7"]);
    }

    #[test]
    fn a_line_beyond_the_bound_is_not_kept() {
        let mut ring = filled(2, 1_000);
        assert_eq!(ring.push(line(None, Level::Info, &"x".repeat(2_000))), 3);
        check(&ring, 0, 10, expect![""]);
        assert_eq!((ring.bytes, ring.last_sequence()), (0, 3));
        assert!(ring.written().contains(&(Level::Info, 3)));
        ring.push(line(None, Level::Info, "short"));
        check(&ring, 0, 10, expect!["4"]);
    }

    #[test]
    fn the_filter_comes_before_the_limit() {
        let mut ring = LogRing::new(1 << 20);
        for (service, level) in [
            (None, Level::Info),
            (Some("a"), Level::Warn),
            (Some("b"), Level::Error),
            (Some("a"), Level::Error),
        ] {
            ring.push(line(service, level, "line"));
        }
        let numbers = |records: Vec<LogRecord>| {
            records
                .iter()
                .map(|record| record.sequence)
                .collect::<Vec<_>>()
        };
        assert_eq!(
            numbers(ring.after(0, 2, |record| record.service.as_deref() == Some("a"))),
            [2, 4]
        );
        assert_eq!(
            numbers(ring.after(0, 1, |record| record.level >= Level::Error)),
            [3]
        );
    }

    #[test]
    fn a_record_travels_as_json() {
        let mut ring = LogRing::new(1 << 20);
        ring.push(line(Some("payment"), Level::Warn, "late"));
        let record = ring.after(0, 1, |_| true).remove(0);
        let text = serde_json::to_string(&record).expect("text");
        expect![[r#"{"sequence":1,"wall_ms":7,"host":"alpha","service":"payment","level":"warn","message":"late"}"#]].assert_eq(&text);
        assert_eq!(
            serde_json::from_str::<LogRecord>(&text).expect("a record"),
            record
        );
        let about = LogRecord {
            fields: Fields::default().with("order", 17),
            ..record
        };
        let text = serde_json::to_string(&about).expect("text");
        assert!(text.ends_with(r#""fields":{"order":"17"}}"#), "{text}");
        assert_eq!(serde_json::from_str::<LogRecord>(&text).ok(), Some(about));
        for level in [
            Level::Trace,
            Level::Debug,
            Level::Info,
            Level::Warn,
            Level::Error,
        ] {
            assert_eq!(
                serde_json::to_string(&level).expect("text"),
                format!("\"{}\"", level.name())
            );
        }
    }

    fn filled(lines: u64, bytes_max: usize) -> LogRing {
        let mut ring = LogRing::new(bytes_max);
        for number in 1..=lines {
            ring.push(line(None, Level::Info, &format!("line {number}")));
        }
        ring
    }

    fn line(service: Option<&str>, level: Level, message: &str) -> LogRecord {
        LogRecord {
            sequence: 0,
            wall_ms: 7,
            host: "alpha".into(),
            service: service.map(ToOwned::to_owned),
            level,
            message: message.into(),
            fields: Fields::default(),
        }
    }

    #[track_caller]
    fn check(ring: &LogRing, sequence: u64, limit: usize, expected: Expect) {
        let numbers: Vec<_> = ring
            .after(sequence, limit, |_| true)
            .iter()
            .map(|record| record.sequence.to_string())
            .collect();
        expected.assert_eq(&numbers.join(" "));
    }
}
