//! `cargo xtask simulate`: builds the components and the simulation, and runs it.

use crate::command::{Stream, cargo, program, succeeds, watch};
use crate::guests;
use crate::suite::{Extent, Profile};
use crate::totals::Totals;
use crate::workspace::{PROGRAM, Workspace};
use anyhow::Result;
use std::path::Path;

/// The default cluster file to simulate.
const CONFIG: &str = "tests/simulation/shop.toml";
const COMPONENTS: [&str; 9] = [
    "orders",
    "order-queue",
    "database",
    "payment",
    "fulfilment",
    "day1-node",
    "fixture-keeper",
    "fixture-ledger",
    "fixture-neighbour",
];
const PACKAGE: &str = "simulation";

/// The runs of `cargo xtask test`: enough to find common failures in a few minutes. A quarter of
/// the seeds use one host.
const USUAL: [&[&str]; 5] = [
    &["--seeds", "0..150"],
    &["--seeds", "0..30", "--workload", "partitions"],
    &["--seeds", "12..24", "--workload", "bank"],
    &["--every-action"],
    &["--mutants", "--recorded"],
];
const QUICK: [&[&str]; 1] = [&["--seeds", "0..60"]];
const ALL: [&[&str]; 5] = [
    &["--seeds", "0..5000"],
    &["--seeds", "0..1000", "--workload", "partitions"],
    &["--seeds", "0..1000", "--workload", "bank"],
    &["--every-action"],
    &["--mutants"],
];

/// Runs the simulation with these arguments, and returns whether it passed. `--config FILE` selects
/// another application.
///
/// # Errors
/// Cargo cannot be run.
pub fn run(root: &Path, arguments: &[&str]) -> Result<bool> {
    let workspace = Workspace::read(root)?;
    if !build(root)? {
        return Ok(false);
    }
    let mut config = CONFIG;
    let mut others = Vec::new();
    let mut rest = arguments.iter().copied();
    while let Some(argument) = rest.next() {
        match argument {
            "--config" => config = rest.next().unwrap_or(CONFIG),
            other => others.push(other),
        }
    }
    succeeds(simulation(root, &workspace, config, &others))
}

/// Runs the simulations that every change must pass. The components must already be built.
///
/// # Errors
/// Cargo or the simulation cannot be run.
pub fn test(root: &Path, profile: &Profile, extent: Extent) -> Result<Totals> {
    let workspace = Workspace::read(root)?;
    let mut totals = Totals::default();
    if !succeeds(profile.cargo(&["build", "--release"], &[PROGRAM, PACKAGE]))? {
        totals.failed += 1;
        return Ok(totals);
    }
    let runs: &[&[&str]] = match extent {
        Extent::Quick => &QUICK,
        Extent::Usual => &USUAL,
        Extent::All => &ALL,
    };
    for arguments in runs.iter().copied() {
        let mut found = None;
        let command = simulation(root, &workspace, CONFIG, arguments);
        let ok = watch(command, Stream::Output, |line| {
            found = Totals::of_simulation(line).or(found);
        })?;
        let mut found = found.unwrap_or_default();
        if !ok && found.failed == 0 {
            // The simulation failed without reporting a failure.
            found.failed = 1;
        }
        totals += found;
    }
    Ok(totals)
}

fn build(root: &Path) -> Result<bool> {
    for component in COMPONENTS {
        if !guests::build_one(root, component)? {
            return Ok(false);
        }
    }
    // The simulation uses the binary to compile components.
    succeeds(cargo(
        root,
        &[
            "build",
            "--release",
            "--package",
            PROGRAM,
            "--package",
            PACKAGE,
        ],
    ))
}

fn simulation(
    root: &Path,
    workspace: &Workspace,
    config: &str,
    arguments: &[&str],
) -> std::process::Command {
    let name = format!("release/{PACKAGE}{}", std::env::consts::EXE_SUFFIX);
    let path = workspace.target().join(name);
    let mut command = program(root, &path.to_string_lossy(), &[config]);
    command
        .args(arguments)
        .arg("--target")
        .arg(workspace.target());
    command
}
