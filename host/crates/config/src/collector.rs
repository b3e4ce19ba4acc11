//! The OTLP collector that receives telemetry, configured by `telemetry.otlp`.

use std::fmt;
use std::str::FromStr;

use super::error::InvalidValue;
use super::kind::Kind;
use http::Uri;

/// The protocol used to reach a collector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// OTLP over gRPC.
    Grpc,
    /// OTLP over HTTP, in binary form.
    Http,
}

/// A collector's address. Parses and displays in cluster file syntax.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Collector {
    text: String,
    /// The protocol to use.
    pub protocol: Protocol,
    /// Whether to use TLS.
    pub is_secure: bool,
    /// A host name or IP address. IPv6 addresses have no brackets.
    pub host: String,
    /// The port. Defaults to the protocol's standard port.
    pub port: u16,
    /// The HTTP path. Defaults to `/v1/traces`.
    pub path: String,
}

/// The default HTTP path.
const PATH: &str = "/v1/traces";

impl FromStr for Collector {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        read(text).ok_or_else(|| Kind::Collector.invalid(text, None))
    }
}

fn read(text: &str) -> Option<Collector> {
    let uri: Uri = text.parse().ok()?;
    let (protocol, is_secure, usual) = match uri.scheme_str()? {
        "grpc" => (Protocol::Grpc, false, 4317),
        "grpcs" => (Protocol::Grpc, true, 443),
        "http" => (Protocol::Http, false, 4318),
        "https" => (Protocol::Http, true, 443),
        _ => return None,
    };
    let authority = uri.authority()?;
    let port = match authority.port() {
        Some(port) => Some(port.as_u16()).filter(|port| *port > 0)?,
        None => usual,
    };
    let path = uri.path().trim_end_matches('/');
    let has_more = uri.query().is_some() || authority.as_str().contains('@');
    if has_more || (protocol == Protocol::Grpc && !path.is_empty()) {
        return None;
    }
    Some(Collector {
        text: text.to_owned(),
        protocol,
        is_secure,
        host: uri.host()?.trim_matches(['[', ']']).to_owned(),
        port,
        path: if path.is_empty() { PATH } else { path }.to_owned(),
    })
}

impl fmt::Display for Collector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, expected: Option<(Protocol, bool, &str, u16, &str)>) {
        let read = text.parse::<Collector>();
        let read = read.as_ref().ok();
        let parts = read.map(|it| (it.protocol, it.is_secure, &*it.host, it.port, &*it.path));
        assert_eq!(parts, expected, "{text}");
        assert!(read.is_none_or(|it| it.to_string() == text));
    }

    #[test]
    fn a_collector_has_the_usual_port_and_path_unless_it_says_others() {
        use Protocol::{Grpc, Http};
        check(
            "grpc://127.0.0.1",
            Some((Grpc, false, "127.0.0.1", 4317, PATH)),
        );
        check(
            "grpcs://otlp.example:9",
            Some((Grpc, true, "otlp.example", 9, PATH)),
        );
        check("http://[::1]:4318", Some((Http, false, "::1", 4318, PATH)));
        check(
            "https://otlp.example/in/",
            Some((Http, true, "otlp.example", 443, "/in")),
        );
    }

    #[test]
    fn anything_else_is_refused() {
        for text in [
            "",
            "127.0.0.1:4317",
            "ftp://a",
            "grpc://",
            "grpc://a/path",
            "http://a:0",
            "http://a?key=1",
            "http://user:secret@a",
        ] {
            check(text, None);
        }
    }
}
