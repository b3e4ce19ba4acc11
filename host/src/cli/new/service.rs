//! A service to generate: its files, its cluster file section and an example command.

use crate::cli::new::language::{Language, Recipe};
use crate::cli::new::names::in_wit;
use crate::cli::wit::packages::{Form, Worlds, files};
use bookshop_config::ServiceName;
use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use wit_parser::{InterfaceId, Resolve};

/// The `.gitignore` of every service.
const IGNORED: &str = include_str!("../../../templates/gitignore");
/// The interface that an HTTP service exports.
const HANDLER: &str = "wasi:http/incoming-handler@0.2.12";

/// See [`import_in_rust`].
const BINDINGS: &str = include_str!("../../../templates/rust/bindings.rs");

/// A service to generate.
pub(super) struct Plan {
    /// The service name.
    pub name: ServiceName,
    /// The implementation language.
    pub language: Language,
    /// The service's exports.
    pub offers: ServiceExports,
    /// The service's imports.
    pub imports: Vec<ImportedInterface>,
}

/// The exports of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ServiceExports {
    /// An HTTP handler for requests under this path.
    Http(String),
    /// Functions that other services call.
    Functions(Interface),
}

/// The name of an interface: `shop:greeter/greeter@0.1.0`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Interface {
    /// Namespace and name of the package: `shop:greeter`.
    pub package: String,
    /// The interface name.
    pub name: String,
    /// The package version.
    pub version: String,
}

impl fmt::Display for Interface {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            package,
            name,
            version,
        } = self;
        write!(formatter, "{package}/{name}@{version}")
    }
}

/// An imported interface and the packages that it was resolved in.
pub(super) struct ImportedInterface {
    /// The packages.
    pub resolve: Resolve,
    /// The interface.
    pub interface: InterfaceId,
}

impl ImportedInterface {
    /// Returns the name by which a world imports the interface.
    pub(super) fn name(&self) -> String {
        let name = self.resolve.id_of(self.interface);
        name.expect("an interface found by name has a name")
    }
}

impl Plan {
    /// Returns the service's files, keyed by path relative to its directory.
    ///
    /// # Errors
    /// Returns a message if an imported package cannot be written.
    pub(super) fn files(self) -> Result<BTreeMap<String, String>, String> {
        let written = match &self.offers {
            ServiceExports::Http(_) => self.language.http(),
            ServiceExports::Functions(_) => self.language.functions(),
        };
        let mut made: BTreeMap<String, String> = written
            .iter()
            .map(|(path, text)| ((*path).to_owned(), self.fill(text)))
            .collect();
        if self.language == Language::Rust
            && matches!(self.offers, ServiceExports::Http(_))
            && !self.imports.is_empty()
        {
            import_in_rust(&mut made);
        }
        made.insert(".gitignore".to_owned(), IGNORED.to_owned());
        if let Some(world) = self.world() {
            made.insert("wit/world.wit".to_owned(), world);
        }
        let mut used = self.imports;
        if matches!(self.offers, ServiceExports::Http(_)) && self.language != Language::Rust {
            used.push(
                find(crate::cli::wit::packages::built_in(), HANDLER)
                    .expect("the HTTP handler interface is built in"),
            );
        }
        for ImportedInterface { resolve, interface } in used {
            let package = resolve.interfaces[interface]
                .package
                .expect("the interface belongs to a package");
            for (name, text) in files(resolve, &[package], Form::Sync, Worlds::Dropped)? {
                made.insert(format!("wit/deps/{name}"), text);
            }
        }
        Ok(made)
    }

    /// Returns the service's WIT world. A Rust HTTP service without imports needs none, because its
    /// HTTP crate includes one.
    fn world(&self) -> Option<String> {
        let (head, export) = match &self.offers {
            ServiceExports::Http(_)
                if self.language == Language::Rust && self.imports.is_empty() =>
            {
                return None;
            }
            ServiceExports::Http(_) => {
                let export = match self.language {
                    Language::Rust => String::new(),
                    _ => format!("  export {HANDLER};\n"),
                };
                (
                    format!("package service:{};\n", in_wit(self.name.as_str())),
                    export,
                )
            }
            ServiceExports::Functions(Interface {
                package,
                name,
                version,
            }) => {
                let (package, name) = (in_wit(package), in_wit(name));
                (
                    format!(
                        "package {package}@{version};\n\n/// The functions that other services can call.\ninterface {name} {{\n  /// Greets a person by name.\n  greet: func(name: string) -> string;\n}}\n"
                    ),
                    format!("  export {name};\n"),
                )
            }
        };
        let imports: String = self
            .imports
            .iter()
            .map(|it| format!("  import {};\n", in_wit(&it.name())))
            .collect();
        Some(format!(
            "{head}\n/// The imports and exports of this service.\nworld service {{\n{imports}{export}}}\n"
        ))
    }

