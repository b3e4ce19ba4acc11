//! Standard output and colour.

use bookshop_os::{console, process};
use serde::Serialize;
use std::io::{self, IsTerminal, Write};

/// Writes lines to standard output. Terminal control characters are escaped, even if the output is
/// not a terminal.
///
/// # Errors
/// Any I/O error. `BrokenPipe` means that the reader has gone, which is not a failure of the
/// command.
pub(super) fn line(text: &str) -> io::Result<()> {
    match Style::of_stdout().is_coloured {
        true => write(&console::visible_with_looks(text)),
        false => write(&console::visible(text, console::IN_TEXT)),
    }
}

/// Writes a file's text to standard output: unchanged if redirected, and escaped as in [`line`] on
/// a terminal.
///
/// # Errors
/// See [`line`].
pub(super) fn file(text: &str) -> io::Result<()> {
    match io::stdout().is_terminal() {
        true => line(&text.replace("\r\n", "\n")),
        false => write(text),
    }
}

fn write(text: &str) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(format!("{text}\n").as_bytes())?;
    stdout.flush()
}

/// Writes a value as indented JSON, followed by a newline.
///
/// # Errors
/// See [`line`].
pub(super) fn json(value: &impl Serialize) -> io::Result<()> {
    write(&console::visible_json(&serde_json::to_string_pretty(
        value,
    )?))
}

/// Writes a value as one line of JSON, for streams of values.
///
/// # Errors
/// See [`line`].
pub(crate) fn json_line(value: &impl Serialize) -> io::Result<()> {
    write(&console::visible_json(&serde_json::to_string(value)?))
}

/// Colour settings for an output stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Style {
    is_coloured: bool,
}

/// The style of a piece of text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TextStyle {
    /// Unstyled.
    Plain,
    /// A heading.
    Bold,
    /// Less important.
    Dim,
    /// Healthy.
    Good,
    /// In transition, or deliberately stopped.
    Warn,
    /// Failed.
    Bad,
}

impl Style {
    /// No colour, regardless of the terminal.
    #[cfg(test)]
    pub(crate) const PLAIN: Self = Self { is_coloured: false };

    /// Returns the style of a colour terminal.
    #[cfg(test)]
    #[must_use]
    pub(crate) fn of_terminal() -> Self {
        Self { is_coloured: true }
    }

    /// Returns whether the output is a terminal and the user has not requested plain text.
    #[must_use]
    pub(crate) fn is_seen(self) -> bool {
        self.is_coloured
    }

    /// Uses colour if standard output is a terminal and NO_COLOR is not set
    /// (<https://no-color.org>).
    #[must_use]
    pub(crate) fn of_stdout() -> Self {
        Self {
            is_coloured: io::stdout().is_terminal() && is_wanted(),
        }
    }

    /// Like [`Self::of_stdout`], for standard error.
    #[must_use]
    pub(crate) fn of_stderr() -> Self {
        Self {
            is_coloured: io::stderr().is_terminal() && is_wanted(),
        }
    }

    /// Styles `text`, escaping any control sequences in it.
    #[must_use]
    pub(crate) fn paint(self, paint: TextStyle, text: &str) -> String {
        let [end, bold, dim, bad, good, warn] = console::LOOKS;
        let text = console::visible(text, console::IN_TEXT);
        let look = match paint {
            TextStyle::Plain => return text.into_owned(),
            TextStyle::Bold => bold,
            TextStyle::Dim => dim,
            TextStyle::Good => good,
            TextStyle::Warn => warn,
            TextStyle::Bad => bad,
        };
        if self.is_coloured && !text.is_empty() {
            format!("{look}{text}{end}")
        } else {
            text.into_owned()
        }
    }

    /// Styles a heading.
    #[must_use]
    pub(crate) fn bold(self, text: &str) -> String {
        self.paint(TextStyle::Bold, text)
    }

    /// Styles an error.
    #[must_use]
    pub(crate) fn bad(self, text: &str) -> String {
        self.paint(TextStyle::Bad, text)
    }
}

fn is_wanted() -> bool {
    process::variable("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Formats a size: `61.2 KiB`.
#[must_use]
pub(super) fn size(bytes: u64) -> String {
    #[allow(
        clippy::cast_precision_loss,
        reason = "only one decimal place is shown"
    )]
    let scaled = |unit: u64| bytes as f64 / unit as f64;
    match bytes {
        0..1024 => format!("{bytes} B"),
        1024..1_048_576 => format!("{:.1} KiB", scaled(1 << 10)),
        _ => format!("{:.1} MiB", scaled(1 << 20)),
    }
}

/// Formats a duration: `850 us`, `1.25 ms`, `3.20 s`.
#[must_use]
pub(super) fn microseconds(value: u64) -> String {
    #[allow(
        clippy::cast_precision_loss,
        reason = "only two decimal places are shown"
    )]
    let scaled = |unit: u64| value as f64 / unit as f64;
    match value {
        0..1000 => format!("{value} us"),
        1000..1_000_000 => format!("{:.2} ms", scaled(1000)),
        _ => format!("{:.2} s", scaled(1_000_000)),
    }
}

/// Formats an uptime: `42 s`, `7 min 3 s`, `3 h 20 min`, `5 d 2 h`.
#[must_use]
pub(super) fn uptime(seconds: u64) -> String {
    let (minutes, hours, days) = (seconds / 60, seconds / 3600, seconds / 86_400);
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{minutes} min {} s", seconds % 60),
        3600..86_400 => format!("{hours} h {} min", minutes % 60),
        _ => format!("{days} d {} h", hours % 24),
    }
}

/// Formats a count with a singular or plural noun: `1 host`, `3 hosts`.
#[must_use]
pub(super) fn count(number: usize, thing: &str) -> String {
    let ending = if number == 1 { "" } else { "s" };
    format!("{number} {thing}{ending}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_have_a_unit_of_their_size() {
        let sizes = [0, 1023, 1024, 62_694, 20_447_232].map(size);
        assert_eq!(sizes, ["0 B", "1023 B", "1.0 KiB", "61.2 KiB", "19.5 MiB"]);
        let times = [7, 999, 1250, 3_200_000].map(microseconds);
        assert_eq!(times, ["7 us", "999 us", "1.25 ms", "3.20 s"]);
        let uptimes = [0, 59, 423, 12_000, 440_000].map(uptime);
        assert_eq!(
            uptimes,
            ["0 s", "59 s", "7 min 3 s", "3 h 20 min", "5 d 2 h"]
        );
    }

    #[test]
    fn colour_is_only_for_terminals() {
        assert_eq!(Style::PLAIN.bad("error:"), "error:");
        assert_eq!(
            Style { is_coloured: true }.bad("error:"),
            "\u{1b}[31merror:\u{1b}[0m"
        );
    }
}
