//! Checks that each crate of the host depends only on the crates below it in the architecture page.
//!
//! That table is the only place that states the order, so readers see exactly what is checked.

use super::Problem;
use super::tree::Tree;

/// Has one row for each crate, from top to bottom.
const PAGE: &str = "docs/architecture.md";

/// The directory of the crates.
const CRATES: &str = "host/crates/";

/// Returns the crates that are missing from the table or that depend on a higher one.
pub fn check(tree: &Tree) -> Vec<Problem> {
    let order = order(tree);
    let rank = |name: &str| order.iter().position(|listed| *listed == name);
    let mut problems = Vec::new();
    let mut report = |file: &str, line, message| {
        problems.push(Problem {
            file: file.to_owned(),
            line,
            rule: "layers",
            message,
        });
    };
    let mut existing = Vec::new();
    for file in tree.below(CRATES) {
        let Some((name, "Cargo.toml")) = file.path[CRATES.len()..].split_once('/') else {
            continue;
        };
        existing.push(name);
        let Some(own_rank) = rank(name) else {
            report(
                &file.path,
                0,
                format!("{name} is not in the table of {PAGE}; add a row"),
            );
            continue;
        };
        for (index, line) in file.text.lines().enumerate() {
            let used = line.strip_prefix("bookshop-");
            let used = used.and_then(|rest| rest.split(['.', ' ']).next());
            if let Some(used) = used.filter(|used| rank(used).is_some_and(|rank| rank < own_rank)) {
                let message = format!(
                    "{name} depends on {used}, which is above it in {PAGE}; move the shared code down, or pass it in"
                );
                report(&file.path, index + 1, message);
            }
        }
    }
    for name in order.iter().filter(|name| !existing.contains(name)) {
        report(
            PAGE,
            0,
            format!("the table lists {name}, which does not exist"),
        );
    }
    problems
}

/// Returns the crates in table order. A row starts with a link to the crate's `lib.rs`.
fn order(tree: &Tree) -> Vec<&str> {
    let page = tree.files.iter().find(|file| file.path == PAGE);
    let rows = page.map_or("", |page| page.text.as_str()).lines();
    rows.filter_map(|row| {
        let (name, link) = row.strip_prefix("| [`")?.split_once("`](../")?;
        link.starts_with(CRATES).then_some(name)
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::super::testing;

    const TABLE: (&str, &str) = (
        super::PAGE,
        "| [`router`](../host/crates/router/src/lib.rs) | routes |\n\
         | [`os`](../host/crates/os/src/lib.rs) | I/O |\n",
    );
    const ROUTER: &str = "host/crates/router/Cargo.toml";
    const OS: &str = "host/crates/os/Cargo.toml";

    #[track_caller]
    fn check(files: &[(&str, &str)], expected: &[&str]) {
        testing::check(super::check, files, expected);
    }

    #[test]
    fn a_crate_may_depend_on_a_lower_one() {
        check(
            &[TABLE, (ROUTER, "bookshop-os.workspace = true"), (OS, "")],
            &[],
        );
    }

    #[test]
    fn a_crate_may_not_depend_on_a_higher_one() {
        for line in [
            "bookshop-router.workspace = true",
            "bookshop-router = { path = \"../router\" }",
        ] {
            check(
                &[TABLE, (ROUTER, ""), (OS, line)],
                &[
                    "host/crates/os/Cargo.toml:1: os depends on router, which is above it in docs/architecture.md; move the shared code down, or pass it in",
                ],
            );
        }
    }

    #[test]
    fn the_table_and_the_crates_agree() {
        check(
            &[TABLE, (OS, ""), ("host/crates/misc/Cargo.toml", "")],
            &[
                "docs/architecture.md: the table lists router, which does not exist",
                "host/crates/misc/Cargo.toml: misc is not in the table of docs/architecture.md; add a row",
            ],
        );
    }
}
