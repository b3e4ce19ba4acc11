//! The files of `host/templates`, which `new` and `build` write.

use crate::cli::build::sources;
use bookshop_os::{Disk, process};
use std::collections::BTreeMap;
use std::path::Path;

const EMBEDDED: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/templates.rs"));

/// Names a directory to read instead, so that a contributor can try a change without recompiling.
const VARIABLE: &str = "BOOKSHOP_TEMPLATES";

/// Files are stored under another name if cargo or git would act on the real one.
const RENAMED: [(&str, &str); 2] = [("manifest.toml", "Cargo.toml"), ("gitignore", ".gitignore")];

/// File contents by relative path.
pub(super) type Files = BTreeMap<String, String>;

/// Returns the files of a template such as `python/flask`, or none if it does not exist.
pub(super) fn files(template: &str, disk: &dyn Disk) -> Files {
    let Some(root) = process::variable(VARIABLE) else {
        let entry = |(path, text): &(&str, &str)| {
            let path = path.strip_prefix(template)?.strip_prefix('/')?;
            Some((renamed(path), (*text).to_owned()))
        };
        return EMBEDDED.iter().filter_map(entry).collect();
    };
    let root = [Path::new(&root).join(template)];
    let entry = |file: &Path| {
        let text = String::from_utf8(disk.read(file).ok()?).ok()?;
        Some((renamed(file.strip_prefix(&root[0]).ok()?.to_str()?), text))
    };
    let found = sources::look(disk, &root).files;
    found.iter().filter_map(|file| entry(file)).collect()
}

fn renamed(path: &str) -> String {
    let (directory, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
    let found = RENAMED.iter().find(|(stored, _)| *stored == name);
    format!("{directory}{}", found.map_or(name, |(_, real)| real))
}
