//! Splits SQL text into statements, by the rules of `sqlite3_complete`: a semicolon ends a
//! statement unless it is quoted, in a comment, or in the body of a trigger.

use std::io::BufRead;

/// A statement, without the comments before it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Statement {
    /// The SQL, including its semicolon.
    pub text: String,
    /// The line on which it starts, counted from 1.
    pub line: usize,
    /// What its first words say about it.
    pub kind: Kind,
    /// False only if it certainly returns no rows.
    pub may_return_rows: bool,
}

/// The kinds of statement that the command treats differently.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Kind {
    /// Certainly only reads.
    Read,
    /// Starts a transaction.
    Begin,
    /// Commits a transaction.
    Commit,
    /// Rolls back a whole transaction.
    Rollback,
    /// Anything else, including `ROLLBACK TO`.
    #[default]
    Other,
}

/// How much of the current statement has been read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Position {
    #[default]
    Before,
    AfterExplain,
    AfterCreate,
    Inside,
    InTrigger,
    AfterTriggerStep,
    AfterTriggerEnd,
}

/// Collects lines until they form statements. It reads each byte once.
#[derive(Debug, Default)]
pub(super) struct Splitter {
    position: Position,
    /// The delimiter that ends the open string, identifier or comment.
    closing: Option<&'static str>,
    text: String,
    kind: Kind,
    may_return_rows: bool,
    first_line: usize,
    lines: usize,
}

impl Splitter {
    /// Reads one line, including its line break, and returns the statements that end on it.
    pub(super) fn push(&mut self, line: &str) -> Vec<Statement> {
        self.lines += 1;
        let mut rest = match self.is_empty() {
            true => line.trim_start_matches('\u{feff}'),
            false => line,
        };
        let mut complete = Vec::new();
        while !rest.is_empty() {
            let (length, is_significant) = self.scan(rest);
            let (token, after) = rest.split_at(length);
            rest = after;
            let is_last = is_significant && self.advance(token);
            if self.position != Position::Before {
                self.text.push_str(token);
            }
            if is_last {
                complete.extend(self.take());
            }
        }
        complete
    }

    /// Returns whether no statement or comment is unfinished.
    pub(super) fn is_empty(&self) -> bool {
        self.position == Position::Before && self.closing.is_none()
    }

    /// Removes and returns the current statement, even if it lacks its semicolon.
    pub(super) fn take(&mut self) -> Option<Statement> {
        self.closing = None;
        let position = std::mem::take(&mut self.position);
        (position != Position::Before).then(|| Statement {
            text: std::mem::take(&mut self.text),
            line: self.first_line,
            kind: self.kind,
            may_return_rows: self.may_return_rows,
        })
    }

    /// Returns the length of the first token, and whether it can change the position.
    fn scan(&mut self, text: &str) -> (usize, bool) {
        if let Some(closing) = self.closing {
            let end = text.find(closing).map(|start| start + closing.len());
            self.closing = self.closing.filter(|_| end.is_none());
            return (end.unwrap_or(text.len()), false);
        }
        let is_word =
            |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$' | 0x80..);
        let (closing, token) = match text.as_bytes() {
            [b'-', b'-', ..] => (None, (text.len(), false)),
            [b'/', b'*', ..] => (Some("*/"), (2, false)),
            [b'\'', ..] => (Some("'"), (1, true)),
            [b'"', ..] => (Some("\""), (1, true)),
            [b'`', ..] => (Some("`"), (1, true)),
            [b'[', ..] => (Some("]"), (1, true)),
            [byte, ..] if byte.is_ascii_whitespace() => (None, (1, false)),
            _ => (
                None,
                (text.bytes().take_while(is_word).count().max(1), true),
            ),
        };
        self.closing = closing;
        token
    }

    /// Moves past a token, and returns whether it ends the statement.
    fn advance(&mut self, token: &str) -> bool {
        use Position::*;
        let is = |word: &str| token.eq_ignore_ascii_case(word);
        if self.position == Before {
            self.first_line = self.lines;
            self.kind = kind_of(token);
            self.may_return_rows =
                self.kind == Kind::Read || ["with", "explain", "pragma"].into_iter().any(is);
        } else if is("returning") {
            self.may_return_rows = true;
        } else if self.kind == Kind::Rollback && is("to") {
            self.kind = Kind::Other;
        }
        self.position = match self.position {
            Before if token == ";" => Before,
            InTrigger | AfterTriggerStep if token == ";" => AfterTriggerStep,
            _ if token == ";" => return true,
            Before if is("explain") => AfterExplain,
            AfterExplain if is("query") || is("plan") => AfterExplain,
            Before | AfterExplain if is("create") => AfterCreate,
            AfterCreate if is("temp") || is("temporary") => AfterCreate,
            AfterCreate if is("trigger") => InTrigger,
            AfterTriggerStep if is("end") => AfterTriggerEnd,
            InTrigger | AfterTriggerStep | AfterTriggerEnd => InTrigger,
            Before | AfterExplain | AfterCreate | Inside => Inside,
        };
        false
    }
}

