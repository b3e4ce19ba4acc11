//! Decodes a component's interfaces, functions and requirements, without compiling or running it.

use bookshop_runtime::files::embedded::EmbeddedFiles;
use bookshop_runtime::imports::capability::{self, Requirement};
use bookshop_runtime::linker;
use bookshop_runtime::{self as component, Digest};
use bookshop_types::interface;
use serde::Serialize;
use std::path::Path;
use wit_component::{DecodedWasm, WitPrinter};
use wit_parser::{Function, PackageId, Resolve, WorldItem, WorldKey};

/// Description of a component.
#[derive(Debug, Serialize)]
pub(crate) struct Description {
    /// The file's name.
    pub file: String,
    /// SHA-256 of the file.
    pub digest: Digest,
    /// Size of the file.
    pub bytes: usize,
    /// Number of embedded files.
    pub embedded_files: u64,
    /// Total size of their content.
    pub embedded_bytes: u64,
    /// `http`, `daemon` or `service`.
    pub kind: &'static str,
    /// Exported interfaces.
    pub exports: Vec<Interface>,
    /// Imported interfaces.
    pub imports: Vec<Interface>,
    /// Required grants, in configuration syntax.
    pub grants: Vec<&'static str>,
    /// A suggested cluster file section.
    pub config: String,
    /// The WIT of all its packages except WASI's.
    #[serde(skip)]
    pub own_wit: String,
    /// All of its WIT.
    pub wit: String,
}

/// An imported or exported interface, or a top-level function.
#[derive(Debug, Serialize)]
pub(crate) struct Interface {
    /// Its full name.
    pub name: String,
    /// The provider of an import. `None` for an export.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provider: Option<Provider>,
    /// The reason why an import cannot be linked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Its functions with their types: `check: func(order: order) -> verdict`.
    pub functions: Vec<String>,
}

/// The provider of an import.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Provider {
    /// The host, for every component.
    Host,
    /// The host, for components with a grant.
    Grant,
    /// Another service.
    Service,
    /// No provider is needed, because the interface has only types.
    Types,
    /// No provider exists, so the import cannot be linked.
    Nobody,
}

/// Describes the component in `bytes`. `path` provides its name.
///
/// # Errors
/// Returns a message if the component cannot be decoded.
pub(crate) fn describe(path: &Path, bytes: &[u8]) -> Result<Description, String> {
    let (resolve, world) = match wit_component::decode(bytes)
        .map_err(|error| format!("{error:#}"))?
    {
        DecodedWasm::Component(resolve, world) => (resolve, world),
        DecodedWasm::WitPackage(..) => return Err("it is a WIT package, which has no code".into()),
    };
    let (world, package) = (&resolve.worlds[world], resolve.worlds[world].package);
    let mut exports = interfaces(&resolve, &world.exports);
    let mut imports = interfaces(&resolve, &world.imports);
    exports.retain(|export| !export.functions.is_empty());
    exports.iter_mut().for_each(|export| export.provider = None);
    imports.retain(|import| import.provider.is_some());
    let exports_any = |is_it: fn(&str) -> bool| {
        let mut names = exports
            .iter()
            .map(|export| interface::compatible(&export.name));
        names.any(|name| is_it(&name))
    };
    let is_http = exports_any(linker::is_handler);
    let kind = match exports_any(linker::is_run_interface) {
        _ if is_http => "http",
        true => "daemon",
        false => "service",
    };
    let mut outside: Vec<&str> = imports
        .iter()
        .filter_map(|import| capability::grant_line(&import.name))
        .collect();
    outside.dedup();
    let reaches_outside = is_http || !outside.is_empty();
    let grants: Vec<&str> = imports
        .iter()
        .filter_map(|import| capability::setting_line(&import.name, reaches_outside))
        .collect::<std::collections::BTreeSet<_>>()
        .into_iter()
        .collect();
    let file = path
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned();
    let is_own = |package: PackageId| resolve.packages[package].name.namespace != "wasi";
    let embedded = EmbeddedFiles::read(bytes).map_err(|error| error.to_string())?;
    Ok(Description {
        digest: component::digest(bytes),
        bytes: bytes.len(),
        embedded_files: embedded.count,
        embedded_bytes: embedded.content_bytes,
        kind,
        config: config_section(&file, is_http, &grants, &outside),
        own_wit: wit(&resolve, package, is_own)?,
        wit: wit(&resolve, package, |_| true)?,
        file,
        exports,
        imports,
        grants,
    })
}

