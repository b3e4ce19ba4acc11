//! What keeps a component from being linked.

use crate::component::compat::Mismatch;
use crate::config::Query;
use crate::values::interface;
use crate::values::interface::FunctionName;
use crate::values::partition::NoArgument;

/// Why a component cannot be linked. Each says which component, which import or export, and what to do.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    /// An import of the host needs a grant.
    #[error(
        "{service} imports {interface}, which it is not granted; add to [service.{service}]: {line}"
    )]
    NotGranted {
        /// The importer.
        service: String,
        /// The import.
        interface: String,
        /// What to add to the configuration.
        line: &'static str,
    },
    /// An import that neither the host nor any service provides.
    #[error("{service} imports {interface}, which {}", if *.platform { "this host does not offer" } else { "no service of this cluster exports; add a service that does" })]
    NoProvider {
        /// The importer.
        service: String,
        /// The import.
        interface: String,
        /// Whether the name is one of the host's own.
        platform: bool,
    },
    /// The package is there, but not in the imported version.
    #[error(
        "{service} imports {interface}, but {available}; build it against a version that is there"
    )]
    Version {
        /// The importer.
        service: String,
        /// The import.
        interface: String,
        /// Who has which versions.
        available: String,
    },
    /// Whoever exports it does not let this service call it.
    #[error("{service} imports {interface} of {exporter}, but {reason}")]
    NotCallable {
        /// The importer.
        service: String,
        /// The import.
        interface: String,
        /// The service that exports it.
        exporter: String,
        /// Why not, and what to do.
        reason: String,
    },
    /// Two services export what is imported.
    #[error("{service} imports {interface}, which {} export; add to [service.{service}]: links = {{ \"{}\" = {{ to = \"{}\" }} }}", .exporters.join(" and "), interface::without_version(.interface), .exporters[0])]
    Ambiguous {
        /// The importer.
        service: String,
        /// The import.
        interface: String,
        /// Names of the services that export it.
        exporters: Vec<String>,
    },
    /// The configured link leads to a service that does not export the interface.
    #[error("{service}: links sends {interface} to {to}, which does not export it; {}", if .exporters.is_empty() { "no service of this cluster does".to_owned() } else { format!("{} does", .exporters.join(" or ")) })]
    WrongLink {
        /// The importer.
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
        /// The importer.
        service: String,
        /// The function.
        function: FunctionName,
        /// The service that should have it.
        exporter: String,
    },
    /// The exporter's function has another type.
    #[error(
        "{service} imports {function}, which {exporter} exports with another type; build both against the same interface"
    )]
    Mismatch {
        /// The importer.
        service: String,
        /// The function.
        function: FunctionName,
        /// The service that exports it.
        exporter: String,
        /// Where they differ. Boxed, since it is three texts of its own.
        #[source]
        source: Box<Mismatch>,
    },
    /// A function between services passes something that is not a value.
    #[error(
        "{service}: {function} cannot be called between services: {reason}; use records, variants, lists and results instead"
    )]
    NotAValue {
        /// The component.
        service: String,
        /// The function.
        function: FunctionName,
        /// Which part.
        reason: String,
    },
    /// A synchronous component waits for asynchronous imports.
    #[error(
        "{service} exports only functions that are not async ({export}) and imports {import}, which is: it could never wait for it; build it against the interfaces without async (wit/sync)"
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
    /// An import of the host's that leads to a call of an export, which is missing.
    #[error(
        "{service} imports {interface}, for which the host calls {handler} of the same component; export that"
    )]
    NoHandler {
        /// The component.
        service: String,
        /// The import.
        interface: String,
        /// The interface that should be exported.
        handler: &'static str,
    },
    /// A daemon that would be replicated.
    #[error(
        "{service} exports {run}, which makes it a daemon, and has replicated: nothing that a daemon wrote would ever take effect; remove replicated, and keep the state in another service that this one calls"
    )]
    ReplicatedDaemon {
        /// The component.
        service: String,
        /// What makes it a daemon.
        run: FunctionName,
    },
    /// The configuration sends requests to what handles none.
    #[error(
        "{service} has http and exports no handler of requests; remove http, or build the component for wasi:http/incoming-handler@0.2 or wasi:http/handler@0.3"
    )]
    NoHttp {
        /// The component.
        service: String,
    },
    /// The host would never call it.
    #[error(
        "{service} exports {interface}, a draft that this host does not know; build it again with tools for WASI 0.2 or 0.3.0"
    )]
    Draft {
        /// The component.
        service: String,
        /// What it exports.
        interface: String,
    },
    /// The configuration calls something a query that the component does not export.
    #[error("{service} has {query} among its queries and does not export it; {}", if .exports.is_empty() { "it exports nothing that services call".to_owned() } else { format!("it exports {}", .exports.join(", ")) })]
    NoQuery {
        /// The component.
        service: String,
        /// The query as the configuration names it.
        query: Query,
        /// What could be queries.
        exports: Vec<String>,
    },
    /// A function of a service with partitions that says nothing of which.
    #[error(
        "{service} is divided by {by:?}, and {function} {reason}: no call of it would find its partition; give it that argument, or, if it is a query that answers with a list, name it in across"
    )]
    NoPartition {
        /// The component.
        service: String,
        /// The function.
        function: FunctionName,
        /// The argument that it should have.
        by: String,
        /// What it has instead.
        reason: NoArgument,
    },
    /// A function that asks all partitions, whose answers are no lists.
    #[error(
        "{service} has {function} in across, and the answers of several partitions can only be joined if they are lists; have it answer with a list, or give it the argument that by names"
    )]
    NotJoinable {
        /// The component.
        service: String,
        /// The function.
        function: FunctionName,
    },
    /// The engine refuses for a reason of its own.
    #[error("{service} cannot be linked: {reason}")]
    Engine {
        /// The component.
        service: String,
        /// In the engine's words.
        reason: String,
    },
}
