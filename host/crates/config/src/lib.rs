//! The cluster file: parsed once, validated completely, then trusted.
//!
//! [`Config::read`] turns a file into validated types, or into a [`ConfigError`] that lists every
//! mistake with its line, key and fix. The file is the initial value of the cluster's state. This
//! module does not access the disk, start anything or inspect components.
//!
//! [`reference`] describes every key, and all keys are read through it.
//!
//! # Invariants
//! - A [`Config`] is valid. Other crates do not check it again.
//! - Released keys keep their names and meanings.

#![warn(unreachable_pub)]

use std::io;
use std::path::{Component, Path, PathBuf};

use toml::de::DeTable;

mod artifact;
mod build;
pub mod builtin;
mod callers;
pub mod capabilities;
mod chaos;
mod cluster;
mod collector;
mod component;
pub mod duration;
mod environment;
mod error;
mod grant;
mod host;
mod key_doc;
mod kind;
mod limits;
mod name;
mod partitions;
mod path;
mod quantity;
mod reference;
mod replicated;
mod secret;
mod section;
mod service;
pub mod size;
mod suggestion;
mod swap;
mod telemetry;
mod validate;
mod values;

#[cfg(test)]
mod tests;

pub use artifact::Artifact;
pub use build::{ADAPTER_FOLDER, Build, BuildCommand, Language};
pub use callers::{API, Callers, HOST};
pub use capabilities::keyvalue::{DEFAULT_BUCKET, Store};
pub use chaos::Chaos;
pub use cluster::Cluster;
pub use collector::{Collector, Protocol};
pub use component::{PinnedComponent, PulledComponent};
pub use environment::GuestEnvironment;
pub use error::{ConfigError, InvalidValue, Problem};
pub use grant::{Grant, HttpReach};
pub use host::Host;
pub use key_doc::{KeyDoc, WhenOmitted};
pub use kind::Kind;
pub use limits::Limits;
pub use name::{ClusterName, HostName, InterfaceName, ServiceName};
pub use partitions::{GroupName, Partitions};
pub use reference::reference;
pub use replicated::{Query, Replicated};
pub use secret::{Secret, Table};
pub use service::{Http, InstanceMode, ServiceConfig, StorageMode};
pub use swap::Swap;
pub use telemetry::Telemetry;

use capabilities::{CAPABILITIES, keyvalue, sql};
use error::{KeyLocation, Report};
use host::RawHost;
use section::Section;
use service::RawService;

/// A cluster: its hosts and services.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// The path of the cluster file.
    pub path: PathBuf,
    /// Cluster-wide settings.
    pub cluster: Cluster,
    /// The hosts, in file order. Never empty.
    pub hosts: Vec<Host>,
    /// The services, sorted by name. Includes the stores and databases, and `control` if
    /// `cluster.control` is set.
    pub services: Vec<ServiceConfig>,
    /// Call tracing and export settings.
    pub telemetry: Telemetry,
    /// Whether faults may be injected.
    pub chaos: Chaos,
}

impl Config {
    /// Reads the file at `path`, using `read` for disk access.
    ///
    /// # Errors
    /// The file is unreadable or invalid. The error lists every mistake found.
    pub fn read(
        path: &Path,
        read: impl FnOnce(&Path) -> io::Result<String>,
    ) -> Result<Self, ConfigError> {
        let text = read(path).map_err(|cause| ConfigError::unreadable(path, &cause))?;
        Self::parse_as(path, &text, ConfigAge::Now)
    }

    /// Parses `text` as the content of the file at `path`. Relative paths resolve against that
    /// file's directory, so the result does not depend on the working directory.
    ///
    /// # Errors
    /// The text is invalid. The error lists every mistake found.
    pub fn parse(path: &Path, text: &str) -> Result<Self, ConfigError> {
        Self::parse_as(path, text, ConfigAge::Before)
    }

