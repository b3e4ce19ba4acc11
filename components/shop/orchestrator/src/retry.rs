//! Retry policy for a checkout's calls.
//!
//! The host retries a call only if it cannot have been executed or has an idempotency key. Every
//! checkout call is safe to repeat, so the orchestrator also retries calls that were in flight when
//! their host died.

use checkout::bindings::bookshop::platform::call_error::CallError;

/// Maximum retries per call. A dead host fails a call once. The rest covers hosts that die in
/// succession.
const RETRIES_MAX: u32 = 3;

/// Returns whether to retry a call that failed with `error` after `retries` retries.
pub fn should_retry(error: &CallError, retries: u32) -> bool {
    match error {
        // If the call was not executed, the host has already tried every host that runs the
        // service.
        CallError::Unavailable(failure) => failure.maybe_executed && retries < RETRIES_MAX,
        // A machine that loses power is silent until probes detect it. Retry only once, to limit
        // the extra load on a slow service.
        CallError::DeadlineExceeded(_) => retries == 0,
        _ => false,
    }
}

/// Makes a call and retries it as long as [`should_retry`] allows. Returns the last result and the
/// number of retries.
pub async fn call<T>(call: impl AsyncFn() -> Result<T, CallError>) -> (Result<T, CallError>, u32) {
    let mut retries = 0;
    loop {
        match call().await {
            Err(error) if should_retry(&error, retries) => retries += 1,
            result => return (result, retries),
        }
    }
}
