//! Blocks requests from web pages. They can reach loopback too, and must not be able to call or
//! stop services.
//!
//! Shared by `api` and `admin`. A cross-origin request carries an `Origin` header. A page whose
//! domain was pointed at this host (DNS rebinding) necessarily sends that domain in `Host`. Only
//! `admin` serves a page, the console, and allows requests from it.

use http::Request;
use http::header::{HOST, HeaderValue, ORIGIN};
use std::net::{IpAddr, SocketAddr};

/// The relation of the requesting page's origin to the target.
const FETCH_SITE: &str = "sec-fetch-site";
/// The purpose of the request.
const FETCH_MODE: &str = "sec-fetch-mode";

/// The reason a request is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OriginError {
    /// A web page sent the request.
    #[error(
        "the request has an Origin header, so a web page sent it; this endpoint does not serve browsers"
    )]
    Page,
    /// A page other than this host's console sent the request.
    #[error(
        "the request came from a page of another origin; this host serves only non-browser clients and its own console"
    )]
    Foreign,
    /// The request was addressed to a domain name.
    #[error(
        "the Host header {0:?} is not an IP address; only requests to IP addresses and localhost are served here"
    )]
    Name(String),
}

/// Checks that a non-browser client sent the request, and to an IP address or `localhost`.
///
/// # Errors
/// See [`OriginError`].
pub fn check<B>(request: &Request<B>) -> Result<(), OriginError> {
    if request.headers().contains_key(ORIGIN) {
        return Err(OriginError::Page);
    }
    address(request).map(drop)
}

/// Checks that the request comes from a non-browser client or from the page served at the same
/// address. That page must be on loopback or, with `is_secured`, use TLS. With `may_lead_here`, any
/// page may link to the resource, which must then be the same for all users.
///
/// # Errors
/// [`OriginError::Foreign`], [`OriginError::Name`].
pub fn check_with_page<B>(
    request: &Request<B>,
    may_lead_here: bool,
    is_secured: bool,
) -> Result<(), OriginError> {
    let host = address(request)?;
    let headers = request.headers();
    let is_own = |origin: &HeaderValue| {
        let origin = origin
            .to_str()
            .ok()
            .and_then(|it| it.strip_prefix(if is_secured { "https://" } else { "http://" }));
        origin == Some(host) && (is_secured || is_loopback(host))
    };
    if headers.get(ORIGIN).is_some_and(|origin| !is_own(origin)) {
        return Err(OriginError::Foreign);
    }
    // Browsers send these headers on every request to loopback, including those without `Origin`:
    // images, scripts and links. A different port is a different origin.
    let says = |name: &str, values: &[&str]| {
        let value = headers.get(name);
        value.map(|value| values.iter().any(|it| value == it))
    };
    let is_followed = may_lead_here && says(FETCH_MODE, &["navigate"]) == Some(true);
    match says(FETCH_SITE, &["same-origin", "none"]) {
        Some(false) if !is_followed => Err(OriginError::Foreign),
        Some(_) | None => Ok(()),
    }
}

/// Returns the address that the request was sent to.
fn address<B>(request: &Request<B>) -> Result<&str, OriginError> {
    let (headers, uri) = (request.headers(), request.uri());
    // HTTP/2 carries the host in the URI's authority.
    let host = match (headers.get(HOST), uri.authority()) {
        (Some(host), _) => host.to_str().unwrap_or_default(),
        (None, Some(authority)) => authority.as_str(),
        (None, None) => "",
    };
    if is_address(host) || is_localhost(host) {
        Ok(host)
    } else {
        Err(OriginError::Name(host.to_owned()))
    }
}

fn is_localhost(host: &str) -> bool {
    host.split(':').next() == Some("localhost")
}

fn is_loopback(host: &str) -> bool {
    is_localhost(host) || ip(host).is_some_and(|ip| ip.is_loopback())
}

fn is_address(host: &str) -> bool {
    ip(host).is_some()
}

