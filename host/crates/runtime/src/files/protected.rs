//! Files that must never reach a component or a packed application: keys, tokens, secrets and the
//! data of hosts.
//!
//! They are recognized by the paths in the cluster file, by the names that hosts give them, and by
//! content. Names find the files of other clusters and of `run --data`. Content finds copies and
//! hard links.

use super::Node;
use super::embedded::EmbeddedFiles;
use crate::imports::capability;
use bookshop_config::{Config, Secret, ServiceConfig, builtin};
use bookshop_os::Disk;
use bookshop_os::disk::{Entry, resolved};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const AUTHORITY: &str = "authority.pem";
const AUTHORITY_KEY: &str = "authority-key.pem";
const KEY_ENDING: &str = "-key.pem";
const CLIENTS: &str = "clients";
const TOKENS: [&str; 2] = ["admin-token", "read-token"];
/// The lock file in a host's directory.
const LOCK: &str = "lock";
/// Subdirectories of the data directory that all hosts share.
const SHARED: [&str; 3] = ["compiled", "pulled.d", builtin::FOLDER];
/// Sizes of secrets that are compared by content. A shorter value can equal an unrelated file by
/// chance.
const COMPARED_BYTES: std::ops::RangeInclusive<u64> = 12..=1 << 20;

const DATA: &str = "the cluster's data directory";
const HOST_DATA: &str = "the data of a host";
const CERTIFICATES: &str = "the cluster's key directory";
const KEY: &str = "a private key of a cluster";
const TOKEN: &str = "an admin token";
const SECRET: &str = "a secret of a service";

/// The locations of a cluster's private files. `default()` recognizes files by name only.
#[derive(Debug, Clone, Default)]
pub struct ProtectedPaths {
    /// The data directory. Its other subdirectories are allowed, because packed applications are
    /// unpacked there.
    data: Option<PathBuf>,
    /// Files and directories, with a description of each.
    paths: Vec<(PathBuf, &'static str)>,
    /// Their settings can refer to further private files, such as client keys.
    services: Vec<ServiceConfig>,
}

impl ProtectedPaths {
    /// Collects the private files of all hosts and services of a cluster.
    #[must_use]
    pub fn of(config: &Config) -> Self {
        let data = &config.cluster.data;
        let hosts = config.hosts.iter().map(|host| host.name.as_str());
        let folders = hosts.chain(SHARED).map(|name| (data.join(name), HOST_DATA));
        let secrets = secret_files(config).map(|path| (path.to_owned(), SECRET));
        let certificates = (config.cluster.certificates_folder(), CERTIFICATES);
        Self {
            data: Some(data.clone()),
            paths: folders.chain([certificates]).chain(secrets).collect(),
            services: config.services.clone(),
        }
    }

    /// Returns a private path in `folder`, with its description, for a build that embeds the whole
    /// directory.
    #[must_use]
    pub fn inside(&self, folder: &Path, disk: &dyn Disk) -> Option<(PathBuf, &'static str)> {
        self.guard(disk).around(&resolved(folder))
    }

    /// Returns an embedded file that is a copy of a private one, with the latter's description.
    #[must_use]
    pub fn copied_into(
        &self,
        files: &EmbeddedFiles,
        disk: &dyn Disk,
    ) -> Option<(String, &'static str)> {
        let mut left = vec![(String::new(), files.root.as_ref()?)];
        let guard = self.guard(disk);
        while let Some((path, folder)) = left.pop() {
            for (name, node) in &folder.entries {
                match node {
                    Node::Folder(below) => left.push((format!("{path}/{name}"), below)),
                    Node::File(file) => {
                        if let Some(what) = guard.content(&file.content) {
                            return Some((format!("{path}/{name}"), what));
                        }
                    }
                }
            }
        }
        None
    }

    /// Resolves links and reads the current keys, tokens and secrets.
    pub(super) fn guard<'a>(&self, disk: &'a dyn Disk) -> Guard<'a> {
        let mut paths = self.paths.clone();
        let keys = self.services.iter();
        let keys = keys.flat_map(|it| capability::private_files(it, disk));
        paths.extend(keys.map(|key| (key, SECRET)));
        let mut contents = BTreeMap::new();
        let mut remember = |path: &Path, what| {
            let path = resolved(path);
            if let Ok(Entry::File { bytes }) = disk.entry(&path)
                && COMPARED_BYTES.contains(&bytes)
                && let Ok(content) = disk.read(&path)
            {
                contents.insert(content.trim_ascii_end().to_vec(), what);
            }
        };
        for (path, what) in &paths {
            remember(path, *what);
            let folders = [path.clone(), path.join(CLIENTS)];
            let files = folders.iter().flat_map(|it| disk.list(it)).flatten();
            for file in files {
                if let Some(what) = by_name(&file, disk) {
                    remember(&file, what);
                }
            }
        }
        contents.remove([].as_slice());
        let paths = paths.iter();
        Guard {
            disk,
            data: self.data.as_deref().map(located),
            paths: paths.map(|(path, what)| (located(path), *what)).collect(),
            contents,
        }
    }
}

