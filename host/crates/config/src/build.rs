//! The `build` key of a service.

use std::fmt;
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
    /// A command line to run first: always with `language`, and otherwise if the executable in
    /// `command` is missing.
    pub install: Option<String>,
    /// The working directory.
    pub folder: PathBuf,
    /// The component's source files and directories.
    pub watch: Vec<PathBuf>,
    /// The language whose adapter provides the commands.
    pub language: Option<Language>,
}

/// The subdirectory of a service that holds its language's adapter.
pub const ADAPTER_FOLDER: &str = "bookshop";

/// A language that has an adapter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Language {
    /// Python.
    Python,
    /// JavaScript and TypeScript.
    Javascript,
    /// Go.
    Go,
    /// Rust.
    Rust,
    /// C.
    C,
}

impl Language {
    fn parse(text: &str) -> Result<Self, InvalidValue> {
        match text.to_ascii_lowercase().as_str() {
            "python" => Ok(Self::Python),
            "javascript" | "typescript" => Ok(Self::Javascript),
            "go" => Ok(Self::Go),
            "rust" => Ok(Self::Rust),
            "c" => Ok(Self::C),
            _ => Err(InvalidValue(format!(
                "{text:?} has no adapter; write python, javascript, typescript, go, rust or c, or use command and output instead"
            ))),
        }
    }

    /// Returns the command line of one step of the adapter's build program.
    fn command(self, step: &str) -> String {
        let (interpreter, extension) = match self {
            Self::Python => ("python3", "py"),
            Self::Javascript => ("node", "mjs"),
            Self::Go | Self::Rust | Self::C => ("sh", "sh"),
        };
        format!("{interpreter} {ADAPTER_FOLDER}/build.{extension} {step}")
    }
}

impl fmt::Display for Language {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Python => "python",
            Self::Javascript => "javascript",
            Self::Go => "go",
            Self::Rust => "rust",
            Self::C => "c",
        })
    }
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
    language: Option<Language>,
}

/// Keys that `language` replaces.
const OF_OTHER_TOOLS: [&str; 4] = ["cargo", "command", "output", "install"];
/// Keys that do not apply to `cargo`.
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
        let language = section.text("language", Language::parse);
        let texts = |list: Vec<LocatedValue<String>>| list.into_iter().map(|at| at.value).collect();
        let watch = watch.map_or_else(|| vec![".".to_owned()], texts);
        let has = |key: &str| section.place_if_present(key);
        let problem = |place: &KeyLocation, message: &str| section.problem(place, message);
        let raw = match (has("cargo"), has("command")) {
            _ if has("language").is_some() => {
                for place in OF_OTHER_TOOLS.into_iter().filter_map(has) {
                    problem(
                        &place,
                        "cannot be combined with language; remove one of them",
                    );
                }
                language.map(|at| {
                    Self::Command(RawCommand {
                        command: at.value.command("build"),
                        install: Some(at.value.command("install")),
                        folder: folder.value,
                        output: "service.wasm".to_owned(),
                        watch,
                        language: Some(at.value),
                    })
                })
            }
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
                command.zip(output).map(|(command, output)| {
                    Self::Command(RawCommand {
                        command: command.value,
                        install: install.map(|at| at.value),
                        folder: folder.value,
                        output: output.value,
                        watch,
                        language: None,
                    })
                })
            }
            (None, None) => {
                let place = section.place_of("cargo", section.place.span.clone());
                problem(
                    &place,
                    "is missing; add language = \"python\", or cargo = \"fraud-detection\", or command and output",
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
                    language: raw.language,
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
