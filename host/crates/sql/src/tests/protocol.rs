//! Properties of the encoding. `tests/fuzz` feeds the decoder with damaged input.

use crate::protocol::Encoded;
use crate::{Column, Error, Mode, Outcome, Request, Response, Statement, Value};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

const TEXT: &str = "(?s).{0,70}";

fn values() -> impl Strategy<Value = Vec<Value>> {
    let value = prop_oneof![
        Just(Value::Null),
        prop_oneof![Just(i64::MIN), Just(-1), any::<i64>()].prop_map(Value::Integer),
        prop_oneof![Just(f64::INFINITY), any::<f64>()].prop_map(Value::Real),
        TEXT.prop_map(Value::Text),
        vec(any::<u8>(), 0..70).prop_map(Value::Blob),
    ];
    vec(value, 0..4)
}

fn request() -> impl Strategy<Value = Request> {
    let statement = (TEXT, values(), vec(TEXT, 0..3), any::<bool>());
    let statement = statement.prop_map(|(text, parameters, names, is_script)| Statement {
        text,
        parameters,
        names,
        is_script,
    });
    let parts = (0..8, any::<(u64, u64, bool)>(), vec(statement, 0..3));
    parts.prop_map(|(kind, (id, sequence, has_key), statements)| match kind {
        0 | 1 => Request::Run(statements),
        2 => Request::Turn { ticket: id },
        3 => Request::Commit {
            id,
            sequence,
            has_key,
        },
        4 => Request::Rollback { id },
        _ => {
            let mode = [Mode::Deferred, Mode::Immediate, Mode::ReadOnly][kind as usize - 5];
            Request::Step {
                id,
                sequence,
                mode,
                statements,
            }
        }
    })
}

fn response() -> impl Strategy<Value = Response> {
    let column = (TEXT, TEXT).prop_map(|(name, declared_type)| Column {
        name,
        declared_type,
    });
    let outcome = (vec(column, 0..3), vec(values(), 0..3), any::<(u64, i64)>());
    let outcome = outcome.prop_map(|(columns, rows, (affected, last_insert_id))| Outcome {
        columns,
        rows,
        affected,
        last_insert_id,
    });
    let error = (0..7, TEXT, any::<(i32, bool)>());
    let error = error.prop_map(|(kind, message, (code, maybe_executed))| match kind {
        0 => Error::Refused { code, message },
        1 => Error::Busy(message),
        2 => Error::Aborted(message),
        3 => Error::LimitExceeded(message),
        4 => Error::Unavailable {
            message,
            maybe_executed,
        },
        5 => Error::Locked,
        _ => Error::NeedsWrite,
    });
    proptest::result::maybe_ok(vec(outcome, 0..3), error)
}

/// Checks that `value` round-trips, and that nothing shorter or longer decodes.
fn check<T: Encoded + PartialEq + std::fmt::Debug>(value: &T) {
    let encoded = value.encode();
    assert_eq!(T::decode(&encoded).as_ref(), Some(value));
    for (end, _) in encoded.char_indices() {
        assert_eq!(T::decode(&encoded[..end]), None);
    }
    assert_eq!(T::decode(&format!("{encoded}\0")), None);
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn exactly_the_encoding_of_a_request_decodes(request in request()) {
        check(&request);
    }

    #[test]
    fn exactly_the_encoding_of_a_response_decodes(response in response()) {
        check(&response);
    }
}
