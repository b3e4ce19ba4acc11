//! The clients' calls and expectations in a simulation, written per application.

use bookshop_call::call_error::CallError;
use bookshop_os::fake::random::Random;
use bookshop_replica::entry::Kind;
use serde_json::Value;
use std::fmt;

/// A call that a client makes.
#[derive(Debug, Clone, PartialEq)]
pub struct Request {
    /// The service's name in the configuration.
    pub service: String,
    /// The WIT interface name, without a version.
    pub interface: String,
    /// The function.
    pub function: String,
    /// A JSON array of the arguments.
    pub arguments: Value,
    /// The idempotency key. A call with a key is retried until it gets a response.
    pub key: Option<String>,
}

/// The outcome of a call, as seen by its client.
#[derive(Debug, Clone, PartialEq)]
pub enum ClientOutcome {
    /// The result as JSON, or null if the function has none.
    Result(Value),
    /// An error, which either means that nothing was executed or describes the failure.
    Error(CallError),
    /// No response. The host crashed or the response was lost, and the call had no key for a retry.
    Nothing,
}

impl fmt::Display for ClientOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Result(result) => write!(f, "{result}"),
            Self::Error(error) => write!(f, "an error: {error}"),
            Self::Nothing => f.write_str("nothing"),
        }
    }
}

/// A permanently committed entry. Entries are reported in log order, exactly once, regardless of
/// crashes.
#[derive(Debug)]
pub struct CommittedEntry<'a> {
    /// The service.
    pub service: &'a str,
    /// The log index.
    pub index: u64,
    /// The kind of call.
    pub kind: Kind,
    /// The service's time during the call, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The client and its request, for a client call.
    pub request: Option<(usize, &'a Request)>,
    /// The function and arguments, for a message from another service.
    pub message: Option<(&'a str, &'a str)>,
    /// The key, for a timer.
    pub timer: Option<&'a str>,
    /// The tag, for the response to a message.
    pub reply: Option<&'a str>,
    /// The result as JSON, or null if there is none.
    pub result: &'a Value,
}

/// A query, or a command that changed nothing, which read a service's state as of its last
/// committed entry.
#[derive(Debug)]
pub struct ObservedRead<'a> {
    /// The service.
    pub service: &'a str,
    /// The client.
    pub client: usize,
    /// The client's request.
    pub request: &'a Request,
    /// Whether this is a query. Queries use the wall clock when it is ahead of the service's time.
    pub is_query: bool,
    /// The service's time during the call, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The result as JSON, or null if there is none.
    pub result: &'a Value,
}

/// Queries services at the end of a simulation.
pub trait Inspector {
    /// Runs a query and returns its result as JSON.
    ///
    /// # Errors
    /// Returns the service's error.
    fn ask(
        &mut self,
        service: &str,
        interface: &str,
        function: &str,
        arguments: Value,
    ) -> Result<Value, CallError>;

    /// Returns a service's time in such a query, in milliseconds since the Unix epoch.
    fn time_ms(&self, service: &str) -> u64;
}

/// The default caller name that services see in a simulation.
pub(crate) const CALLER: &str = "simulation";

/// The clients' calls and expectations. The checking methods return a description of any violation.
pub trait Workload {
    /// Returns the configured names of the required services. Empty means all.
    fn services(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the upgrades to perform during the run. Each pairs a service with the configured
    /// service whose component replaces it and migrates its state.
    fn upgrades(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Overrides a service's `limits.storage` for this run.
    fn storage_bytes(&self, _service: &str) -> Option<u64> {
        None
    }

    /// Returns the caller name that services see for a client.
    fn caller(&self, _client: usize) -> &'static str {
        CALLER
    }

    /// Returns a client's next call, or `None` if it is idle for now.
    fn next(&mut self, client: usize, random: &mut Random) -> Option<Request>;

    /// Checks a client's response. Any result belongs to a call that was already reported through
    /// [`committed`](Self::committed) or [`looked`](Self::looked).
    ///
    /// # Errors
    /// The violated expectation.
    fn heard(
        &mut self,
        client: usize,
        request: &Request,
        heard: &ClientOutcome,
    ) -> Result<(), String>;

    /// Checks a committed entry.
    ///
    /// # Errors
    /// The violated expectation.
    fn committed(&mut self, committed: &CommittedEntry<'_>) -> Result<(), String>;

    /// Checks a read of a service, all of whose entries so far have been reported.
    ///
    /// # Errors
    /// The violated expectation.
    fn looked(&mut self, looked: &ObservedRead<'_>) -> Result<(), String>;

    /// Runs the final checks, once all calls and messages have completed and the faults have ended.
    ///
    /// # Errors
    /// The violated expectation.
    fn settled(&mut self, look: &mut dyn Inspector) -> Result<(), String>;
}
