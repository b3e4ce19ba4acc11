//! A component with its placement, limits and capabilities: `[service.NAME]`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::artifact::{Artifact, SCHEME};
use super::build::{Build, RawBuild};
use super::callers::{self, Callers};
use super::capabilities::data_service::RawUses;
use super::capabilities::keyvalue::{self, Store};
use super::capabilities::{CAPABILITIES, Capabilities, ServiceSource, sql};
use super::component::{PinnedComponent, PulledComponent};
use super::environment::{GuestEnvironment, RawGuestEnvironment};
use super::error::{InvalidValue, KeyLocation, LocatedValue};
use super::grant::Grant;
use super::kind::Kind;
use super::limits::Limits;
use super::name::{HostName, InterfaceName, ServiceName};
use super::path;
use super::replicated::{RawReplicated, Replicated};
use super::secret::{Secret, Settings};
use super::section::Section;
use super::swap::Swap;
use bookshop_types::interface::FunctionName;

/// Cargo's output directory for components, relative to its target directory.
const CARGO_COMPONENTS: &str = "wasm32-wasip2/component";

/// A service of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceConfig {
    /// Name, unique in the file.
    pub name: ServiceName,
    /// The component as written in the file. [`wasm_path`](Self::wasm_path) resolves it.
    pub wasm: String,
    /// Directory of the cluster file.
    pub(super) folder: PathBuf,
    /// The component selected by the cluster's state, which overrides the file. `None` if the file
    /// decides.
    pub pinned: Option<PinnedComponent>,
    /// The registry artifact and its local path, or `None` if `wasm` is a file.
    pub pulled: Option<PulledComponent>,
    /// How the component is built, or `None` if it is built externally.
    pub build: Option<Build>,
    /// The hosts that run the service, in file order. Never empty.
    pub hosts: Vec<HostName>,
    /// The allowed callers.
    pub callers: Callers,
    /// How long an instance lives.
    pub instance: InstanceMode,
    /// The storage mode, or `None` if the service is stateless or replicated.
    pub storage: Option<StorageMode>,
    /// Replication settings, if any. A replicated service has no `storage`, `http` or `grants`.
    pub replicated: Option<Replicated>,
    /// HTTP routing, or `None` if the service does not serve HTTP.
    pub http: Option<Http>,
    /// How a replacement component is monitored.
    pub swap: Swap,
    /// Resource limits.
    pub limits: Limits,
    /// The `wasi:config` values written in the file.
    pub config: BTreeMap<String, String>,
    /// The `wasi:config` values that each host reads from a secret.
    pub secrets: BTreeMap<String, Secret>,
    /// Environment variables, arguments, standard input and files.
    pub surroundings: GuestEnvironment,
    /// Granted external resources, without duplicates.
    pub grants: Vec<Grant>,
    /// The settings of individual capabilities.
    pub capabilities: Capabilities,
    /// Explicit providers for ambiguous imports. All target services exist.
    pub links: BTreeMap<InterfaceName, ServiceName>,
    /// Store-specific settings, if this replicated service is a store.
    pub store: Option<Store>,
    /// The stores that the service uses, by bucket name. All of them exist.
    pub stores: BTreeMap<String, ServiceName>,
}

