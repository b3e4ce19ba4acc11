//! Every statement on the guarantee pages must have a line in `tests/guarantees.txt`, and every
//! test named there must exist.
//!
//! A statement is a sentence or a table row. The file's first lines describe its format.

use super::Problem;
use super::tree::Tree;
use std::collections::BTreeSet;

const MAP: &str = "tests/guarantees.txt";
const PAGES: [&str; 2] = ["docs/guarantees.md", "docs/stores.md"];

/// One line of the map.
struct Entry<'a> {
    line: usize,
    page: &'a str,
    /// The beginning of a statement.
    quote: &'a str,
    /// Names of tests, or `none: REASON`.
    tests: &'a str,
}

/// Reports statements without a line, and invalid lines.
pub fn check(tree: &Tree) -> Vec<Problem> {
    let text = |path: &str| {
        let file = tree.files.iter().find(|file| file.path == path);
        file.map_or("", |file| file.text.as_str())
    };
    let mut problems = Vec::new();
    let mut report = |file: &str, line, message| {
        problems.push(Problem {
            file: file.to_owned(),
            line,
            rule: "guarantees",
            message,
        });
    };
    let (entries, tests) = (entries(text(MAP)), tests(tree));
    for (page, (line, statement)) in PAGES.iter().flat_map(|page| {
        statements(text(page))
            .into_iter()
            .map(move |it| (*page, it))
    }) {
        let covers = |entry: &Entry<'_>| entry.page == page && statement.starts_with(entry.quote);
        if !entries.iter().any(covers) {
            let quote: String = statement.chars().take(40).collect();
            report(
                page,
                line,
                format!("add a line to {MAP} with the tests of: {quote}"),
            );
        }
    }
    for entry in &entries {
        let quoted = statements(text(entry.page)).into_iter();
        let count = quoted.filter(|(_, it)| it.starts_with(entry.quote)).count();
        if count != 1 {
            let message = format!(
                "{count} statements of {} begin like this; quote exactly one",
                entry.page
            );
            report(MAP, entry.line, message);
        }
        if entry.tests.is_empty() {
            report(
                MAP,
                entry.line,
                "end the line with \"=> TEST...\" or \"=> none: REASON\"".to_owned(),
            );
        } else if !entry.tests.starts_with("none: ") {
            for name in entry
                .tests
                .split_whitespace()
                .filter(|it| !tests.contains(it))
            {
                report(MAP, entry.line, format!("no test is called {name}"));
            }
        }
    }
    problems
}

fn entries(map: &str) -> Vec<Entry<'_>> {
    let (mut entries, mut page) = (Vec::new(), "");
    for (line, text) in (1..).zip(map.lines()) {
        if let Some(named) = PAGES.iter().find(|page| text == format!("[{page}]")) {
            page = named;
        } else if !text.is_empty() && !text.starts_with('#') {
            let (quote, tests) = text.split_once(" => ").unwrap_or((text, ""));
            entries.push(Entry {
                line,
                page,
                quote,
                tests,
            });
        }
    }
    entries
}

/// Returns a page's sentences and table rows with their line numbers. Skips headings, table headers
/// and code blocks.
fn statements(page: &str) -> Vec<(usize, &str)> {
    let lines: Vec<&str> = page.lines().map(str::trim).collect();
    let is_rule = |line: &&str| line.starts_with("|-");
    let (mut statements, mut is_code) = (Vec::new(), false);
    for (index, line) in lines.iter().enumerate() {
        let is_fence = line.starts_with("```");
        is_code ^= is_fence;
        let is_title = line.starts_with('#') || (line.starts_with("**") && line.ends_with("**"));
        let is_head = is_rule(line) || lines.get(index + 1).is_some_and(is_rule);
        if is_code || is_fence || is_title || is_head || line.is_empty() {
            continue;
        }
        match line.strip_prefix("| ") {
            Some(row) => statements.push((index + 1, row)),
            None => {
                let sentences = line.trim_start_matches("- ").split(". ");
                statements.extend(sentences.map(|sentence| (index + 1, sentence)));
            }
        }
    }
    statements
}

/// Returns the names of all functions with a test attribute.
fn tests(tree: &Tree) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for file in tree.files.iter().filter(|file| file.extension() == "rs") {
        let mut is_test = false;
        for line in file.text.lines().map(str::trim) {
            is_test |= line == "#[test]" || line.starts_with("#[tokio::test");
            if is_test && let Some(rest) = line.trim_start_matches("async ").strip_prefix("fn ") {
                names.extend(rest.split('(').next());
                is_test = false;
            }
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::super::testing;

    const PAGE: &str = "# Stores\nIt keeps keys. It is fast.\n\n```toml\nttl = 1\n```\n| what | limit |\n|---|---|\n| a key | 3,000 |\n";
    const CODE: &str = "#[tokio::test]\nasync fn keeps() {}\nfn helper() {}\n";
    const MAP: &str = "# A comment\n[docs/stores.md]\nIt keeps => keeps\nIt is fast => none: measured\na key | => keeps\n";

    #[track_caller]
    fn check(page: &str, map: &str, expected: &[&str]) {
        let files = [
            ("docs/stores.md", page),
            (super::MAP, map),
            ("tests/it/a.rs", CODE),
        ];
        testing::check(super::check, &files, expected);
    }

    #[test]
    fn every_sentence_and_row_needs_a_line() {
        check(PAGE, MAP, &[]);
        let missing = "docs/stores.md:10: add a line to tests/guarantees.txt with the tests of: a value | 1 |";
        check(&format!("{PAGE}| a value | 1 |\n"), MAP, &[missing]);
    }

    #[test]
    fn a_line_quotes_one_statement_and_names_real_tests() {
        let check_line = |line: &str, expected: &str| {
            let expected = format!("tests/guarantees.txt:6: {expected}");
            check(PAGE, &format!("{MAP}{line}\n"), &[&expected]);
        };
        check_line(
            "It was => keeps",
            "0 statements of docs/stores.md begin like this; quote exactly one",
        );
        check_line(
            "It => keeps",
            "2 statements of docs/stores.md begin like this; quote exactly one",
        );
        check_line("It keeps => helper", "no test is called helper");
        check_line(
            "It keeps",
            "end the line with \"=> TEST...\" or \"=> none: REASON\"",
        );
    }
}
