use super::*;

#[track_caller]
fn check(error: CallError, did_nothing: bool, expected: [bool; 2]) {
    let failed = FailedAttempt {
        error,
        did_nothing,
        led: None,
    };
    assert_eq!(
        [false, true].map(|has_key| failed.may_be_repeated(has_key)),
        expected,
        "without and with a key: {}",
        failed.error
    );
}

#[test]
fn a_call_is_repeated_only_where_that_can_neither_harm_nor_be_in_vain() {
    let (service, message) = (|| "orders".to_owned(), || "why".to_owned());
    let trapped = CallError::Trapped {
        service: service(),
        message: message(),
    };
    check(trapped.clone(), false, [false, true]);
    check(trapped, true, [true, true]);
    let reused = CallError::KeyReused {
        service: service(),
        message: message(),
    };
    check(reused, false, [false, false]);
    let expired = CallError::KeyExpired {
        service: service(),
        message: message(),
    };
    check(expired, false, [false, false]);
}
