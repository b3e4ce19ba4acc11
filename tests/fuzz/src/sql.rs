//! Fuzzes the requests to a database and its responses: `sql::protocol`.

use bookshop_sql::protocol::Encoded;
use bookshop_sql::{Request, Response};

/// Decodes the input as a request and as a response, and returns whether it is either.
///
/// # Panics
/// A decoded value does not round-trip, or is larger than its input.
pub fn sql_protocol(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    check::<Request>(&text) | check::<Response>(&text)
}

fn check<T: Encoded>(text: &str) -> bool {
    let Some(value) = T::decode(text) else {
        return false;
    };
    // Compare encodings, because a NaN differs from itself.
    let encoded = value.encode();
    assert!(encoded.len() <= text.len());
    assert_eq!(T::decode(&encoded).map(|it| it.encode()), Some(encoded));
    true
}
