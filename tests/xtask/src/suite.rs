//! `cargo xtask test`: every check of this repository, in an order that keeps all cores busy, and how long each took.
//!
//! Guests are built beside what is native; all else has the machine for itself. [`Step`] says what each is; each can also be run by itself.

mod beside;
mod features;
mod finished;
mod steps;

use crate::guests;
use crate::totals::Totals;
use crate::workspace::Workspace;
use anyhow::{Result, bail};
use beside::Beside;
use finished::Finished;
use std::path::Path;
use std::time::Instant;
use steps::Step;

/// How much is tried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// After a change of one file: some minutes, once everything was compiled.
    Quick,
    /// What every change has to pass.
    Usual,
    /// What rarely finds anything new as well: hours.
    All,
}

impl Extent {
    /// How it is asked for.
    fn flag(self) -> Option<&'static str> {
        match self {
            Self::Quick => Some("--quick"),
            Self::Usual => None,
            Self::All => Some("--all"),
        }
    }
}

/// Steps of which those of `here` run one after another, and those of `beside` at the same time.
struct Stage {
    here: &'static [Step],
    beside: &'static [Step],
}

/// Compiling comes first: linking guests uses one core, and so leaves the other to what is native. Then comes what computes without looking at a clock.
/// Hosts have the machine for themselves, as people who look at a page do.
const USUAL: [Stage; 2] = [
    Stage {
        here: &[
            Step::Format,
            Step::Tidy,
            Step::Program,
            Step::Lints,
            Step::Build,
        ],
        beside: &[Step::Guests, Step::Scripts],
    },
    Stage {
        here: &[
            Step::Units,
            Step::Components,
            Step::Simulation,
            Step::Hosts,
            Step::Released,
            Step::Page,
            Step::Metrics,
        ],
        beside: &[],
    },
];

const QUICK: [Stage; 1] = [Stage {
    here: &[Step::Format, Step::Tidy, Step::Units],
    beside: &[],
}];

/// Runs all steps, or those that are named, and prints what each took and, as the last line, how many tests passed and failed.
///
/// Steps after a failed one run too. One that is no test counts only when it fails, as one.
///
/// # Errors
/// There is no step of a name; the WebAssembly target is missing and cannot be added; a manifest is wrong.
pub fn run(root: &Path, extent: Extent, names: &[&str]) -> Result<bool> {
    guests::ensure_targets(root)?;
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
        // It compiles the program twice more, and needs root.
        if extent == Extent::All {
            finished.push(here(Step::Deploy));
        }
    } else {
        for name in names {
            let Some(step) = Step::named(name) else {
                bail!(
                    "there is no step {name}; those that there are: {}",
                    Step::names()
                );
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
    println!("in all {:.0} s", begin.elapsed().as_secs_f64());
    println!("{totals}");
    Ok(totals.failed == 0)
}
