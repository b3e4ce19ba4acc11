//! Which failed calls of a checkout are repeated.
//!
//! The host repeats a call only if it cannot have been executed or has an idempotency key. Every call of a checkout is safe to repeat, so the
//! orchestrator also repeats those that were under way when their host died.

use checkout::bindings::bookshop::platform::call_error::CallError;

/// How often one call is repeated. A dead host fails it once; the rest is for hosts that die one after another.
const RETRIES_MAX: u32 = 3;

/// Whether to repeat a call that failed with `error` after `retries` repeats.
pub fn should_retry(error: &CallError, retries: u32) -> bool {
    match error {
        // Otherwise the host has already tried every place where the service runs.
        CallError::Unavailable(failure) => failure.maybe_executed && retries < RETRIES_MAX,
        // A machine that loses power is silent until probes notice. Only once, so that a slow service gets little extra load.
        CallError::DeadlineExceeded(_) => retries == 0,
        _ => false,
    }
}

/// Makes a call, and repeats it as far as [`should_retry`] allows. Returns its last result and how often it was repeated.
pub async fn call<T>(call: impl AsyncFn() -> Result<T, CallError>) -> (Result<T, CallError>, u32) {
    let mut retries = 0;
    loop {
        match call().await {
            Err(error) if should_retry(&error, retries) => retries += 1,
            result => return (result, retries),
        }
    }
}
