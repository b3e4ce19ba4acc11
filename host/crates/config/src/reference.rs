//! Every key of a cluster file, with its type, default, range and description.
//!
//! This table, with the keys that [capabilities](super::capabilities) add to it, is the single
//! source of these facts. The parser ([`super::section`]) uses it to read keys and to detect
//! unknown ones, and `bookshop-host config-keys` and the documentation print it. A key that is not
//! listed cannot be read.

use std::sync::LazyLock;

use super::capabilities::CAPABILITIES;
use super::key_doc::KeyDoc;
use super::kind::Kind;

/// Returns all keys. Each table precedes its keys.
#[must_use]
pub fn reference() -> &'static [KeyDoc] {
    &KEYS
}

/// Returns the key `name` of `table`, which is empty for the top level.
///
/// # Panics
/// The key is not documented.
pub(super) fn key(table: &str, name: &str) -> &'static KeyDoc {
    let found = KEYS.iter().find(|doc| below(table, doc.key) == Some(name));
    found.unwrap_or_else(|| panic!("the key {name} of [{table}] is missing from the reference"))
}

/// Returns the paths of all keys below `table`, relative to it: `limits`, `limits.memory`.
pub(super) fn keys_below(table: &str) -> impl Iterator<Item = &'static str> {
    KEYS.iter().filter_map(move |doc| below(table, doc.key))
}

