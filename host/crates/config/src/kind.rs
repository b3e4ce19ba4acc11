//! Value types of the cluster file, with their syntax and error messages.

use serde::Serialize;

use super::error::InvalidValue;

/// The type of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A table of nested keys.
    Table,
    /// An array of tables, each with a `[[key]]` header.
    Tables,
    /// Any string.
    Text,
    /// A table of strings with arbitrary keys.
    Texts,
    /// A list of arbitrary strings.
    Arguments,
    /// A kebab-case name.
    Name,
    /// A WIT interface.
    Interface,
    /// A file or directory path, relative to the cluster file's directory.
    Path,
    /// A list of file and directory paths.
    Paths,
    /// A URL path prefix.
    UrlPath,
    /// An IP address with a port.
    Address,
    /// A size in bytes.
    Size,
    /// A length of time.
    Duration,
    /// An integer.
    Count,
    /// `true` or `false`.
    Boolean,
    /// All hosts or a list of them.
    Hosts,
    /// All callers or a list of services.
    Callers,
    /// The lifetime of an instance.
    Instance,
    /// The lifetime of state.
    Storage,
    /// A list of capabilities.
    Grants,
    /// A list of read-only functions.
    Queries,
    /// A table that maps bucket names to store names.
    Stores,
    /// A table that maps the names that a component opens to database names.
    Databases,
    /// The address of a telemetry collector.
    Collector,
}

