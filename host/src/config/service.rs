//! A component with its place, limits and capabilities: `[service.NAME]`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::artifact::{Artifact, SCHEME};
use super::build::{Build, RawBuild};
use super::callers::{self, Callers};
use super::error::{At, InvalidValue, Place};
use super::grant::Grant;
use super::kind::Kind;
use super::limits::Limits;
use super::name::{HostName, InterfaceName, ServiceName};
use super::path;
use super::postgres::{self, Databases};
use super::replicated::{RawReplicated, Replicated};
use super::secret::{Secret, Settings};
use super::section::Section;
use super::store::{self, Store};
use super::surroundings::{RawSurroundings, Surroundings};
use super::swap::Swap;
use crate::values::interface::FunctionName;

/// Where cargo puts components below its target folder: by target, then by profile.
const CARGO_COMPONENTS: &str = "wasm32-wasip2/component";

/// A service of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceConfig {
    /// Name, unique in the file.
    pub name: ServiceName,
    /// The component as the file names it; [`wasm_path`](Self::wasm_path) says where it is.
    pub wasm: String,
    /// Folder of the cluster file.
    pub(super) folder: PathBuf,
    /// The component that the cluster's state names, which takes the place of what the file names; none if the file decides.
    pub pinned: Option<Pinned>,
    /// The component in a registry that the file names, and where it is on this machine; none if it names a file.
    pub pulled: Option<Pulled>,
    /// How the component is made; none if it is made elsewhere.
    pub build: Option<Build>,
    /// Hosts that run it, at least one, in the order of the file.
    pub hosts: Vec<HostName>,
    /// Who may call it.
    pub callers: Callers,
    /// How long an instance lives.
    pub instance: InstanceMode,
    /// How long its state lives; none if it keeps none, or is replicated.
    pub storage: Option<StorageMode>,
    /// How it keeps state that outlives its host; none if it keeps none. Then it has neither `storage` nor `http` nor `grants`.
    pub replicated: Option<Replicated>,
    /// Which requests it answers; none if it answers no HTTP.
    pub http: Option<Http>,
    /// How another component that takes its place is watched.
    pub swap: Swap,
    /// What it may use.
    pub limits: Limits,
    /// What the component reads by `wasi:config`, as far as the file has it.
    pub config: BTreeMap<String, String>,
    /// What else it reads there: where each host finds it.
    pub secrets: BTreeMap<String, Secret>,
    /// Variables, arguments, input and files.
    pub surroundings: Surroundings,
    /// What it may reach outside, without repetition.
    pub grants: Vec<Grant>,
    /// The databases outside that it uses by name.
    pub databases: Databases,
    /// Services that imported interfaces lead to, where that is not clear of itself. All of them exist.
    pub links: BTreeMap<InterfaceName, ServiceName>,
    /// What it is beside a replicated service, if it is a store.
    pub store: Option<Store>,
    /// The stores that it uses, under the names of buckets by which its component opens them. All of them exist.
    pub stores: BTreeMap<String, ServiceName>,
}

impl ServiceConfig {
    /// What the file calls it: `service` or `store`.
    #[must_use]
    pub fn noun(&self) -> &'static str {
        noun(self.store.as_ref())
    }

    /// Where the component is, or will be once it is built into the target folder `cargo_target`.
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

    /// Whether `host` runs it.
    #[must_use]
    pub fn is_placed_on(&self, host: &HostName) -> bool {
        self.hosts.contains(host)
    }

    /// Whether its state is on several hosts, one of which leads.
    #[must_use]
    pub fn has_several_replicas(&self) -> bool {
        self.replicated
            .as_ref()
            .is_some_and(|replicated| replicated.replicas > 1)
    }

    /// Whether `function` may change state that is replicated. Not for every call: it looks through all queries.
    #[must_use]
    pub fn is_command(&self, function: &FunctionName) -> bool {
        self.replicated
            .as_ref()
            .is_some_and(|replicated| !replicated.is_query(function))
    }

    /// Where `interface` leads by a link of its own: one that names this version, or else one that names none.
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

/// A component by what it contains.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pinned {
    /// Its sha256 digest, in hexadecimal digits.
    pub digest: String,
    /// Where it is.
    pub path: PathBuf,
}

/// A component from a registry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pulled {
    /// What the file names.
    pub artifact: Artifact,
    /// Where it is once it was fetched.
    pub path: PathBuf,
}

/// Folder of what was pulled, below the data root. No host can have such a name.
const PULLED: &str = "pulled.d";

impl Pulled {
    /// An artifact in a cluster that keeps its data in this folder.
    #[must_use]
    pub fn new(artifact: Artifact, data: &Path) -> Self {
        Self {
            path: data.join(PULLED).join(artifact.file()),
            artifact,
        }
    }
}

/// Which HTTP requests a service answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Http {
    /// Those whose path is this or below it: `/`, or `/api` without a slash at its end. Unique on each host of the service.
    pub path: String,
    /// Whether the idempotency keys of the handler's calls derive from the client's key.
    pub deduplicate: bool,
}

