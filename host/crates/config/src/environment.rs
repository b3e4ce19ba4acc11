//! The process-like environment of a component: variables, arguments, standard input and files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::error::{InvalidValue, LocatedValue};
use super::path;
use super::secret::{Secret, Settings};
use super::section::Section;

/// A component's environment. `default()` is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GuestEnvironment {
    /// Environment variables whose values are in the cluster file.
    pub env: BTreeMap<String, String>,
    /// Environment variables that each host reads from a secret.
    pub env_secrets: BTreeMap<String, Secret>,
    /// Command-line arguments, after the component's name.
    pub args: Vec<String>,
    /// The file used as standard input.
    pub stdin: Option<PathBuf>,
    /// The directory that the component sees as `/`.
    pub files: Option<PathBuf>,
}

/// [`GuestEnvironment`] whose paths have not been resolved yet.
#[derive(Default)]
pub(super) struct RawGuestEnvironment {
    env: Settings,
    args: Vec<LocatedValue<String>>,
    stdin: Option<LocatedValue<String>>,
    files: Option<LocatedValue<String>>,
}

impl RawGuestEnvironment {
    pub(crate) fn read(section: &Section<'_>) -> Self {
        let env = Settings::read(section, "env");
        if let Some(place) = section.place_if_present("env") {
            for name in env.names().filter(|name| !is_variable(name)) {
                let message =
                    format!("{name:?} is not a valid variable name; write one without = or spaces");
                section.problem(&place, message);
            }
        }
        Self {
            env,
            args: section.list("args", argument).unwrap_or_default(),
            stdin: section.text("stdin", path::file),
            files: section.text("files", path::file),
        }
    }

    /// Resolves the paths against `folder`, the cluster file's directory.
    pub(crate) fn complete(mut self, folder: &Path) -> GuestEnvironment {
        let at = |path: LocatedValue<String>| path::at(folder, &path.value);
        GuestEnvironment {
            env_secrets: self.env.secrets(folder),
            env: self.env.texts,
            args: self.args.into_iter().map(|arg| arg.value).collect(),
            stdin: self.stdin.map(at),
            files: self.files.map(at),
        }
    }
}

fn is_variable(name: &str) -> bool {
    let fits = |c: char| c != '=' && !c.is_whitespace() && !c.is_control();
    !name.is_empty() && name.chars().all(fits)
}

fn argument(text: &str) -> Result<String, InvalidValue> {
    match text.contains('\0') {
        true => Err(InvalidValue(format!(
            "{text:?} contains a NUL byte, which would end the argument; remove it"
        ))),
        false => Ok(text.to_owned()),
    }
}
