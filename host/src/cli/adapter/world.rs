//! Generates an adapter's WIT: the interfaces of the library, plus those of the service's own
//! optional `wit/world.wit`.

use crate::cli::templates::Files;
use crate::cli::wit::packages::{self, Form, Worlds, in_wit};
use bookshop_config::{Language, ServiceConfig};
use bookshop_os::Disk;
use bookshop_runtime::imports::capability::missing_setting;
use std::collections::BTreeSet;
use std::path::Path;
use wit_parser::{Resolve, WorldKey};

/// The interfaces that the adapters and libraries use.
const IMPORTS: [&str; 16] = [
    "bookshop:platform/passwords@0.1.0",
    "bookshop:platform/postgres@0.1.0",
    "bookshop:platform/sql@0.1.0",
    "bookshop:platform/telemetry@0.1.0",
    "wasi:cli/environment@0.2.12",
    "wasi:cli/stderr@0.2.12",
    "wasi:cli/stdout@0.2.12",
    "wasi:clocks/monotonic-clock@0.2.12",
    "wasi:clocks/wall-clock@0.2.12",
    "wasi:config/store@0.2.0-rc.1",
    "wasi:filesystem/preopens@0.2.12",
    "wasi:http/outgoing-handler@0.2.12",
    "wasi:keyvalue/atomics@0.2.0-draft2",
    "wasi:keyvalue/batch@0.2.0-draft2",
    "wasi:keyvalue/store@0.2.0-draft2",
    "wasi:random/random@0.2.12",
];
/// The export of a service that declares none.
const HANDLER: &str = "wasi:http/incoming-handler@0.2.12";

/// Returns whether every adapter already imports some version of `interface`.
pub(crate) fn provides(interface: &str) -> bool {
    let path = interface.split('@').next();
    IMPORTS.iter().any(|it| it.split('@').next() == path)
}

/// Returns `wit/world.wit` and its dependencies.
pub(super) fn files(
    service: &ServiceConfig,
    language: Language,
    folder: &Path,
    disk: &dyn Disk,
) -> Result<Files, String> {
    let own = folder.join("wit");
    let (resolve, [mut imports, mut exports]) = match disk.modified(&own.join("world.wit")) {
        Ok(_) => declared(&own, disk).map_err(|error| format!("{}: {error}", own.display()))?,
        Err(_) => (packages::built_in(), Default::default()),
    };
    // An interpreter links every import of its world, and the host refuses to load an import that
    // is not configured. A compiler links only the imports that the code uses.
    let links_all = matches!(language, Language::Python | Language::Javascript);
    let loads = |name: &&str| !links_all || missing_setting(name, service).is_none();
    imports.extend(IMPORTS.into_iter().filter(loads).map(str::to_owned));
    if exports.is_empty() {
        exports.insert(HANDLER.to_owned());
    }
    let is_used = |name: String| imports.contains(&name) || exports.contains(&name);
    let interfaces = resolve.interfaces.iter();
    let used = interfaces.filter(|(id, _)| resolve.id_of(*id).is_some_and(is_used));
    let used: Vec<_> = used.filter_map(|(_, it)| it.package).collect();
    let dependencies = packages::files(resolve, &used, Form::Sync, Worlds::Dropped)?;
    let in_deps = |(name, text)| (format!("wit/deps/{name}"), text);
    let mut files: Files = dependencies.into_iter().map(in_deps).collect();
    let lines = |kind: &str, names: &BTreeSet<String>| -> String {
        let line = |name: &String| format!("  {kind} {};\n", in_wit(name));
        names.iter().map(line).collect()
    };
    let (imports, exports) = (lines("import", &imports), lines("export", &exports));
    let world = format!("package bookshop:adapter;\n\nworld service {{\n{imports}{exports}}}\n");
    files.insert("wit/world.wit".to_owned(), world);
    Ok(files)
}

/// Returns the imports and the exports of the service's own world.
fn declared(folder: &Path, disk: &dyn Disk) -> Result<(Resolve, [BTreeSet<String>; 2]), String> {
    let (resolve, package) = packages::read_with_current_platform(disk, folder)?;
    let world = resolve.select_world(&[package], Some("service"));
    let world = &resolve.worlds[world.map_err(|error| format!("{error:#}"))?];
    let name = |key: &WorldKey| match key {
        WorldKey::Interface(id) => Ok(resolve.id_of(*id).expect("it is in a package")),
        WorldKey::Name(name) => Err(format!(
            "{name} is declared directly in the world; move it to an interface of the package"
        )),
    };
    let imports = world.imports.keys().map(name).collect::<Result<_, _>>()?;
    let exports = world.exports.keys().map(name).collect::<Result<_, _>>()?;
    Ok((resolve, [imports, exports]))
}