    /// Returns the service's cluster file section. `folder` is its directory, relative to that
    /// file.
    pub(super) fn section(&self, folder: &str) -> String {
        let Recipe {
            command,
            output,
            install,
            watch,
            is_pooled,
            ..
        } = self.language.recipe();
        let mut lines = vec![format!("[service.{}]", self.name)];
        if let ServiceExports::Http(path) = &self.offers {
            lines.push(format!("http = {{ path = {path:?} }}"));
        }
        if is_pooled {
            lines.push("instance = \"pooled\"                  # reuses instances, so the interpreter does not start on every call".to_owned());
        }
        lines.push(format!("\n[service.{}.build]", self.name));
        lines.push(format!("folder = {folder:?}"));
        lines.push(format!("command = {command:?}"));
        lines.push(format!("output = {output:?}"));
        lines.extend(install.map(|install| format!("install = {install:?}")));
        if !watch.is_empty() {
            lines.push(format!("watch = {watch:?}"));
        }
        self.fill(&lines.join("\n")) + "\n"
    }

    /// Returns an example command for a host with this HTTP address.
    pub(super) fn example(&self, http: SocketAddr) -> String {
        match &self.offers {
            ServiceExports::Http(path) => {
                let path = path.trim_end_matches('/');
                format!("curl localhost:{}{path}/Ann", http.port())
            }
            ServiceExports::Functions(_) => {
                format!("bookshop-host call {}.greet '\"Ann\"'", self.name)
            }
        }
    }

    /// Fills this service's names into a template.
    pub(super) fn fill(&self, text: &str) -> String {
        let name = self.name.as_str();
        let mut text = text
            .replace("{{name}}", name)
            .replace("{{snake}}", &snake(name));
        if let ServiceExports::Functions(interface) = &self.offers {
            let camel = camel(&interface.name);
            let lower = camel[..1].to_lowercase() + &camel[1..];
            let path = format!(
                "{}::{}",
                interface.package.replace(':', "::"),
                interface.name
            );
            text = text
                .replace("{{id}}", &interface.to_string())
                .replace("{{Interface}}", &camel)
                .replace("{{interfaceCamel}}", &lower)
                .replace("{{path}}", &snake(&path));
        }
        text
    }
}

/// Adds separate bindings for imports, because the HTTP crate for Rust services does not cover
/// other interfaces. Tests can link against these bindings.
fn import_in_rust(files: &mut BTreeMap<String, String>) {
    let mut edit = |file: &str, before: &str, added: &str| {
        let text = files.get_mut(file).expect("the template has this file");
        *text = text.replacen(before, &format!("{added}{before}"), 1);
    };
    edit(
        "Cargo.toml",
        "[profile.release]",
        "[dependencies]\nwit-bindgen = \"0.64\"\n\n",
    );
    edit(
        "src/lib.rs",
        "#[cfg(target_family = \"wasm\")]",
        "mod bindings;\n",
    );
    files.insert("src/bindings.rs".to_owned(), BINDINGS.to_owned());
}

/// Finds an interface by its full name, such as `wasi:http/types@0.2.12`, with or without the
/// version.
pub(super) fn find(resolve: Resolve, name: &str) -> Option<ImportedInterface> {
    let is_meant = |id: InterfaceId| {
        resolve
            .id_of(id)
            .is_some_and(|known| known == name || known.split('@').next() == Some(name))
    };
    let interface = resolve
        .interfaces
        .iter()
        .map(|(id, _)| id)
        .find(|id| is_meant(*id))?;
    Some(ImportedInterface { resolve, interface })
}

fn snake(name: &str) -> String {
    name.replace('-', "_")
}

fn camel(name: &str) -> String {
    let word = |word: &str| word[..1].to_uppercase() + &word[1..];
    name.split('-').map(word).collect()
}
