//! `cargo xtask test`: runs every check in an order that keeps all cores busy, and reports how long
//! each took.
//!
//! Two sequences of steps run in parallel, one of them at the lowest priority.
//! [`Step`] describes the steps, each of which can also run alone.

mod beside;
mod features;
mod finished;
mod lints;
mod profile;
mod steps;

use crate::totals::Totals;
use crate::workspace::Workspace;
use crate::{guests, prerequisites};
use anyhow::{Result, bail};
use beside::Beside;
use finished::Finished;
use std::path::Path;
use std::time::Instant;
use steps::Step;

pub use profile::Profile;

/// How thorough a run is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// For a change to one file. Takes a few minutes once everything is compiled.
    Quick,
    /// The checks that every change must pass.
    Usual,
    /// Also the checks that rarely find anything new. Takes hours.
    All,
}

impl Extent {
    /// Returns the command-line flag that selects this extent.
    fn flag(self) -> Option<&'static str> {
        match self {
            Self::Quick => Some("--quick"),
            Self::Usual => None,
            Self::All => Some("--all"),
        }
    }
}

/// A group of steps. Those in `here` run sequentially, in parallel with those in `beside`.
struct Stage {
    here: &'static [Step],
    beside: &'static [Step],
}

/// Compilation comes first: linking guests uses one core, which leaves the other for native code.
/// Host and browser tests spend much of their time waiting, so the steps that are not
/// timing-sensitive use the idle time.
const USUAL: [Stage; 2] = [
    Stage {
        here: &[
            Step::Format,
            Step::Tidy,
            Step::Program,
            Step::Build,
            Step::Units,
        ],
        beside: &[Step::Guests],
    },
    Stage {
        here: &[Step::Hosts, Step::Released, Step::Page, Step::Metrics],
        // `Scripts` is first because it does not lock cargo's target directory, which `Hosts` needs
        // for a moment.
        beside: &[
            Step::Scripts,
            Step::Lints,
            Step::Components,
            Step::Simulation,
        ],
    },
];

const QUICK: [Stage; 1] = [Stage {
    here: &[Step::Format, Step::Tidy, Step::Units],
    beside: &[],
}];

/// Runs all steps or the named ones. Prints each step's duration and, as the last line, how many
/// tests passed and failed.
///
/// Later steps still run after a failure. A step without tests only counts if it fails, as one
/// failure.
///
/// # Errors
/// A step name is unknown, the WebAssembly target is missing and cannot be added, or a manifest is
/// invalid.
pub fn run(root: &Path, extent: Extent, names: &[&str]) -> Result<bool> {
    guests::ensure_targets(root)?;
    if extent != Extent::Quick
        && (names.is_empty()
            || names
                .iter()
                .any(|name| Step::named(name).is_some_and(Step::needs_tools)))
    {
        prerequisites::install(root)?;
    }
    let workspace = Workspace::read(root)?;
    let begin = Instant::now();
    let here = |step: Step| {
        let begin = Instant::now();
        let totals = step.run(root, &workspace, extent).unwrap_or_else(|error| {
            eprintln!("{}: {error:#}", step.name());
            Totals {
                passed: 0,
                failed: 1,
            }
        });
        Finished::new(step.name(), begin.elapsed(), totals)
    };
    let mut finished: Vec<Finished> = Vec::new();
    if names.is_empty() {
        let stages: &[Stage] = if extent == Extent::Quick {
            &QUICK
        } else {
            &USUAL
        };
        for stage in stages {
            let beside = Beside::start(root, workspace.target(), extent, stage.beside)?;
            finished.extend(stage.here.iter().map(|step| here(*step)));
            finished.extend(beside.finish()?);
        }
        if extent == Extent::All {
            finished.push(here(Step::Frameworks));
            finished.push(here(Step::SqlLogicTest));
            // This step compiles the binary two more times, and needs root.
            finished.push(here(Step::Deploy));
        }
    } else {
        for name in names {
            let Some(step) = Step::named(name) else {
                bail!("unknown step {name}; expected one of: {}", Step::names());
            };
            finished.push(here(step));
        }
    }
    let mut totals = Totals::default();
    println!();
    for finished in &finished {
        println!("{finished}");
        totals += finished.totals;
    }
    println!("total {:.0} s", begin.elapsed().as_secs_f64());
    println!("{totals}");
    Ok(totals.failed == 0)
}

/// Runs the unit tests of one crate of the host whose names contain a filter. Returns whether they
/// passed.
///
/// # Errors
/// There is no such crate, or cargo cannot be run.
pub fn unit(root: &Path, name: &str, filter: &[&str]) -> Result<bool> {
    let workspace = Workspace::read(root)?;
    let package = format!("bookshop-{}", name.trim_start_matches("bookshop-"));
    let crates = workspace.host_crates();
    if !crates.contains(&package.as_str()) {
        let names = crates.join(", ").replace("bookshop-", "");
        bail!("there is no crate {name}; the crates are {names}");
    }
    let profile = Profile::write(root, &workspace, Extent::Quick)?;
    let selection = [&["--lib"], filter].concat();
    let totals = steps::tests(root, &profile, &selection, &[&package], 1, Extent::Quick)?;
    println!("{totals}");
    Ok(totals.failed == 0)
}
