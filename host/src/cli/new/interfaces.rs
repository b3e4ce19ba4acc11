//! Resolves the interfaces that `--export` and `--import` name.

use super::application::Application;
use super::language::Language;
use super::service::{ImportedInterface, Interface, find};
use super::{Arguments, names};
use crate::cli::failure::Failure;
use crate::cli::new::settings::{SQL, is_sql};
use crate::cli::wit::packages;
use bookshop_config::{ADAPTER_FOLDER, InterfaceName};
use bookshop_os::Disk;
use std::path::{Path, PathBuf};

/// Version of a new interface.
const VERSION: &str = "0.1.0";
/// Maximum directory depth from an application's root to a service's WIT.
const WIT_DEPTH_MAX: usize = 3;

/// Returns the interface to export, completing a partial name from the application and service
/// names.
pub(super) fn exported(
    arguments: &Arguments,
    application: &str,
    service: &str,
    language: Language,
) -> Result<Interface, Failure> {
    let text = arguments.export.as_deref().unwrap_or(service);
    let whole = match text.contains(['/', ':']) {
        true => text.to_owned(),
        false => format!("{application}:{text}/{text}"),
    };
    let wrong = |error: &dyn std::fmt::Display| Failure::usage(format!("--export: {error}"));
    whole
        .parse::<InterfaceName>()
        .map_err(|error| wrong(&error))?;
    let (path, version) = whole.split_once('@').unwrap_or((&whole, VERSION));
    let (package, name) = path.split_once('/').expect("the name was checked");
    if name == "service" {
        return Err(wrong(
            &"this name is already used by a world; choose another",
        ));
    }
    let interface = Interface {
        package: package.to_owned(),
        name: name.to_owned(),
        version: version.to_owned(),
    };
    names::check(&interface, language).map_err(|error| wrong(&error))?;
    Ok(interface)
}

/// Refuses an interface that already exists. Two services with the same interface need the same
/// functions, which the template does not provide.
pub(super) fn refuse_known(
    interface: &Interface,
    application: Option<&Application>,
    disk: &dyn Disk,
) -> Result<(), Failure> {
    let name = interface.to_string();
    let folders = application.map_or_else(Vec::new, |it| wit_folders(&it.root, disk));
    let has_it = |folder: &&PathBuf| {
        packages::read(disk, folder).is_ok_and(|(resolve, _)| find(resolve, &name).is_some())
    };
    let place = match folders.iter().find(has_it) {
        Some(folder) => folder.display().to_string(),
        None if find(packages::built_in(), &name).is_some() => "the platform".to_owned(),
        None => return Ok(()),
    };
    Err(Failure::usage(format!(
        "--export: {place} already has {name}; choose another name or version, such as {}/{}@0.2.0",
        interface.package, interface.name
    )))
}

/// Resolves the imports against the application's services and the built-in interfaces.
pub(super) fn imported(
    arguments: &Arguments,
    application: Option<&Application>,
    disk: &dyn Disk,
) -> Result<Vec<ImportedInterface>, Failure> {
    let folders = application.map_or_else(Vec::new, |it| wit_folders(&it.root, disk));
    let import = |name: &String| {
        let mut known = Vec::new();
        for folder in &folders {
            // Skip a package that does not parse yet. Another one may have the interface.
            let Ok((resolve, _)) = packages::read(disk, folder) else {
                continue;
            };
            let own = resolve
                .interfaces
                .iter()
                .filter_map(|(id, _)| resolve.id_of(id));
            let own: Vec<String> = own.filter(|id| !id.starts_with("wasi:")).collect();
            let short = |id: &&String| id.split(['/', '@']).nth(1) == Some(name);
            let whole = own.iter().find(short).unwrap_or(name).clone();
            known.extend(own);
            if let Some(found) = find(resolve, &whole) {
                return Ok(found);
            }
        }
        find(packages::built_in(), name).ok_or_else(|| {
            known.sort();
            known.dedup();
            let known = match known.is_empty() {
                true => "`bookshop-host wit packages` lists the platform's interfaces".to_owned(),
                false => format!("this application's services have {}", known.join(", ")),
            };
            Failure::usage(format!("--import: unknown interface {name}; {known}"))
        })
    };
    let is_listed = arguments.import.iter().any(|name| is_sql(name));
    let sql = (arguments.database && !is_listed).then(|| SQL.to_owned());
    arguments.import.iter().chain(&sql).map(import).collect()
}

/// Returns the application's directories that contain WIT files.
pub(super) fn wit_folders(root: &Path, disk: &dyn Disk) -> Vec<PathBuf> {
    let (mut found, mut left) = (Vec::new(), vec![(root.to_owned(), 0)]);
    while let Some((folder, depth)) = left.pop() {
        let below = disk.list(&folder).unwrap_or_default();
        if below
            .iter()
            .any(|path| path.extension().is_some_and(|extension| extension == "wit"))
        {
            found.push(folder);
        } else if depth < WIT_DEPTH_MAX {
            let is_source = |path: &PathBuf| {
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                let is_adapter = depth > 0 && name == ADAPTER_FOLDER;
                !name.starts_with('.')
                    && !is_adapter
                    && !matches!(name.as_ref(), "node_modules" | "target" | "deps" | "data")
            };
            left.extend(
                below
                    .into_iter()
                    .filter(is_source)
                    .map(|path| (path, depth + 1)),
            );
        }
    }
    found.sort();
    found
}