impl ServiceConfig {
    /// Returns the section's name in the file: `service`, `store` or `database`.
    #[must_use]
    pub fn noun(&self) -> &'static str {
        noun(self.store.as_ref(), &self.capabilities)
    }

    /// Returns the component's path. For a cargo build, the path is in `cargo_target` and may not
    /// exist yet.
    #[must_use]
    pub fn wasm_path(&self, cargo_target: &Path) -> PathBuf {
        if let Some(pinned) = &self.pinned {
            return pinned.path.clone();
        }
        if let Some(pulled) = &self.pulled {
            return pulled.path.clone();
        }
        match &self.build {
            Some(Build::Cargo(_)) => cargo_target.join(CARGO_COMPONENTS).join(&self.wasm),
            Some(Build::Command(_)) | None => path::at(&self.folder, &self.wasm),
        }
    }

    /// Returns whether `host` runs the service.
    #[must_use]
    pub fn is_placed_on(&self, host: &HostName) -> bool {
        self.hosts.contains(host)
    }

    /// Returns whether the state is replicated to more than one host.
    #[must_use]
    pub fn has_several_replicas(&self) -> bool {
        self.replicated
            .as_ref()
            .is_some_and(|replicated| replicated.replicas > 1)
    }

    /// Returns whether `function` may change replicated state. This is a linear search, so avoid it
    /// on the per-call path.
    #[must_use]
    pub fn is_command(&self, function: &FunctionName) -> bool {
        self.replicated
            .as_ref()
            .is_some_and(|replicated| !replicated.is_query(function))
    }

    /// Returns the target of the explicit link for `interface`. A link for the exact version takes
    /// precedence over one without a version.
    #[must_use]
    pub fn link(&self, interface: &str) -> Option<&ServiceName> {
        let without_version = interface
            .split_once('@')
            .map_or(interface, |(name, _)| name);
        self.links
            .get(interface)
            .or_else(|| self.links.get(without_version))
    }
}

/// The HTTP requests that a service handles.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Http {
    /// The path prefix: `/`, or a path such as `/api` without a trailing slash. Unique on each host
    /// of the service.
    pub path: String,
    /// Whether the idempotency keys of the handler's calls derive from the client's key.
    pub deduplicate: bool,
}

/// How long an instance lives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InstanceMode {
    /// One call. No call sees what another left in memory.
    PerCall,
    /// The calls of one request, one at a time. No request sees what another left in memory.
    PerRequest,
    /// Many calls, one at a time.
    Pooled {
        /// Calls after which the instance is replaced, with random jitter: 1 to 1000000,
        /// default 1000.
        retire_after: u32,
    },
}

/// How long the state of a service lives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StorageMode {
    /// Until the host stops. Each host has a separate copy in memory.
    Volatile,
}

/// The `hosts` key, before it is resolved against the cluster's hosts.
pub(super) enum RawHosts {
    All,
    Named(Vec<LocatedValue<HostName>>),
}

/// A partially parsed service.
pub(super) struct RawService {
    pub name: Option<ServiceName>,
    pub wasm: Option<LocatedValue<String>>,
    pub build: Option<RawBuild>,
    pub hosts: RawHosts,
    /// The location of `hosts`, if present.
    pub hosts_place: Option<KeyLocation>,
    /// `None` allows all callers.
    pub callers: Option<Vec<LocatedValue<ServiceName>>>,
    pub instance: InstanceMode,
    pub storage: Option<StorageMode>,
    pub replicated: Option<RawReplicated>,
    pub http: Option<LocatedValue<Http>>,
    pub swap: Swap,
    pub limits: Limits,
    pub settings: Settings,
    pub surroundings: RawGuestEnvironment,
    pub grants: Vec<LocatedValue<Grant>>,
    pub capabilities: Capabilities,
    pub links: Vec<(InterfaceName, LocatedValue<ServiceName>)>,
    pub store: Option<Store>,
    pub stores: RawUses,
    pub databases: RawUses,
}

/// The name of a service's own section.
pub(super) const NOUN: &str = "service";

fn noun(store: Option<&Store>, capabilities: &Capabilities) -> &'static str {
    match (store, &capabilities.sql.database) {
        (Some(_), _) => keyvalue::NOUN,
        (None, Some(_)) => sql::NOUN,
        (None, None) => NOUN,
    }
}

