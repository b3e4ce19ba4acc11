//! A service to generate: its files, its cluster file section and an example command.

use crate::cli::adapter;
use crate::cli::new::language::{Language, Recipe, argument};
use crate::cli::new::settings::Settings;
use crate::cli::templates::{self, Files};
use crate::cli::wit::packages::{Form, Worlds, built_in, files, in_wit};
use bookshop_config::ServiceName;
use bookshop_os::Disk;
use std::fmt;
use std::net::SocketAddr;
use wit_parser::{InterfaceId, Resolve};

/// The `.gitignore` of every service.
const IGNORED: &str = include_str!("../../../templates/gitignore");
/// Every framework application keeps its data in a store.
const STORE: &str = "wasi:keyvalue/store";

/// A service to generate.
pub(super) struct Plan {
    /// The service name.
    pub name: ServiceName,
    /// The template that the user chose.
    pub template: Template,
    /// The service's exports.
    pub offers: ServiceExports,
    /// The service's imports.
    pub imports: Vec<ImportedInterface>,
}

/// One directory of `host/templates/LANGUAGE`.
pub(super) struct Template {
    /// The implementation language.
    pub language: Language,
    /// `http`, `export`, `quickjs`, or the name of a framework.
    pub kind: String,
    /// Whether it is a framework's to-do application.
    pub is_framework: bool,
}

impl Template {
    /// Returns the unfilled files, or none if the language has no such template.
    pub(super) fn files(&self, disk: &dyn Disk) -> Files {
        templates::files(&format!("{}/{}", argument(&self.language), self.kind), disk)
    }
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
    /// Returns how the service is built and tested.
    pub(super) fn recipe(&self) -> Recipe {
        self.template.language.recipe(self.path().is_some())
    }

    fn path(&self) -> Option<&str> {
        match &self.offers {
            ServiceExports::Http(path) => Some(path),
            ServiceExports::Functions(_) => None,
        }
    }

    /// Returns the HTTP path without a trailing slash.
    fn base(&self) -> &str {
        self.path().unwrap_or_default().trim_end_matches('/')
    }

    /// Returns the service's files other than its adapter, keyed by path relative to its directory.
    ///
    /// # Errors
    /// Returns a message if an imported package cannot be written.
    pub(super) fn files(mut self, disk: &dyn Disk) -> Result<Files, String> {
        let mut made = self.template.files(disk);
        made.values_mut().for_each(|text| *text = self.fill(text));
        made.entry(".gitignore".to_owned())
            .or_insert_with(|| IGNORED.to_owned());
        let has_adapter = self.recipe().build.is_none();
        self.imports
            .retain(|it| !(has_adapter && adapter::provides(&it.name())));
        made.extend(
            self.world()
                .map(|world| ("wit/world.wit".to_owned(), world)),
        );
        for import in self.imports {
            // The adapter has current copies of the built-in packages.
            if has_adapter && find(built_in(), &import.name()).is_some() {
                continue;
            }
            let package = import.resolve.interfaces[import.interface].package;
            let package = package.expect("the interface belongs to a package");
            for (name, text) in files(import.resolve, &[package], Form::Sync, Worlds::Dropped)? {
                made.insert(format!("wit/deps/{name}"), text);
            }
        }
        Ok(made)
    }

    /// Returns the service's WIT world, unless the adapter's world is enough.
    fn world(&self) -> Option<String> {
        let (head, export) = match &self.offers {
            ServiceExports::Http(_) if self.imports.is_empty() => return None,
            ServiceExports::Http(_) => (
                format!("package service:{};\n", in_wit(self.name.as_str())),
                String::new(),
            ),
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

    /// Returns the settings that the service's imports need in a cluster of these hosts. A database
    /// gets the directory `migrations`, relative to the application.
    pub(super) fn settings(&self, hosts: &[String], migrations: &str) -> Settings {
        let mut imports: Vec<String> = self.imports.iter().map(ImportedInterface::name).collect();
        imports.extend(self.template.is_framework.then(|| STORE.to_owned()));
        Settings::of(
            &self.name,
            &imports,
            self.path().is_some(),
            hosts,
            migrations,
        )
    }

    /// Returns the service's cluster file sections. `folder` is its directory, relative to that
    /// file.
    pub(super) fn section(&self, folder: &str, settings: &Settings) -> String {
        let recipe = self.recipe();
        let mut lines = vec![format!("[service.{}]", self.name)];
        lines.extend(
            self.path()
                .map(|path| format!("http = {{ path = {path:?} }}")),
        );
        if recipe.is_pooled {
            lines.push("instance = \"pooled\"                  # reuses instances, so the service does not start on every call".to_owned());
        }
        // A framework application needs its path, unless the template writes it into the source.
        let reads_path =
            self.template.is_framework && self.template.language != Language::Typescript;
        if reads_path && !self.base().is_empty() {
            lines.push(format!("env = {{ BASE_PATH = {:?} }}", self.base()));
        }
        lines.extend(settings.lines.iter().cloned());
        lines.push(format!("\n[service.{}.build]", self.name));
        lines.push(format!("folder = {folder:?}"));
        let language = || format!("language = {:?}", argument(&self.template.language));
        lines.push(recipe.build.map_or_else(language, |build| self.fill(build)));
        format!("{}\n{}", lines.join("\n"), settings.sections)
    }

    /// Returns an example command for a host with this HTTP address.
    pub(super) fn example(&self, http: SocketAddr) -> String {
        let page = if self.template.is_framework {
            "todos"
        } else {
            "Ann"
        };
        match self.path() {
            Some(_) => format!("curl localhost:{}{}/{page}", http.port(), self.base()),
            None => format!("bookshop-host call {}.greet '\"Ann\"'", self.name),
        }
    }

    /// Fills this service's names into a template.
    fn fill(&self, text: &str) -> String {
        let name = self.name.as_str();
        let mut text = text
            .replace("{{name}}", name)
            .replace("{{base}}", self.base())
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
