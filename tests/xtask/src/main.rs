//! Repository checks, run as `cargo xtask COMMAND`.
//!
//! Nothing here depends on the host's code, so the checks still run when the host does not compile.

mod browser;
mod check_api;
mod command;
mod deny;
mod deploy;
mod frameworks;
mod guests;
mod metrics;
mod package;
mod prerequisites;
mod python;
mod python_guests;
mod released;
mod scripts;
mod shop;
mod simulate;
mod suite;
mod tidy;
mod totals;
mod workspace;

use anyhow::{Context, Result};
use std::path::PathBuf;
use std::process::ExitCode;
use suite::Extent;

const USAGE: &str = "\
cargo xtask COMMAND

  test [STEP …]   run the standard checks or the named steps; prints each step's duration, then `N passed, N failed`
                  --quick: a subset for small changes · --all: also checks that rarely find anything new
  unit CRATE [FILTER]
                  run the unit tests of one crate of the host, for example `unit storage wal`
  simulate …      run the stateful services on simulated hosts: --seeds A..B --faults LIST --mutants [--recorded] --every-action --help
  tidy [--json]   check the repository rules that the compiler cannot enforce
  build-guests    build the components, fixtures and Python guests as WebAssembly (needs Python 3)
  package [KIND]  build packages into target/dist: tarball, deb, image, crate (all by default)
  check-api       test the shop's HTTP API against its description (needs Python 3 and the built binary)
  test-browser    test the shop page in Chromium (needs Node 20 and the built binary)
  test-metrics    test the metrics, alerts and dashboard with a real Prometheus (needs curl and the built binary)
  deny            check the licences, advisories and sources of all dependencies (needs cargo-deny)";

fn main() -> ExitCode {
    match run() {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("xtask: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the requested command and returns whether it passed.
fn run() -> Result<bool> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let root = root()?;
    match arguments.as_slice() {
        ["test", "--quick", steps @ ..] => suite::run(&root, Extent::Quick, steps),
        ["test", "--all", steps @ ..] => suite::run(&root, Extent::All, steps),
        ["test", steps @ ..] => suite::run(&root, Extent::Usual, steps),
        ["unit", name, filter @ ..] => suite::unit(&root, name, filter),
        ["tidy"] => tidy::run(&root, tidy::Format::Text),
        ["tidy", "--json"] => tidy::run(&root, tidy::Format::Json),
        ["build-guests"] => guests::build(&root),
        ["simulate", arguments @ ..] => simulate::run(&root, arguments),
        ["package", kinds @ ..] => package::run(&root, kinds),
        ["check-api"] => check_api::run(&root),
        ["test-browser"] => browser::run(&root).map(|totals| totals.failed == 0),
        ["test-metrics"] => metrics::run(&root),
        ["deny"] => deny::run(&root),
        ["help" | "--help" | "-h"] => {
            println!("{USAGE}");
            Ok(true)
        }
        _ => {
            eprintln!("{USAGE}");
            Ok(false)
        }
    }
}

/// Returns the repository root that xtask was built from, so that `cargo xtask` works in any
/// subdirectory.
fn root() -> Result<PathBuf> {
    let manifest = std::env::var_os("CARGO_MANIFEST_DIR").context("run this as `cargo xtask`")?;
    let root = PathBuf::from(manifest)
        .ancestors()
        .nth(2)
        .map(PathBuf::from);
    root.context("xtask should be two directories below the root")
}
