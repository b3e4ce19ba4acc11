//! The set of top-level directories is fixed. New top-level files are allowed.

use super::Problem;
use super::tree::Tree;
use std::collections::BTreeSet;

/// Allowed top-level directories, apart from build output and dot directories.
const FOLDERS: [&str; 6] = ["components", "config", "docs", "host", "tests", "wit"];

/// Reports unknown top-level directories.
pub fn check(tree: &Tree) -> Vec<Problem> {
    let tops: BTreeSet<&str> = tree
        .files
        .iter()
        .filter_map(|file| Some(file.path.split_once('/')?.0))
        .collect();
    let strangers = tops
        .into_iter()
        .filter(|top| !FOLDERS.contains(top) && !top.starts_with('.'));
    strangers.map(stranger).collect()
}

fn stranger(folder: &str) -> Problem {
    let message = format!(
        "is not an allowed top-level directory; move it under one of {}",
        FOLDERS.join(", ")
    );
    Problem {
        file: folder.to_owned(),
        line: 0,
        rule: "folders",
        message,
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing;

    #[test]
    fn only_known_folders_lie_at_the_top() {
        let files = [
            ("host/src/main.rs", ""),
            (".ci/run", ""),
            ("README.md", ""),
            ("docs/tour.md", ""),
            ("scripts/a.sh", ""),
        ];
        let expected = "scripts: is not an allowed top-level directory; move it under one of components, config, docs, host, tests, wit";
        testing::check(super::check, &files, &[expected]);
    }
}
