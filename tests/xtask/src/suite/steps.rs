//! The steps of `cargo xtask test`.

use super::{Extent, Profile, features, lints};
use crate::command::{Stream, cargo, output, succeeds, watch};
use crate::totals::Totals;
use crate::workspace::{PROGRAM, Workspace};
use crate::{browser, deploy, frameworks, guests, metrics, released, scripts, simulate, tidy};
use anyhow::Result;
use std::path::Path;

/// Crates of the host that have no unit tests.
const WITHOUT_TESTS: [&str; 3] = ["bookshop-sqlite", "bookshop-embedded", "bookshop-features"];
/// Component tests take far longer to optimise than to run.
const COMPONENTS: [&str; 1] = ["--config=profile.release.opt-level=1"];

/// One step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Checks formatting.
    Format,
    /// Checks the repository rules that the compiler cannot enforce.
    Tidy,
    /// Builds the components and fixtures.
    Guests,
    /// Builds the release binary.
    Program,
    /// Clippy, with warnings denied.
    Lints,
    /// Lints, type checks and unit tests of non-Rust code.
    Scripts,
    /// Compiles the tests and tools that depend on the host crate.
    Build,
    /// Unit tests of the host crate.
    Units,
    /// Tests of the packages that depend on the host crate. Most of them start hosts.
    Hosts,
    /// Tests of the components' logic and of xtask.
    Components,
    /// The shop's page in a browser.
    Page,
    /// Checks the metrics with Prometheus.
    Metrics,
    /// Compatibility with the data and clients of earlier releases.
    Released,
    /// Hosts on virtual time, with faults.
    Simulation,
    /// Applications that `new` creates, in every language and framework.
    Frameworks,
    /// sqllogictest files on three replicas.
    SqlLogicTest,
    /// The packages under systemd and in containers, and an upgrade from the last release.
    Deploy,
}

/// Environment variable that makes tests run every case instead of a sample.
const ALL_VARIABLE: &str = "BOOKSHOP_TEST_ALL";

const ALL: [Step; 17] = [
    Step::Format,
    Step::Tidy,
    Step::Guests,
    Step::Program,
    Step::Lints,
    Step::Scripts,
    Step::Build,
    Step::Units,
    Step::Hosts,
    Step::Components,
    Step::Page,
    Step::Metrics,
    Step::Released,
    Step::Simulation,
    Step::Frameworks,
    Step::SqlLogicTest,
    Step::Deploy,
];

