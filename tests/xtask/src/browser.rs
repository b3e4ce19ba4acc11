//! `cargo xtask test-browser`: end-to-end tests of the shop page and the console in Chromium. The
//! tests are in `tests/browser`.

use crate::command::{Stream, output, program, succeeds, watch};
use crate::prerequisites;
use crate::shop::Shop;
use crate::totals::Totals;
use crate::workspace::{PROGRAM, Workspace};
use anyhow::{Context, Result, bail};
use std::fs;
use std::path::{Path, PathBuf};

/// The directory of the tests.
const FOLDER: &str = "tests/browser";

/// Possible names of the browser executable, with Debian's first.
const CHROMIUM: [&str; 3] = ["chromium", "chromium-browser", "google-chrome"];

/// Runs the browser tests and returns their totals.
///
/// # Errors
/// Node or the binary is missing, or the browser is missing and apt-get cannot install it.
pub fn run(root: &Path) -> Result<Totals> {
    let chromium = chromium(root)?;
    let folder = install(root)?;
    let workspace = Workspace::read(root)?;
    let target = workspace.target();
    let shop = Shop::start(root, "shop")?;
    let mut tests = program(
        &folder,
        "node",
        &["--test", "--test-reporter=spec", "--test-concurrency=1"],
    );
    tests
        .env("SHOP_URL", shop.url())
        .env("CHROMIUM", chromium)
        .env("SCREENSHOTS", target.join("screenshots"))
        .env("CONSOLE_URL", format!("http://{}", shop.admin()))
        .env("API", shop.api().to_string())
        .env("PROGRAM", target.join("release").join(PROGRAM))
        .env("COMPONENTS", target.join("wasm32-wasip2/component"));
    let mut totals = Totals::default();
    let is_ok = watch(tests, Stream::Output, |line| {
        totals += Totals::of_node(line).unwrap_or_default();
    })?;
    // The run may have failed before any test was counted.
    let is_said = is_ok || totals.failed > 0;
    totals.failed += u64::from(!is_said);
    Ok(totals)
}

/// Installs the JavaScript tools if they are missing, and returns their package directory.
///
/// # Errors
/// Node is missing, or the installation fails.
pub fn install(root: &Path) -> Result<PathBuf> {
    let folder = root.join(FOLDER);
    if !is_installed(&folder)
        && !succeeds(program(&folder, "npm", &["ci", "--no-audit", "--no-fund"]))?
    {
        bail!("cannot install the tests' dependencies");
    }
    Ok(folder)
}

/// Returns whether the installed packages match the lock file. npm keeps a copy of it in
/// `node_modules`, without the root package's entry.
fn is_installed(folder: &Path) -> bool {
    let packages = |path: &str| {
        let text = fs::read_to_string(folder.join(path)).ok()?;
        let lock: serde_json::Value = serde_json::from_str(&text).ok()?;
        let mut packages = lock["packages"].as_object()?.clone();
        // Optional packages are per-platform binaries, only one of which is installed.
        packages.retain(|name, package| !name.is_empty() && package["optional"] != true);
        Some(packages)
    };
    let wanted = packages("package-lock.json");
    wanted.is_some() && wanted == packages("node_modules/.package-lock.json")
}

/// Returns the browser's path. Installs Debian's package if no browser is found.
fn chromium(root: &Path) -> Result<String> {
    if let Some(path) = find(root) {
        return Ok(path);
    }
    prerequisites::apt_install(root, &["chromium"])?;
    find(root).context("Chromium is installed, but not on PATH")
}

fn find(root: &Path) -> Option<String> {
    CHROMIUM.iter().find_map(|name| {
        let script = format!("command -v {name}");
        let path = output(program(root, "sh", &["-c", &script]))?;
        Some(path.trim().to_owned())
    })
}
