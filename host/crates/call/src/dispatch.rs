//! Calls and the trait that executes them.
//!
//! Every source of calls (HTTP, a guest's import, the admin interface) creates an [`Invocation`]
//! and passes it to a [`Dispatch`].

use crate::call_error::CallError;
use crate::envelope::Envelope;
use crate::signature::Signature;
use bookshop_config::ServiceConfig;
use bookshop_telemetry::traces::Traces;
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::Payload;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// Identifies a service by its index in the configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ServiceId(pub u32);

/// Where a call may run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallLocality {
    /// On this host or, if the service does not run here, on another.
    Cluster,
    /// On this host only. Another host forwarded the call, and forwarding it again could create a
    /// loop.
    Here,
}

/// One call.
pub struct Invocation {
    /// The called service.
    pub service: ServiceId,
    /// The called function. Shared, because every call through a link names the same one.
    pub function: Arc<FunctionName>,
    /// The caller's signature for the function. `None` means this host's signature for the service.
    /// Not used for HTTP requests.
    pub types: Option<Arc<Signature>>,
    /// The arguments.
    pub arguments: Payload,
    /// The call's identity and limits.
    pub envelope: Envelope,
    /// Where the call may run.
    pub reach: CallLocality,
}

/// The resolved destination of a message: a function of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    /// The service.
    pub service: String,
    /// The interface, identified by its compatible version.
    pub interface: String,
    /// The function.
    pub function: String,
}

/// The future result of a call. Dropping it cancels the call.
pub type CallFuture = Pin<Box<dyn Future<Output = Result<Payload, CallError>> + Send>>;

/// A request to wait until a replicated service's state changes.
#[derive(Debug, Clone)]
pub struct WaitRequest {
    /// The service name.
    pub service: String,
    /// The last position known to the caller.
    pub after: u64,
    /// How long to wait.
    pub timeout: Duration,
    /// Identity and limits of the waiting call.
    pub envelope: Envelope,
}

/// Resolves to a service's new position, or to the known position after the timeout. Dropping it
/// cancels the wait.
pub type PositionFuture = Pin<Box<dyn Future<Output = Result<u64, CallError>> + Send>>;

/// Executes calls on this host or another.
pub trait Dispatch: Send + Sync {
    /// Executes one call.
    fn dispatch(self: Arc<Self>, invocation: Invocation) -> CallFuture;

    /// Decides whether to record the trace that starts with a call to this service, if still
    /// undecided. Does nothing without tracing.
    fn choose(&self, _service: ServiceId, _envelope: &mut Envelope) {}

    /// Returns the trace store, if calls are recorded.
    fn traces(&self) -> Option<&Traces> {
        None
    }

    /// Resolves an interface function as an import of `from` would, and validates its arguments, a
    /// JSON array. The default implementation finds nothing.
    ///
    /// # Errors
    /// Returns a human-readable description of the problem and its fix.
    fn address(
        &self,
        _from: &ServiceConfig,
        interface: &str,
        function: &str,
        _arguments_json: &str,
    ) -> Result<Address, String> {
        Err(format!("no service exports {interface} with {function}"))
    }

    /// Waits for a service's state to change, on whichever host stores it. The default
    /// implementation finds no service.
    fn wait(self: Arc<Self>, wait: WaitRequest) -> PositionFuture {
        Box::pin(std::future::ready(Err(CallError::NotFound {
            service: wait.service,
            message: "no such service".into(),
        })))
    }
}
