//! Validates a request's target host and head size, and removes hop-by-hop headers (RFC 9112,
//! section 3.2; RFC 9110, section 7.6.1).
//!
//! Any problem here is a client error, and is reported before a service is called.

use http::uri::Authority;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Version, header};

/// The reason a request is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum TargetError {
    /// HTTP/1.1 requires a `Host` header.
    #[error("the request has no Host header")]
    Missing,
    /// Multiple `Host` headers are ambiguous.
    #[error("the request has more than one Host header")]
    Doubled,
    /// The value is not a name or address with an optional port.
    #[error("the Host header is not a host with an optional port")]
    Invalid,
}

/// The default host. HTTP/1.0 clients may omit it, but the component's interface requires one.
const UNNAMED: HeaderValue = HeaderValue::from_static("localhost");

/// Validates the target host of `request`, writes it to `Host` regardless of the target's form, and
/// removes hop-by-hop headers.
///
/// # Errors
/// See [`TargetError`].
pub(super) fn settle<B>(request: &mut Request<B>) -> Result<(), TargetError> {
    let is_old = request.version() < Version::HTTP_11;
    let mut hosts = request.headers().get_all(header::HOST).iter();
    let host = match (hosts.next(), hosts.next()) {
        (None, _) if is_old => UNNAMED,
        (None, _) => return Err(TargetError::Missing),
        (Some(_), Some(_)) => return Err(TargetError::Doubled),
        // A client sends an empty value if its target URI has no authority (RFC 9112, section 3.2).
        (Some(host), None) if host.is_empty() => UNNAMED,
        (Some(host), None) if is_valid(host) => host.clone(),
        (Some(_), None) => return Err(TargetError::Invalid),
    };
    // A host in the request target overrides the header.
    let named = request.uri().authority().map(Authority::as_str);
    let host = match named.map(HeaderValue::from_str) {
        Some(Ok(named)) if is_valid(&named) => named,
        Some(_) => return Err(TargetError::Invalid),
        None => host,
    };
    let headers = request.headers_mut();
    headers.insert(header::HOST, host);
    remove_own(headers);
    Ok(())
}

/// Returns the size of the request line and headers as received, ignoring optional whitespace.
#[must_use]
pub(crate) fn head_bytes<B>(request: &Request<B>) -> usize {
    let target = request.uri().path_and_query();
    let target = target.map_or(0, |target| target.as_str().len());
    let headers = request.headers().iter();
    target
        + headers
            .map(|(name, value)| name.as_str().len() + value.len() + ": \r\n".len())
            .sum::<usize>()
}

fn is_valid(host: &HeaderValue) -> bool {
    let Ok(authority) = Authority::try_from(host.as_bytes()) else {
        return false;
    };
    let text = authority.as_str();
    let port = text[authority.host().len()..].strip_prefix(':');
    let is_port = |port: &str| port.is_empty() || port.parse::<u16>().is_ok();
    !text.contains('@') && !authority.host().is_empty() && port.is_none_or(is_port)
}

/// Removes the headers listed in `Connection`, which are meant only for this host.
fn remove_own(headers: &mut HeaderMap) {
    let named: Vec<HeaderName> = headers
        .get_all(header::CONNECTION)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .filter_map(|name| name.trim().parse().ok())
        .collect();
    for name in named {
        // These are essential to the message, so a client cannot declare them hop-by-hop.
        if ![header::HOST, header::CONTENT_LENGTH].contains(&name) {
            headers.remove(name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(target: &str, headers: &[(&str, &[u8])], expected: Result<&str, TargetError>) {
        let mut request = Request::get(target);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let mut request = request.body(()).unwrap();
        let settled = settle(&mut request).map(|()| request.headers()["host"].to_str().unwrap());
        assert_eq!(settled, expected, "{target} {headers:?}");
    }

    #[test]
    fn a_request_says_once_whom_it_is_for() {
        check("/", &[("host", b"shop.example:80")], Ok("shop.example:80"));
        check("/", &[("host", b"[::1]:80")], Ok("[::1]:80"));
        check("/", &[("host", b"order_db")], Ok("order_db"));
        check("/", &[("host", b"a:")], Ok("a:"));
        check("/", &[("host", b"")], Ok("localhost"));
        check("/", &[], Err(TargetError::Missing));
        let twice: &[(&str, &[u8])] = &[("host", b"a"), ("host", b"a")];
        check("/", twice, Err(TargetError::Doubled));
        for host in [
            &b"\xff"[..],
            b"a b",
            b"a, b",
            b"a/b",
            b"u@a",
            b"a:99999",
            b"a:b",
            b":80",
            b"a?",
        ] {
            check("/", &[("host", host)], Err(TargetError::Invalid));
        }
    }

    #[test]
    fn a_target_with_a_host_goes_before_the_header() {
        check("http://a/books", &[("host", b"b")], Ok("a"));
        check("http://a/books", &[], Err(TargetError::Missing));
        check(
            "http://a/books",
            &[("host", b"\xff")],
            Err(TargetError::Invalid),
        );
    }

    #[test]
    fn a_head_is_as_long_as_its_target_and_headers() {
        let request = Request::get("http://a/books?x")
            .header("host", "a")
            .header("x-long", "x".repeat(100));
        let request = request.body(()).unwrap();
        assert_eq!(
            head_bytes(&request),
            "/books?xhost: a\r\nx-long: \r\n".len() + 100
        );
    }

    #[test]
    fn an_old_client_need_not_say_it() {
        let mut request = Request::get("/")
            .version(Version::HTTP_10)
            .body(())
            .unwrap();
        assert_eq!(settle(&mut request), Ok(()));
        assert_eq!(request.headers()["host"], "localhost");
    }

    #[test]
    fn what_a_client_says_to_this_host_alone_goes_no_further() {
        let mut request = Request::get("/")
            .header("host", "a")
            .header("connection", "close, X-Hop , host")
            .header("connection", "x-other")
            .header("x-hop", "1")
            .header("x-other", "1")
            .header("x-kept", "1")
            .body(())
            .unwrap();
        assert_eq!(settle(&mut request), Ok(()));
        let mut left: Vec<_> = request.headers().keys().map(HeaderName::as_str).collect();
        left.sort_unstable();
        assert_eq!(left, ["connection", "host", "x-kept"]);
    }
}
