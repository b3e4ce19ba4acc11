//! Reduces SQL to the text that traces and the list of slow statements show.
//!
//! Read-only clients see that text, so it must not contain data. Parameters never reach this module.
//! Literals and comments are removed here, because scripts and hand-built SQL carry data in them.

use crate::metrics::clean;
use std::iter::Peekable;
use std::str::Chars;

/// How much of a request's SQL is copied and scanned. A script can be many megabytes long.
const SCANNED_BYTES_MAX: usize = 4 << 10;

/// The beginning of the SQL of one statement, batch or script.
#[derive(Debug)]
pub struct StatementText {
    /// Scanned separately, so that an unclosed quote cannot invert the quoting of the next one.
    statements: Vec<String>,
    is_cut: bool,
}

impl StatementText {
    /// Copies the beginning of `statements`. A statement that repeats the previous one is left out.
    pub fn new<'a>(statements: impl IntoIterator<Item = &'a str>) -> Self {
        let (mut copies, mut room) = (Vec::<String>::new(), SCANNED_BYTES_MAX);
        let is_cut = statements.into_iter().any(|text| {
            if copies.last().is_some_and(|last| last == text) {
                return false;
            }
            let end = text.floor_char_boundary(room);
            copies.push(text[..end].to_owned());
            room -= end;
            end < text.len()
        });
        Self {
            statements: copies,
            is_cut,
        }
    }

    /// Returns the SQL on one line, with `?` for each literal and without comments. Text beyond
    /// `bytes_max` becomes `…`.
    #[must_use]
    pub fn redacted(&self, bytes_max: usize) -> String {
        let mut statements: Vec<String> = self.statements.iter().map(|it| redact(it)).collect();
        statements.retain(|text| !text.is_empty());
        statements.dedup();
        let mut text = clean(&statements.join("; "), usize::MAX);
        if self.is_cut || text.len() > bytes_max {
            text.truncate(text.floor_char_boundary(bytes_max.saturating_sub('…'.len_utf8())));
            text.push('…');
        }
        text
    }
}

/// Follows SQLite's tokenizer. An unclosed literal or comment extends to the end.
fn redact(sql: &str) -> String {
    let mut shown = String::new();
    let mut rest = sql.chars().peekable();
    while let Some(first) = rest.next() {
        match first {
            '\'' => {
                // A doubled quote continues the literal.
                while rest.any(|it| it == '\'') && rest.next_if_eq(&'\'').is_some() {}
                shown.push('?');
            }
            '"' | '`' | '[' => {
                shown.push(first);
                let last = if first == '[' { ']' } else { first };
                copy_while(&mut rest, &mut shown, |it| it != last);
                shown.extend(rest.next());
            }
            '-' if rest.next_if_eq(&'-').is_some() => {
                rest.find(|it| *it == '\n');
                separate(&mut shown);
            }
            '/' if rest.next_if_eq(&'*').is_some() => {
                while rest.any(|it| it == '*') && rest.next_if_eq(&'/').is_none() {}
                separate(&mut shown);
            }
            '0'..='9' => {
                while rest.next_if(|it| is_word(*it) || *it == '.').is_some() {}
                shown.push('?');
            }
            _ if first.is_ascii_whitespace() || first == '\u{feff}' => separate(&mut shown),
            // The digits of a name or a placeholder are not a number.
            _ if is_word(first) || "?:@".contains(first) => {
                shown.push(first);
                copy_while(&mut rest, &mut shown, is_word);
            }
            _ => shown.push(first),
        }
    }
    shown.truncate(shown.trim_end_matches([' ', ';']).len());
    shown
}

fn is_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || "_$".contains(character) || !character.is_ascii()
}

fn copy_while(rest: &mut Peekable<Chars<'_>>, shown: &mut String, keeps: impl Fn(char) -> bool) {
    shown.extend(std::iter::from_fn(|| rest.next_if(|it| keeps(*it))));
}

fn separate(shown: &mut String) {
    if !shown.is_empty() && !shown.ends_with(' ') {
        shown.push(' ');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(statements: &[&str], expected: &str) {
        let text = StatementText::new(statements.iter().copied());
        assert_eq!(text.redacted(48), expected);
    }

    #[test]
    fn literals_and_comments_are_removed() {
        check(&["SELECT 'it''s', x'00ff', ''"], "SELECT ?, x?, ?");
        check(&["SELECT 12, -1.5e3, 0xff, 1_000"], "SELECT ?, -?, ?, ?");
        check(&["a -- it's\r\n b /* it's **/ 'c'/*/ d"], "a b ?");
        check(&["SELECT 'unclosed"], "SELECT ?");
        check(&["SELECT 'unclosed", "SELECT 'b'"], "SELECT ?");
    }

    #[test]
    fn names_and_placeholders_stay() {
        check(
            &["t1.c2 = ?1, :3, @p4, $5, é6"],
            "t1.c2 = ?1, :3, @p4, $5, é6",
        );
        check(&[r#""it's 1" `2` [3'] 'a'"#], r#""it's 1" `2` [3'] ?"#);
    }

    #[test]
    fn the_text_is_one_printable_line() {
        check(&["\u{feff}SELECT\r\n\ta;\n"], "SELECT a");
        check(&["a", "a", "", "b 1", "b 2;"], "a; b ?");
        let text = StatementText::new(["\"\u{1b}[2J\n\""]).redacted(48);
        assert!(!text.contains(char::is_control), "{text:?}");
    }

    #[test]
    fn a_long_text_is_cut() {
        check(&[&"é".repeat(25)], &format!("{}…", "é".repeat(22)));
        let long = format!("a '{}' b", "é".repeat(SCANNED_BYTES_MAX));
        check(&[&long, "c"], "a ?…");
    }
}
