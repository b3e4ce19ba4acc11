//! Values of `config` and `env` that stay out of the cluster file, because that file is copied to
//! all hosts, the history and backups.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use toml::de::{DeTable, DeValue};

use super::path;
use super::section::Section;

/// The source of a secret on each host. Displays in cluster file syntax.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Secret {
    /// `{ file = "PATH" }`: the content of a file, without its trailing newline.
    File(PathBuf),
    /// `{ env = "NAME" }`: a variable of the host's environment.
    Env(String),
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "{{ file = {:?} }}", path.display().to_string()),
            Self::Env(name) => write!(f, "{{ env = {name:?} }}"),
        }
    }
}

impl Secret {
    /// Resolves a file path against the cluster file's directory.
    fn below(self, folder: &Path) -> Self {
        match self {
            Self::File(path) => Self::File(folder.join(path)),
            Self::Env(name) => Self::Env(name),
        }
    }
}

/// A table in a service's section whose entries are strings or secrets.
#[derive(Debug, Clone, Copy)]
pub struct Table<'a> {
    /// The table's key in the section.
    pub key: &'static str,
    /// The entries written in the cluster file.
    pub values: &'a BTreeMap<String, String>,
    /// The entries that each host reads from a secret.
    pub secrets: &'a BTreeMap<String, Secret>,
}

impl Table<'_> {
    /// The key of the `wasi:config` values.
    pub const CONFIG: &'static str = "config";
    /// The key of the environment variables.
    pub const ENV: &'static str = "env";
}

/// Strings that a component reads through `wasi:config` or as environment variables.
#[derive(Default)]
pub(super) struct Settings {
    pub texts: BTreeMap<String, String>,
    secrets: BTreeMap<String, Secret>,
}

impl Settings {
    /// Reads the table `key`.
    pub(crate) fn read(section: &Section<'_>, key: &str) -> Self {
        let mut settings = Self::default();
        let secret = |value: &DeValue<'_>| {
            secret(value).ok_or("write a quoted string, or a source that each host reads: { file = \"secrets/token\" } or { env = \"TOKEN\" }")
        };
        for (name, value) in section.texts_or(key, secret) {
            match value {
                Ok(text) => drop(settings.texts.insert(name, text)),
                Err(secret) => drop(settings.secrets.insert(name, secret)),
            }
        }
        settings
    }

    /// Returns the names of all settings, including secrets.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.texts.keys().chain(self.secrets.keys())
    }

    /// Takes the secrets, with paths resolved against `folder`.
    pub(crate) fn secrets(&mut self, folder: &Path) -> BTreeMap<String, Secret> {
        let secrets = std::mem::take(&mut self.secrets).into_iter();
        secrets
            .map(|(name, secret)| (name, secret.below(folder)))
            .collect()
    }
}

fn secret(value: &DeValue<'_>) -> Option<Secret> {
    let DeValue::Table(table) = value else {
        return None;
    };
    let only = |name: &str| text(table, name).filter(|_| table.len() == 1);
    match (only("file"), only("env")) {
        (Some(file), _) => path::file(file).ok().map(|file| Secret::File(file.into())),
        (_, Some(name)) if !name.is_empty() && !name.contains(['=', '\0']) => {
            Some(Secret::Env(name.to_owned()))
        }
        (_, _) => None,
    }
}

fn text<'a>(table: &'a DeTable<'_>, name: &str) -> Option<&'a str> {
    match table.get(name)?.get_ref() {
        DeValue::String(text) => Some(text),
        _ => None,
    }
}