fn kind_of(first_word: &str) -> Kind {
    match first_word.to_ascii_lowercase().as_str() {
        "select" | "values" => Kind::Read,
        "begin" => Kind::Begin,
        "commit" | "end" => Kind::Commit,
        "rollback" => Kind::Rollback,
        _ => Kind::Other,
    }
}

/// Passes each statement of `input` to `visit`. The last one needs no semicolon.
///
/// # Errors
/// The input is unreadable or not UTF-8 text, or `visit` fails. The message names the line.
pub(super) fn for_each(
    mut input: impl BufRead,
    mut visit: impl FnMut(Statement) -> Result<(), String>,
) -> Result<(), String> {
    let mut visit = |statement: Statement| {
        let line = statement.line;
        visit(statement).map_err(|error| format!("line {line}: {error}"))
    };
    let (mut splitter, mut bytes) = (Splitter::default(), Vec::new());
    loop {
        bytes.clear();
        let read = input.read_until(b'\n', &mut bytes);
        if read.map_err(|error| error.to_string())? == 0 {
            return splitter.take().map_or(Ok(()), visit);
        }
        // SQLite would ignore everything after a NUL.
        let Some(line) = str::from_utf8(&bytes).ok().filter(|it| !it.contains('\0')) else {
            let number = splitter.lines + 1;
            return Err(format!(
                "line {number} is not UTF-8 text; save the SQL as UTF-8"
            ));
        };
        splitter.push(line).into_iter().try_for_each(&mut visit)?;
    }
}

/// Appends a semicolon to a definition from `sqlite_schema`, which may end in an open comment.
pub(super) fn terminated(definition: &str) -> String {
    let is_complete = |text: &String| {
        let mut splitter = Splitter::default();
        let mut lines = text.split_inclusive('\n');
        lines.any(|line| !splitter.push(line).is_empty())
    };
    let mut candidates = [";", "\n;"]
        .into_iter()
        .map(|end| format!("{definition}{end}"));
    candidates
        .find(is_complete)
        .unwrap_or_else(|| format!("{definition}*/;"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(text: impl AsRef<[u8]>) -> Result<Vec<Statement>, String> {
        let mut all = Vec::new();
        for_each(text.as_ref(), |statement| {
            all.push(statement);
            Ok(())
        })?;
        Ok(all)
    }

    #[track_caller]
    fn check(text: &str, expected: &[&str]) {
        let texts: Vec<String> = split(text).unwrap().into_iter().map(|it| it.text).collect();
        assert_eq!(texts, expected);
    }

    #[test]
    fn only_a_bare_semicolon_ends_a_statement() {
        check("a; b;;\n c", &["a;", "b;", "c"]);
        check(
            "a ';''\n;' \";\" `;` [;]; é;",
            &["a ';''\n;' \";\" `;` [;];", "é;"],
        );
        check(
            "-- ;'\na /* ;\n' */ -- ;\n; /* open",
            &["a /* ;\n' */ -- ;\n;"],
        );
        check("\u{feff}a;\r\nb\r\n;\r\n", &["a;", "b\r\n;"]);
        check(" \n-- nothing", &[]);
    }

    #[test]
    fn a_trigger_ends_after_its_body() {
        let trigger = "Create TRIGGER t AFTER INSERT ON a BEGIN\nSELECT CASE 1 WHEN 1 THEN 2 END;\nSELECT 1; /**/ end\n;";
        check(&format!("{trigger} b;"), &[trigger, "b;"]);
        check(
            "CREATE TABLE trigger(a); b;",
            &["CREATE TABLE trigger(a);", "b;"],
        );
    }

    #[test]
    fn a_statement_has_its_line_and_kind() {
        let all = split("begin;\n\n/**/ SELECT\n1; ROLLBACK TO a;\nrollback; END").unwrap();
        let all: Vec<_> = all.iter().map(|it| (it.line, it.kind)).collect();
        use Kind::*;
        assert_eq!(
            all,
            [
                (1, Begin),
                (3, Read),
                (4, Other),
                (5, Rollback),
                (5, Commit)
            ]
        );
    }

    #[test]
    fn no_statement_with_rows_is_overlooked() {
        let all = split(
            "values (1); WITH a; explain a; PRAGMA a; DELETE FROM a RETURNING b; INSERT INTO a SELECT 'returning'",
        );
        let all: Vec<_> = all.unwrap().iter().map(|it| it.may_return_rows).collect();
        assert_eq!(all, [true, true, true, true, true, false]);
    }

    #[test]
    fn binary_input_is_refused_with_its_line() {
        for text in [b"a;\n\xe4;", b"a;\n\0;"] {
            assert!(split(text).unwrap_err().starts_with("line 2 is not UTF-8"));
        }
    }

    #[test]
    fn a_semicolon_is_never_added_inside_a_comment() {
        let ends = ["a '--'", "a -- b", "a /* b"].map(terminated);
        assert_eq!(ends, ["a '--';", "a -- b\n;", "a /* b*/;"]);
    }
}
