//! An application: a directory with a cluster file, to which services are added.

use crate::cli::failure::Failure;
use bookshop_config::{Build, Config, ServiceConfig};
use bookshop_os::Disk;
use std::path::{Path, PathBuf};

/// Path of the cluster file within the application. All commands use it by default.
pub(super) const FILE: &str = "config/cluster.toml";

/// The file that marks a directory as a cache: <https://bford.info/cachedir/>.
const CACHE_TAG: &str = "CACHEDIR.TAG";

/// An existing application.
pub(super) struct Application {
    /// The application's directory.
    pub root: PathBuf,
    /// The parsed cluster file.
    pub config: Config,
    text: String,
}

impl Application {
    /// Returns the innermost application that contains `folder`, unless its services form a cargo
    /// workspace. `new` adds to such an application only on explicit request.
    ///
    /// # Errors
    /// The cluster file is unreadable or invalid.
    pub(super) fn around(folder: &Path, disk: &dyn Disk) -> Result<Option<Self>, Failure> {
        let is_root = |folder: &&Path| disk.modified(&folder.join(FILE)).is_ok();
        // A cache, such as cargo's target directory, is not part of the application around it.
        let is_kept = |folder: &&Path| disk.modified(&folder.join(CACHE_TAG)).is_err();
        let mut around = folder.ancestors().skip(1).take_while(is_kept);
        let Some(root) = around.find(is_root) else {
            return Ok(None);
        };
        let found = Self::read(&root.join(FILE), disk)?;
        // Its services are packages of one workspace, but a new service has its own toolchain.
        let is_cargo = |service: &ServiceConfig| matches!(service.build, Some(Build::Cargo(_)));
        let is_workspace = found.config.own_services().any(is_cargo);
        Ok((!is_workspace).then_some(found))
    }

    /// Reads the application whose cluster file is `file`, in a subdirectory of the application.
    ///
    /// # Errors
    /// The file is unreadable or invalid.
    pub(super) fn read(file: &Path, disk: &dyn Disk) -> Result<Self, Failure> {
        let text = disk.read(file).map_err(|error| error.to_string());
        let text = text.and_then(|text| String::from_utf8(text).map_err(|error| error.to_string()));
        let text = text
            .map_err(|error| Failure::usage(format!("cannot read {}: {error}", file.display())))?;
        let root = file.parent().and_then(Path::parent);
        Ok(Self {
            root: root.unwrap_or(Path::new("/")).to_owned(),
            config: Config::parse(file, &text)?,
            text,
        })
    }

    /// Returns an HTTP path for a new service: `/` if no other service handles HTTP, otherwise
    /// `/NAME`.
    pub(crate) fn free_path(&self, name: &str) -> String {
        let taken: Vec<&str> = self
            .config
            .own_services()
            .filter_map(|it| Some(it.http.as_ref()?.path.as_str()))
            .collect();
        match taken.is_empty() {
            true => "/".to_owned(),
            false => format!("/{name}"),
        }
    }

    /// Returns the cluster file's text with `section` appended and everything else unchanged, and
    /// its parsed form.
    ///
    /// # Errors
    /// The resulting file would be invalid.
    pub(super) fn with(&self, section: &str) -> Result<(String, Config), Failure> {
        let text = appended(&self.text, section);
        let checked = Config::parse(&self.config.path, &text);
        let config = checked.map_err(|error| {
            Failure::usage(format!(
                "cannot add the service to the cluster file; nothing was written\n{error}"
            ))
        })?;
        Ok((text, config))
    }
}

/// Appends `section` to `text`, using the line endings of `text`.
fn appended(text: &str, section: &str) -> String {
    let (newline, ends) = match text.contains("\r\n") {
        true => ("\r\n", section.replace('\n', "\r\n")),
        false => ("\n", section.to_owned()),
    };
    let end = match text.ends_with('\n') || text.is_empty() {
        true => "",
        false => newline,
    };
    format!("{text}{end}{newline}{ends}")
}

#[cfg(test)]
mod tests {
    use super::appended;

    #[test]
    fn a_section_is_added_and_the_rest_stays() {
        let check =
            |text: &str, expected: &str| assert_eq!(appended(text, "[b]\nc = 1\n"), expected);
        check("# why\n[a]\n", "# why\n[a]\n\n[b]\nc = 1\n");
        check("[a]  # odd   spaces", "[a]  # odd   spaces\n\n[b]\nc = 1\n");
        check("\u{feff}[a]\r\n", "\u{feff}[a]\r\n\r\n[b]\r\nc = 1\r\n");
    }
}
