//! The worker of the lab1 application (see docs/courses.md). Simulates work by sleeping.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod delay;

use bindings::bookshop::platform::call_error::{CallError, Unavailability};
use bindings::exports::bookshop::courses::work::Guest;
use bindings::wasi::clocks::monotonic_clock;
use bindings::wasi::config::store;

/// The component.
pub struct Worker;

impl Guest for Worker {
    async fn process(_request: u64) -> Result<String, CallError> {
        let configured = store::get("delay-seconds").map_err(|error| format!("{error:?}"));
        let delay_ns = configured.and_then(|text| delay::nanoseconds(text.as_deref()));
        monotonic_clock::wait_for(delay_ns.map_err(misconfigured)?).await;
        Ok("done".into())
    }
}

fn misconfigured(message: String) -> CallError {
    CallError::Unavailable(Unavailability {
        service: env!("CARGO_PKG_NAME").into(),
        message,
        maybe_executed: false,
    })
}
