//! The event log of a run, for a person who investigates a violation.

use std::collections::VecDeque;
use std::time::Duration;

/// The most recent lines, newest first.
pub(super) struct Story {
    lines_max: usize,
    lines: VecDeque<String>,
}

impl Story {
    pub(super) fn new(lines_max: usize) -> Self {
        let lines = VecDeque::new();
        Self { lines_max, lines }
    }

    /// Adds a line. Most runs keep no lines, and then `line` is not called.
    pub(super) fn add(&mut self, now: Duration, line: impl FnOnce() -> String) {
        if self.lines_max > 0 {
            self.lines.truncate(self.lines_max - 1);
            let (ms, us) = (now.as_millis(), now.as_micros() % 1000);
            let line = format!("{ms:>10}.{us:03} ms  {}", line());
            self.lines.push_front(line);
        }
    }

    pub(super) fn into_lines(self) -> Vec<String> {
        self.lines.into()
    }
}
