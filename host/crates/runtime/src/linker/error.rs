//! Link errors.

use crate::compat::Mismatch;
use bookshop_config::Query;
use bookshop_types::interface;
use bookshop_types::interface::FunctionName;
use bookshop_values::partition::PartitionKeyError;

/// A failure to link a component. Each message names the component, the import or export, and the
/// fix.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    /// An imported host interface needs a grant.
    #[error(
        "{service} imports {interface}, which it is not granted; add to [service.{service}]: {line}"
    )]
    NotGranted {
        /// The importing service.
        service: String,
        /// The import.
        interface: String,
        /// The line to add to the configuration.
        line: &'static str,
    },
    /// An import that neither the host nor any service provides.
    #[error("{service} imports {interface}, which {}", if *.platform { "this host does not offer" } else { "no service of this cluster exports; add a service that does" })]
    NoProvider {
        /// The importing service.
        service: String,
        /// The import.
        interface: String,
        /// Whether the name belongs to a host interface.
        platform: bool,
    },
    /// The package is available, but not in the imported version.
    #[error(
        "{service} imports {interface}, but {available}; build it against an available version"
    )]
    Version {
        /// The importing service.
        service: String,
        /// The import.
        interface: String,
        /// The available versions and their providers.
        available: String,
    },
    /// The exporter does not allow this service to call it.
    #[error("{service} imports {interface} of {exporter}, but {reason}")]
    NotCallable {
        /// The importing service.
        service: String,
        /// The import.
        interface: String,
        /// The service that exports it.
        exporter: String,
        /// The reason and the fix.
        reason: String,
    },
    /// More than one service exports the imported interface.
    #[error("{service} imports {interface}, which {} export; add to [service.{service}]: links = {{ \"{}\" = {{ to = \"{}\" }} }}", .exporters.join(" and "), interface::without_version(.interface), .exporters[0])]
    Ambiguous {
        /// The importing service.
        service: String,
        /// The import.
        interface: String,
        /// Names of the services that export it.
        exporters: Vec<String>,
    },
    /// The configured link points to a service that does not export the interface.
    #[error("{service}: links routes {interface} to {to}, which does not export it; {}", if .exporters.is_empty() { "no service of this cluster does".to_owned() } else { format!("{} does", .exporters.join(" or ")) })]
    WrongLink {
        /// The importing service.
        service: String,
        /// The import.
        interface: String,
        /// The configured exporter.
        to: String,
        /// Names of the services that do export it.
        exporters: Vec<String>,
    },
    /// The exporter lacks an imported function.
    #[error(
        "{service} imports {function}, but {exporter} does not have that function; build both against the same interface"
    )]
    NoFunction {
        /// The importing service.
        service: String,
        /// The function.
        function: FunctionName,
        /// The service that should export it.
        exporter: String,
    },
    /// The exporter's function has an incompatible type.
    #[error(
        "{service} imports {function}, which {exporter} exports with an incompatible type; build both against the same interface"
    )]
    Mismatch {
        /// The importing service.
        service: String,
        /// The function.
        function: FunctionName,
        /// The service that exports it.
        exporter: String,
        /// Where the types differ. Boxed, because it holds up to three strings.
        #[source]
        source: Box<Mismatch>,
    },
    /// A function called between services passes something other than plain values.
    #[error(
        "{service}: {function} cannot be called between services: {reason}; use records, variants, lists and results instead"
    )]
    NotAValue {
        /// The component.
        service: String,
        /// The function.
        function: FunctionName,
        /// The offending part of the signature.
        reason: String,
    },
    /// A synchronous component has an asynchronous import.
    #[error(
        "{service} exports only synchronous functions ({export}), so it could never wait for its async import {import}; build it against the interfaces without async (wit/sync)"
    )]
    SyncImportsAsync {
        /// The component.
        service: String,
        /// One of its exports.
        export: FunctionName,
        /// The import.
        import: FunctionName,
    },
    /// An import that is not an interface.
    #[error(
        "{service} imports {name}, which is not an interface; import an interface of a WIT package instead"
    )]
    NotAnInterface {
        /// The component.
        service: String,
        /// The import.
        name: String,
    },
    /// An imported host interface needs a handler that the component does not export.
    #[error(
        "{service} imports {interface}, for which the host calls back {handler}; export that interface from the same component"
    )]
    NoHandler {
        /// The component.
        service: String,
        /// The import.
        interface: String,
        /// The interface that should be exported.
        handler: &'static str,
    },
    /// A daemon is configured as replicated.
    #[error(
        "{service} exports {run}, which makes it a daemon, but it has replicated: a daemon's writes would never commit; remove replicated, and store the state in another service that this one calls"
    )]
    ReplicatedDaemon {
        /// The component.
        service: String,
        /// The export that makes it a daemon.
        run: FunctionName,
    },
    /// The service has `http` but exports no HTTP handler.
    #[error(
        "{service} has http but exports no HTTP handler; remove http, or build the component for wasi:http/incoming-handler@0.2 or wasi:http/handler@0.3"
    )]
    NoHttp {
        /// The component.
        service: String,
    },
    /// The component exports an unsupported draft interface, which the host would never call.
    #[error(
        "{service} exports {interface}, a draft that this host does not support; rebuild it with tools for WASI 0.2 or 0.3.0"
    )]
    Draft {
        /// The component.
        service: String,
        /// The exported interface.
        interface: String,
    },
    /// A configured query is not exported by the component.
    #[error("{service} lists {query} in queries but does not export it; {}", if .exports.is_empty() { "it exports no functions that services can call".to_owned() } else { format!("it exports {}", .exports.join(", ")) })]
    NoQuery {
        /// The component.
        service: String,
        /// The query as written in the configuration.
        query: Query,
        /// The exports that could be queries.
        exports: Vec<String>,
    },
    /// A function of a partitioned service has no partition key.
    #[error(
        "{service} is partitioned by {by:?}, but {function} {reason}: calls to it cannot be routed to a partition; add that argument, or, if it is a query that returns a list, add it to across"
    )]
    NoPartition {
        /// The component.
        service: String,
        /// The function.
        function: FunctionName,
        /// The name of the required argument.
        by: String,
        /// Why no argument qualifies.
        reason: PartitionKeyError,
    },
    /// A function that queries all partitions does not return a list.
    #[error(
        "{service} lists {function} in across, but results from several partitions can only be merged if they are lists; make it return a list, or add the argument that `by` names"
    )]
    NotJoinable {
        /// The component.
        service: String,
        /// The function.
        function: FunctionName,
    },
    /// wasmtime rejected the component for another reason.
    #[error("{service} cannot be linked: {reason}")]
    Engine {
        /// The component.
        service: String,
        /// wasmtime's error message.
        reason: String,
    },
}
