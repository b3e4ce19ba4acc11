//! Components that any toolchain makes: its command runs in a shell, and says on the terminal what it has to say.

use crate::cli::build::record::{self, Record, Sources};
use crate::cli::build::{Made, Reason, cargo, tools, watched};
use crate::cli::progress::Progress;
use crate::component::digest;
use crate::config::BuildCommand;
use crate::os::process::{self, Program};
use crate::os::{Disk, Os};
use crate::values::error_chain::chain;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// Why the component `wasm` has to be made again; `None` if this command made it of what is there now.
pub fn reason(disk: &dyn Disk, wasm: &Path, build: &BuildCommand) -> Option<Reason> {
    let Ok(made) = disk.modified(wasm) else {
        return Some(Reason::Missing);
    };
    let files = watched::look(disk, &build.watch).files;
    let Some(record) = Record::read(disk, wasm) else {
        // It was made by hand, or by a released version of this program.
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
        return Some(Reason::Command);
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

/// Records the sources of an up-to-date component that has no record, so that later changes are found by content.
pub fn adopt(disk: &dyn Disk, wasm: &Path, build: &BuildCommand) {
    if Record::read(disk, wasm).is_none() {
        let files = watched::look(disk, &build.watch).files;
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

/// Where a command says what it has to say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Voice {
    /// On the terminal, at once.
    Own,
    /// When it is done, in one piece: others run beside it.
    Shared,
}

/// Runs the command that makes the component `wasm` of `service`, and the one that installs its tools if they are missing.
pub async fn build(
    service: &str,
    build: &BuildCommand,
    wasm: &Path,
    voice: Voice,
    os: &Os,
    progress: &dyn Progress,
) -> Made {
    match attempt(service, build, wasm, voice, os, progress).await {
        Ok(()) => Made::Well,
        Err(Some(why)) => {
            progress.say(&format!("{service}: {why}"));
            Made::Refused
        }
        Err(None) => Made::Refused,
    }
}

/// The error is what the command has not said itself.
async fn attempt(
    service: &str,
    build: &BuildCommand,
    wasm: &Path,
    voice: Voice,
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
    let watched = watched::look(disk, &build.watch);
    if let Some(path) = watched.missing {
        let path = path.display();
        return Err(Some(format!("there is no {path}, which build.watch names")));
    }
    if watched.is_cut_off {
        let why = "it has more files than can be watched; name in build.watch what it is made from";
        return Err(Some(why.to_owned()));
    }
    let missing = |command| tools::missing(disk, command, &build.folder).map(tools::remedy);
    if let (Some(install), Some(remedy)) = (&build.install, missing(&build.command)) {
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
    // Read before the command runs: what is edited meanwhile makes the component stale again.
    let files = watched::look(disk, &build.watch).files;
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
            "its command ended well, but wrote no {}; correct build.output, or the command",
            wasm.display()
        )));
    }
    note(disk, wasm, build, sources);
    Ok(())
}

/// Whether `command` ended well, and what it said if nobody has heard it. Everything that it prints goes to standard error, as that of cargo does: results of this program are alone on standard output.
async fn run(command: &str, folder: &Path, voice: Voice) -> Result<(bool, String), Option<String>> {
    let script = format!("exec 1>&2; PATH=\"$PATH:$1\"\n{command}");
    // Commands may use this program by its name, wherever it was started from.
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
        Voice::Own => shell.run_attached().await.map(|it| (it, String::new())),
        Voice::Shared => shell.run().await,
    };
    let (status, said) = ended.map_err(|error| {
        let folder = folder.display();
        Some(format!("cannot run a shell in {folder}: {error}"))
    })?;
    Ok((status.success(), said))
}
