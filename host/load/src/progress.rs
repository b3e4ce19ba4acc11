//! Progress bar, shown only on a terminal and only after the first second.

use crate::tally::Outcomes;
use indicatif::{ProgressBar, ProgressStyle};
use std::io::{IsTerminal, stderr};
use std::time::{Duration, Instant};

/// Shorter runs show no bar.
const SHOWN_AFTER: Duration = Duration::from_secs(1);

/// The progress bar.
pub struct Progress {
    begin: Instant,
    bar: Option<ProgressBar>,
}

impl Default for Progress {
    fn default() -> Self {
        Self {
            begin: Instant::now(),
            bar: None,
        }
    }
}

impl Progress {
    /// Shows how many of `all` orders have been sent and have finished.
    pub fn ordering(&mut self, total: &Outcomes, all: u32) {
        let answered = total.approved + total.rejected + total.refused;
        let doing = format!("orders, {} approved; Ctrl-C stops the load", total.approved);
        self.show(answered + total.unanswered, all.into(), doing);
    }

    /// Shows that `done` of `all` approved orders have been processed.
    pub fn carrying_out(&mut self, done: usize, all: usize) {
        let doing = "processed; Ctrl-C stops waiting".to_owned();
        self.show(done as u64, all as u64, doing);
    }

    /// Clears the bar.
    pub fn end(&mut self) {
        if let Some(bar) = self.bar.take() {
            bar.finish_and_clear();
        }
    }

    fn show(&mut self, done: u64, all: u64, doing: String) {
        if self.bar.is_none() && self.begin.elapsed() >= SHOWN_AFTER && stderr().is_terminal() {
            let style = ProgressStyle::with_template("[{bar:24}] {pos}/{len} {msg}")
                .expect("the template is valid");
            self.bar = Some(ProgressBar::new(all).with_style(style.progress_chars("=> ")));
        }
        if let Some(bar) = &self.bar {
            bar.set_length(all);
            bar.set_position(done);
            bar.set_message(doing);
        }
    }
}