fn interfaces<'a>(
    resolve: &Resolve,
    items: impl IntoIterator<Item = (&'a WorldKey, &'a WorldItem)>,
) -> Vec<Interface> {
    let interface = |(key, item): (&WorldKey, &WorldItem)| {
        let name = resolve.name_world_key(key);
        let functions: Vec<String> = match item {
            WorldItem::Interface { id, .. } => {
                let all = resolve.interfaces[*id].functions.values();
                let own = all.filter(|it| !component::is_of_toolchain(&name, &it.name));
                own.map(|function| signature(resolve, function)).collect()
            }
            WorldItem::Function(function) => vec![signature(resolve, function)],
            // A type that the world defines for its own functions.
            WorldItem::Type { .. } => return None,
        };
        let provider = provider(&name, functions.is_empty());
        Some(Interface {
            name,
            provider: Some(provider),
            reason: None,
            functions,
        })
    };
    items.into_iter().filter_map(interface).collect()
}

fn provider(name: &str, has_types_only: bool) -> Provider {
    match capability::requirement(name) {
        Some(Requirement::Free) => Provider::Host,
        Some(Requirement::Grant(_) | Requirement::Setting { .. }) => Provider::Grant,
        None if has_types_only => Provider::Types,
        None if interface::is_platform(name) => Provider::Nobody,
        None => Provider::Service,
    }
}

/// Formats a function in WIT syntax, including its name. Named types are not expanded.
fn signature(resolve: &Resolve, function: &Function) -> String {
    let type_name = |ty: &wit_parser::Type| {
        let mut printer = WitPrinter::default();
        // Every type in a decoded component is printable.
        printer
            .print_type_name(resolve, ty)
            .map_or_else(|_| "?".to_owned(), |()| printer.output.to_string())
    };
    let parameters = function
        .params
        .iter()
        .map(|parameter| format!("{}: {}", parameter.name, type_name(&parameter.ty)))
        .collect::<Vec<_>>()
        .join(", ");
    let result = function
        .result
        .as_ref()
        .map(|ty| format!(" -> {}", type_name(ty)))
        .unwrap_or_default();
    let is_async = if function.kind.is_async() {
        "async "
    } else {
        ""
    };
    format!("{}: {is_async}func({parameters}){result}", function.name)
}

/// Returns the WIT text of the component's world and of the `wanted` packages.
fn wit(
    resolve: &Resolve,
    package: Option<PackageId>,
    wanted: impl Fn(PackageId) -> bool,
) -> Result<String, String> {
    let package = package.ok_or("it has no world")?;
    let others: Vec<PackageId> = resolve
        .packages
        .iter()
        .map(|(id, _)| id)
        .filter(|id| *id != package && wanted(*id))
        .collect();
    let mut printer = WitPrinter::default();
    printer
        .print(resolve, package, &others)
        .map_err(|error| format!("{error:#}"))?;
    Ok(printer.output.to_string())
}

/// Returns a cluster file section that runs the file as a service, with its required settings.
fn config_section(file: &str, is_http: bool, grants: &[&str], outside: &[&str]) -> String {
    let stem = file.rsplit_once('.').map_or(file, |(stem, _)| stem);
    let kebab: String = stem
        .to_lowercase()
        .chars()
        .map(|character| {
            if character.is_ascii_alphanumeric() {
                character
            } else {
                '-'
            }
        })
        .collect();
    let name = kebab
        .split('-')
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join("-");
    let name = if name.starts_with(|first: char| first.is_ascii_alphabetic()) {
        name
    } else {
        format!("service-{name}").trim_end_matches('-').to_owned()
    };
    let mut lines = vec![format!("[service.{name}]"), format!("wasm = {file:?}")];
    if is_http {
        lines.push(r#"http = { path = "/" }"#.to_owned());
    }
    lines.extend(grants.iter().map(|grant| (*grant).to_owned()));
    lines.extend(outside.iter().map(|grant| format!("# {grant}")));
    lines.join("\n")
}