impl RawService {
    /// Returns the section's name in the file: `service`, `store` or `database`.
    pub(crate) fn noun(&self) -> &'static str {
        noun(self.store.as_ref(), &self.capabilities)
    }

    pub(crate) fn read(name: Option<ServiceName>, section: Section<'_>, folder: &Path) -> Self {
        let build = section.optional_child("build");
        let makes_output = build
            .as_ref()
            .is_some_and(|it| it.has("language") || it.has("command") && !it.has("cargo"));
        let build = build.and_then(RawBuild::read);
        let limits = section.child("limits");
        let mut service = Self {
            name,
            wasm: read_wasm(&section, build.as_ref(), makes_output),
            build,
            hosts: read_hosts(&section),
            hosts_place: section.place_if_present("hosts"),
            callers: callers::read(&section),
            instance: read_instance(&section),
            storage: section.text("storage", read_storage).map(|at| at.value),
            replicated: section
                .optional_child("replicated")
                .map(RawReplicated::read),
            http: section.optional_child("http").map(read_http),
            swap: Swap::read(section.child("swap")),
            limits: Limits::read(&limits),
            settings: Settings::read(&section, "config"),
            surroundings: RawGuestEnvironment::read(&section),
            grants: read_grants(&section),
            capabilities: Capabilities::default(),
            links: section
                .named("links", "INTERFACE")
                .into_iter()
                .filter_map(read_link)
                .collect(),
            store: None,
            stores: Vec::new(),
            databases: Vec::new(),
        };
        let source = ServiceSource {
            section: &section,
            limits: &limits,
            folder,
        };
        for capability in CAPABILITIES {
            (capability.read)(&source, &mut service);
        }
        limits.finish();
        if let (Some(wasm), Some(RawBuild::Cargo(_))) = (&service.wasm, &service.build)
            && Path::new(&wasm.value).components().count() > 1
        {
            let file = Path::new(&wasm.value)
                .file_name()
                .unwrap_or_default()
                .display();
            let message = format!(
                "{:?} is a path, but build writes the component to cargo's target directory; write only the file name, for example \"{file}\"",
                wasm.value
            );
            section.problem(&wasm.place, message);
        }
        if service.replicated.is_some() {
            refuse_beside_replicated(&section, !service.grants.is_empty());
        }
        section.finish();
        service
    }

    /// Builds the service for a cluster with the hosts `all`. Returns `None` if any part failed to
    /// parse.
    pub(crate) fn complete(
        mut self,
        folder: &Path,
        all: &[HostName],
        data: &Path,
    ) -> Option<ServiceConfig> {
        let runs_on = |host: &&HostName| match &self.hosts {
            RawHosts::All => true,
            RawHosts::Named(names) => names.iter().any(|name| name.value == **host),
        };
        let wasm = self.wasm?.value;
        let artifact = wasm.starts_with(SCHEME).then(|| wasm.parse());
        Some(ServiceConfig {
            pulled: match artifact {
                Some(artifact) => Some(PulledComponent::new(artifact.ok()?, data)),
                None => None,
            },
            hosts: all.iter().filter(runs_on).cloned().collect(),
            name: self.name?,
            wasm,
            folder: folder.to_owned(),
            pinned: None,
            build: self.build.map(|build| build.complete(folder)),
            callers: self.callers.map_or(Callers::All, |names| {
                Callers::Named(names.into_iter().map(|name| name.value).collect())
            }),
            instance: self.instance,
            storage: self.storage,
            replicated: match self.replicated {
                Some(replicated) => Some(replicated.complete()?),
                None => None,
            },
            http: self.http.map(|http| http.value),
            swap: self.swap,
            limits: self.limits,
            secrets: self.settings.secrets(folder),
            config: self.settings.texts,
            surroundings: self.surroundings.complete(folder),
            grants: self.grants.into_iter().map(|grant| grant.value).collect(),
            capabilities: self.capabilities,
            links: self
                .links
                .into_iter()
                .map(|(interface, to)| (interface, to.value))
                .collect(),
            store: self.store,
            stores: self
                .stores
                .into_iter()
                .map(|(bucket, store)| (bucket, store.value))
                .collect(),
        })
    }
}

/// Returns the component's file: the `wasm` key, or the output of the build command.
fn read_wasm(
    section: &Section<'_>,
    build: Option<&RawBuild>,
    makes_output: bool,
) -> Option<LocatedValue<String>> {
    let named = section.text("wasm", |text| match text.starts_with(SCHEME) {
        true => text.parse::<Artifact>().map(|_| text.to_owned()),
        false => path::file(text),
    });
    let place = section.place_if_present("wasm");
    match (place, makes_output) {
        (Some(place), true) => {
            section.problem(&place, "the command's output is the component; remove wasm");
            None
        }
        (Some(_), false) => named,
        (None, true) => build.and_then(RawBuild::wasm).map(|value| LocatedValue {
            value,
            place: section.place.clone(),
        }),
        (None, false) => {
            let place = section.place_of("wasm", section.place.span.clone());
            section.problem(&place, "is missing; add wasm = \"fraud_detection.wasm\"");
            None
        }
    }
}

