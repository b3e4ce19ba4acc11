//! Checks that the binary and its tests enable the same features of their shared dependencies.
//! Otherwise cargo recompiles those packages and their dependents, including wasmtime, which takes
//! minutes for no visible reason.

use crate::command::{cargo, output};
use crate::workspace::PROGRAM;
use anyhow::{Context, Result};
use std::collections::BTreeSet;
use std::path::Path;

/// Prints the dependencies whose features differ in the tests of `packages`. Returns `true` if
/// there are none.
///
/// # Errors
/// `cargo tree` fails.
pub fn are_equal(root: &Path, packages: &[&str]) -> Result<bool> {
    let [program, tests] =
        [("normal", &[PROGRAM][..]), ("normal,dev", packages)].map(|(edges, packages)| {
            let packages = packages.iter().flat_map(|name| ["--package", name]);
            let form = [
                "--edges",
                edges,
                "--prefix",
                "none",
                "--format",
                "{p} [{f}]",
            ];
            let arguments: Vec<&str> = ["tree"].into_iter().chain(form).chain(packages).collect();
            output(cargo(root, &arguments)).context("cargo tree failed")
        });
    let (program, tests) = (program?, tests?);
    let others = missing(&program, &tests);
    for package in &others {
        eprintln!(
            "{package}: has different features in tests than in the binary; it and its dependents would be compiled twice"
        );
    }
    Ok(others.is_empty())
}

/// Returns the lines of the tree `of` that `other` lacks. Ignores cargo's marker on repeated lines.
fn missing<'a>(of: &'a str, other: &'a str) -> BTreeSet<&'a str> {
    let lines = |tree: &'a str| -> BTreeSet<&'a str> {
        tree.lines()
            .map(|line| line.trim_end_matches(" (*)"))
            .collect()
    };
    &lines(of) - &lines(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_package_with_other_features_is_found() {
        let program = "bytes v1 [std]\nserde v1 [std]\nbytes v1 [std] (*)\n";
        let tests = "serde v1 [alloc,std] (*)\nbytes v1 [std]\ncriterion v1 []\n";
        assert_eq!(missing(program, tests), BTreeSet::from(["serde v1 [std]"]));
        assert!(missing(program, program).is_empty());
    }
}
