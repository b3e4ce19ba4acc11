//! Statements that the host rejects with a hint, because they would bypass the host's transaction
//! control or be undone immediately by the session reset.
//!
//! Isolation between calls does not depend on this list. It comes from the reset and from the
//! server's transaction status.

use super::Error;

/// The context in which a statement runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StatementContext {
    /// Outside an explicit transaction.
    Alone,
    /// In a transaction.
    Transaction,
}

/// Rejects a statement that would begin or end a transaction, or leave state in the session.
///
/// # Errors
/// [`Error::Invalid`], with a hint about the alternative.
pub(super) fn check(text: &str, place: StatementContext) -> Result<(), Error> {
    if text.contains('\0') {
        return Err(Error::Invalid(
            "the statement contains a NUL byte; pass values as parameters".into(),
        ));
    }
    let mut words = Words(text);
    let (first, second) = (words.next().unwrap_or(""), words.next().unwrap_or(""));
    let is = |word: &str, others: &[&str]| others.iter().any(|it| word.eq_ignore_ascii_case(it));
    let third = words.next().unwrap_or("");
    let is_to = is(second, &["to"]) || (is(second, &["work", "transaction"]) && is(third, &["to"]));
    let instead = if is(first, &["rollback"]) && is_to && place == StatementContext::Transaction {
        return Ok(());
    } else if is(
        first,
        &["begin", "start", "commit", "end", "rollback", "abort"],
    ) {
        "use the transaction functions begin, commit and rollback"
    } else if is(first, &["set", "reset"])
        && !(place == StatementContext::Transaction
            && is(second, &["local", "transaction", "constraints"]))
    {
        "the session is reset after each transaction; begin a transaction and use SET LOCAL in it"
    } else if is(
        first,
        &["prepare", "deallocate", "discard", "listen", "unlisten"],
    ) {
        "the session is reset after each transaction, and the host prepares statements itself"
    } else if place == StatementContext::Alone
        && is(first, &["savepoint", "release", "lock", "declare"])
    {
        "its effect ends with its transaction, so begin one first"
    } else if is(first, &["copy"]) {
        "use INSERT with several rows, or SELECT"
    } else {
        return Ok(());
    };
    let word = first.to_ascii_uppercase();
    Err(Error::Invalid(format!(
        "{word} cannot be used here: {instead}"
    )))
}

/// Iterates over the leading alphabetic words of SQL, skipping comments and empty statements.
struct Words<'a>(&'a str);

impl<'a> Iterator for Words<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        loop {
            self.0 = self
                .0
                .trim_start_matches(|c: char| c.is_whitespace() || c == ';');
            if let Some(comment) = self.0.strip_prefix("--") {
                self.0 = comment
                    .split_once(['\n', '\r'])
                    .map_or("", |(_, rest)| rest);
            } else if let Some(comment) = self.0.strip_prefix("/*") {
                self.0 = after_comment(comment);
            } else {
                break;
            }
        }
        let end = self.0.find(|c: char| !c.is_ascii_alphabetic());
        let (word, rest) = self.0.split_at(end.unwrap_or(self.0.len()));
        self.0 = rest;
        (!word.is_empty()).then_some(word)
    }
}

/// Skips the rest of a block comment, including nested comments.
fn after_comment(mut text: &str) -> &str {
    let mut depth = 1_u32;
    while depth > 0 {
        let Some(at) = text.find(['*', '/']) else {
            return "";
        };
        text = &text[at..];
        let (change, taken) = match text {
            _ if text.starts_with("*/") => (-1, 2),
            _ if text.starts_with("/*") => (1, 2),
            _ => (0, 1),
        };
        depth = depth.saturating_add_signed(change);
        text = &text[taken..];
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_both(text: &str, alone: bool, in_transaction: bool) {
        let places = [StatementContext::Alone, StatementContext::Transaction];
        let passes = places.map(|place| check(text, place).is_ok());
        assert_eq!(passes, [alone, in_transaction], "{text}");
    }

    #[test]
    fn what_the_next_call_would_find_is_refused() {
        for text in [
            "BEGIN",
            ";BEGIN",
            "; /* a note */ ;commit",
            "-- a note\rCOMMIT",
            " start transaction",
            "-- a note\ncommit",
            "/* a /* nested */ note */ END;",
            "Rollback",
            "SET search_path = shop",
            "RESET ALL",
            "discard all",
            "PREPARE TRANSACTION 'a'",
            "COPY orders FROM STDIN",
            "SELECT 'a\0'",
        ] {
            check_both(text, false, false);
        }
        for text in [
            "SET LOCAL lock_timeout = '1s'",
            "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
            "rollback to before",
            "ROLLBACK WORK TO SAVEPOINT before",
            "SAVEPOINT before",
            "LOCK TABLE orders",
        ] {
            check_both(text, false, true);
        }
        for text in [
            "SELECT 1",
            "",
            "/* never ends",
            "(SELECT 1)",
            "WITH a AS (SELECT 1) SELECT * FROM a",
            "update settings set a = 1",
            "settle()",
        ] {
            check_both(text, true, true);
        }
    }
}
