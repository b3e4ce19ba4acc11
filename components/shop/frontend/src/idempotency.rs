//! The `Idempotency-Key` header, which lets a client retry a checkout without ordering twice.

use crate::refusal::Refusal;
use sha2::{Digest, Sha256};
use std::fmt::Write;

/// Maximum key length, in bytes.
const KEY_BYTES_MAX: usize = 255;

/// Extracts the key from all values of the header.
///
/// A quoted key, as the header's draft specifies (an RFC 8941 string), is equivalent to the
/// unquoted key.
///
/// # Errors
/// [`Refusal::InvalidRequest`]: there are several values, or the value is not 1 to 255 visible
/// ASCII characters. A quoted key may also contain spaces.
pub fn key(values: &[Vec<u8>]) -> Result<Option<String>, Refusal> {
    let refused = |problem: &str| {
        Err(Refusal::InvalidRequest(format!(
            "the header Idempotency-Key {problem}"
        )))
    };
    match values {
        [] => Ok(None),
        [key] => {
            let quoted = unquoted(key);
            let is_allowed =
                |byte: &u8| byte.is_ascii_graphic() || quoted.is_some() && *byte == b' ';
            let key = quoted.as_ref().unwrap_or(key);
            if key.is_empty() || key.len() > KEY_BYTES_MAX {
                return refused("must have 1 to 255 characters");
            }
            match str::from_utf8(key) {
                Ok(text) if key.iter().all(is_allowed) => Ok(Some(text.to_owned())),
                _ => refused("must be visible ASCII characters"),
            }
        }
        [_, _, ..] => refused("appears more than once"),
    }
}

/// Unquotes a value that consists of exactly one quoted string. A backslash escapes a quote or
/// another backslash.
fn unquoted(value: &[u8]) -> Option<Vec<u8>> {
    let inner = value.strip_prefix(b"\"")?.strip_suffix(b"\"")?;
    let (mut text, mut bytes) = (Vec::with_capacity(inner.len()), inner.iter());
    while let Some(&byte) = bytes.next() {
        text.push(match byte {
            b'\\' => *bytes.next().filter(|next| matches!(next, b'\\' | b'"'))?,
            b'"' => return None,
            byte => byte,
        });
    }
    Some(text)
}

/// Returns a hash that distinguishes requests with the same key without revealing the body.
pub fn fingerprint(body: &[u8]) -> String {
    let mut text = String::with_capacity(64);
    for byte in Sha256::digest(body) {
        write!(text, "{byte:02x}").expect("writing to a String cannot fail");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(values: &[&str], expected: Result<Option<&str>, &str>) {
        let values: Vec<_> = values
            .iter()
            .map(|value| value.as_bytes().to_vec())
            .collect();
        let expected = expected
            .map(|key| key.map(str::to_owned))
            .map_err(|problem| {
                Refusal::InvalidRequest(format!("the header Idempotency-Key {problem}"))
            });
        assert_eq!(key(&values), expected);
    }

    #[test]
    fn a_request_has_at_most_one_key() {
        check(&[], Ok(None));
        check(&["8e03978e-40d5"], Ok(Some("8e03978e-40d5")));
        check(&["a", "b"], Err("appears more than once"));
        check(&["a", "b", "c"], Err("appears more than once"));
    }

    #[test]
    fn quotes_are_no_part_of_a_key() {
        check(&["\"8e03978e-40d5\""], Ok(Some("8e03978e-40d5")));
        check(&[r#""two words""#], Ok(Some("two words")));
        check(&[r#""a\"b\\c""#], Ok(Some(r#"a"b\c"#)));
        check(&[r#""""#], Err("must have 1 to 255 characters"));
        // A value that is not a valid quoted string is used verbatim.
        for key in [r#"""#, r#""a"#, r#"a"b"#, r#""a"b""#, r#""a\b""#] {
            check(&[key], Ok(Some(key)));
        }
    }

    #[test]
    fn a_key_is_1_to_255_visible_characters() {
        check(&[&"k".repeat(255)], Ok(Some(&"k".repeat(255))));
        check(&[&"k".repeat(256)], Err("must have 1 to 255 characters"));
        check(&[""], Err("must have 1 to 255 characters"));
        check(&["two words"], Err("must be visible ASCII characters"));
        check(&["clé"], Err("must be visible ASCII characters"));
    }

    #[test]
    fn bodies_that_differ_have_other_fingerprints() {
        assert_eq!(
            fingerprint(b""),
            "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
        );
        assert_ne!(fingerprint(b"{}"), fingerprint(b"{ }"));
    }
}