/// [`ProtectedPaths`] during one read of a service's files. All paths are resolved. Each check
/// returns a description of the private file.
pub(super) struct Guard<'a> {
    disk: &'a dyn Disk,
    data: Option<PathBuf>,
    paths: Vec<(PathBuf, &'static str)>,
    contents: BTreeMap<Vec<u8>, &'static str>,
}

impl Guard<'_> {
    /// Returns the private path that `root` contains or is inside of. The path need not exist yet,
    /// so that `check` rejects what the first `run` would expose.
    pub(super) fn around(&self, root: &Path) -> Option<(PathBuf, &'static str)> {
        let is_exposed = |path: &Path| path.starts_with(root) && !is_left_out(path, root);
        let data = self.data.iter().filter(|data| is_exposed(data));
        let data = data.map(|data| (data.clone(), DATA));
        let paths = self.paths.iter();
        let paths = paths.filter(|(path, _)| root.starts_with(path) || is_exposed(path));
        let has = |folder: &Path, name| self.disk.entry(&folder.join(name)).is_ok();
        let hosts = root.ancestors();
        let hosts = hosts.filter(|folder| has(folder, TOKENS[0]) && has(folder, LOCK));
        let hosts = hosts.map(|folder| (folder.to_owned(), HOST_DATA));
        data.chain(paths.cloned()).chain(hosts).next()
    }

    /// Checks a file by its name.
    pub(super) fn name(&self, path: &Path) -> Option<&'static str> {
        by_name(path, self.disk)
    }

    /// Checks whether a file is a copy of a private one.
    pub(super) fn content(&self, content: &[u8]) -> Option<&'static str> {
        self.contents.get(content.trim_ascii_end()).copied()
    }
}

/// Returns the secret files that a file refers to, if it is a cluster file. `exec` and other
/// clusters have no other way to identify them.
pub(super) fn secrets_named_in(path: &Path, content: &[u8]) -> Vec<(PathBuf, &'static str)> {
    let is_toml = path.extension().is_some_and(|it| it == "toml");
    let text = is_toml.then(|| std::str::from_utf8(content).ok()).flatten();
    let text = text.filter(|text| text.contains("cluster"));
    let config = text.and_then(|text| Config::parse(path, text).ok());
    let secrets = config.iter().flat_map(secret_files);
    secrets.map(|path| (resolved(path), SECRET)).collect()
}

/// Returns whether `path` is, or is inside, a `.git`, `.env` or `.env.*` below `root`. The root
/// itself is exempt because it was chosen explicitly.
#[must_use]
pub fn is_left_out(path: &Path, root: &Path) -> bool {
    let below = path.strip_prefix(root).unwrap_or(Path::new(""));
    below.iter().any(|name| {
        let name = name.to_string_lossy().to_ascii_lowercase();
        name == ".git" || name == ".env" || name.starts_with(".env.")
    })
}

/// Describes the file at `path` if hosts store a key or token under that name.
fn by_name(path: &Path, disk: &dyn Disk) -> Option<&'static str> {
    let name = path.file_name()?.to_str()?;
    if TOKENS.contains(&name) {
        return Some(TOKEN);
    }
    let folder = path.parent()?;
    let certificates = match folder.ends_with(CLIENTS) {
        true => folder.parent()?,
        false => folder,
    };
    let is_issued =
        || name.ends_with(KEY_ENDING) && disk.entry(&certificates.join(AUTHORITY)).is_ok();
    (name == AUTHORITY_KEY || is_issued()).then_some(KEY)
}

fn secret_files(config: &Config) -> impl Iterator<Item = &Path> {
    let tables = config.services.iter().flat_map(ServiceConfig::tables);
    let secrets = tables.flat_map(|table| table.secrets.values());
    secrets.filter_map(|secret| match secret {
        Secret::File(path) => Some(path.as_path()),
        Secret::Env(_) => None,
    })
}

/// Returns where `path` is, or will be once created. Resolves symlinks and `..` in the part that
/// exists.
fn located(path: &Path) -> PathBuf {
    let parts = path.components();
    parts.fold(resolved(Path::new(".")), |at, part| {
        resolved(&at.join(part))
    })
}