fn ip(host: &str) -> Option<IpAddr> {
    let with_port = host.parse::<SocketAddr>().map(|address| address.ip());
    let alone = || host.trim_start_matches('[').trim_end_matches(']').parse();
    with_port.or_else(|_| alone()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_host(host: &str, is_served: bool) {
        let old = Request::get("/").header(HOST, host).body(()).unwrap();
        assert_eq!(check(&old).is_ok(), is_served, "{host}");
    }

    #[test]
    fn addresses_and_localhost_are_served_and_names_are_not() {
        check_host("127.0.0.1:7201", true);
        check_host("127.0.0.1", true);
        check_host("[::1]:7201", true);
        check_host("[::1]", true);
        check_host("localhost", true);
        check_host("localhost:7201", true);
        check_host("shop.example", false);
        check_host("shop.example:7201", false);
        check_host("localhost.example:7201", false);
        check_host("", false);
    }

    #[test]
    fn the_host_of_http_2_counts_too() {
        let by = |uri: &str| check(&Request::get(uri).body(()).unwrap());
        assert_eq!(by("http://127.0.0.1:7201/"), Ok(()));
        assert_eq!(
            by("http://shop.example/"),
            Err(OriginError::Name("shop.example".into()))
        );
        assert_eq!(by("/"), Err(OriginError::Name(String::new())));
    }

    #[test]
    fn a_page_is_not_served_whatever_its_origin() {
        for origin in ["https://shop.example", "null", "http://127.0.0.1:7201"] {
            let request = Request::post("/").header(HOST, "127.0.0.1:7201");
            let request = request.header(ORIGIN, origin).body(()).unwrap();
            assert_eq!(check(&request), Err(OriginError::Page));
        }
    }

    /// Checks a request to 127.0.0.1:9101, or another host, with the headers that a page would
    /// send.
    #[track_caller]
    fn check_page(headers: &[(&str, &str)], is_served: [bool; 2]) {
        let mut request = Request::get("/").header(HOST, "127.0.0.1:9101");
        for (name, value) in headers {
            if *name == "host" {
                request = Request::get("/").header(HOST, *value);
            } else {
                request = request.header(*name, *value);
            }
        }
        let request = request.body(()).unwrap();
        let served = [false, true].map(|may| check_with_page(&request, may, false).is_ok());
        assert_eq!(served, is_served, "{headers:?}");
    }

    #[test]
    fn the_page_of_a_loopback_address_may_ask_that_address() {
        check_page(&[], [true, true]);
        check_page(&[("origin", "http://127.0.0.1:9101")], [true, true]);
        check_page(&[("sec-fetch-site", "same-origin")], [true, true]);
        check_page(
            &[("sec-fetch-site", "none"), ("sec-fetch-mode", "navigate")],
            [true, true],
        );
        check_page(
            &[
                ("host", "localhost:9101"),
                ("origin", "http://localhost:9101"),
            ],
            [true, true],
        );
        check_page(
            &[("host", "[::1]:9101"), ("origin", "http://[::1]:9101")],
            [true, true],
        );
    }

    #[test]
    fn over_tls_the_page_of_any_address_may_ask_that_address() {
        for (origin, is_served) in [
            ("https://10.0.0.1:9101", true),
            ("http://10.0.0.1:9101", false),
            ("https://10.0.0.2:9101", false),
        ] {
            let request = Request::get("/").header(HOST, "10.0.0.1:9101");
            let request = request.header(ORIGIN, origin).body(()).unwrap();
            let served = check_with_page(&request, false, true).is_ok();
            assert_eq!(served, is_served, "{origin}");
        }
    }

    #[test]
    fn pages_from_elsewhere_may_not() {
        for origin in [
            "null",
            "https://shop.example",
            "http://127.0.0.1:8080",
            "https://127.0.0.1:9101",
            "http://localhost:9101",
            "http://127.0.0.1:9101.example",
        ] {
            check_page(&[("origin", origin)], [false, false]);
        }
        // With DNS rebinding, the name is the page's own origin.
        check_page(
            &[
                ("host", "evil.example:9101"),
                ("origin", "http://evil.example:9101"),
            ],
            [false, false],
        );
        check_page(
            &[
                ("host", "evil.example:9101"),
                ("sec-fetch-site", "same-origin"),
            ],
            [false, false],
        );
        check_page(
            &[
                ("host", "10.0.0.1:9101"),
                ("origin", "http://10.0.0.1:9101"),
            ],
            [false, false],
        );
        // Images, scripts and forms of other pages, including the shop's, which uses another port.
        check_page(
            &[
                ("sec-fetch-site", "cross-site"),
                ("sec-fetch-mode", "no-cors"),
            ],
            [false, false],
        );
        check_page(
            &[
                ("sec-fetch-site", "same-site"),
                ("sec-fetch-mode", "no-cors"),
            ],
            [false, false],
        );
    }

    #[test]
    fn a_link_leads_to_the_page_and_to_nothing_else() {
        check_page(
            &[
                ("sec-fetch-site", "cross-site"),
                ("sec-fetch-mode", "navigate"),
            ],
            [false, true],
        );
    }
}