/// How long an instance lives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InstanceMode {
    /// For one call: nothing a call leaves behind is seen by another.
    PerCall,
    /// For the calls of one request, one at a time: nothing a request leaves behind is seen by another.
    PerRequest,
    /// For many calls, one at a time.
    Pooled {
        /// Calls after which it is replaced, give or take a random part: 1 to 1000000, 1000 unless set.
        retire_after: u32,
    },
}

/// How long the state of a service lives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StorageMode {
    /// As long as the host: it is in the memory of each host, for itself.
    Volatile,
}

/// The hosts of a service before it is known which hosts there are.
pub(super) enum RawHosts {
    All,
    Named(Vec<At<HostName>>),
}

/// A service as far as it could be read.
pub(super) struct RawService {
    pub name: Option<ServiceName>,
    pub wasm: Option<At<String>>,
    pub build: Option<RawBuild>,
    pub hosts: RawHosts,
    /// Where `hosts` stands, if the file has it.
    pub hosts_place: Option<Place>,
    /// None for everybody.
    pub callers: Option<Vec<At<ServiceName>>>,
    pub instance: InstanceMode,
    pub storage: Option<StorageMode>,
    pub replicated: Option<RawReplicated>,
    pub http: Option<At<Http>>,
    pub swap: Swap,
    pub limits: Limits,
    pub settings: Settings,
    pub surroundings: RawSurroundings,
    pub grants: Vec<At<Grant>>,
    pub databases: Settings,
    pub links: Vec<(InterfaceName, At<ServiceName>)>,
    pub store: Option<Store>,
    pub stores: Vec<(String, At<ServiceName>)>,
}

fn noun(store: Option<&Store>) -> &'static str {
    match store {
        Some(_) => "store",
        None => "service",
    }
}

impl RawService {
    /// What the file calls it: `service` or `store`.
    pub fn noun(&self) -> &'static str {
        noun(self.store.as_ref())
    }

    pub fn read(name: Option<ServiceName>, section: Section<'_>) -> Self {
        let build = section.optional_child("build");
        let makes_output = build
            .as_ref()
            .is_some_and(|it| it.has("command") && !it.has("cargo"));
        let build = build.and_then(RawBuild::read);
        let service = Self {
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
            limits: Limits::read(section.child("limits")),
            settings: Settings::read(&section, "config"),
            surroundings: RawSurroundings::read(&section),
            grants: read_grants(&section),
            databases: postgres::read(&section),
            links: section
                .named("links", "INTERFACE")
                .into_iter()
                .filter_map(read_link)
                .collect(),
            store: None,
            stores: store::read_stores(&section),
        };
        if let (Some(wasm), Some(RawBuild::Cargo(_))) = (&service.wasm, &service.build)
            && Path::new(&wasm.value).components().count() > 1
        {
            let file = Path::new(&wasm.value)
                .file_name()
                .unwrap_or_default()
                .display();
            let message = format!(
                "{:?} is a path, but build puts the component into cargo's target folder; write the name alone, for example \"{file}\"",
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

    /// The service, given the hosts of the file; none if part of it could not be read.
    pub fn complete(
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
                Some(artifact) => Some(Pulled::new(artifact.ok()?, data)),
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
            databases: Databases::complete(self.databases, folder),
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

/// The component's file: what the section names, or what its build command writes.
fn read_wasm(
    section: &Section<'_>,
    build: Option<&RawBuild>,
    makes_output: bool,
) -> Option<At<String>> {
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
        (None, true) => build.and_then(RawBuild::wasm).map(|value| At {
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
    // A mode that cannot be read has been noted, and may have been meant to be the pooled one.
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

/// What a replicated service cannot have: each is a way to the outside that a command could take before it is known to last.
fn refuse_beside_replicated(section: &Section<'_>, has_grants: bool) {
    let refuse = |key: &str, message: &str| {
        if let Some(place) = section.place_if_present(key) {
            section.problem(&place, message);
        }
    };
    refuse(
        "storage",
        "a replicated service keeps its state on disk, so it cannot be volatile; remove this key, or replicated",
    );
    refuse(
        "http",
        "a replicated service answers no HTTP, since an answer could leave before what it rests on is safe on disk; remove this key, and let another service answer that calls this one",
    );
    refuse(
        "postgres",
        "a replicated service reaches nothing outside, since what it did there could not be taken back with the call; remove this key, and let another service use the database that calls this one",
    );
    if has_grants {
        refuse(
            "grants",
            "a replicated service reaches nothing outside, since what it did there could not be taken back with the call; remove this key, and tell other services by bookshop:platform/outbox",
        );
    }
}

fn read_http(section: Section<'_>) -> At<Http> {
    let At { value: path, place } = section.text_or_default("path", path::url_prefix);
    let deduplicate = section.boolean("deduplicate");
    section.finish();
    let value = Http { path, deduplicate };
    At { value, place }
}

fn read_grants(section: &Section<'_>) -> Vec<At<Grant>> {
    let mut grants: Vec<At<Grant>> = Vec::new();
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
) -> Option<(InterfaceName, At<ServiceName>)> {
    let to = section.text("to", str::parse::<ServiceName>);
    section.finish();
    Some((interface?, to?))
}
