//! Builds components with any toolchain, by running a shell command whose output goes to the
//! terminal.

use crate::cli::build::recipe::DEV_VARIABLE;
use crate::cli::build::record::{self, Record, Sources};
use crate::cli::build::{BuildOutcome, Reason, cargo, sources, tools};
use crate::cli::progress::Progress;
use bookshop_config::BuildCommand;
use bookshop_os::process::{self, Program};
use bookshop_os::{Disk, Os};
use bookshop_runtime::digest;
use bookshop_types::error_chain::chain;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// Returns the reason why the component `wasm` must be rebuilt, or `None` if this command built it
/// from the current sources.
pub(super) fn reason(disk: &dyn Disk, wasm: &Path, build: &BuildCommand) -> Option<Reason> {
    let Ok(made) = disk.modified(wasm) else {
        return Some(Reason::Missing);
    };
    let files = sources::of(disk, build).files;
    let Some(record) = Record::read(disk, wasm) else {
        if build.language.is_some() {
            return Some(Reason::Adapter);
        }
        // The component was built manually, or by a released version that kept no such record.
        let is_newer = |file: &PathBuf| disk.modified(file).is_ok_and(|changed| changed > made);
        return files
            .into_iter()
            .find(is_newer)
            .map(Reason::Changed)
            .or_else(|| {
                let before = disk.read(&Record::path(wasm)).ok()?;
                (before != build.command.as_bytes()).then_some(Reason::Command)
            });
    };
    if record.command != build.command {
        return Some(build.language.map_or(Reason::Command, |_| Reason::Adapter));
    }
    let sources = Sources::read(disk, &build.folder, &files);
    sources
        .difference(&record.sources, &build.folder)
        .or_else(|| {
            let is_same = disk
                .read(wasm)
                .is_ok_and(|code| digest(&code) == record.output);
            (!is_same).then(|| Reason::Changed(wasm.to_owned()))
        })
}

/// Records the sources of an up-to-date component that has no record, so that later changes are
/// found by content.
pub(super) fn adopt(disk: &dyn Disk, wasm: &Path, build: &BuildCommand) {
    if Record::read(disk, wasm).is_none() {
        let files = sources::of(disk, build).files;
        note(
            disk,
            wasm,
            build,
            Sources::read(disk, &build.folder, &files),
        );
    }
}

fn note(disk: &dyn Disk, wasm: &Path, build: &BuildCommand, sources: Sources) {
    if let Ok(code) = disk.read(wasm) {
        let (command, output) = (build.command.clone(), digest(&code));
        Record {
            command,
            output,
            sources,
        }
        .write(disk, wasm);
    }
}

/// How a build command's output is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OutputMode {
    /// Streamed to the terminal.
    Own,
    /// Printed in one piece at the end, because other builds run concurrently.
    Shared,
}

/// Runs the command that builds the component `wasm` of `service`. First runs the install command
/// of an adapter, or another install command if tools are missing.
pub(super) async fn build(
    service: &str,
    build: &BuildCommand,
    wasm: &Path,
    voice: OutputMode,
    os: &Os,
    progress: &dyn Progress,
) -> BuildOutcome {
    match attempt(service, build, wasm, voice, os, progress).await {
        Ok(()) => BuildOutcome::Well,
        Err(Some(why)) => {
            progress.say(&format!("{service}: {why}"));
            BuildOutcome::Refused
        }
        Err(None) => BuildOutcome::Refused,
    }
}

/// The error holds a message only if the command has not reported the failure itself.
async fn attempt(
    service: &str,
    build: &BuildCommand,
    wasm: &Path,
    voice: OutputMode,
    os: &Os,
    progress: &dyn Progress,
) -> Result<(), Option<String>> {
    let run = async |command: &str| -> Result<bool, Option<String>> {
        let (is_well, said) = run(command, &build.folder, voice).await?;
        if !said.trim().is_empty() {
            progress.say(&format!("{service}:\n{}", said.trim_end()));
        }
        Ok(is_well)
    };
    let disk = os.disk.as_ref();
    let watched = sources::of(disk, build);
    if let Some(path) = watched.missing {
        let path = path.display();
        return Err(Some(format!(
            "{path}, listed in build.watch, does not exist"
        )));
    }
    if watched.is_cut_off {
        let why = "too many files to watch; list the component's sources in build.watch";
        return Err(Some(why.to_owned()));
    }
    let missing = |command| tools::missing(disk, command, &build.folder).map(tools::remedy);
    if let (Some(install), Some(_)) = (&build.install, build.language) {
        if !run(install).await? {
            return Err(missing(install));
        }
    } else if let (Some(install), Some(remedy)) = (&build.install, missing(&build.command)) {
        let tool = remedy.split(';').next().unwrap_or_default();
        progress.say(&format!("{service}: {tool}: running `{install}`"));
        if !run(install).await? {
            return Err(missing(install).or_else(|| Some(format!("`{install}` failed"))));
        }
    }
    if build.command.contains(cargo::TARGET) {
        let prepared = cargo::ensure_target(&build.folder, disk, progress).await;
        prepared.map_err(|error| Some(chain(&error)))?;
    }
    // Read the sources first, so that edits during the build make the component stale again.
    let files = sources::of(disk, build).files;
    let sources = Sources::read(disk, &build.folder, &files);
    if let Some(before) = Record::read(disk, wasm) {
        let changed = sources.changed(&before.sources, &build.folder);
        for warning in record::touch(disk, changed, wasm, UNIX_EPOCH + os.clock.wall()) {
            progress.say(&warning);
        }
    }
    if !run(&build.command).await? {
        return Err(missing(&build.command));
    }
    if disk.modified(wasm).is_err() {
        return Err(Some(format!(
            "the build command succeeded but did not write {}; fix build.output or the command",
            wasm.display()
        )));
    }
    note(disk, wasm, build, sources);
    Ok(())
}

/// Returns whether `command` succeeded, and its output if it was captured. All its output goes to
/// standard error, like cargo's, so that standard output holds only the CLI's results.
async fn run(
    command: &str,
    folder: &Path,
    voice: OutputMode,
) -> Result<(bool, String), Option<String>> {
    let script = format!("exec 1>&2; unset {DEV_VARIABLE}; PATH=\"$PATH:$1\"\n{command}");
    // Put this binary on `PATH` so that commands can call it by name.
    let own = process::current_program().ok();
    let own = own
        .as_deref()
        .and_then(Path::parent)
        .unwrap_or(Path::new(""));
    let arguments: [&OsStr; 4] = ["-c".as_ref(), script.as_ref(), "sh".as_ref(), own.as_ref()];
    let shell = Program {
        folder: Some(folder.to_owned()),
        without: cargo::NATIVE_FLAGS,
        ..Program::new("/bin/sh", arguments)
    };
    let ended = match voice {
        OutputMode::Own => shell.run_attached().await.map(|it| (it, String::new())),
        OutputMode::Shared => shell.run().await,
    };
    let (status, said) = ended.map_err(|error| {
        let folder = folder.display();
        Some(format!("cannot run a shell in {folder}: {error}"))
    })?;
    Ok((status.success(), said))
}