pub(super) fn read_hosts(section: &Section<'_>) -> RawHosts {
    if !section.is_text("hosts") {
        return match section.list("hosts", str::parse) {
            Some(names) => RawHosts::Named(names),
            None => RawHosts::All,
        };
    }
    let meant = |text: &str| match text {
        "all" => Ok(()),
        name => Err(Kind::Hosts.invalid(name, Some(&format!("[{name:?}]")))),
    };
    section.text_or_default("hosts", meant);
    RawHosts::All
}

fn read_instance(section: &Section<'_>) -> InstanceMode {
    let retire_after = section.count("retire-after");
    let mode = |text: &str| match text {
        "per-call" => Ok(InstanceMode::PerCall),
        "per-request" => Ok(InstanceMode::PerRequest),
        "pooled" => Ok(InstanceMode::Pooled { retire_after }),
        other => Err(Kind::Instance.invalid(other, None)),
    };
    let instance = section.text("instance", mode).map(|at| at.value);
    // An invalid mode has already been reported, and may be a misspelling of `pooled`.
    let never_retires = matches!(
        instance,
        Some(InstanceMode::PerCall | InstanceMode::PerRequest)
    ) || section.place_if_present("instance").is_none();
    if let Some(place) = section
        .place_if_present("retire-after")
        .filter(|_| never_retires)
    {
        section.problem(
            &place,
            "only pooled instances retire; add instance = \"pooled\", or remove this key",
        );
    }
    instance.unwrap_or(InstanceMode::PerCall)
}

fn read_storage(text: &str) -> Result<StorageMode, InvalidValue> {
    match text {
        "volatile" => Ok(StorageMode::Volatile),
        other => Err(Kind::Storage.invalid(other, None)),
    }
}

/// Rejects keys that conflict with `replicated`. Each would let a command cause external effects
/// before it is committed.
fn refuse_beside_replicated(section: &Section<'_>, has_grants: bool) {
    let refuse = |key: &str, message: &str| {
        if let Some(place) = section.place_if_present(key) {
            section.problem(&place, message);
        }
    };
    refuse(
        "storage",
        "a replicated service stores its state on disk, so it cannot be volatile; remove either this key or replicated",
    );
    refuse(
        "http",
        "a replicated service cannot serve HTTP, because a response could be sent before its writes are safely on disk; remove this key, and serve HTTP from another service that calls this one",
    );
    if has_grants {
        refuse(
            "grants",
            "a replicated service has no external access, because external effects cannot be rolled back with the call; remove this key, and notify other services through bookshop:platform/outbox",
        );
    }
}

fn read_http(section: Section<'_>) -> LocatedValue<Http> {
    let LocatedValue { value: path, place } = section.text_or_default("path", path::url_prefix);
    let deduplicate = section.boolean("deduplicate");
    section.finish();
    let value = Http { path, deduplicate };
    LocatedValue { value, place }
}

fn read_grants(section: &Section<'_>) -> Vec<LocatedValue<Grant>> {
    let mut grants: Vec<LocatedValue<Grant>> = Vec::new();
    for grant in section
        .list("grants", str::parse::<Grant>)
        .unwrap_or_default()
    {
        if grants.iter().any(|other| other.value == grant.value) {
            section.problem(
                &grant.place,
                format!("\"{}\" is granted twice; remove one", grant.value),
            );
        } else {
            grants.push(grant);
        }
    }
    grants
}

fn read_link(
    (interface, section): (Option<InterfaceName>, Section<'_>),
) -> Option<(InterfaceName, LocatedValue<ServiceName>)> {
    let to = section.text("to", str::parse::<ServiceName>);
    section.finish();
    Some((interface?, to?))
}
