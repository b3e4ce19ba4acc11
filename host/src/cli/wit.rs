//! `bookshop-host wit`: tools for WIT packages. [`wit_sync`](super::wit_sync) defines the sync
//! view, and this module does the file I/O.

use crate::cli::failure::Failure;
use crate::cli::output;
use crate::cli::wit_sync::{self, Change};
use bookshop_os::{Disk, Os};
use clap::Subcommand;
use std::io;
use std::path::{Path, PathBuf};

mod bindings;
mod component;
pub(crate) mod packages;
mod show;

pub(super) use bindings::go_module;

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Show the WASI and platform packages available to services, or write them to a directory
    #[command(
        after_help = "Examples:\n  bookshop-host wit packages\n  bookshop-host wit packages platform\n  bookshop-host wit packages http platform --sync --out wit/deps\n  bookshop-host wit packages ../greeter/wit --out wit/deps"
    )]
    Packages(show::Arguments),
    /// Convert a core WebAssembly module into a component
    #[command(
        after_help = "The module's imports and exports must follow the component model's names and ABI, as produced by compilers for C, Go and other languages.\n\nExample:\n  bookshop-host wit component core.wasm --out greeter.wasm"
    )]
    Component(component::Arguments),
    /// Generate bindings for a service written in Go or C
    #[command(
        after_help = "In Go, import the package wit_exports for its side effects, and fill in the functions in export_*/service.go. Those files are generated once, so your edits are preserved.\n\nExamples:\n  bookshop-host wit bindings go\n  bookshop-host wit bindings c --out ."
    )]
    Bindings(bindings::Arguments),
    /// Write the packages without `async` to wit/sync, for toolchains that do not support it
    #[command(after_help = "Examples:\n  bookshop-host wit sync\n  bookshop-host wit sync --check")]
    Sync {
        /// The directory with the packages
        #[arg(long, value_name = "DIR", default_value = "wit")]
        root: PathBuf,
        /// Change nothing; fail if the files are out of date
        #[arg(long)]
        check: bool,
    },
}

/// Depth limit. A real WIT directory has only package directories, with their dependencies one
/// level below.
const DEPTH_MAX: usize = 8;

/// Runs the command.
///
/// # Errors
/// A file cannot be read or written, or `--check` finds that the view is out of date.
pub(super) fn run(command: &Command, os: &Os) -> Result<(), Failure> {
    match command {
        Command::Packages(arguments) => show::run(arguments, os),
        Command::Component(arguments) => component::run(arguments, os),
        Command::Bindings(arguments) => bindings::run(arguments, os),
        Command::Sync { root, check } => sync(root, *check, os),
    }
}

fn sync(root: &Path, check: bool, os: &Os) -> Result<(), Failure> {
    let disk = os.disk.as_ref();
    let files = read(disk, root).map_err(|error| {
        Failure::usage(format!(
            "cannot read the WIT packages in {}: {error}; specify their directory with --root",
            root.display()
        ))
    })?;
    let changes = wit_sync::plan(
        files
            .iter()
            .map(|(path, text)| (path.as_str(), text.as_str())),
    );
    for change in &changes {
        let (verb, path) = match change {
            Change::Write { path, .. } => ("write", path),
            Change::Remove { path } => ("remove", path),
        };
        let file = root.join(path);
        if !check {
            match change {
                Change::Write { text, .. } => disk.write_atomic(&file, text.as_bytes()),
                Change::Remove { .. } => disk.remove(&file),
            }
            .map_err(|error| {
                Failure::failed(format!("cannot {verb} {}: {error}", file.display()))
            })?;
        }
        output::line(&format!("{verb} {}", file.display()))?;
    }
    match (changes.is_empty(), check) {
        (true, _) => Ok(output::line("the sync view is up to date")?),
        (false, true) => Err(Failure::failed(
            "the sync view is not up to date; run `bookshop-host wit sync`",
        )),
        (false, false) => Ok(()),
    }
}

/// Returns all WIT files under `root`, as `/`-separated relative paths with their contents.
fn read(disk: &dyn Disk, root: &Path) -> io::Result<Vec<(String, String)>> {
    let mut files = Vec::new();
    let mut entries: Vec<(PathBuf, usize)> =
        disk.list(root)?.into_iter().map(|path| (path, 1)).collect();
    while let Some((path, depth)) = entries.pop() {
        if path.extension().is_some_and(|extension| extension == "wit") {
            let text = String::from_utf8(disk.read(&path)?)
                .map_err(|_| io::Error::other(format!("{} is not UTF-8 text", path.display())))?;
            let relative = path.strip_prefix(root).unwrap_or(&path);
            files.push((
                relative
                    .components()
                    .map(|part| part.as_os_str().to_string_lossy())
                    .collect::<Vec<_>>()
                    .join("/"),
                text,
            ));
            continue;
        }
        match disk.list(&path) {
            Ok(below) if depth < DEPTH_MAX => {
                entries.extend(below.into_iter().map(|path| (path, depth + 1)))
            }
            Ok(_) => {}
            // Skip other files, such as notes and licences.
            Err(error) if error.kind() == io::ErrorKind::NotADirectory => {}
            Err(error) => return Err(error),
        }
    }
    Ok(files)
}
