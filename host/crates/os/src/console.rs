//! Console I/O, with escaping of characters that could control a terminal.

use super::json_stderr;
use std::borrow::Cow;
use std::io::{self, BufRead, IsTerminal, Read, Write};

/// Control characters left unescaped in multi-line text.
pub const IN_TEXT: &[char] = &['\n', '\t'];
/// Control characters left unescaped in a single line.
pub const IN_LINE: &[char] = &['\t'];

/// The ANSI styles that the binary uses. The first resets the others.
pub const LOOKS: [&str; 6] = [
    "\u{1b}[0m",
    "\u{1b}[1m",
    "\u{1b}[2m",
    "\u{1b}[31m",
    "\u{1b}[32m",
    "\u{1b}[33m",
];

/// Returns whether a terminal would act on a character instead of displaying it: C0 and C1
/// controls, bidirectional marks, and Unicode line separators. Text from clients and components can
/// contain these by mistake or to deceive.
fn is_unseen(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
        )
}

fn written_out<'a>(text: &'a str, kept: &[char], write: impl Fn(char) -> String) -> Cow<'a, str> {
    let is_meant = |character: char| is_unseen(character) && !kept.contains(&character);
    if !text.contains(is_meant) {
        return Cow::Borrowed(text);
    }
    let mut seen = String::with_capacity(text.len() + 16);
    for character in text.chars() {
        match is_meant(character) {
            true => seen.push_str(&write(character)),
            false => seen.push(character),
        }
    }
    Cow::Owned(seen)
}

/// Makes `text` safe to display. Escapes invisible characters other than `kept`, for example as
/// `\u{9b}`.
#[must_use]
pub fn visible<'a>(text: &'a str, kept: &[char]) -> Cow<'a, str> {
    written_out(text, kept, |character| {
        character.escape_default().to_string()
    })
}

/// Like [`visible`] for JSON. The result parses to the same value.
#[must_use]
pub fn visible_json(text: &str) -> Cow<'_, str> {
    // All these characters fit in four hex digits, and occur only inside strings.
    written_out(text, IN_TEXT, |character| {
        format!("\\u{:04x}", u32::from(character))
    })
}

/// Like [`visible`], but preserves the styles in [`LOOKS`].
#[must_use]
pub fn visible_with_looks(text: &str) -> Cow<'_, str> {
    let Some(first) = text.find('\u{1b}') else {
        return visible(text, IN_TEXT);
    };
    let mut seen = String::with_capacity(text.len());
    let (plain, mut rest) = text.split_at(first);
    seen.push_str(&visible(plain, IN_TEXT));
    while !rest.is_empty() {
        let look = LOOKS.iter().find(|look| rest.starts_with(**look));
        let taken = look.map_or(1, |look| look.len());
        let next = rest[taken..]
            .find('\u{1b}')
            .map_or(rest.len(), |next| taken + next);
        match look {
            Some(look) => {
                seen.push_str(look);
                seen.push_str(&visible(&rest[taken..next], IN_TEXT));
            }
            None => seen.push_str(&visible(&rest[..next], IN_TEXT)),
        }
        rest = &rest[next..];
    }
    Cow::Owned(seen)
}

/// Writes one line to standard error. If standard error is closed, the line is silently lost.
pub fn line(text: &str) {
    if json_stderr::is_on() {
        return json_stderr::say(text);
    }
    let text = match is_watched() {
        true => visible_with_looks(text),
        false => visible(text, IN_TEXT),
    };
    let mut stderr = std::io::stderr().lock();
    // A single write, so that lines from several processes do not interleave.
    let _ = stderr.write_all(format!("{text}\n").as_bytes());
}

/// Returns whether standard error is a terminal.
#[must_use]
pub fn is_watched() -> bool {
    std::io::stderr().is_terminal()
}

/// Returns whether the session is interactive, so that the user can be prompted.
#[must_use]
pub fn is_answered() -> bool {
    io::stdin().is_terminal() && is_watched()
}

/// Prompts for confirmation, and accepts `y` or `yes`. Blocks the thread, so use it only in a
/// command that does nothing else.
///
/// # Errors
/// Standard input cannot be read.
pub fn confirm(question: &str) -> io::Result<bool> {
    let answer = ask(&format!("{question} [y/N]"))?;
    Ok(matches!(answer.to_ascii_lowercase().as_str(), "y" | "yes"))
}

/// Prompts for one line and returns it trimmed, or empty at the end of standard input. Blocks like
/// [`confirm`].
///
/// # Errors
/// Standard input cannot be read.
pub fn ask(question: &str) -> io::Result<String> {
    /// Longer than any valid reply.
    const ANSWER_BYTES_MAX: u64 = 64;
    let mut stderr = io::stderr().lock();
    // If standard error is closed, the prompt is lost and an empty reply counts as no.
    let _ = stderr.write_all(format!("{question} ").as_bytes());
    let _ = stderr.flush();
    drop(stderr);
    let mut answer = String::new();
    io::stdin()
        .lock()
        .take(ANSWER_BYTES_MAX)
        .read_line(&mut answer)?;
    Ok(answer.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_terminal_would_obey_is_written_out() {
        let check = |text: &str, expected: &str| assert_eq!(visible(text, IN_TEXT), expected);
        check("größe\t→ ״שלום״\n", "größe\t→ ״שלום״\n");
        check(
            "\u{1b}[2J\u{9b}2J\u{7f}\r\u{8}",
            r"\u{1b}[2J\u{9b}2J\u{7f}\r\u{8}",
        );
        check(
            "a\u{202e}b\u{2066}c\u{200f}d\u{2028}",
            r"a\u{202e}b\u{2066}c\u{200f}d\u{2028}",
        );
        assert_eq!(visible("two\nlines", IN_LINE), r"two\nlines");
    }

    #[test]
    fn json_stays_the_same_value() {
        let value = serde_json::json!({ "a\u{9b}": "\u{7f}\u{202e}\n\u{1b}ü" });
        let text = serde_json::to_string_pretty(&value).expect("text");
        let seen = visible_json(&text);
        assert!(!seen.contains(|it| is_unseen(it) && it != '\n'), "{seen:?}");
        let read: serde_json::Value = serde_json::from_str(&seen).expect("JSON");
        assert_eq!(read, value);
    }

    #[test]
    fn looks_stay_and_nothing_that_is_like_them() {
        let check = |text: &str, expected: &str| assert_eq!(visible_with_looks(text), expected);
        check(
            "a \u{1b}[31merror:\u{1b}[0m b",
            "a \u{1b}[31merror:\u{1b}[0m b",
        );
        check("\u{1b}[8mhidden\u{9b}31m", r"\u{1b}[8mhidden\u{9b}31m");
        check("\u{1b}", r"\u{1b}");
        check(
            "\u{1b}[31m\u{1b}]0;title\u{7}",
            "\u{1b}[31m\\u{1b}]0;title\\u{7}",
        );
    }
}
