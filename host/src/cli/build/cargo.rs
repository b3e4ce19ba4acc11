//! Runs cargo once for each stale package.

use crate::cli::build::{BuildError, BuildOutcome, staleness};
use crate::cli::progress::Progress;
use bookshop_os::disk::resolved;
use bookshop_os::process::{self, Program};
use bookshop_os::{Disk, Os};
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

/// The compilation target for components.
pub(crate) const TARGET: &str = "wasm32-wasip2";
/// The workspace's release profile for components.
const PROFILE: &str = "component";
/// Variables that may hold flags for native builds, such as a linker or CPU. Flags for components
/// belong in the workspace or in `CARGO_TARGET_WASM32_WASIP2_RUSTFLAGS`.
pub(crate) const NATIVE_FLAGS: &[&str] = &[
    "RUSTFLAGS",
    "CARGO_ENCODED_RUSTFLAGS",
    "CARGO_BUILD_RUSTFLAGS",
];

/// Ensures that `workspace` can be built for WebAssembly.
///
/// # Errors
/// There is no workspace, or its toolchain cannot compile to WebAssembly.
pub(super) async fn prepare(
    workspace: &Path,
    os: &Os,
    progress: &dyn Progress,
) -> Result<(), BuildError> {
    if os.disk.modified(&workspace.join("Cargo.toml")).is_err() {
        return Err(BuildError::NoWorkspace {
            folder: workspace.to_owned(),
        });
    }
    ensure_target(workspace, os.disk.as_ref(), progress).await
}

/// Builds `package` of `workspace` into the directory `target`. Returns whether it compiled. Cargo
/// prints any errors itself.
///
/// Packages are built one at a time because cargo unifies dependency features across packages.
/// Otherwise a component's bytes and digest would depend on which other packages were stale.
///
/// # Errors
/// Cargo cannot be run.
pub(super) async fn build(
    workspace: &Path,
    target: &Path,
    package: &str,
) -> Result<bool, BuildError> {
    let program =
        cargo(workspace, target, package).map_err(|source| BuildError::Cargo { source })?;
    let status = program
        .run_attached()
        .await
        .map_err(|source| BuildError::Cargo { source })?;
    Ok(status.success())
}

/// Checks and records the output of a successful build of `package` into `target` that began at
/// `started`.
pub(super) fn made(
    os: &Os,
    wasm: &Path,
    workspace: &Path,
    target: &Path,
    package: &str,
    started: Duration,
) -> BuildOutcome {
    let disk = os.disk.as_ref();
    if disk.modified(wasm).is_err() {
        return BuildOutcome::Not(format!(
            "cargo built the package {package}, but {} does not exist; wasm must name the file that cargo writes: the package name with - replaced by _, plus .wasm",
            wasm.display()
        ));
    }
    let (started, now) = (UNIX_EPOCH + started, UNIX_EPOCH + os.clock.wall());
    let target = resolved(target);
    staleness::note(disk, wasm, workspace, |file| {
        let is_by_cargo = file.starts_with(&target) || file.ends_with("Cargo.lock");
        !is_by_cargo
            && disk
                .modified(file)
                .is_ok_and(|at| started < at && at <= now)
    });
    BuildOutcome::Well
}

fn cargo(workspace: &Path, target: &Path, package: &str) -> io::Result<Program> {
    let mut arguments: Vec<OsString> = [
        "build",
        "--target",
        TARGET,
        "--profile",
        PROFILE,
        "--target-dir",
    ]
    .map(OsString::from)
    .into();
    // Cargo runs in another directory, so the path must be absolute.
    arguments.push(std::path::absolute(target)?.into());
    arguments.extend(["-p".into(), package.into()]);
    // Set when this binary runs under cargo. The cargo on `PATH` may belong to another toolchain.
    let cargo = process::variable("CARGO").map_or_else(|| PathBuf::from("cargo"), PathBuf::from);
    Ok(Program {
        folder: Some(workspace.to_owned()),
        without: NATIVE_FLAGS,
        ..Program::new(cargo, arguments)
    })
}

/// Installs the component target into the toolchain of `workspace` if it is missing.
///
/// # Errors
/// There is no compiler, or the target cannot be installed.
pub(crate) async fn ensure_target(
    workspace: &Path,
    disk: &dyn Disk,
    progress: &dyn Progress,
) -> Result<(), BuildError> {
    let rustc = program(
        "rustc",
        ["--print", "target-libdir", "--target", TARGET],
        workspace,
    );
    let folder = output(&rustc)
        .await
        .map_err(|source| BuildError::Rustc { source })?;
    // rustc prints the target's library directory even if it is not installed.
    if folder.is_some_and(|folder| {
        disk.list(Path::new(folder.trim()))
            .is_ok_and(|files| !files.is_empty())
    }) {
        return Ok(());
    }
    progress.say(&format!(
        "the Rust target {TARGET} is missing: running `rustup target add {TARGET}`"
    ));
    let reason = match program("rustup", ["target", "add", TARGET], workspace)
        .run()
        .await
    {
        Ok((status, _)) if status.success() => return Ok(()),
        Ok((_, message)) => message
            .trim()
            .lines()
            .last()
            .unwrap_or("no reason given")
            .to_owned(),
        Err(error) => format!("cannot run rustup: {error}"),
    };
    Err(BuildError::Target {
        target: TARGET,
        reason,
    })
}

fn program<const N: usize>(name: &str, arguments: [&str; N], folder: &Path) -> Program {
    Program {
        folder: Some(folder.to_owned()),
        ..Program::new(name, arguments)
    }
}

/// Returns a program's standard output, or `None` if it fails.
async fn output(program: &Program) -> io::Result<Option<String>> {
    let output = program.start()?.wait_with_output().await?;
    Ok(output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_for_native_programs_do_not_reach_components() {
        let cargo = cargo(Path::new("."), Path::new("target"), "orders");
        let cargo = cargo.expect("the current directory exists");
        for variable in ["RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS"] {
            assert!(cargo.without.contains(&variable), "{variable}");
        }
    }
}
