//! The idempotency key of an HTTP request's call, from which the keys of the handler's own calls
//! derive.

use bookshop_call::envelope::IDEMPOTENCY_KEY_BYTES_MAX;
use bookshop_os::Entropy;
use http::{HeaderMap, Request};
use sha2::{Digest, Sha256};
use std::sync::Arc;

const HEADER: &str = "idempotency-key";
/// Headers that identify the client. Two clients that choose the same key must not share responses.
const CREDENTIAL_HEADERS: [&str; 3] = ["authorization", "cookie", "x-api-key"];

/// A service with `http.deduplicate` cannot use the client's key. Ignoring it would silently repeat
/// the request's effects.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("send one Idempotency-Key header with 1 to {IDEMPOTENCY_KEY_BYTES_MAX} bytes, or none")]
pub(super) struct BadKey;

/// Generates a new key for each request that carries one. The handler decides what the client's key
/// means. This key only lets hosts retry the handler's calls.
pub(super) fn random(headers: &HeaderMap, entropy: &dyn Entropy) -> Option<Arc<str>> {
    let key = headers.get(HEADER)?;
    (key.len() <= IDEMPOTENCY_KEY_BYTES_MAX).then(|| {
        let mut random = [0; 16];
        entropy.fill(&mut random);
        hex::encode(random).into()
    })
}

/// Derives a key that is the same on every host for requests with the same key, method, target and
/// credentials.
pub(crate) fn derived<B>(request: &Request<B>) -> Result<Option<Arc<str>>, BadKey> {
    let mut keys = request.headers().get_all(HEADER).iter();
    let Some(key) = keys.next() else {
        return Ok(None);
    };
    if keys.next().is_some() || !(1..=IDEMPOTENCY_KEY_BYTES_MAX).contains(&key.len()) {
        return Err(BadKey);
    }
    let mut hash = Sha256::new();
    // Each field is length-prefixed, so that different requests never hash the same bytes.
    let mut add = |field: &[u8]| {
        hash.update((field.len() as u64).to_le_bytes());
        hash.update(field);
    };
    add(key.as_bytes());
    add(request.method().as_str().as_bytes());
    add(request.uri().path().as_bytes());
    add(request.uri().query().unwrap_or_default().as_bytes());
    for name in CREDENTIAL_HEADERS {
        for value in request.headers().get_all(name) {
            add(name.as_bytes());
            add(value.as_bytes());
        }
    }
    Ok(Some(hex::encode(&hash.finalize()[..16]).into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn key(
        method: &str,
        target: &str,
        headers: &[(&str, &str)],
    ) -> Result<Option<Arc<str>>, BadKey> {
        let mut request = Request::builder().method(method).uri(target);
        for (name, value) in headers {
            request = request.header(*name, value.as_bytes());
        }
        derived(&request.body(()).unwrap())
    }

    #[test]
    fn the_key_depends_on_method_target_and_credentials_only() {
        let once = (HEADER, "once");
        let different = [
            key("POST", "/a", &[once]),
            key("POST", "/a", &[(HEADER, "üks")]),
            key("PUT", "/a", &[once]),
            key("POST", "/b", &[once]),
            key("POST", "/a?b", &[once]),
            key("POST", "/a", &[once, ("authorization", "ann")]),
            key("POST", "/a", &[once, ("authorization", "bob")]),
            key("POST", "/a", &[once, ("cookie", "ann")]),
            key("POST", "/a", &[once, ("cookie", "ann"), ("cookie", "b")]),
            key("POST", "/a", &[once, ("x-api-key", "ann")]),
        ];
        let keys: BTreeSet<_> = different.iter().flatten().flatten().collect();
        assert_eq!(keys.len(), different.len());
        let retried = [once, ("host", "beta"), ("traceparent", "other")];
        assert_eq!(key("POST", "/a", &retried), different[0]);
    }

    #[test]
    fn an_unusable_key_is_refused() {
        let (longest, longer) = ("k".repeat(256), "k".repeat(257));
        assert_eq!(key("POST", "/", &[]), Ok(None));
        assert!(key("POST", "/", &[(HEADER, &longest)]).is_ok());
        assert_eq!(key("POST", "/", &[(HEADER, &longer)]), Err(BadKey));
        assert_eq!(key("POST", "/", &[(HEADER, "")]), Err(BadKey));
        assert_eq!(
            key("POST", "/", &[(HEADER, "a"), (HEADER, "b")]),
            Err(BadKey)
        );
    }
}
