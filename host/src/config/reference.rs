//! Every key of a cluster file, with its type, default, range and description.
//!
//! This table is the single source of these facts. The parser ([`super::section`]) uses it to read
//! keys and to detect unknown ones, and `bookshop-host config-keys` and the documentation print it.
//! A key that is not listed here cannot be read.

use super::key_doc::KeyDoc;
use super::kind::Kind;

/// Returns all keys. Each table precedes its keys.
#[must_use]
pub fn reference() -> &'static [KeyDoc] {
    KEYS
}

/// Returns the key `name` of `table`, which is empty for the top level.
///
/// # Panics
/// The key is not documented.
pub(super) fn key(table: &str, name: &str) -> &'static KeyDoc {
    let found = KEYS.iter().find(|doc| below(table, doc.key) == Some(name));
    found.unwrap_or_else(|| panic!("the key {name} of [{table}] is missing in config/reference.rs"))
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

const KEYS: &[KeyDoc] = &[
    KeyDoc::required("cluster", Kind::Table, "[cluster]", "The cluster as a whole."),
    KeyDoc::required("cluster.name", Kind::Name, "bookshop", "Name of the cluster, shown in status and telemetry."),
    KeyDoc::default(
        "cluster.data",
        Kind::Path,
        "bookshop-data",
        "Folder for everything that is kept, one folder a host below it; relative to the folder of the cluster file.",
    ),
    KeyDoc::optional(
        "cluster.certificates",
        Kind::Path,
        "Folder of the certificates with which hosts know each other, certs below cluster.data unless set; relative to the folder of the cluster file.",
    ),
    KeyDoc::default(
        "cluster.hops-max",
        Kind::Count,
        "16",
        "Calls in a chain, each made by the one before, until the next is refused with hop-limit: what ends a cycle.",
    )
    .within("1", "255"),
    KeyDoc::default(
        "cluster.drain-timeout",
        Kind::Duration,
        "10s",
        "How long a stopping host waits for running calls before it ends them.",
    )
    .within("1ms", "1h"),
    KeyDoc::default(
        "cluster.idle-timeout",
        Kind::Duration,
        "620s",
        "How long a connection of an HTTP client is kept without a request. Longer than load balancers keep theirs, which is 600s at most, so that they never send a request into a connection that is being closed.",
    )
    .within("1s", "24h"),
    KeyDoc::default(
        "cluster.probe-interval",
        Kind::Duration,
        "250ms",
        "How often a host asks each of the others whether it is alive, and what runs on it.",
    )
    .within("10ms", "1min"),
    KeyDoc::default(
        "cluster.probe-timeout",
        Kind::Duration,
        "1s",
        "How long another host may take to answer; then it gets no calls until it answers again, and calls under way to it end.",
    )
    .within("10ms", "1min"),
    KeyDoc::default(
        "cluster.heartbeat-interval",
        Kind::Duration,
        "20ms",
        "How often the leader of a replicated service tells the other replicas that it is alive, when nothing else does.",
    )
    .within("1ms", "10s"),
    KeyDoc::default(
        "cluster.election-timeout",
        Kind::Duration,
        "200ms",
        "How long replicas hear nothing of their leader before they elect another one, or up to twice as long where that fails; at least five times heartbeat-interval.",
    )
    .within("10ms", "1min"),
    KeyDoc::default(
        "cluster.workers",
        Kind::Count,
        "0",
        "Threads on which a host serves requests; 0 is one for each processor core.",
    )
    .within("0", "1024"),
    KeyDoc::default(
        "cluster.state-threads",
        Kind::Count,
        "0",
        "Threads on which a host runs the commands of replicated services: each service, or each of its partitions, always on one of them. 0 is one for each processor core, at most 16, and a single one with fewer than four cores.",
    )
    .within("0", "64"),
    KeyDoc::default(
        "cluster.checkpoint-interval",
        Kind::Duration,
        "60s",
        "How often a host folds what replicated services wrote from its log into its state store. Rarer is less work, but a longer start after a crash.",
    )
    .within("1s", "1h"),
    KeyDoc::default(
        "cluster.checkpoint-log",
        Kind::Size,
        "64MiB",
        "How much the log may grow until the same is done earlier.",
    )
    .within("1MiB", "16GiB"),
    KeyDoc::optional(
        "cluster.operators",
        Kind::Arguments,
        "Clients whose certificates (certs issue FILE NAME --client) let them do everything at admin addresses that other machines reach. Unless set, only hosts and a client that shows a host's token.",
    ),
    KeyDoc::optional(
        "cluster.readers",
        Kind::Arguments,
        "The same for those who may look and change nothing.",
    ),
    KeyDoc::default(
        "cluster.control",
        Kind::Boolean,
        "false",
        "Whether the cluster keeps its own state, this file first, in a replicated service of its own called control, so that apply can change it while it runs. Cannot be switched off again.",
    ),
    KeyDoc::required("host", Kind::Tables, "[[host]]", "One process of the cluster."),
    KeyDoc::required("host.name", Kind::Name, "alpha", "Name of the host, unique in the file."),
    KeyDoc::required(
        "host.http",
        Kind::Address,
        "127.0.0.1:8080",
        "Where services with http answer. Port 0 takes a free one, for tests.",
    ),
    KeyDoc::required(
        "host.peer",
        Kind::Address,
        "127.0.0.1:7101",
        "Where the other hosts of the cluster connect. NAME:PORT is a machine whose address may change: they look it up for each connection.",
    ),
    KeyDoc::optional(
        "host.listen",
        Kind::Text,
        "IP address at which the host listens for the others, if peer has a name. Unless set, all of IPv4; \"::\" is all of IPv6 and IPv4.",
    ),
    KeyDoc::required("host.api", Kind::Address, "127.0.0.1:7201", "Where programs outside the cluster call services."),
    KeyDoc::required(
        "host.admin",
        Kind::Address,
        "127.0.0.1:9101",
        "Where status, logs, metrics and commands are served: to root and the user who runs the host, and to a client that shows a token of the host's folder: admin-token may do everything, read-token may look. At an address that other machines reach over TLS only, and also to hosts, cluster.operators and cluster.readers by their certificates.",
    ),
    KeyDoc::optional(
        "service.NAME",
        Kind::Table,
        "A service: a component with its place, limits and capabilities. NAME is kebab-case.",
    ),
    KeyDoc::optional(
        "service.NAME.wasm",
        Kind::Path,
        "The component, relative to the folder of the cluster file; with build.cargo, the name of the file that cargo writes. Left out only beside build.output. oci://HOST/NAME@sha256:DIGEST is one in a registry; a tag instead of the digest is followed once, when it is fetched.",
    ),
    KeyDoc::optional("service.NAME.build", Kind::Table, "How build, run and dev make the component: by cargo, or by a command."),
    KeyDoc::optional(
        "service.NAME.build.cargo",
        Kind::Text,
        "Cargo package of the workspace that is built for wasm32-wasip2 in the profile component.",
    ),
    KeyDoc::optional(
        "service.NAME.build.command",
        Kind::Text,
        "Command of any toolchain, as typed in a shell. It runs when its output is missing, or the contents of watch have changed.",
    ),
    KeyDoc::optional(
        "service.NAME.build.output",
        Kind::Path,
        "The component that the command writes, relative to build.folder.",
    ),
    KeyDoc::default(
        "service.NAME.build.folder",
        Kind::Path,
        ".",
        "Where the command runs, relative to the folder of the cluster file.",
    ),
    KeyDoc::optional(
        "service.NAME.build.watch",
        Kind::Paths,
        "Files and folders that the component is made from, relative to build.folder. Unless set, all of that folder. Hidden files, node_modules, target and __pycache__ do not count.",
    ),
    KeyDoc::optional(
        "service.NAME.build.install",
        Kind::Text,
        "Command that runs once before, if the program that the command begins with is missing.",
    ),
    KeyDoc::default("service.NAME.hosts", Kind::Hosts, "all", "Hosts that run the service."),
    KeyDoc::default(
        "service.NAME.callers",
        Kind::Callers,
        "all",
        "Services that may call this one, with \"api\" for programs outside; all others are refused with not-granted. HTTP requests are let in by http, not by this. Unless set, every service may call it, and so may every program that reaches the api address.",
    ),
    KeyDoc::default(
        "service.NAME.instance",
        Kind::Instance,
        "per-call",
        "A fresh instance for every call, for each request that causes calls, or instances used again by anybody, one call at a time: each faster than the one before it, but what a call leaves behind in memory the next one that gets the instance can see.",
    ),
    KeyDoc::default(
        "service.NAME.retire-after",
        Kind::Count,
        "1000",
        "Calls after which a pooled instance is replaced, give or take a random part. Only with instance = \"pooled\".",
    )
    .within("1", "1000000"),
    KeyDoc::optional(
        "service.NAME.storage",
        Kind::Storage,
        "Whether the service may keep state in storage; volatile state is in the memory of each host and ends with it.",
    ),
    KeyDoc::optional(
        "service.NAME.replicated",
        Kind::Table,
        "The service keeps state in storage, timers and outbox that outlives its host: a call is answered once what it wrote is safe on disk. Not together with storage, http or grants.",
    ),
    KeyDoc::required(
        "service.NAME.replicated.replicas",
        Kind::Count,
        "1",
        "Hosts that keep the state: 1, 3, 5 or 7. hosts has to name exactly so many, or the file to have so many. The service goes on as long as more than half of them are there.",
    ),
    KeyDoc::optional(
        "service.NAME.replicated.queries",
        Kind::Queries,
        "Functions that only read: they run beside each other on the state as it was when they began, and may not write. All others run one after another.",
    ),
    KeyDoc::default(
        "service.NAME.replicated.partitions",
        Kind::Count,
        "1",
        "Groups among which the state is divided, each with a leader of its own, so that commands run on several cores and hosts. Can be raised while the service serves, and not lowered.",
    )
    .within("1", "64"),
    KeyDoc::optional(
        "service.NAME.replicated.by",
        Kind::Name,
        "The argument by which a call finds its partition: a parameter of this name, or a field of a record; text or a whole number. Needed with partitions. Cannot be added or changed once the service keeps something.",
    ),
    KeyDoc::optional(
        "service.NAME.replicated.across",
        Kind::Queries,
        "Queries that ask all 64 slices of the state, and answer with their lists one after the other. Every other function has to have the argument that by names.",
    ),
    KeyDoc::default(
        "service.NAME.replicated.session-age",
        Kind::Duration,
        "24h",
        "How long the answer to an idempotency key is kept and given again; a call with an older one gets key-expired.",
    )
    .within("1s", "720h"),
    KeyDoc::default(
        "service.NAME.replicated.sessions",
        Kind::Size,
        "16MiB",
        "What kept answers may take; the oldest go when there are more.",
    )
    .within("64KiB", "4GiB"),
    KeyDoc::optional("service.NAME.http", Kind::Table, "The service answers HTTP requests."),
    KeyDoc::default(
        "service.NAME.http.path",
        Kind::UrlPath,
        "/",
        "Requests whose path is this or below it go to the service; the longest prefix wins. Unique on each host.",
    ),
    KeyDoc::default(
        "service.NAME.http.deduplicate",
        Kind::Boolean,
        "false",
        "Whether the calls that the handler makes to stores and replicated services have one effect when a client repeats a request with the same Idempotency-Key, method, path and credentials. Unless set, the handler decides what the key means.",
    ),
    KeyDoc::optional(
        "service.NAME.swap",
        Kind::Table,
        "How a host watches a component that has just taken the place of another while it serves. If it is worse than that, the other is put back, and no further host takes it. Only with cluster.control.",
    ),
    KeyDoc::default(
        "service.NAME.swap.watch",
        Kind::Duration,
        "2s",
        "How long each host watches before the next one takes it too; up to five times as long while it looks worse, but too little was seen to say so.",
    )
    .within("1ms", "1min"),
    KeyDoc::default(
        "service.NAME.swap.errors-max-permille",
        Kind::Count,
        "5",
        "How many of a thousand calls may fail beyond those that failed before: traps and missed deadlines, not refusals. Counts from the third on, or if none was answered.",
    )
    .within("0", "1000"),
    KeyDoc::default(
        "service.NAME.swap.latency-max-percent",
        Kind::Count,
        "300",
        "How long the median call may take, in percent of what the version before takes at the same time: under load that one keeps a quarter of the calls while the new one is watched. Where it cannot, the new one has to be twice as slow as this, for five times as long as it is watched.",
    )
    .within("100", "100000"),
    KeyDoc::optional("service.NAME.limits", Kind::Table, "What one service may use. Every limit is always on."),
    KeyDoc::default("service.NAME.limits.memory", Kind::Size, "64MiB", "Linear memory of one instance.")
        .within("1MiB", "4GiB"),
    KeyDoc::default(
        "service.NAME.limits.time",
        Kind::Duration,
        "5s",
        "Time one call may take, waiting included; then the caller gets deadline-exceeded. For HTTP it is the time until the answer begins, without what the client takes to send its request, and once more the time for what a handler does after its answer.",
    )
    .within("1ms", "1h"),
    KeyDoc::default(
        "service.NAME.limits.stall",
        Kind::Duration,
        "60s",
        "How long the body of an HTTP request or answer may stand still, whether client or handler is to blame; as long as it moves it may take any time. Event streams need a sign of life more often than this, as for most load balancers.",
    )
    .within("1ms", "1h"),
    KeyDoc::default(
        "service.NAME.limits.cpu",
        Kind::Duration,
        "1s",
        "Processor time one call may use; then it is trapped.",
    )
    .within("1ms", "1h"),
    KeyDoc::default("service.NAME.limits.concurrency", Kind::Count, "128", "Calls that run at once on one host.")
        .within("1", "10000"),
    KeyDoc::default(
        "service.NAME.limits.queue",
        Kind::Count,
        "1024",
        "Calls that wait on one host for a place among the running; the next one gets overloaded.",
    )
    .within("0", "100000"),
    KeyDoc::default("service.NAME.limits.arguments", Kind::Size, "1MiB", "Size of the arguments of one call.")
        .within("1KiB", "256MiB"),
    KeyDoc::default("service.NAME.limits.result", Kind::Size, "1MiB", "Size of the result of one call.")
        .within("1KiB", "256MiB"),
    KeyDoc::default(
        "service.NAME.limits.scratch",
        Kind::Size,
        "16MiB",
        "What the service keeps in scratch on one host; more is refused.",
    )
    .within("4KiB", "4GiB"),
    KeyDoc::default(
        "service.NAME.limits.storage",
        Kind::Size,
        "64MiB",
        "What the service keeps in storage; a call that would exceed it fails. Only with storage or replicated.",
    )
    .within("4KiB", "64GiB"),
    KeyDoc::default(
        "service.NAME.limits.files",
        Kind::Size,
        "64MiB",
        "What the files and the stdin of the service may take: each host keeps them in memory, once for all instances.",
    )
    .within("4KiB", "16GiB"),
    KeyDoc::default(
        "service.NAME.limits.postgres-connections",
        Kind::Count,
        "10",
        "Connections from one host to each database in postgres; calls wait for one that is free.",
    )
    .within("1", "1000"),
    KeyDoc::default(
        "service.NAME.limits.log-lines-per-second",
        Kind::Count,
        "1000",
        "Log lines kept on one host; more in a second are dropped, and counted.",
    )
    .within("0", "1000000"),
    KeyDoc::optional(
        "service.NAME.config",
        Kind::Texts,
        "What the component reads by wasi:config, under keys of its choice. What is secret stays out of this file, which is shown to operators and kept in histories and backups: token = { file = \"secrets/token\" } is the text of a file, relative to the folder of the cluster file, token = { env = \"TOKEN\" } a variable of the host's environment. Each host reads its own when it loads the service.",
    ),
    KeyDoc::optional(
        "service.NAME.env",
        Kind::Texts,
        "Variables of the component's environment. Of the host's own it sees none that is not named here or in grants. Secrets as in config.",
    ),
    KeyDoc::optional("service.NAME.args", Kind::Arguments, "Arguments of the component, after its name."),
    KeyDoc::optional(
        "service.NAME.stdin",
        Kind::Path,
        "A file that the component reads as its standard input, from the beginning in each call; relative to the folder of the cluster file. Nothing unless set.",
    ),
    KeyDoc::optional(
        "service.NAME.files",
        Kind::Path,
        "A folder that the component sees as /, to read and not to write; relative to the folder of the cluster file. It has to be on every host that runs the service. Each host reads it when it loads the service.",
    ),
    KeyDoc::optional(
        "service.NAME.postgres",
        Kind::Texts,
        "PostgreSQL databases that the component uses by bookshop:platform/postgres, under names of its choice: postgres://USER@HOST:PORT/DATABASE. An address with a password stays out of this file: default = { env = \"DATABASE_URL\" }. grants has to name the server too: \"tcp:HOST:PORT\". Not together with replicated.",
    ),
    KeyDoc::optional("service.NAME.grants", Kind::Grants, "What the component may reach outside. Nothing by default."),
    KeyDoc::optional(
        "service.NAME.links.INTERFACE",
        Kind::Table,
        "Which service an imported interface leads to; needed only where two services export it.",
    ),
    KeyDoc::required(
        "service.NAME.links.INTERFACE.to",
        Kind::Name,
        "suggestions",
        "The service that is called. It must be in the file.",
    ),
    KeyDoc::optional(
        "service.NAME.stores",
        Kind::Stores,
        "Stores that the component uses by wasi:keyvalue, under the names by which it opens them; a component that opens one without a name gets default. Not together with replicated.",
    ),
    KeyDoc::optional(
        "store.NAME",
        Kind::Table,
        "A store: keys and values on disk, for services of any kind that name it in stores, and nobody else. Each operation is atomic, and seen at once on every host. NAME is kebab-case, and no service has it too.",
    ),
    KeyDoc::required(
        "store.NAME.replicas",
        Kind::Count,
        "3",
        "Hosts that keep it: 1, 3, 5 or 7. hosts has to name exactly so many, or the file to have so many. It is available while more than half of them run.",
    ),
    KeyDoc::default("store.NAME.hosts", Kind::Hosts, "all", "Hosts that keep it."),
    KeyDoc::optional(
        "store.NAME.ttl",
        Kind::Duration,
        "How long a value is kept after it was written last, from 1s to 87600h; for ever unless set. Another time counts for what is written from then on.",
    ),
    KeyDoc::optional("store.NAME.limits", Kind::Table, "What the store may use."),
    KeyDoc::default(
        "store.NAME.limits.storage",
        Kind::Size,
        "64MiB",
        "What it keeps. A key with its value counts the bytes of both and about 80 more, with ttl or a value above 1 KiB twice that and its key again; what would exceed it is refused with an error that the component can handle.",
    )
    .within("4KiB", "64GiB"),
    KeyDoc::optional("telemetry", Kind::Table, "What hosts record of the calls that they carry out, for people and for programs."),
    KeyDoc::default(
        "telemetry.traces-per-second",
        Kind::Count,
        "50",
        "Traces that a host records in a second, of those that begin with a call of one service. Of the others only a first call that failed is recorded. 0 records nothing.",
    )
    .within("0", "1000000"),
    KeyDoc::default(
        "telemetry.traces-memory",
        Kind::Size,
        "16MiB",
        "What recorded traces take of a host's memory: half for the latest, half for those that failed or were slow, which are kept longer.",
    )
    .within("64KiB", "4GiB"),
    KeyDoc::optional(
        "telemetry.otlp",
        Kind::Collector,
        "An OpenTelemetry collector that receives every recorded trace. Takes precedence over OTEL_EXPORTER_OTLP_ENDPOINT. A slow or missing collector costs traces, never a call.",
    ),
    KeyDoc::optional("chaos", Kind::Table, "Faults that are injected while the cluster runs, to see what it does then."),
    KeyDoc::default(
        "chaos.enabled",
        Kind::Boolean,
        "false",
        "Whether bookshop-host chaos may drop and delay messages between hosts and stop services. Not where people rely on the cluster.",
    ),
];

#[cfg(test)]
mod tests;
