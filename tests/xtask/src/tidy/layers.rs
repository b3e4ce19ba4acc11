//! Enforces the host's layering: a directory in `host/src` may only use those below it in the table
//! of the architecture page.
//!
//! The table is the only definition of the order, so the documentation cannot diverge from the
//! check.

use super::Problem;
use super::source::Source;
use super::tree::{File, Tree};
use std::collections::BTreeSet;

/// The page with the table. Each directory has a row that starts with its name as `name/`, from the
/// top layer to the bottom.
const PAGE: &str = "docs/architecture.md";

/// The parent of the host's directories.
const FOLDER: &str = "host/src/";

/// Reports upward dependencies, and mismatches between the table and the directories.
pub fn check(tree: &Tree) -> Vec<Problem> {
    let order = order(tree);
    let rank = |name: &str| order.iter().position(|listed| listed == name);
    let rust = || tree.below(FOLDER).filter(|file| file.extension() == "rs");
    let folders: BTreeSet<&str> = rust().filter_map(folder).collect();
    let missing = folders.iter().filter(|name| rank(name).is_none());
    let gone = order.iter().filter(|name| !folders.contains(name.as_str()));
    let mut problems: Vec<Problem> = missing
        .map(|name| {
            (
                format!("{FOLDER}{name}"),
                format!(
                    "the directory {name} is not in the table of {PAGE}; add a row where it belongs"
                ),
            )
        })
        .chain(gone.map(|name| {
            (
                PAGE.to_owned(),
                format!("the table names the directory {name}, which does not exist"),
            )
        }))
        .map(|(file, message)| Problem {
            file,
            line: 0,
            rule: "layers",
            message,
        })
        .collect();
    for file in rust().filter(|file| !is_test(file)) {
        let Some(user) = folder(file) else { continue };
        let Some(from) = rank(user) else { continue };
        for (line, used) in uses(file, &folders) {
            if rank(&used).is_some_and(|to| to < from) {
                let message = format!(
                    "{user} uses {used}, which is above it in the table of {PAGE}; move the shared code to a lower layer, or pass it in"
                );
                problems.push(Problem {
                    file: file.path.clone(),
                    line,
                    rule: "layers",
                    message,
                });
            }
        }
    }
    problems
}

/// Returns the directories in table order.
fn order(tree: &Tree) -> Vec<String> {
    let page = tree.files.iter().find(|file| file.path == PAGE);
    let rows = page.map_or("", |page| page.text.as_str()).lines();
    let name = |row: &str| Some(row.strip_prefix("| `")?.split_once("/` |")?.0.to_owned());
    rows.filter_map(name).collect()
}

/// Returns whether a file contains only tests.
fn is_test(file: &File) -> bool {
    file.path.contains("/tests/") || file.path.ends_with("/tests.rs")
}

/// Returns the directory that a file belongs to, or `None` for the library and binary crate roots.
fn folder(file: &File) -> Option<&str> {
    let below = file.path.strip_prefix(FOLDER)?;
    below.split_once('/').map(|(folder, _)| folder)
}

/// Returns the directories that a file's code refers to, with line numbers. Skips its tests, which
/// may use anything.
fn uses(file: &File, folders: &BTreeSet<&str>) -> Vec<(usize, String)> {
    let code = Source::of(&file.text).code;
    let code = code
        .split_once("\nmod tests {")
        .map_or(code.as_str(), |(code, _)| code);
    let mut found: Vec<(usize, String)> = Vec::new();
    for (at, start) in code.match_indices("crate::") {
        let line = 1 + code[..at].matches('\n').count();
        found.extend(
            first_names(&code[at + start.len()..])
                .into_iter()
                .map(|name| (line, name)),
        );
    }
    found.retain(|(_, name)| folders.contains(name.as_str()));
    found
}

/// Returns the names that directly follow `crate::`: a single name, or those in a `{…}` group.
fn first_names(path: &str) -> Vec<String> {
    let Some(group) = path.strip_prefix('{') else {
        return vec![first_word(path)];
    };
    let mut names = Vec::new();
    let mut depth = 0;
    let mut expects_name = true;
    for (at, character) in group.char_indices() {
        match character {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => expects_name = true,
            _ if expects_name && !character.is_whitespace() => {
                names.push(first_word(&group[at..]));
                expects_name = false;
            }
            _ => {}
        }
    }
    names
}

fn first_word(text: &str) -> String {
    text.chars()
        .take_while(|character| character.is_alphanumeric() || *character == '_')
        .collect()
}

#[cfg(test)]
mod tests {
    use super::super::testing;

    const TABLE: &str = "| `router/` | routes |\n| `services/` | runs |\n| `os/` | touches |\n";

    /// `uses` is the content of host/src/USER.
    #[track_caller]
    fn check(user: &str, uses: &str, expected: &[&str]) {
        let path = format!("host/src/{user}");
        let others = ["router", "services", "os"].map(|name| format!("host/src/{name}/mod.rs"));
        let mut files: Vec<(&str, &str)> =
            others.iter().map(|other| (other.as_str(), "")).collect();
        files.push(("docs/architecture.md", TABLE));
        files.push((&path, uses));
        testing::check(super::check, &files, expected);
    }

    const UPWARDS: &str = "services uses router, which is above it in the table of docs/architecture.md; move the shared code to a lower layer, or pass it in";

    #[test]
    fn a_folder_may_use_itself_and_what_stands_below_it() {
        check(
            "router/led.rs",
            "use crate::services::Pool;\nuse crate::os::{Clock, Disk};",
            &[],
        );
        check("services/pool.rs", "use crate::services::instance;", &[]);
        check("lib.rs", "pub use crate::router::Router;", &[]);
    }

    #[test]
    fn a_folder_may_not_use_what_stands_above_it() {
        let at = |line: u32| format!("host/src/services/pool.rs:{line}: {UPWARDS}");
        check(
            "services/pool.rs",
            "//! A pool.\nuse crate::router::Router;",
            &[&at(2)],
        );
        check(
            "services/pool.rs",
            "fn f() { crate::router::f() }",
            &[&at(1)],
        );
        check(
            "services/pool.rs",
            "use crate::{os::{self, Clock}, router::Router};",
            &[&at(1)],
        );
        check("services/pool.rs", "use crate::{os::{self, router}};", &[]);
        check(
            "services/pool.rs",
            "use crate::{\n    router,\n};",
            &[&at(1)],
        );
    }

    #[test]
    fn tests_may_use_everything_and_prose_is_no_use() {
        check("services/pool/tests.rs", "use crate::router::Router;", &[]);
        check(
            "services/pool.rs",
            "/// See [`crate::router`].\nconst NAME: &str = \"crate::router\";",
            &[],
        );
        check(
            "services/pool.rs",
            "#[cfg(test)]\nmod tests {\n    use crate::router::Router;\n}",
            &[],
        );
    }

    #[test]
    fn the_table_and_the_folders_agree() {
        check(
            "misc/a.rs",
            "",
            &[
                "host/src/misc: the directory misc is not in the table of docs/architecture.md; add a row where it belongs",
            ],
        );
        let files = [
            ("docs/architecture.md", TABLE),
            ("host/src/router/mod.rs", ""),
            ("host/src/os/mod.rs", ""),
        ];
        testing::check(
            super::check,
            &files,
            &["docs/architecture.md: the table names the directory services, which does not exist"],
        );
    }
}