impl Kind {
    /// Describes the type and its units, for example `size (B, KiB, MiB, GiB)`.
    #[must_use]
    pub fn describe(self) -> &'static str {
        match self {
            Self::Table => "table",
            Self::Tables => "tables",
            Self::Text => "string",
            Self::Texts => "table of strings, { file = \"PATH\" }, { env = \"NAME\" }",
            Self::Arguments => "list of strings",
            Self::Name => "name (kebab-case, at most 63 characters)",
            Self::Interface => "interface (namespace:package/interface)",
            Self::Path => "path",
            Self::Paths => "list of paths",
            Self::UrlPath => "URL path",
            Self::Address => "address (IP:PORT)",
            Self::Size => "size (B, KiB, MiB, GiB)",
            Self::Duration => "duration (us, ms, s, min, h)",
            Self::Count => "integer",
            Self::Boolean => "boolean (true or false)",
            Self::Hosts => "\"all\" or list of host names",
            Self::Callers => "\"all\" or list of service names and \"api\"",
            Self::Instance => "\"per-call\", \"per-request\" or \"pooled\"",
            Self::Storage => "\"volatile\"",
            Self::Grants => {
                "list of \"http:HOST:PORT\", \"tcp:HOST:PORT\", \"listen:IP:PORT\", \"udp:HOST:PORT\", \"listen-udp:IP:PORT\", \"env:NAME\""
            }
            Self::Queries => "list of \"INTERFACE\", \"INTERFACE.FUNCTION\"",
            Self::Stores => "table of store names, { BUCKET = \"STORE\" }",
            Self::Databases => "table of database names, { NAME = \"DATABASE\" }",
            Self::Collector => {
                "\"grpc://HOST:PORT\" or \"http://HOST:PORT/PATH\"; grpcs and https for TLS"
            }
        }
    }

    /// Formats a default or example value in cluster file syntax.
    #[must_use]
    pub fn literal(self, value: &str) -> String {
        match self {
            Self::Table
            | Self::Tables
            | Self::Texts
            | Self::Count
            | Self::Boolean
            | Self::Stores
            | Self::Databases => value.to_owned(),
            Self::Hosts
            | Self::Callers
            | Self::Grants
            | Self::Queries
            | Self::Arguments
            | Self::Paths
                if value.starts_with('[') =>
            {
                value.to_owned()
            }
            Self::Text
            | Self::Name
            | Self::Interface
            | Self::Path
            | Self::Paths
            | Self::UrlPath
            | Self::Address
            | Self::Size
            | Self::Duration
            | Self::Hosts
            | Self::Callers
            | Self::Instance
            | Self::Storage
            | Self::Grants
            | Self::Arguments
            | Self::Queries
            | Self::Collector => format!("{value:?}"),
        }
    }

    /// Builds the error for a string that is not of this kind. The example is `meant`, the likely
    /// intended value, if known.
    pub(super) fn invalid(self, text: &str, meant: Option<&str>) -> InvalidValue {
        self.mistyped(&format!("{text:?}"), meant)
    }

    /// Like [`Self::invalid`], for a value of any TOML type given as source text.
    pub(super) fn mistyped(self, source: &str, meant: Option<&str>) -> InvalidValue {
        let (noun, form, example) = self.words();
        let example = self.literal(meant.unwrap_or(example));
        InvalidValue(format!(
            "{source} is not {noun}; write {form}, for example {example}"
        ))
    }

    /// Returns the kind's noun, its expected form and an example.
    fn words(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Table => (
                "a table",
                "keys in braces or under a table header",
                "{ key = \"value\" }",
            ),
            Self::Tables => (
                "a list of tables",
                "a header in double brackets for each table",
                "[[host]]",
            ),
            Self::Text => ("a string", "it in quotes", "value"),
            Self::Texts => (
                "a table of strings",
                "keys in braces or under a table header",
                "{ threshold = \"0.8\" }",
            ),
            Self::Arguments => ("a string", "each in quotes", "[\"--verbose\"]"),
            Self::Name => (
                "a name",
                "lower-case letters, digits and single hyphens, starting with a letter, at most 63 characters",
                "fraud-detection",
            ),
            Self::Interface => (
                "an interface",
                "namespace:package/interface in kebab-case, with or without @version",
                "bookshop:shop/suggestions",
            ),
            Self::Path => ("a path", "it in quotes", "fraud_detection.wasm"),
            Self::Paths => (
                "a list of paths",
                "quoted paths in brackets",
                "[\"src\", \"wit\"]",
            ),
            Self::UrlPath => (
                "a path prefix",
                "a leading slash, then segments separated by slashes, with no trailing slash",
                "/api",
            ),
            Self::Address => ("an address", "IP:PORT", "127.0.0.1:8080"),
            Self::Size => ("a size", "a number with B, KiB, MiB or GiB", "64MiB"),
            Self::Duration => ("a duration", "a number with us, ms, s, min or h", "250ms"),
            Self::Count => ("an integer", "digits without quotes", "128"),
            Self::Boolean => ("a boolean", "true or false without quotes", "true"),
            Self::Hosts => (
                "a host selection",
                "\"all\" or a list of names",
                "[\"alpha\", \"beta\"]",
            ),
            Self::Callers => (
                "a caller selection",
                "\"all\" or a list of services, with \"api\" for external clients",
                "[\"orchestrator\"]",
            ),
            Self::Storage => ("a storage mode", "\"volatile\"", "volatile"),
            Self::Collector => (
                "a collector address",
                "grpc://HOST:PORT or http://HOST:PORT (grpcs or https for TLS)",
                "grpc://127.0.0.1:4317",
            ),
            Self::Instance => (
                "an instance mode",
                "\"per-call\", \"per-request\" or \"pooled\"",
                "per-call",
            ),
            Self::Grants => (
                "a grant",
                "\"http:HOST:PORT\", \"tcp:HOST:PORT\", \"listen:IP:PORT\", \"udp:HOST:PORT\", \"listen-udp:IP:PORT\" or \"env:NAME\"",
                "http:api.example.org:443",
            ),
            Self::Queries => (
                "an interface or function name",
                "namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version",
                "bookshop:shop/order-queue.depth",
            ),
            Self::Databases => (
                "a table of databases",
                "each name that the component opens, with the database it maps to",
                "{ default = \"shop\" }",
            ),
            Self::Stores => (
                "a table of stores",
                "each bucket name that the component opens, with the store it maps to",
                "{ default = \"sessions\" }",
            ),
        }
    }
}