    fn parse_as(path: &Path, text: &str, written: ConfigAge) -> Result<Self, ConfigError> {
        let report = Report::new(path, text);
        let (document, mistakes) = DeTable::parse_recoverable(text);
        for mistake in &mistakes {
            let place = KeyLocation {
                key: String::new(),
                span: mistake.span().unwrap_or_default(),
            };
            let message = match mistake.message() {
                "duplicate key" => format!(
                    "{} is defined twice; remove one of them",
                    report.source(&place.span)
                ),
                other => {
                    format!("not valid TOML: {other}; see https://toml.io for the syntax")
                }
            };
            report.add(&place, message);
        }
        if !mistakes.is_empty() {
            // Recovery from a syntax error is guesswork and would only add spurious errors.
            report.finish()?;
        }
        let folder = path.parent().unwrap_or(Path::new(""));
        let raw = RawConfig::read(Section::root(&report, document.get_ref()), folder);
        validate::check(&raw.hosts, &raw.services, &report);
        if written == ConfigAge::Now {
            validate::check_grants(&raw.hosts, &raw.services, &report);
        }
        report.finish()?;
        Ok(raw
            .complete(path, folder)
            .expect("every unreadable part was reported"))
    }

    /// Overrides the data directory.
    pub fn keep_in(&mut self, data: &Path) {
        self.cluster.data = data.to_owned();
        self.cluster.data_called_home = None;
        let has_control = self.cluster.control;
        for service in &mut self.services {
            if service.is_database() || builtin::code(service, has_control).is_some() {
                service.folder = builtin::folder(data);
            }
            if let Some(pulled) = &mut service.pulled {
                *pulled = PulledComponent::new(pulled.artifact.clone(), data);
            }
        }
    }

    /// Pins a service to `component`, overriding the cluster file. Does nothing if the service does
    /// not exist.
    pub fn pin(&mut self, service: &str, component: PinnedComponent) {
        let mut services = self.services.iter_mut();
        if let Some(service) = services.find(|it| it.name.as_str() == service) {
            service.pinned = Some(component);
        }
    }

    /// Returns the services that are not built in. These include databases with migrations.
    pub fn own_services(&self) -> impl Iterator<Item = &ServiceConfig> {
        self.services
            .iter()
            .filter(|service| !self.is_builtin(service))
    }

    /// Returns whether a service's component is built in, as for `control`, stores and databases
    /// without migrations.
    #[must_use]
    pub fn is_builtin(&self, service: &ServiceConfig) -> bool {
        self.builtin_code(service).is_some()
    }

    /// Returns a service's built-in component, if any.
    #[must_use]
    pub fn builtin_code(&self, service: &ServiceConfig) -> Option<&'static builtin::Code> {
        builtin::code(service, self.cluster.control)
    }

    /// Returns the host called `name`.
    #[must_use]
    pub fn host(&self, name: &str) -> Option<&Host> {
        self.hosts.iter().find(|host| host.name.as_str() == name)
    }

    /// Returns the index in `hosts` of the host called `name`. Indexes identify peers without
    /// string comparisons.
    ///
    /// # Errors
    /// No such host exists. The error suggests the closest name and lists all hosts.
    pub fn host_index(&self, name: &str) -> Result<usize, InvalidValue> {
        let found = self
            .hosts
            .iter()
            .position(|host| host.name.as_str() == name);
        found.ok_or_else(|| {
            let known: Vec<&str> = self.hosts.iter().map(|host| host.name.as_str()).collect();
            InvalidValue(validate::unknown("host", name, &known, "this cluster"))
        })
    }

    /// Returns the service called `name`.
    #[must_use]
    pub fn service(&self, name: &str) -> Option<&ServiceConfig> {
        self.services
            .iter()
            .find(|service| service.name.as_str() == name)
    }

    /// Returns the root of the Cargo workspace for services with `build`: the parent of the cluster
    /// file's directory.
    #[must_use]
    pub fn workspace(&self) -> PathBuf {
        let folder = self.path.parent().unwrap_or(Path::new(""));
        match (folder.components().next_back(), folder.parent()) {
            (Some(Component::Normal(_)), Some(above)) if above.as_os_str().is_empty() => {
                PathBuf::from(".")
            }
            (Some(Component::Normal(_)), Some(above)) => above.to_owned(),
            // The path has no last segment to remove: it is the current directory or ends in `..`.
            _ => folder.join(".."),
        }
    }

    /// Returns the workspace's target directory: `configured` (the value of `CARGO_TARGET_DIR`) or
    /// cargo's default.
    #[must_use]
    pub fn cargo_target(&self, configured: Option<impl Into<PathBuf>>) -> PathBuf {
        configured.map_or_else(|| self.workspace().join("target"), Into::into)
    }
}

