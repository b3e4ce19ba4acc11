//! Collects every file that a cluster file references into an application.

use super::Application;
use super::application::PARTS;
use super::cluster_input::OpenedClusterFile;
use super::text::{PackedPaths, packed};
use crate::cli::build;
use crate::cli::failure::Failure;
use bookshop_config::{Config, ServiceConfig, ServiceName};
use bookshop_control::components::{assemble, digests};
use bookshop_os::Os;
use bookshop_runtime::files::embedded::EmbeddedFiles;
use bookshop_runtime::files::protected::{ProtectedPaths, is_left_out};
use bookshop_runtime::files::{ENTRY_BYTES, FilesError, MemoryDirectory, Node, ServiceFiles};
use bookshop_runtime::{digest, short_digest};
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::path::Path;

type Files = BTreeMap<String, Bytes>;

/// Returns the application that a cluster file describes, with its currently built components.
///
/// # Errors
/// A referenced file is missing, too large, or not a component.
pub(super) fn application(config: &Config, text: &str, os: &Os) -> Result<Application, Failure> {
    let target = build::target(config);
    // Reports missing components with a suggested fix.
    digests(config, &target, os).map_err(|error| Failure::operation(&error))?;
    let (mut files, mut parts) = (Files::new(), BTreeMap::new());
    let protected = ProtectedPaths::of(config);
    for service in config.own_services() {
        let wasm = service.wasm_path(&target);
        let code = match assemble(service, os).map_err(|error| Failure::operation(&error))? {
            Some(code) => code,
            None => os.disk.read(&wasm).map_err(|error| {
                Failure::failed(format!("cannot read {}: {error}", wasm.display()))
            })?,
        };
        parts.insert(
            service.name.to_string(),
            parts_of(service, code.into(), &protected, &mut files, os)?,
        );
    }
    let text = packed(text, &parts);
    let text =
        text.map_err(|error| Failure::usage(format!("{}: {error}", config.path.display())))?;
    Application::new(text, files).map_err(|error| Failure::operation(&error))
}

/// Refuses an archive with files that `pack` now refuses or omits. Released versions packed such
/// files.
///
/// # Errors
/// The archive contains such a file, or cannot be opened.
pub(crate) fn check_publishable(
    archive: &Path,
    packed: &Application,
    os: &Os,
) -> Result<(), Failure> {
    let refusal = |reason: &str| {
        Failure::failed(format!(
            "cannot push {}: {reason}\nPack it again, and rotate the keys and secrets in it if this file has been shared",
            archive.display()
        ))
    };
    let mut names = packed.files.keys();
    if let Some(name) = names.find(|name| is_left_out(Path::new(name), Path::new(PARTS))) {
        return Err(refusal(&format!("it contains {name}")));
    }
    let opened = OpenedClusterFile::read(archive, os)?;
    let (protected, disk) = (ProtectedPaths::of(&opened.config), os.disk.as_ref());
    for service in opened.config.own_services() {
        let read = ServiceFiles::read(&service.surroundings, u64::MAX, &protected, disk);
        if let Err(FilesError::Private { path, what, .. }) = read {
            let name = path.file_name().unwrap_or_default().display();
            return Err(refusal(&format!("it contains {name}, which is {what}")));
        }
    }
    Ok(())
}

/// Returns the path of a service's component or other file within the application.
#[must_use]
pub(crate) fn part(service: &ServiceName, ending: &str) -> String {
    format!("{PARTS}/{service}.{ending}")
}

fn parts_of(
    service: &ServiceConfig,
    code: Bytes,
    protected: &ProtectedPaths,
    files: &mut Files,
    os: &Os,
) -> Result<PackedPaths, Failure> {
    let name = &service.name;
    // A component whose files cannot be read does not load anywhere, and the hosts report why.
    let embedded = EmbeddedFiles::read(&code).unwrap_or_default();
    if let Some((path, what)) = protected.copied_into(&embedded, os.disk.as_ref()) {
        return Err(Failure::failed(format!(
            "{name}: its component embeds {path}, which is {what}; remove that file from its sources"
        )));
    }
    let given = ServiceFiles::read(
        &service.surroundings,
        service.limits.files_bytes,
        protected,
        os.disk.as_ref(),
    );
    let given = given.map_err(|error| Failure::failed(format!("{name}: {}", chain(&error))))?;
    let mut parts = PackedPaths {
        wasm: part(name, "wasm"),
        ..PackedPaths::default()
    };
    files.insert(parts.wasm.clone(), code);
    // Name the files by content, so that a host running another version cannot mistake them for its
    // own.
    if service.surroundings.stdin.is_some() {
        let digest = digest(&given.stdin);
        let path = format!("{PARTS}/{name}-{}.stdin", short_digest(&digest));
        files.insert(path.clone(), given.stdin.clone());
        parts.stdin = Some(path);
    }
    if let Some(root) = &given.root {
        let mut below = Files::new();
        let stdin = parts
            .stdin
            .as_ref()
            .map(|_| given.stdin.len() as u64 + ENTRY_BYTES);
        let limit = service.limits.files_bytes;
        let mut left = limit.saturating_sub(stdin.unwrap_or(0));
        walk(root, "", &mut below, &mut left).ok_or_else(|| {
            Failure::failed(format!(
                "{name}: packing replaces each link in its files with a copy, which exceeds {limit} bytes; raise limits.files, or remove links"
            ))
        })?;
        let listed = below
            .iter()
            .map(|(path, content)| format!("{} {path}\n", digest(content)));
        let digest = digest(listed.collect::<String>().as_bytes());
        let folder = format!("{PARTS}/{name}-{}", short_digest(&digest));
        files.extend(
            below
                .into_iter()
                .map(|(path, content)| (format!("{folder}{path}"), content)),
        );
        parts.files = Some(folder);
    }
    Ok(parts)
}

/// Collects a directory's files and empty directories by relative path. Returns `None` if their
/// size, as counted by a host, exceeds `left`.
fn walk(folder: &MemoryDirectory, path: &str, files: &mut Files, left: &mut u64) -> Option<()> {
    *left = left.checked_sub(ENTRY_BYTES)?;
    if folder.entries.is_empty() {
        files.insert(format!("{path}/"), Bytes::new());
    }
    for (name, node) in &folder.entries {
        let path = format!("{path}/{name}");
        match node {
            Node::File(file) => {
                *left = left.checked_sub(file.content.len() as u64 + ENTRY_BYTES)?;
                files.insert(path, file.content.clone());
            }
            Node::Folder(folder) => walk(folder, &path, files, left)?,
        }
    }
    Some(())
}
