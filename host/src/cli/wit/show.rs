//! `bookshop-host wit packages`: shows the built-in WIT packages, or writes them out for a
//! toolchain.

use super::packages::{self, Form, Worlds};
use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_os::Os;
use clap::Args;
use std::path::{Path, PathBuf};
use wit_parser::{PackageId, PackageName, Resolve};

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Packages to show: http, wasi:http or wasi:http@0.2.12, or a directory with your own package
    #[arg(value_name = "PACKAGE")]
    names: Vec<String>,
    /// Write the packages and their dependencies to this directory, one file each
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Remove `async`, for toolchains that do not support it
    #[arg(long)]
    sync: bool,
}

/// Runs the command.
///
/// # Errors
/// A package is unknown, or a file cannot be written.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let resolve = packages::built_in();
    let is_folder = |name: &&String| {
        choose(&resolve, &[name]).is_err() && os.disk.list(Path::new(name)).is_ok()
    };
    let (folders, names): (Vec<&String>, Vec<&String>) =
        arguments.names.iter().partition(is_folder);
    let chosen = match names.is_empty() && !folders.is_empty() {
        true => Vec::new(),
        false => choose(&resolve, &names)?,
    };
    let form = match arguments.sync {
        true => Form::Sync,
        false => Form::Async,
    };
    if arguments.names.is_empty() && arguments.out.is_none() {
        return Ok(output::line(&list(&resolve, &chosen))?);
    }
    let mut named: Vec<String> = chosen
        .iter()
        .map(|id| resolve.packages[*id].name.to_string())
        .collect();
    let written = packages::files(resolve, &chosen, form, Worlds::Kept);
    let mut files = written.map_err(Failure::failed)?;
    for folder in folders {
        let read = packages::read(os.disk.as_ref(), Path::new(folder));
        let (resolve, package) = read.map_err(Failure::usage)?;
        named.push(resolve.packages[package].name.to_string());
        let used = packages::files(resolve, &[package], form, Worlds::Dropped);
        for (name, text) in used.map_err(Failure::failed)? {
            files.entry(name).or_insert(text);
        }
    }
    let Some(folder) = &arguments.out else {
        // Print only the requested packages, not their dependencies.
        let is_named = |text: &str| {
            named
                .iter()
                .any(|name| text.contains(&format!("package {name};")))
        };
        let texts: Vec<&str> = files
            .values()
            .map(|text| text.trim_end())
            .filter(|text| is_named(text))
            .collect();
        return Ok(output::line(&texts.join("\n\n"))?);
    };
    for (name, text) in &files {
        let file = folder.join(name);
        let written = os.disk.write_atomic(&file, text.as_bytes());
        written.map_err(|error| {
            Failure::failed(format!("cannot write {}: {error}", file.display()))
        })?;
        output::line(&format!("write {}", file.display()))?;
    }
    Ok(())
}

/// Returns the packages that `names` select, or all packages if `names` is empty.
fn choose(resolve: &Resolve, names: &[&String]) -> Result<Vec<PackageId>, Failure> {
    let all: Vec<PackageId> = resolve.topological_packages();
    if names.is_empty() {
        return Ok(all);
    }
    let mut chosen = Vec::new();
    for name in names {
        let meant = all
            .iter()
            .filter(|id| is_meant(&resolve.packages[**id].name, name));
        let before = chosen.len();
        chosen.extend(meant);
        if chosen.len() == before {
            let known: Vec<String> = all
                .iter()
                .map(|id| resolve.packages[*id].name.to_string())
                .collect();
            return Err(Failure::usage(format!(
                "unknown WIT package {name}; available packages: {}",
                known.join(", ")
            )));
        }
    }
    Ok(chosen)
}

fn is_meant(package: &PackageName, text: &str) -> bool {
    let PackageName {
        namespace, name, ..
    } = package;
    text == name || text == format!("{namespace}:{name}") || text == package.to_string()
}

fn list(resolve: &Resolve, packages: &[PackageId]) -> String {
    let line = |id: &PackageId| {
        let package = &resolve.packages[*id];
        let interfaces: Vec<&str> = package.interfaces.keys().map(String::as_str).collect();
        format!("{:<30} {}", package.name.to_string(), interfaces.join(" "))
    };
    packages.iter().map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_are_found_by_any_of_their_names() {
        let resolve = packages::built_in();
        let check = |name: &str, expected: usize| {
            let found = choose(&resolve, &[&name.to_owned()]).map_or(0, |found| found.len());
            assert_eq!(found, expected, "{name}");
        };
        check("platform", 1);
        check("wasi:http", 1);
        check("cli", 2);
        check("wasi:cli@0.3.0", 1);
        check("wasi:cli@9.0.0", 0);
    }

    #[test]
    fn what_is_written_can_be_read_without_anything_else() {
        for (form, worlds) in [(Form::Async, Worlds::Kept), (Form::Sync, Worlds::Dropped)] {
            let resolve = packages::built_in();
            let all = resolve.topological_packages();
            let files = packages::files(resolve, &all, form, worlds).expect("written");
            assert_eq!(files.len(), all.len());
            let has_async = files.values().any(|text| text.contains("async func"));
            assert_eq!(has_async, form == Form::Async);
            let folder = crate::cli::build::tests::folder(&format!("wit-{form:?}"));
            let disk = bookshop_os::disk::RealDisk;
            for (name, text) in &files {
                use bookshop_os::Disk;
                disk.write_atomic(&folder.join("deps").join(name), text.as_bytes())
                    .expect("written");
            }
            use bookshop_os::Disk;
            let world = b"package a:b; world w { import bookshop:platform/storage@0.1.0; export wasi:http/incoming-handler@0.2.12; }";
            disk.write_atomic(&folder.join("w.wit"), world)
                .expect("written");
            packages::read(&disk, &folder).expect("the written packages are self-contained");
        }
    }
}
