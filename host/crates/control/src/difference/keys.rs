//! Flattens each section into its keys and values, in cluster file syntax. Equal sections produce
//! equal lists.

use super::Side;
use bookshop_config::{Build, Config, Host, HostName, InstanceMode, ServiceConfig, StorageMode};
use bookshop_config::{duration, size};
use bookshop_runtime::short_digest;
use std::fmt::Display;

/// Pseudo-key for the component's digest, which is not in the cluster file.
pub(super) const COMPONENT: &str = "component";

/// The key for a service's hosts.
pub(super) const HOSTS: &str = "hosts";

/// The key for a service's replica count.
pub(super) const REPLICAS: &str = "replicated.replicas";

/// Prefix of the keys in `config`, whose values may be secrets.
pub(super) const CONFIG: &str = "config.";
/// Prefix of the keys in `env`, whose values may be secrets.
pub(crate) const ENV: &str = "env.";

/// Placeholder for a value that may be a secret, which readers of changes and history do not need.
pub(crate) const HIDDEN: &str = "(hidden)";

/// Returns a value for display. Literal `config` and `env` values are hidden. References to
/// secrets, written in braces, are shown.
pub(super) fn shown(key: &str, value: String) -> String {
    let may_be_secret = key.starts_with(CONFIG) || key.starts_with(ENV);
    match may_be_secret && value.starts_with('"') {
        true => HIDDEN.to_owned(),
        false => value,
    }
}

/// Keys and their values, in order.
type Keys = Vec<(String, String)>;

fn key(name: impl Into<String>, value: impl Display) -> (String, String) {
    (name.into(), value.to_string())
}

/// Joins host names with commas.
pub(super) fn names(hosts: &[HostName]) -> String {
    list(hosts)
}

fn list<T: Display>(items: &[T]) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    items.join(", ")
}

/// `[cluster]`.
pub(super) fn cluster(config: &Config) -> Keys {
    let cluster = &config.cluster;
    vec![
        key("name", &cluster.name),
        key("data", cluster.data.display()),
        key("certificates", cluster.certificates_folder().display()),
        key("hops-max", cluster.hops_max),
        key("drain-timeout", duration::format(cluster.drain_timeout)),
        key("idle-timeout", duration::format(cluster.idle_timeout)),
        key("probe-interval", duration::format(cluster.probe_interval)),
        key("probe-timeout", duration::format(cluster.probe_timeout)),
        key(
            "heartbeat-interval",
            duration::format(cluster.heartbeat_interval),
        ),
        key(
            "election-timeout",
            duration::format(cluster.election_timeout),
        ),
        key("workers", cluster.workers),
        key("state-threads", cluster.state_threads),
        key(
            "checkpoint-interval",
            duration::format(cluster.checkpoint_interval),
        ),
        key("checkpoint-log", size::format(cluster.checkpoint_log_bytes)),
        key("operators", list(&cluster.operators)),
        key("readers", list(&cluster.readers)),
        key("control", cluster.control),
    ]
}

/// `[telemetry]`.
pub(super) fn telemetry(config: &Config) -> Keys {
    let telemetry = &config.telemetry;
    let mut keys = vec![
        key("traces-per-second", telemetry.traces_per_second),
        key("traces-memory", size::format(telemetry.traces_bytes)),
    ];
    keys.extend(telemetry.otlp.as_ref().map(|otlp| key("otlp", otlp)));
    keys
}

/// `[chaos]`.
pub(super) fn chaos(config: &Config) -> Keys {
    vec![key("enabled", config.chaos.enabled)]
}

/// `[[host]]`.
pub(super) fn host(host: &Host) -> Keys {
    vec![
        key("http", host.http),
        key("peer", host.reached_at()),
        key("api", host.api),
        key("admin", host.admin),
    ]
}