impl Step {
    /// Returns the step's command-line name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Format => "format",
            Self::Tidy => "tidy",
            Self::Guests => "guests",
            Self::Program => "program",
            Self::Lints => "lints",
            Self::Scripts => "scripts",
            Self::Frameworks => "frameworks",
            Self::SqlLogicTest => "sqllogictest",
            Self::Deploy => "deploy",
            Self::Build => "build",
            Self::Units => "units",
            Self::Hosts => "hosts",
            Self::Components => "components",
            Self::Page => "page",
            Self::Metrics => "metrics",
            Self::Released => "released",
            Self::Simulation => "simulation",
        }
    }

    /// Looks up a step by name.
    pub fn named(name: &str) -> Option<Self> {
        ALL.into_iter().find(|step| step.name() == name)
    }

    /// Returns all step names.
    pub fn names() -> String {
        ALL.map(Self::name).join(", ")
    }

    /// Returns whether the step needs programs other than the Rust toolchain.
    pub fn needs_tools(self) -> bool {
        matches!(
            self,
            Self::Scripts
                | Self::Hosts
                | Self::Page
                | Self::Metrics
                | Self::Released
                | Self::Frameworks
                | Self::SqlLogicTest
                | Self::Deploy
        )
    }

    /// Runs the step.
    ///
    /// # Errors
    /// The step cannot be run.
    pub fn run(self, root: &Path, workspace: &Workspace, extent: Extent) -> Result<Totals> {
        let [engine, rest] = workspace.groups();
        let profile = Profile::write(root, workspace, extent)?;
        let crates = workspace.host_crates();
        let hosts: Vec<&str> = engine
            .iter()
            .copied()
            .filter(|package| !crates.contains(package))
            .collect();
        match self {
            Self::Format => check(succeeds(cargo(root, &["fmt", "--all", "--check"]))?),
            Self::Tidy => check(tidy::run(root, tidy::Format::Text)?),
            Self::Guests => check(guests::build(root)?),
            Self::Program => check(succeeds(
                profile.cargo(&["build", "--release"], &[PROGRAM]),
            )?),
            Self::Lints => {
                let mut is_clean = true;
                // The selections that the tests use, so that both get the same features.
                for packages in [crates, hosts, rest] {
                    is_clean &= lints::run(&profile, &packages)?;
                }
                check(is_clean)
            }
            Self::Build => {
                let with_tests = crates.iter().filter(|name| !WITHOUT_TESTS.contains(name));
                let mut selections: Vec<_> = with_tests.map(|name| vec![*name]).collect();
                selections.push(engine.clone());
                let is_compiled_once = features::are_equal(root, &selections)?;
                let tests = succeeds(profile.cargo(&["test", "--release", "--no-run"], &hosts))?;
                // Later steps run the binaries among these packages.
                let are_built = tests && succeeds(profile.cargo(&["build", "--release"], &engine))?;
                check(is_compiled_once && are_built)
            }
            Self::Units => tests(root, &profile, &["--lib"], &crates, 1, extent),
            // Two tests per core, because most of them wait for elections, deadlines and restarts.
            Self::Hosts => {
                let slow: &[&str] = match extent {
                    Extent::All => &["--", "--include-ignored"],
                    Extent::Quick | Extent::Usual => &[],
                };
                tests(root, &profile, slow, &hosts, 2, extent)
            }
            Self::Components => tests(root, &profile, &COMPONENTS, &rest, 1, extent),
            Self::Scripts => check(scripts::run(root)?),
            Self::Deploy => check(deploy::run(root)?),
            Self::Frameworks => frameworks::run(root, "tests/frameworks"),
            Self::SqlLogicTest => frameworks::run(root, "tests/sqllogictest"),
            Self::Page => browser::run(root),
            Self::Metrics => check(metrics::run(root)?),
            Self::Released => released::run(root),
            Self::Simulation => simulate::test(root, &profile, extent),
        }
    }
}

/// Converts a check's outcome to totals: one failure, or nothing.
#[expect(
    clippy::unnecessary_wraps,
    reason = "this is a step's return value, and steps can fail to run"
)]
fn check(is_ok: bool) -> Result<Totals> {
    Ok(Totals {
        passed: 0,
        failed: u64::from(!is_ok),
    })
}

/// Runs the selected tests, `for_each_core` at a time per core. Uses cargo-nextest if it is
/// installed, and cargo's own runner otherwise.
pub fn tests(
    root: &Path,
    profile: &Profile,
    selection: &[&str],
    packages: &[&str],
    for_each_core: usize,
    extent: Extent,
) -> Result<Totals> {
    let runner = |arguments: &[&str]| {
        let mut command = profile.cargo(arguments, packages);
        command.args(selection);
        if extent == Extent::All {
            command.env(ALL_VARIABLE, "1");
        }
        command
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let threads = (cores * for_each_core).to_string();
    let mut totals = Totals::default();
    let mut add = |found: Option<Totals>| totals += found.unwrap_or_default();
    let ok = if output(cargo(root, &["nextest", "--version"])).is_some() {
        let run = [
            "nextest",
            "run",
            "--cargo-profile",
            "release",
            "--no-fail-fast",
            "--no-tests",
            "pass",
            "--color",
            "never",
            "--test-threads",
            &threads,
        ];
        watch(runner(&run), Stream::Error, |line| {
            add(Totals::of_nextest(line))
        })?
    } else {
        let run = ["test", "--release", "--no-fail-fast", "--color", "never"];
        let mut command = runner(&run);
        command.env("RUST_TEST_THREADS", threads);
        watch(command, Stream::Output, |line| {
            add(Totals::of_cargo_test(line))
        })?
    };
    if !ok && totals.failed == 0 {
        // The tests did not compile, or a test crashed its process.
        totals.failed = 1;
    }
    Ok(totals)
}
