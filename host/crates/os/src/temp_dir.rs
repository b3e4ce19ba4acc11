//! Temporary directories.

use std::fs;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// Number of names to try. All of them can only be taken deliberately.
const NAMES_MAX: u32 = 1_000;

/// A directory private to this user, which is removed recursively on drop.
#[derive(Debug)]
pub struct TemporaryDirectory(PathBuf);

impl TemporaryDirectory {
    /// Creates a directory under the system's temporary directory.
    ///
    /// # Errors
    /// Returns the OS error.
    pub fn new() -> io::Result<Self> {
        let (root, process) = (std::env::temp_dir(), std::process::id());
        let mut builder = fs::DirBuilder::new();
        builder.mode(0o700);
        for number in 0..NAMES_MAX {
            let path = root.join(format!("bookshop-host-{process}-{number}"));
            // An existing directory may belong to another user.
            match builder.create(&path) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                made => return made.map(|()| Self(path)),
            }
        }
        Err(io::ErrorKind::AlreadyExists.into())
    }

    /// Returns the directory's path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Creates a symbolic link `name` in the directory. Its target outlives the directory.
    ///
    /// # Errors
    /// Returns the OS error.
    pub fn link(&self, name: &str, target: &Path) -> io::Result<()> {
        std::os::unix::fs::symlink(std::path::absolute(target)?, self.0.join(name))
    }
}

impl Drop for TemporaryDirectory {
    fn drop(&mut self) {
        // Leftover files only waste space, and the system eventually removes them.
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_is_another_and_goes_with_what_is_in_it() {
        let (one, other) = (TemporaryDirectory::new(), TemporaryDirectory::new());
        let (one, other) = (one.expect("made"), other.expect("made"));
        assert_ne!(one.path(), other.path());
        fs::write(one.path().join("file"), "text").expect("written");
        let path = one.path().to_owned();
        drop(one);
        assert!(!path.exists());
        assert!(other.path().exists());
    }
}
