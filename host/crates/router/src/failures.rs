//! Builds the errors that callers see.

use bookshop_call::call_error::CallError;
use bookshop_call::envelope::Envelope;
use bookshop_os::clock::Elapsed;
use bookshop_os::task;
use bookshop_runtime::service::Service;
use bookshop_services::Slot;
use std::time::Duration;

/// Checks that the configuration allows this caller. HTTP requests are governed by the service's
/// `http` setting instead.
pub(super) fn may_call(slot: &Slot, envelope: &Envelope) -> Result<(), CallError> {
    let Service { name, config, .. } = &*slot.service;
    match config.callers.refusal(name, &envelope.caller) {
        None => Ok(()),
        Some(message) => Err(CallError::NotGranted {
            service: name.to_string(),
            message,
        }),
    }
}

pub(super) fn too_far(slot: &Slot) -> CallError {
    CallError::HopLimit {
        service: slot.service.name.to_string(),
        message: "the call chain is longer than cluster.hops-max, most likely because of a cycle; break the cycle, or raise cluster.hops-max".into(),
    }
}

/// The caller has stopped waiting, so the call is not started.
pub(super) fn too_late(slot: &Slot) -> CallError {
    CallError::DeadlineExceeded {
        service: slot.service.name.to_string(),
        message: "the deadline had passed before the call started; it was not executed".into(),
    }
}

pub(super) fn not_an_argument(slot: &Slot) -> CallError {
    CallError::Incompatible {
        service: slot.service.name.to_string(),
        message: "a response is not an argument".into(),
    }
}

pub(super) fn late(
    service: &Service,
    what: &str,
    started: Duration,
    deadline: Duration,
) -> CallError {
    // Round up, or the delay between a call's arrival and its start here would turn a configured
    // 100 ms into 99.
    let milliseconds = deadline.saturating_sub(started).as_micros().div_ceil(1_000);
    CallError::DeadlineExceeded {
        service: service.name.to_string(),
        message: format!("{what} within {milliseconds} ms"),
    }
}

/// Returns the call's error message, if it failed.
pub(super) fn failure(called: &Result<Result<(), CallError>, Elapsed>) -> Option<String> {
    match called {
        Ok(Ok(())) => None,
        Ok(Err(error)) => Some(error.to_string()),
        Err(elapsed) => Some(elapsed.to_string()),
    }
}

pub(super) fn host_failed(service: &Service, error: task::TaskError) -> CallError {
    CallError::Unavailable {
        service: service.name.to_string(),
        message: error.to_string(),
        maybe_executed: true,
    }
}
