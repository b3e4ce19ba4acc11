//! Progress output: a bar on a terminal, plain lines otherwise.

use bookshop_os::console;
use indicatif::{ProgressBar, ProgressStyle};
use std::sync::Mutex;
use std::time::Duration;

/// Receives progress updates.
pub(super) trait Progress: Send + Sync {
    /// Reports a one-line message.
    fn say(&self, line: &str);

    /// Starts a task with `steps` steps.
    fn begin(&self, steps: usize);

    /// Starts the next step.
    fn step(&self, name: &str);

    /// Reports the duration of the current step.
    fn done(&self, name: &str, took: Duration);

    /// Reports that all steps have finished.
    fn end(&self);
}

/// Reports to standard error: a bar on a terminal, otherwise one line per step.
#[derive(Default)]
pub(super) struct Console {
    bar: Mutex<Option<ProgressBar>>,
}

impl Console {
    fn with_bar(&self, act: impl FnOnce(&ProgressBar)) -> bool {
        let bar = self
            .bar
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner);
        bar.as_ref().map(act).is_some()
    }
}

impl Progress for Console {
    fn say(&self, line: &str) {
        // Print the line above an active bar.
        if !self.with_bar(|bar| bar.suspend(|| console::line(line))) {
            console::line(line);
        }
    }

    fn begin(&self, steps: usize) {
        if console::is_watched() {
            let style = ProgressStyle::with_template("compiling [{bar:24}] {pos}/{len} {msg}")
                .expect("the template is valid");
            let bar = ProgressBar::new(steps as u64).with_style(style.progress_chars("=> "));
            *self
                .bar
                .lock()
                .unwrap_or_else(std::sync::PoisonError::into_inner) = Some(bar);
        }
    }

    fn step(&self, name: &str) {
        self.with_bar(|bar| {
            bar.set_message(name.to_owned());
            bar.tick();
        });
    }

    fn done(&self, name: &str, took: Duration) {
        if !self.with_bar(|bar| bar.inc(1)) {
            console::line(&format!("compiled {name} in {:.1} s", took.as_secs_f64()));
        }
    }

    fn end(&self) {
        if let Some(bar) = self
            .bar
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner)
            .take()
        {
            bar.finish_and_clear();
        }
    }
}