fn below(table: &str, key: &'static str) -> Option<&'static str> {
    if table.is_empty() {
        Some(key)
    } else {
        key.strip_prefix(table)?.strip_prefix('.')
    }
}

static KEYS: LazyLock<Vec<KeyDoc>> = LazyLock::new(|| {
    let mut keys = CORE_KEYS.to_vec();
    for (before, added) in CAPABILITIES.iter().flat_map(|it| it.keys) {
        let index = keys.iter().position(|doc| doc.key == *before);
        let index = index.expect("capabilities list their keys before existing ones");
        keys.splice(index..index, added.iter().copied());
    }
    keys
});

const CORE_KEYS: &[KeyDoc] = &[
    KeyDoc::required("cluster", Kind::Table, "[cluster]", "Cluster-wide settings."),
    KeyDoc::required("cluster.name", Kind::Name, "bookshop", "Name of the cluster, shown in status and telemetry."),
    KeyDoc::default(
        "cluster.data",
        Kind::Path,
        "bookshop-data",
        "Data directory, with one subdirectory per host. Relative to the cluster file's directory.",
    ),
    KeyDoc::optional(
        "cluster.certificates",
        Kind::Path,
        "Directory of the certificates that hosts use to authenticate each other. Relative to the cluster file's directory. Defaults to certs in cluster.data.",
    ),
    KeyDoc::default(
        "cluster.hops-max",
        Kind::Count,
        "16",
        "Maximum depth of nested calls. A deeper call is rejected with hop-limit, which stops call cycles.",
    )
    .within("1", "255"),
    KeyDoc::default(
        "cluster.drain-timeout",
        Kind::Duration,
        "10s",
        "How long a stopping host waits for calls in flight before it aborts them.",
    )
    .within("1ms", "1h"),
    KeyDoc::default(
        "cluster.idle-timeout",
        Kind::Duration,
        "620s",
        "How long an idle HTTP client connection stays open. The default exceeds the idle timeout of load balancers (at most 600s), so they never send a request on a connection that the host is closing.",
    )
    .within("1s", "24h"),
    KeyDoc::default(
        "cluster.probe-interval",
        Kind::Duration,
        "250ms",
        "How often a host probes each peer to check that it is up and which services it runs.",
    )
    .within("10ms", "1min"),
    KeyDoc::default(
        "cluster.probe-timeout",
        Kind::Duration,
        "1s",
        "How long a peer may take to respond to a probe. After that, calls in flight to the peer are aborted, and it receives no calls until it responds again.",
    )
    .within("10ms", "1min"),
    KeyDoc::default(
        "cluster.heartbeat-interval",
        Kind::Duration,
        "20ms",
        "How often the leader of a replicated service sends heartbeats to the other replicas when it has no other messages for them.",
    )
    .within("1ms", "10s"),
    KeyDoc::default(
        "cluster.election-timeout",
        Kind::Duration,
        "200ms",
        "How long replicas go without a message from their leader before they elect a new one. If the election fails, they wait up to twice as long. Must be at least five times heartbeat-interval.",
    )
    .within("10ms", "1min"),
    KeyDoc::default(
        "cluster.workers",
        Kind::Count,
        "0",
        "Number of threads that serve requests on each host. 0 means one per processor core.",
    )
    .within("0", "1024"),
    KeyDoc::default(
        "cluster.state-threads",
        Kind::Count,
        "0",
        "Number of threads that run the commands of replicated services on each host. Each service, or each of its partitions, always runs on the same thread. 0 means one per processor core, up to 16, or a single thread on machines with fewer than four cores.",
    )
    .within("0", "64"),
    KeyDoc::default(
        "cluster.checkpoint-interval",
        Kind::Duration,
        "60s",
        "How often a host checkpoints the writes of replicated services from its log to its state store. A longer interval means less work, but slower recovery after a crash.",
    )
    .within("1s", "1h"),
    KeyDoc::default(
        "cluster.checkpoint-log",
        Kind::Size,
        "64MiB",
        "Amount of log growth that triggers a checkpoint before checkpoint-interval has passed. A lower value saves memory. If the file has a database, the default is 24MiB.",
    )
    .within("1MiB", "16GiB"),
    KeyDoc::optional(
        "cluster.operators",
        Kind::Arguments,
        "Names of the clients whose certificates (certs issue FILE NAME --client) give full access to admin addresses that other machines can reach. If unset, only hosts and clients that present a host's token have access.",
    ),
    KeyDoc::optional(
        "cluster.readers",
        Kind::Arguments,
        "Like operators, but with read-only access.",
    ),
    KeyDoc::default(
        "cluster.control",
        Kind::Boolean,
        "false",
        "Whether the cluster stores its own state, including this file, in a built-in replicated service called control. This lets apply change the configuration while the cluster runs. Cannot be turned off once enabled.",
    ),
    KeyDoc::required("host", Kind::Tables, "[[host]]", "One process of the cluster."),
    KeyDoc::required("host.name", Kind::Name, "alpha", "Name of the host, unique in the file."),
    KeyDoc::required(
        "host.http",
        Kind::Address,
        "127.0.0.1:8080",
        "Listen address for services with http. Port 0 selects a free port, for tests.",
    ),
    KeyDoc::required(
        "host.peer",
        Kind::Address,
        "127.0.0.1:7101",
        "Address that the other hosts of the cluster connect to. Use NAME:PORT for a machine whose IP address may change: the name is resolved for each connection.",
    ),
    KeyDoc::optional(
        "host.listen",
        Kind::Text,
        "IP address on which the host listens for other hosts, if peer uses a name. Defaults to all IPv4 addresses; \"::\" means all IPv6 and IPv4 addresses.",
    ),
    KeyDoc::required("host.api", Kind::Address, "127.0.0.1:7201", "Listen address for calls to services from clients outside the cluster."),
    KeyDoc::required(
        "host.admin",
        Kind::Address,
        "127.0.0.1:9101",
        "Listen address for status, logs, metrics and admin commands. Access is allowed for root, the user who runs the host, and clients that present a token from the host's directory: admin-token for full access, read-token for read-only access. An address that other machines can reach serves only TLS, and also accepts the certificates of hosts, cluster.operators and cluster.readers.",
    ),
    KeyDoc::optional(
        "service.NAME",
        Kind::Table,
        "A service: a component with its placement, limits and capabilities. NAME is kebab-case.",
    ),
    KeyDoc::optional(
        "service.NAME.wasm",
        Kind::Path,
        "Path of the component, relative to the cluster file's directory. With build.cargo, the name of the file that cargo writes. Required unless build.output or build.language is set. oci://HOST/NAME@sha256:DIGEST refers to a component in a registry; a tag in place of the digest is resolved once, when the component is fetched.",
    ),
    KeyDoc::optional("service.NAME.build", Kind::Table, "How the build, run and dev commands build the component: with a language's adapter, with cargo or with a shell command."),
    KeyDoc::optional(
        "service.NAME.build.language",
        Kind::Text,
        "python, javascript, typescript, go, rust or c. Each build writes that language's adapter to bookshop/ in build.folder, installs the dependencies, and builds service.wasm there.",
    ),
    KeyDoc::optional(
        "service.NAME.build.cargo",
        Kind::Text,
        "Cargo package in the workspace. It is built for wasm32-wasip2 with the component profile.",
    ),
    KeyDoc::optional(
        "service.NAME.build.command",
        Kind::Text,
        "Shell command that builds the component with any toolchain. It runs when its output is missing or the contents of the files in watch have changed.",
    ),
    KeyDoc::optional(
        "service.NAME.build.output",
        Kind::Path,
        "Path of the component that the command writes, relative to build.folder.",
    ),
    KeyDoc::default(
        "service.NAME.build.folder",
        Kind::Path,
        ".",
        "Working directory of the command, relative to the cluster file's directory.",
    ),
    KeyDoc::optional(
        "service.NAME.build.watch",
        Kind::Paths,
        "Source files and directories of the component, relative to build.folder. Defaults to that whole directory. Hidden files, node_modules, target and __pycache__ are ignored.",
    ),
    KeyDoc::optional(
        "service.NAME.build.install",
        Kind::Text,
        "Shell command that runs once before the build if the executable that build.command starts with is missing.",
    ),
    KeyDoc::default("service.NAME.hosts", Kind::Hosts, "all", "Hosts that run the service."),
    KeyDoc::default(
        "service.NAME.callers",
        Kind::Callers,
        "all",
        "Services that may call this service; \"api\" allows external clients. Other callers are rejected with not-granted. HTTP requests are controlled by http, not by this key. By default, every service may call it, as may every client that can reach the api address.",
    ),
    KeyDoc::default(
        "service.NAME.instance",
        Kind::Instance,
        "per-call",
        "How instances are reused. per-call creates a fresh instance for every call. per-request shares one among the calls of a request. pooled reuses instances for any caller, one call at a time. Each mode is faster than the previous one, but a call can see what earlier calls left in the memory of its instance.",
    ),
    KeyDoc::default(
        "service.NAME.retire-after",
        Kind::Count,
        "1000",
        "Number of calls after which a pooled instance is replaced, with random jitter. Requires instance = \"pooled\".",
    )
    .within("1", "1000000"),
    KeyDoc::optional(
        "service.NAME.storage",
        Kind::Storage,
        "Allows the service to use storage. Volatile state is held in each host's memory and is lost when that host stops.",
    ),
    KeyDoc::optional(
        "service.NAME.replicated",
        Kind::Table,
        "Makes the service's storage, timers and outbox durable: a call returns only after its writes are safely on disk. Cannot be combined with storage, http or grants.",
    ),
    KeyDoc::required(
        "service.NAME.replicated.replicas",
        Kind::Count,
        "1",
        "Number of hosts that store the state: 1, 3, 5 or 7. Must equal the number of hosts in hosts, or in the file if hosts is unset. The service is available while a majority of them are up.",
    ),
    KeyDoc::optional(
        "service.NAME.replicated.queries",
        Kind::Queries,
        "Read-only functions. They run concurrently, each on a snapshot of the state from when it started, and may not write. All other functions run sequentially.",
    ),
    KeyDoc::default(
        "service.NAME.replicated.partitions",
        Kind::Count,
        "1",
        "Number of groups across which the state is partitioned. Each group has a separate leader, so commands run on several cores and hosts. Can be increased without downtime, but never decreased.",
    )
    .within("1", "64"),
    KeyDoc::optional(
        "service.NAME.replicated.by",
        Kind::Name,
        "The partition key: the name of a parameter, or of a field of a record parameter, of string or integer type. Required with partitions. Cannot be added or changed once the service has stored data.",
    ),
    KeyDoc::optional(
        "service.NAME.replicated.across",
        Kind::Queries,
        "Queries that run on all 64 slices of the state and return the concatenation of the resulting lists. Every other function must have the argument that by names.",
    ),
    KeyDoc::default(
        "service.NAME.replicated.session-age",
        Kind::Duration,
        "24h",
        "How long the result for an idempotency key is stored and returned to retries. A call with an older key fails with key-expired.",
    )
    .within("1s", "720h"),
    KeyDoc::default(
        "service.NAME.replicated.sessions",
        Kind::Size,
        "16MiB",
        "Maximum total size of the results stored for idempotency keys. The oldest are evicted first.",
    )
    .within("64KiB", "4GiB"),
    KeyDoc::optional("service.NAME.http", Kind::Table, "Makes the service handle HTTP requests."),
    KeyDoc::default(
        "service.NAME.http.path",
        Kind::UrlPath,
        "/",
        "Path prefix of the requests that are routed to the service. The longest matching prefix wins. Must be unique on each host.",
    ),
    KeyDoc::default(
        "service.NAME.http.deduplicate",
        Kind::Boolean,
        "false",
        "Whether the handler's calls to stores and replicated services take effect only once when a client retries a request with the same Idempotency-Key, method, path and credentials. If false, the handler decides what the key means.",
    ),
    KeyDoc::optional(
        "service.NAME.swap",
        Kind::Table,
        "How a host monitors a new component after a hot swap. If the component exceeds these thresholds, the host rolls back to the previous one and the rollout stops. Requires cluster.control.",
    ),
    KeyDoc::default(
        "service.NAME.swap.watch",
        Kind::Duration,
        "2s",
        "How long each host monitors the new component before the next host swaps. Extended up to fivefold while the component looks worse but too few calls have been observed to decide.",
    )
    .within("1ms", "1min"),
    KeyDoc::default(
        "service.NAME.swap.errors-max-permille",
        Kind::Count,
        "5",
        "Allowed increase in failed calls over the previous version, per thousand calls. Traps and missed deadlines count as failures; rejected calls do not. A rollback needs at least three failures, unless no call has succeeded.",
    )
    .within("0", "1000"),
    KeyDoc::default(
        "service.NAME.swap.latency-max-percent",
        Kind::Count,
        "300",
        "Maximum median latency, as a percentage of the previous version's during the same period: under load, the previous version keeps a quarter of the calls while the new one is monitored. If the two cannot run side by side, the new version is rolled back only if it exceeds twice this limit for five times the watch period.",
    )
    .within("100", "100000"),
    KeyDoc::optional("service.NAME.limits", Kind::Table, "Resource limits of the service. No limit can be disabled."),
    KeyDoc::default("service.NAME.limits.memory", Kind::Size, "64MiB", "Linear memory of one instance.")
        .within("1MiB", "4GiB"),
    KeyDoc::default(
        "service.NAME.limits.time",
        Kind::Duration,
        "5s",
        "Maximum duration of one call, including waiting. After that, the caller receives deadline-exceeded. For HTTP, this limits the time until the response starts, excluding the time that the client takes to send its request. The same limit applies again to work that the handler does after its response.",
    )
    .within("1ms", "1h"),
    KeyDoc::default(
        "service.NAME.limits.stall",
        Kind::Duration,
        "60s",
        "How long the body of an HTTP request or response may make no progress, whether because of the client or the handler. A body that keeps moving may take any time. Event streams must send keep-alives more often than this, as most load balancers also require.",
    )
    .within("1ms", "1h"),
    KeyDoc::default(
        "service.NAME.limits.cpu",
        Kind::Duration,
        "1s",
        "Maximum CPU time of one call. A call that exceeds it traps.",
    )
    .within("1ms", "1h"),
    KeyDoc::default("service.NAME.limits.concurrency", Kind::Count, "128", "Maximum number of concurrent calls on each host.")
        .within("1", "10000"),
    KeyDoc::default(
        "service.NAME.limits.queue",
        Kind::Count,
        "1024",
        "Maximum number of calls that wait for a concurrency slot on each host. Further calls are rejected with overloaded.",
    )
    .within("0", "100000"),
    KeyDoc::default("service.NAME.limits.arguments", Kind::Size, "1MiB", "Maximum size of the arguments of one call.")
        .within("1KiB", "256MiB"),
    KeyDoc::default("service.NAME.limits.result", Kind::Size, "1MiB", "Maximum size of the result of one call.")
        .within("1KiB", "256MiB"),
    KeyDoc::default(
        "service.NAME.limits.scratch",
        Kind::Size,
        "16MiB",
        "Maximum size of the service's scratch data on each host. Writes beyond it are rejected.",
    )
    .within("4KiB", "4GiB"),
    KeyDoc::default(
        "service.NAME.limits.storage",
        Kind::Size,
        "64MiB",
        "Maximum size of the service's storage. A call that would exceed it fails. Applies only with storage or replicated.",
    )
    .within("4KiB", "64GiB"),
    KeyDoc::default(
        "service.NAME.limits.writes",
        Kind::Size,
        "1MiB",
        "Maximum size of the writes, timers and messages of one command. A command that exceeds it fails and has no effect. Applies only with replicated.",
    )
    .within("1MiB", "1GiB"),
    KeyDoc::default(
        "service.NAME.limits.files",
        Kind::Size,
        "64MiB",
        "Maximum total size of the service's files, its stdin and the files embedded in its component. Each host holds one copy in memory, shared by all instances.",
    )
    .within("4KiB", "16GiB"),
    KeyDoc::default("service.NAME.limits.tmp", Kind::Size, "64MiB", "Maximum size of /tmp, which each instance has to itself, in memory. Writes beyond it fail.")
        .within("4KiB", "4GiB"),
    KeyDoc::default(
        "service.NAME.limits.log-lines-per-second",
        Kind::Count,
        "1000",
        "Maximum number of log lines per second on each host. Excess lines are dropped and counted.",
    )
    .within("0", "1000000"),
    KeyDoc::optional(
        "service.NAME.config",
        Kind::Texts,
        "Values that the component reads through wasi:config, under keys of its choice. Keep secrets out of this file, which is shown to operators and stored in history and backups. Instead, token = { file = \"secrets/token\" } reads a file, relative to the cluster file's directory, and token = { env = \"TOKEN\" } reads a variable from the host's environment. Each host reads its secrets locally when it loads the service.",
    ),
    KeyDoc::optional(
        "service.NAME.env",
        Kind::Texts,
        "Environment variables of the component. It sees the host's variables only if they are named here or in grants. Secrets work as in config.",
    ),
    KeyDoc::optional("service.NAME.args", Kind::Arguments, "Command-line arguments of the component, after its name."),
    KeyDoc::optional(
        "service.NAME.stdin",
        Kind::Path,
        "File that the component reads as its standard input, from the beginning in each call. Relative to the cluster file's directory. If unset, standard input is empty.",
    ),
    KeyDoc::optional(
        "service.NAME.files",
        Kind::Path,
        "Directory that the component sees as /, read-only. Relative to the cluster file's directory. It must exist on every host that runs the service. Each host reads it when it loads the service.",
    ),
    KeyDoc::optional("service.NAME.grants", Kind::Grants, "External resources that the component may access. Nothing is granted by default. The HOST of an http grant may be *.DOMAIN or *, which reach only public addresses."),
    KeyDoc::optional(
        "service.NAME.links.INTERFACE",
        Kind::Table,
        "Selects the service that provides an imported interface. Needed only if more than one service exports the interface.",
    ),
    KeyDoc::required(
        "service.NAME.links.INTERFACE.to",
        Kind::Name,
        "suggestions",
        "The service to call. It must be defined in this file.",
    ),
    KeyDoc::optional("telemetry", Kind::Table, "How hosts record traces of the calls that they run, for operators and monitoring tools."),
    KeyDoc::default(
        "telemetry.traces-per-second",
        Kind::Count,
        "50",
        "Maximum number of traces that a host records per second for each service that traces start with. Beyond that, a trace's first call is recorded only if it fails. 0 disables recording.",
    )
    .within("0", "1000000"),
    KeyDoc::default(
        "telemetry.traces-memory",
        Kind::Size,
        "16MiB",
        "Memory for recorded traces on each host. Half holds the most recent traces. The other half holds failed and slow traces, which are retained longer.",
    )
    .within("64KiB", "4GiB"),
    KeyDoc::optional(
        "telemetry.otlp",
        Kind::Collector,
        "An OpenTelemetry collector that receives every recorded trace. Takes precedence over OTEL_EXPORTER_OTLP_ENDPOINT. A slow or unreachable collector can lose traces, but never affects calls.",
    ),
    KeyDoc::optional("chaos", Kind::Table, "Fault injection into a running cluster, to test how it behaves."),
    KeyDoc::default(
        "chaos.enabled",
        Kind::Boolean,
        "false",
        "Whether bookshop-host chaos may drop and delay messages between hosts and stop services. Do not enable this in production.",
    ),
];

#[cfg(test)]
mod tests;
