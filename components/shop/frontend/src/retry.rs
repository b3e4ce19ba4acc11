//! Retries a call that was in flight when a host died. Only for calls that are safe to repeat.

use crate::bindings::bookshop::platform::call_error::CallError;

/// Makes a call and retries it once if its response was lost. `failure` extracts the call error
/// from the error type.
pub fn once<T, E>(
    call: impl Fn() -> Result<T, E>,
    failure: fn(&E) -> Option<&CallError>,
) -> Result<T, E> {
    let result = call();
    match result.as_ref().err().and_then(failure) {
        Some(CallError::Unavailable(failure)) if failure.maybe_executed => call(),
        Some(_) | None => result,
    }
}
