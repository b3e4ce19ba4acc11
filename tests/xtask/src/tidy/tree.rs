//! The files of the repository, read once for all rules.

use crate::released::is_release_folder;
use anyhow::{Context, Result};
use std::fs;
use std::path::Path;

/// Every file in the repository, sorted by path. Excludes build output, git's own files and release
/// directories.
pub struct Tree {
    /// The files.
    pub files: Vec<File>,
}

/// One file.
pub struct File {
    /// Path relative to the root, with `/` separators.
    pub path: String,
    /// The content, or an empty string if it is not UTF-8.
    pub text: String,
}

impl File {
    /// Returns the part of the file name after the last dot, or an empty string.
    pub fn extension(&self) -> &str {
        let name = self.path.rsplit('/').next().unwrap_or(&self.path);
        name.rsplit_once('.').map_or("", |(_, extension)| extension)
    }

    /// Returns whether this is an unmodified third-party file, which the length limit does not
    /// apply to.
    pub fn is_vendored(&self) -> bool {
        self.path.contains("wit/deps/")
    }
}

/// Directories that are skipped at any depth.
const SKIPPED: [&str; 5] = [".git", "target", "node_modules", "__pycache__", ".venv"];

impl Tree {
    /// Reads the repository at `root`.
    pub fn read(root: &Path) -> Result<Self> {
        let mut files = Vec::new();
        collect(root, "", &mut files)?;
        files.sort_by(|left, right| left.path.cmp(&right.path));
        Ok(Self { files })
    }

    /// Builds an in-memory repository for a test.
    #[cfg(test)]
    pub fn of(files: &[(&str, &str)]) -> Self {
        Self {
            files: files
                .iter()
                .map(|(path, text)| File {
                    path: (*path).to_owned(),
                    text: (*text).to_owned(),
                })
                .collect(),
        }
    }

    /// Returns the files under `folder`, which must end with `/`.
    pub fn below(&self, folder: &str) -> impl Iterator<Item = &File> {
        self.files
            .iter()
            .filter(move |file| file.path.starts_with(folder))
    }
}

fn collect(folder: &Path, prefix: &str, files: &mut Vec<File>) -> Result<()> {
    let entries =
        fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))?;
    for entry in entries {
        let entry = entry.with_context(|| format!("cannot read {}", folder.display()))?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let kind = entry.file_type()?;
        let path = format!("{prefix}{name}");
        if kind.is_dir() && !SKIPPED.contains(&name.as_str()) && !is_release_folder(&path) {
            collect(&entry.path(), &format!("{path}/"), files)?;
        } else if kind.is_file() {
            let bytes = fs::read(entry.path())
                .with_context(|| format!("cannot read {}", entry.path().display()))?;
            files.push(File {
                path,
                text: String::from_utf8(bytes).unwrap_or_default(),
            });
        }
    }
    Ok(())
}
