//! Progress of a transfer: a bar on a terminal, and otherwise a line for every 64 MiB.

use bookshop_os::console;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

const LINE_EVERY_BYTES: u64 = 64 << 20;

/// The progress of one transfer. Dropping it removes the bar.
pub(super) struct Transfer(ProgressBar);

impl Transfer {
    /// Starts a transfer of `bytes`, which `verb` describes.
    pub(super) fn new(verb: &'static str, bytes: u64) -> Self {
        let style = ProgressStyle::with_template("{msg} [{bar:24}] {bytes}/{total_bytes}");
        let style = style.expect("the template is valid").progress_chars("=> ");
        let bar = ProgressBar::new(bytes).with_style(style).with_message(verb);
        Self(bar.with_finish(ProgressFinish::AndClear))
    }

    /// Records that `bytes` have been transferred in total.
    pub(super) fn reach(&self, bytes: u64) {
        let Self(bar) = self;
        if bar.is_hidden() && bytes / LINE_EVERY_BYTES > bar.position() / LINE_EVERY_BYTES {
            let total = bar.length().unwrap_or_default();
            console::line(&format!(
                "{}: {} of {} MiB",
                bar.message(),
                bytes >> 20,
                total >> 20
            ));
        }
        bar.set_position(bytes);
    }
}
