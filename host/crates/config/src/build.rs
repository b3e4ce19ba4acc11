//! The `build` key of a service.

use std::path::{Path, PathBuf};

use super::error::{InvalidValue, KeyLocation, LocatedValue};
use super::kind::Kind;
use super::path;
use super::section::Section;

/// How a component is built.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Build {
    /// With cargo, from this package of the workspace.
    Cargo(String),
    /// With a shell command.
    Command(BuildCommand),
}

/// A shell command that builds a component.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BuildCommand {
    /// The command line.
    pub command: String,
    /// A command line to run first if the executable in `command` is missing.
    pub install: Option<String>,
    /// The working directory.
    pub folder: PathBuf,
    /// The component's source files and directories.
    pub watch: Vec<PathBuf>,
}

/// A [`Build`] whose paths have not been resolved yet.
pub(super) enum RawBuild {
    Cargo(LocatedValue<String>),
    Command(RawCommand),
}

pub(super) struct RawCommand {
    command: String,
    install: Option<String>,
    folder: String,
    /// The output file, relative to `folder`.
    output: String,
    watch: Vec<String>,
}

/// Keys that are valid only with `command`.
const OF_COMMANDS: [&str; 4] = ["output", "folder", "watch", "install"];

impl RawBuild {
    /// Reads the section. Reports the problem and returns `None` if it is invalid.
    pub(crate) fn read(section: Section<'_>) -> Option<Self> {
        let cargo = section.text("cargo", package);
        let command = section.text("command", not_empty);
        let output = section.text("output", path::file);
        let folder = section.text_or_default("folder", path::file);
        let watch = section.list("watch", path::file);
        let install = section.text("install", not_empty);
        let has = |key: &str| section.place_if_present(key);
        let problem = |place: &KeyLocation, message: &str| section.problem(place, message);
        let raw = match (has("cargo"), has("command")) {
            (Some(_), Some(command)) => {
                problem(
                    &command,
                    "cannot be combined with cargo; remove one of them",
                );
                None
            }
            (Some(_), None) => {
                for place in OF_COMMANDS.into_iter().filter_map(has) {
                    problem(
                        &place,
                        "does not apply to cargo; remove this key, or use command instead of cargo",
                    );
                }
                cargo.map(Self::Cargo)
            }
            (None, Some(_)) => {
                if has("output").is_none() {
                    let place = section.place_of("output", section.place.span.clone());
                    problem(
                        &place,
                        "is missing; name the file that the command writes, for example output = \"greeter.wasm\"",
                    );
                }
                let texts =
                    |list: Vec<LocatedValue<String>>| list.into_iter().map(|at| at.value).collect();
                command.zip(output).map(|(command, output)| {
                    Self::Command(RawCommand {
                        command: command.value,
                        install: install.map(|at| at.value),
                        folder: folder.value,
                        output: output.value,
                        watch: watch.map_or_else(|| vec![".".to_owned()], texts),
                    })
                })
            }
            (None, None) => {
                let place = section.place_of("cargo", section.place.span.clone());
                problem(
                    &place,
                    "is missing; add cargo = \"fraud-detection\", or command and output",
                );
                None
            }
        };
        section.finish();
        raw
    }

    /// Returns the output path relative to the cluster file's directory, if the build specifies
    /// one.
    pub(crate) fn wasm(&self) -> Option<String> {
        match self {
            Self::Cargo(_) => None,
            Self::Command(it) if it.folder == "." => Some(it.output.clone()),
            Self::Command(it) => {
                let file = Path::new(&it.folder).join(&it.output);
                Some(file.to_string_lossy().into_owned())
            }
        }
    }

    /// Resolves the paths against `config`, the cluster file's directory.
    pub(crate) fn complete(self, config: &Path) -> Build {
        match self {
            Self::Cargo(package) => Build::Cargo(package.value),
            Self::Command(raw) => {
                let folder = path::at(config, &raw.folder);
                Build::Command(BuildCommand {
                    command: raw.command,
                    install: raw.install,
                    watch: raw.watch.iter().map(|it| path::at(&folder, it)).collect(),
                    folder,
                })
            }
        }
    }
}

fn package(text: &str) -> Result<String, InvalidValue> {
    let letter = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    // Cargo would read a leading dash as an option.
    let fits = !text.is_empty() && !text.starts_with('-') && text.chars().all(letter);
    match fits {
        true => Ok(text.to_owned()),
        false => Err(Kind::Name.invalid(text, None)),
    }
}

fn not_empty(text: &str) -> Result<String, InvalidValue> {
    match text.trim().is_empty() || text.contains('\0') {
        true => Err(InvalidValue(format!(
            "{text:?} is not a command; write it as you would type it in a shell"
        ))),
        false => Ok(text.to_owned()),
    }
}
