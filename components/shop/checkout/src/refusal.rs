//! Errors for calls that a service rejects up front: an argument has the wrong size, or stored data
//! is unreadable.

use crate::bindings::bookshop::platform::call_error::{CallError, Failure, Unavailability};

/// Checks that a string has 1 to `bytes_max` bytes.
///
/// # Errors
/// The length is out of range. The error names the callee, `service`, and the argument.
pub fn check_length(
    service: &str,
    argument: &str,
    text: &str,
    bytes_max: usize,
) -> Result<(), CallError> {
    let bytes = text.len();
    if (1..=bytes_max).contains(&bytes) {
        return Ok(());
    }
    let message = format!("{argument} has {bytes} bytes, it must have 1 to {bytes_max}");
    Err(incompatible(service, message))
}

/// Checks that `limit` is between 1 and `limit_max`.
///
/// # Errors
/// The limit is out of range. The error names the callee, `service`.
pub fn check_limit(service: &str, limit: u32, limit_max: u32) -> Result<(), CallError> {
    if (1..=limit_max).contains(&limit) {
        return Ok(());
    }
    let message = format!("limit is {limit}, it must be 1 to {limit_max}");
    Err(incompatible(service, message))
}

/// Returns the error for an argument that the callee, `service`, does not accept.
pub fn incompatible(service: &str, message: String) -> CallError {
    CallError::Incompatible(Failure {
        service: service.into(),
        message,
    })
}

/// Returns the error for data that `service` cannot read, most likely written by a later version.
/// The data is left untouched until that version runs again.
pub fn unreadable(service: &str) -> CallError {
    CallError::Unavailable(Unavailability {
        service: service.into(),
        message: "the stored data is in a format that this version cannot read; switch back to the version that wrote it".into(),
        maybe_executed: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_has_to_have_something_and_not_too_much() {
        let check = |text: &str| check_length("orders", "key", text, 3).is_ok();
        assert!(check("a") && check("abc"));
        assert!(!check("") && !check("abcd"));
    }

    #[test]
    fn a_list_has_to_have_something_and_not_too_much() {
        let check = |limit| check_limit("orders", limit, 100).is_ok();
        assert!(check(1) && check(100));
        assert!(!check(0) && !check(101));
    }
}