/// `[service.NAME]`.
pub(super) fn service(side: Side<'_>, service: &ServiceConfig) -> Keys {
    let mut keys = Vec::new();
    // A built-in component changes with the host binary, not with the cluster file.
    if !side.config.is_builtin(service) {
        keys.extend(code(side, service));
    }
    keys.push(key(HOSTS, names(&service.hosts)));
    // Unrestricted and built-in services have no `callers` key.
    keys.extend(
        service
            .callers
            .names()
            .map(|names| key("callers", list(names))),
    );
    match service.instance {
        InstanceMode::PerCall => keys.push(key("instance", "per-call")),
        InstanceMode::PerRequest => keys.push(key("instance", "per-request")),
        InstanceMode::Pooled { retire_after } => {
            keys.extend([key("instance", "pooled"), key("retire-after", retire_after)]);
        }
    }
    keys.extend(service.storage.map(|mode| match mode {
        StorageMode::Volatile => key("storage", "volatile"),
    }));
    if let Some(replicated) = &service.replicated {
        keys.extend([
            key(REPLICAS, replicated.replicas),
            key("replicated.queries", list(&replicated.queries)),
            key(
                "replicated.session-age",
                duration::format(replicated.session_age),
            ),
            key(
                "replicated.sessions",
                size::format(replicated.sessions_bytes),
            ),
        ]);
        if let Some(partitions) = &replicated.partitions {
            keys.extend([
                key("replicated.partitions", partitions.count),
                key("replicated.by", &partitions.by),
                key("replicated.across", list(&partitions.across)),
            ]);
        }
    }
    if let Some(http) = &service.http {
        keys.push(key("http.path", &http.path));
        keys.extend(http.deduplicate.then(|| key("http.deduplicate", true)));
    }
    let swap = &service.swap;
    keys.extend([
        key("swap.watch", duration::format(swap.watch)),
        key("swap.errors-max-permille", swap.errors_max_permille),
        key("swap.latency-max-percent", swap.latency_max_percent),
    ]);
    keys.extend(limits(service));
    if let Some(store) = &service.store {
        keys.extend(store.ttl.map(|ttl| key("ttl", duration::format(ttl))));
        return keys;
    }
    for table in service.tables() {
        let path = |name: &String| format!("{}.{name}", table.key);
        let (values, secrets) = (table.values.iter(), table.secrets.iter());
        keys.extend(values.map(|(name, value)| key(path(name), format!("{value:?}"))));
        keys.extend(secrets.map(|(name, secret)| key(path(name), secret)));
    }
    let around = &service.surroundings;
    if !around.args.is_empty() {
        keys.push(key("args", format!("{:?}", around.args)));
    }
    let paths = [("stdin", &around.stdin), ("files", &around.files)];
    let paths = paths
        .into_iter()
        .filter_map(|(name, path)| Some((name, path.as_ref()?)));
    keys.extend(paths.map(|(name, path)| key(name, path.display())));
    if !service.grants.is_empty() {
        keys.push(key("grants", list(&service.grants)));
    }
    let links = service.links.iter();
    keys.extend(links.map(|(interface, to)| key(format!("links.{interface}"), to)));
    keys.extend(service.capability_values());
    keys
}

fn code(side: Side<'_>, service: &ServiceConfig) -> Keys {
    let mut components = side.components.iter();
    let component = components.find(|it| it.service == service.name.as_str());
    let mut keys = Vec::from_iter(component.map(|it| key(COMPONENT, &it.digest)));
    let canary = component.and_then(|it| it.canary.as_ref());
    keys.extend(canary.map(|it| {
        let share = format!("{} with {} %", short_digest(&it.digest), it.percent);
        key("canary", share)
    }));
    // The file of a database's component is named after the host binary.
    if !service.is_database() {
        keys.push(key("wasm", &service.wasm));
    }
    match &service.build {
        Some(Build::Cargo(package)) => keys.push(key("build.cargo", package)),
        Some(Build::Command(build)) => keys.push(key("build.command", &build.command)),
        None => {}
    }
    keys
}

fn limits(service: &ServiceConfig) -> Keys {
    let limits = &service.limits;
    let mut keys = vec![
        key("limits.memory", size::format(limits.memory_bytes)),
        key("limits.time", duration::format(limits.time)),
        key("limits.stall", duration::format(limits.stall)),
        key("limits.cpu", duration::format(limits.cpu)),
        key("limits.concurrency", limits.concurrency),
        key("limits.queue", limits.queue),
        key("limits.arguments", size::format(limits.arguments_bytes)),
        key("limits.result", size::format(limits.result_bytes)),
        key("limits.scratch", size::format(limits.scratch_bytes)),
        key("limits.storage", size::format(limits.storage_bytes)),
        key("limits.writes", size::format(limits.writes_bytes)),
        key("limits.files", size::format(limits.files_bytes)),
        key("limits.tmp", size::format(limits.tmp_bytes)),
    ];
    keys.extend(service.capability_limits());
    keys.push(key(
        "limits.log-lines-per-second",
        limits.log_lines_per_second,
    ));
    keys
}