/// Whether the text is new and can still be corrected. Later versions validate more strictly, but
/// must still accept a file that was already active.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ConfigAge {
    Now,
    Before,
}

/// A partially parsed file, with the locations needed for cross-checks.
struct RawConfig {
    cluster: Option<Cluster>,
    hosts: Vec<RawHost>,
    services: Vec<RawService>,
    telemetry: Telemetry,
    chaos: Chaos,
}

impl RawConfig {
    fn read(root: Section<'_>, folder: &Path) -> Self {
        let cluster = root
            .optional_child("cluster")
            .and_then(|section| Cluster::read(section, folder, root.has("database")));
        let has_control = cluster.as_ref().is_some_and(|cluster| cluster.control);
        let check_name = |name: Option<&ServiceName>, section: &Section<'_>| {
            if has_control {
                builtin::refuse_name(name, section);
            }
        };
        let read_service = |(name, section): (Option<ServiceName>, Section<'_>)| {
            check_name(name.as_ref(), &section);
            RawService::read(name, section, folder)
        };
        let read_store = |(name, section): (Option<ServiceName>, Section<'_>)| {
            check_name(name.as_ref(), &section);
            keyvalue::read_store(name, section)
        };
        let read_database = |(name, section): (Option<ServiceName>, Section<'_>)| {
            check_name(name.as_ref(), &section);
            sql::read_database(name, section, folder)
        };
        let raw = Self {
            hosts: root
                .children("host")
                .into_iter()
                .map(RawHost::read)
                .collect(),
            services: root
                .named("service", "NAME")
                .into_iter()
                .map(read_service)
                .chain(root.named("store", "NAME").into_iter().map(read_store))
                .chain(
                    root.named("database", "NAME")
                        .into_iter()
                        .map(read_database),
                )
                .collect(),
            telemetry: Telemetry::read(root.child("telemetry")),
            chaos: Chaos::read(root.child("chaos")),
            cluster,
        };
        root.finish();
        raw
    }

    /// Builds the configuration. Returns `None` if a part failed to parse, which has already been
    /// reported.
    fn complete(self, path: &Path, folder: &Path) -> Option<Config> {
        let hosts = self
            .hosts
            .into_iter()
            .map(RawHost::complete)
            .collect::<Option<Vec<_>>>()?;
        let names: Vec<HostName> = hosts.iter().map(|host| host.name.clone()).collect();
        let cluster = self.cluster?;
        let builtin = builtin::folder(&cluster.data);
        let services = self.services.into_iter().map(|service| {
            let folder = match service.noun() {
                service::NOUN => folder,
                _ => &builtin,
            };
            service.complete(folder, &names, &cluster.data)
        });
        let mut services: Vec<ServiceConfig> = services.collect::<Option<_>>()?;
        services.sort_by(|one, other| one.name.cmp(&other.name));
        for capability in CAPABILITIES {
            (capability.complete)(&mut services);
        }
        if cluster.control {
            let control = builtin::service(&cluster.data, &names);
            let place = services.partition_point(|service| service.name < control.name);
            services.insert(place, control);
        }
        Some(Config {
            services,
            path: path.to_owned(),
            cluster,
            hosts,
            telemetry: self.telemetry,
            chaos: self.chaos,
        })
    }
}
