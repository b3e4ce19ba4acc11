//! Runs steps in a separate, low-priority process, in parallel with the other steps.

use super::{Extent, Finished, Step};
use crate::totals::Totals;
use anyhow::{Context, Result};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

/// Steps running in the background. Their output goes to a file and is shown when they finish.
pub struct Beside(Option<Running>);

struct Running {
    process: Child,
    log: PathBuf,
    begin: Instant,
    name: &'static str,
}

impl Beside {
    /// Starts a process that runs the steps sequentially.
    ///
    /// # Errors
    /// The target directory cannot be written.
    pub fn start(root: &Path, target: &Path, extent: Extent, steps: &[Step]) -> Result<Self> {
        let Some(first) = steps.first() else {
            return Ok(Self(None));
        };
        let log = target.join(format!("{}.log", first.name()));
        fs::create_dir_all(target).context("cannot create the target directory")?;
        let output =
            File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
        let errors = output
            .try_clone()
            .context("cannot clone the log file handle")?;
        let this = std::env::current_exe().context("cannot determine the path of this binary")?;
        let mut command = Command::new("nice");
        command
            .args(["-n", "19"])
            .arg(this)
            .arg("test")
            .args(extent.flag())
            .args(steps.iter().map(|step| step.name()));
        let process = command
            .current_dir(root)
            .stdin(Stdio::null())
            .stdout(output)
            .stderr(errors)
            .spawn();
        let process = process.context("cannot run `nice`")?;
        Ok(Self(Some(Running {
            process,
            log,
            begin: Instant::now(),
            name: first.name(),
        })))
    }

    /// Waits for the steps and prints their output.
    ///
    /// # Errors
    /// Waiting for the process fails.
    pub fn finish(self) -> Result<Vec<Finished>> {
        let Some(Running {
            mut process,
            log,
            begin,
            name,
        }) = self.0
        else {
            return Ok(Vec::new());
        };
        let status = process.wait()?;
        let said = fs::read(&log).unwrap_or_default();
        let said = String::from_utf8_lossy(&said);
        // Drop the child's totals, which would be mistaken for those of the whole run.
        let lines = || said.lines().filter(|line| Totals::of_suite(line).is_none());
        lines()
            .filter(|line| Finished::read(line).is_none())
            .for_each(|line| println!("{line}"));
        let mut finished: Vec<Finished> = lines().filter_map(Finished::read).collect();
        if !status.success() && finished.iter().all(|step| step.totals.failed == 0) {
            // The process failed without reporting a failed step.
            finished.push(Finished::new(
                name,
                begin.elapsed(),
                Totals {
                    passed: 0,
                    failed: 1,
                },
            ));
        }
        Ok(finished)
    }
}
