//! `cargo xtask test deploy`: installs and runs the packages as an operator would. The tests are in
//! `tests/deploy`, whose README lists their requirements.

use crate::command::{program, succeeds};
use crate::workspace::Workspace;
use crate::{package, python};
use anyhow::Result;
use std::path::Path;

/// Runs the tests and returns whether all pass.
///
/// # Errors
/// The packages cannot be built, or Python 3 is missing.
pub fn run(root: &Path) -> Result<bool> {
    if !package::run(root, &[])? {
        return Ok(false);
    }
    let environment = python::environment(root, "python-deploy", "tests/deploy/requirements.txt")?;
    let python = environment.join("bin/python");
    let folder = root.join("tests/deploy");
    let mut tests = program(
        &folder,
        python::text(&python)?,
        &["-m", "unittest", "--verbose"],
    );
    tests.env("CARGO_TARGET_DIR", Workspace::read(root)?.target());
    succeeds(tests)
}
