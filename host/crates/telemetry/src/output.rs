//! Line buffering for guest output. A guest may write one line in several pieces, each through a
//! different handle to the same stream.
//!
//! A partial line is buffered until it is too long, the call ends, or [`WAIT_MAX`] has passed.

use super::{Call, Level, ServiceLog};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

/// Maximum size of a buffered line. Longer lines are split at this length.
const LINE_BYTES_MAX: usize = 8 << 10;
/// Maximum time a partial line is buffered, so that an unanswered prompt still appears in the log.
pub const WAIT_MAX: Duration = Duration::from_secs(1);

/// A guest output stream. Clones share the same stream.
#[derive(Clone)]
pub struct Output {
    level: Level,
    begun: Arc<Mutex<PartialLine>>,
}

/// An unterminated line.
#[derive(Default)]
struct PartialLine {
    bytes: Vec<u8>,
    since: Duration,
    /// The call that is writing.
    call: Call,
    /// Whether the line is registered in `PartialLines`.
    is_listed: bool,
}

/// Outputs with an unterminated line.
#[derive(Default)]
pub(super) struct PartialLines(Mutex<Vec<(Level, Weak<Mutex<PartialLine>>)>>);

impl Output {
    /// Creates an output that logs at `level`.
    #[must_use]
    pub fn new(level: Level) -> Self {
        Self {
            level,
            begun: Arc::default(),
        }
    }

    /// Attributes later writes to `call`.
    pub fn belong_to(&self, call: Call) {
        lock(&self.begun).call = call;
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl ServiceLog {
    /// Buffers bytes written by the guest and logs each completed line.
    pub fn write(&self, output: &Output, bytes: &[u8]) {
        let mut ended = Vec::new();
        let mut begun = lock(&output.begun);
        let now = self.now();
        for &byte in bytes {
            if byte == b'\n' || begun.bytes.len() == LINE_BYTES_MAX {
                ended.push(std::mem::take(&mut begun.bytes));
            }
            if begun.bytes.is_empty() {
                begun.since = now;
            }
            if byte != b'\n' {
                begun.bytes.push(byte);
            }
        }
        let is_news = !begun.bytes.is_empty() && !begun.is_listed;
        begun.is_listed |= is_news;
        let call = begun.call;
        drop(begun);
        if is_news {
            let listed = (output.level, Arc::downgrade(&output.begun));
            lock(&self.unfinished.0).push(listed);
        }
        for line in ended {
            self.bytes(output.level, &line, call);
        }
    }

    /// Flushes the partial line when the guest's call ends.
    pub fn end_line(&self, output: &Output) {
        let mut begun = lock(&output.begun);
        let (line, call) = (std::mem::take(&mut begun.bytes), begun.call);
        drop(begun);
        if !line.is_empty() {
            self.bytes(output.level, &line, call);
        }
    }

    /// Flushes partial lines that have waited for [`WAIT_MAX`].
    pub fn end_old_lines(&self) {
        let (now, mut ended) = (self.now(), Vec::new());
        lock(&self.unfinished.0).retain(|(level, begun)| {
            let Some(begun) = begun.upgrade() else {
                return false;
            };
            let mut begun = lock(&begun);
            if now.saturating_sub(begun.since) >= WAIT_MAX {
                let line = std::mem::take(&mut begun.bytes);
                ended.push((*level, line, begun.call));
            }
            begun.is_listed = !begun.bytes.is_empty();
            begun.is_listed
        });
        let ended = ended.into_iter().filter(|(_, line, _)| !line.is_empty());
        for (level, line, call) in ended {
            self.bytes(level, &line, call);
        }
    }

    fn bytes(&self, level: Level, line: &[u8], call: Call) {
        let line = String::from_utf8_lossy(line);
        self.guest_line(level, line.trim_end_matches('\r'), call);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Log;
    use bookshop_os::Clock;
    use bookshop_os::clock::Sleep;

    /// A manually advanced clock.
    #[derive(Default)]
    struct Hand(Mutex<Duration>);

    impl Clock for Hand {
        fn monotonic(&self) -> Duration {
            *lock(&self.0)
        }

        fn wall(&self) -> Duration {
            Duration::ZERO
        }

        fn sleep_until(&self, _moment: Duration) -> Sleep {
            Box::pin(std::future::pending())
        }
    }

    struct Scene {
        log: Log,
        service: ServiceLog,
        clock: Arc<Hand>,
    }

    impl Scene {
        fn new() -> Self {
            let clock = Arc::new(Hand::default());
            let log = Log::silent("alpha", Arc::clone(&clock) as Arc<dyn Clock>);
            let service = ServiceLog::new(log.clone(), "a".into(), 1_000);
            Self {
                log,
                service,
                clock,
            }
        }

        #[track_caller]
        fn check(&self, expected: &[&str]) {
            let lines = self.log.lock().last(100, |_| true);
            let lines: Vec<&str> = lines.iter().map(|line| line.message.as_str()).collect();
            assert_eq!(lines, expected);
        }
    }

    #[test]
    fn a_line_in_pieces_is_one_line() {
        let scene = Scene::new();
        let output = Output::new(Level::Info);
        for piece in ["order ", "4711", " is ", "approved\r\nand ", "sent\n\n"] {
            scene.service.write(&output.clone(), piece.as_bytes());
        }
        scene.check(&["order 4711 is approved", "and sent", ""]);
        scene.service.end_line(&output);
        scene.check(&["order 4711 is approved", "and sent", ""]);
    }

    #[test]
    fn the_end_of_a_call_ends_its_line() {
        let scene = Scene::new();
        let outputs = [Output::new(Level::Info), Output::new(Level::Warn)];
        scene.service.write(&outputs[0], b"one");
        scene.service.write(&outputs[1], b"another");
        scene.check(&[]);
        for output in &outputs {
            scene.service.end_line(output);
        }
        scene.check(&["one", "another"]);
    }

    #[test]
    fn a_piece_waits_for_a_second() {
        let scene = Scene::new();
        let output = Output::new(Level::Info);
        for round in 1..4 {
            scene.service.write(&output, b"name? ");
            scene.service.end_old_lines();
            scene.check(&vec!["name? "; round - 1]);
            *lock(&scene.clock.0) += WAIT_MAX;
            scene.service.end_old_lines();
            scene.check(&vec!["name? "; round]);
            assert_eq!(lock(&scene.service.unfinished.0).len(), 0);
        }
        // An output is registered only once, and is removed after it is dropped.
        scene.service.write(&output, b"x");
        scene.service.write(&output, b"\n");
        scene.service.write(&output, b"y");
        assert_eq!(lock(&scene.service.unfinished.0).len(), 1);
        drop(output);
        scene.service.end_old_lines();
        assert_eq!(lock(&scene.service.unfinished.0).len(), 0);
    }

    #[test]
    fn a_line_without_end_is_cut() {
        let scene = Scene::new();
        let output = Output::new(Level::Info);
        for _ in 0..9 {
            scene.service.write(&output, &[b'x'; 2_000]);
        }
        let lines = scene.log.lock().last(100, |_| true);
        let lengths: Vec<usize> = lines.iter().map(|line| line.message.len()).collect();
        assert_eq!(lengths, [LINE_BYTES_MAX; 2]);
    }
}
