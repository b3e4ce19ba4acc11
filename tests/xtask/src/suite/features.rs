//! Checks that the binary and its tests enable the same features of their shared dependencies.
//! Otherwise cargo recompiles those packages and their dependents, including wasmtime, which takes
//! minutes for no visible reason.

use crate::command::{cargo, output};
use crate::workspace::PROGRAM;
use anyhow::{Context, Result};
use std::collections::BTreeSet;
use std::path::Path;

/// Returns whether the tests of each selection of packages use the binary's features. Prints each
/// dependency that differs.
///
/// # Errors
/// `cargo tree` fails.
pub fn are_equal(root: &Path, selections: &[Vec<&str>]) -> Result<bool> {
    let program = tree(root, "normal", &[PROGRAM])?;
    let mut are_equal = true;
    for packages in selections {
        let tests = tree(root, "normal,dev", packages)?;
        for package in missing(&program, &tests) {
            eprintln!(
                "{package}: the tests of {} select other features than the binary, so cargo would compile it twice",
                packages.join(", ")
            );
            are_equal = false;
        }
    }
    Ok(are_equal)
}

fn tree(root: &Path, edges: &str, packages: &[&str]) -> Result<String> {
    let mut arguments = vec![
        "tree",
        "--edges",
        edges,
        "--prefix",
        "none",
        "--format",
        "{p} [{f}]",
    ];
    arguments.extend(packages.iter().flat_map(|name| ["--package", name]));
    output(cargo(root, &arguments)).context("cargo tree failed")
}

/// Returns the third-party packages of one tree that the other tree lacks.
fn missing<'a>(of: &'a str, other: &'a str) -> BTreeSet<&'a str> {
    let lines = |tree: &'a str| -> BTreeSet<&'a str> {
        tree.lines()
            .filter(|line| !line.contains(" (/"))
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
