//! Grants: the external resources that a service may access. Anything not listed in the cluster
//! file is denied.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use super::error::InvalidValue;
use super::kind::Kind;

/// One capability. Parses and displays in cluster file syntax.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Grant {
    /// `http:HOST:PORT`: send HTTP requests to this server.
    Http {
        /// In URL form: a lowercase name or an IP address, with IPv6 in brackets.
        host: String,
        /// The port, never 0.
        port: u16,
    },
    /// `tcp:HOST:PORT`: open TCP connections to this server.
    Tcp {
        /// In resolver form: a lowercase name or an IP address, with IPv6 without brackets.
        host: String,
        /// The port, never 0.
        port: u16,
    },
    /// `listen:IP:PORT`: accept TCP connections on this address.
    Listen {
        /// The address; its port is not 0.
        address: SocketAddr,
    },
    /// `udp:HOST:PORT`: send datagrams to this address and receive them from it.
    Udp {
        /// As for [`Tcp`](Self::Tcp).
        host: String,
        /// The port, never 0.
        port: u16,
    },
    /// `listen-udp:IP:PORT`: receive datagrams on this address from any sender, and reply.
    ListenUdp {
        /// The address; its port is not 0.
        address: SocketAddr,
    },
    /// `env:NAME`: read this variable of the host's environment.
    Env {
        /// Name of the variable.
        name: String,
    },
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Http { host, port } => write!(f, "http:{host}:{port}"),
            Self::Tcp { host, port } if host.contains(':') => write!(f, "tcp:[{host}]:{port}"),
            Self::Tcp { host, port } => write!(f, "tcp:{host}:{port}"),
            Self::Listen { address } => write!(f, "listen:{address}"),
            Self::Udp { host, port } if host.contains(':') => write!(f, "udp:[{host}]:{port}"),
            Self::Udp { host, port } => write!(f, "udp:{host}:{port}"),
            Self::ListenUdp { address } => write!(f, "listen-udp:{address}"),
            Self::Env { name } => write!(f, "env:{name}"),
        }
    }
}

impl FromStr for Grant {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        read(text).ok_or_else(|| Kind::Grants.invalid(text, guess(text).as_deref()))
    }
}

fn read(text: &str) -> Option<Grant> {
    let (capability, scope) = text.split_once(':')?;
    match capability {
        "http" => target(scope).map(|(host, port)| Grant::Http {
            host: in_url(host),
            port,
        }),
        "tcp" => target(scope).map(|(host, port)| Grant::Tcp { host, port }),
        "listen" => socket(scope).map(|address| Grant::Listen { address }),
        "udp" => target(scope).map(|(host, port)| Grant::Udp { host, port }),
        "listen-udp" => socket(scope).map(|address| Grant::ListenUdp { address }),
        "env" => is_variable(scope).then(|| Grant::Env {
            name: scope.to_owned(),
        }),
        _ => None,
    }
}

/// Parses a listen address with a fixed port.
fn socket(text: &str) -> Option<SocketAddr> {
    let address: SocketAddr = text.parse().ok()?;
    (address.port() > 0).then_some(address)
}

/// Parses `HOST:PORT` or `[IPv6]:PORT`.
fn target(text: &str) -> Option<(String, u16)> {
    let (host, port) = text.rsplit_once(':')?;
    let port = port.parse().ok().filter(|port| *port > 0)?;
    if let Some(address) = host
        .strip_prefix('[')
        .and_then(|host| host.strip_suffix(']'))
    {
        let address: IpAddr = address.parse().ok().filter(IpAddr::is_ipv6)?;
        return Some((address.to_string(), port));
    }
    is_domain(host).then(|| (host.to_ascii_lowercase(), port))
}

fn in_url(host: String) -> String {
    if host.contains(':') {
        format!("[{host}]")
    } else {
        host
    }
}

fn is_domain(text: &str) -> bool {
    let label = |label: &str| {
        (1..=63).contains(&label.len())
            // Underscores are invalid in host names, but container names use them.
            && label.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    text.len() <= 253 && text.split('.').all(label)
}

fn is_variable(text: &str) -> bool {
    !text.starts_with(|c: char| c.is_ascii_digit())
        && !text.is_empty()
        && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Guesses the intended grant for invalid input such as a URL, a missing port or a bare variable
/// name.
fn guess(text: &str) -> Option<String> {
    let (scheme, rest) = text.split_once(':').unwrap_or(("", text));
    let authority = rest
        .trim_start_matches('/')
        .split(['/', '?', '#'])
        .next()
        .unwrap_or_default();
    let guess = match scheme {
        "http" if target(authority).is_some() => format!("http:{authority}"),
        "http" => format!("http:{authority}:80"),
        "https" if target(authority).is_some() => format!("http:{authority}"),
        "https" => format!("http:{authority}:443"),
        "listen" | "listen-udp" => format!(
            "{scheme}:127.0.0.1:{}",
            rest.rsplit(':').next().unwrap_or_default()
        ),
        "" if is_variable(rest) => format!("env:{rest}"),
        _ if target(text).is_some() => format!("tcp:{text}"),
        _ => return None,
    };
    // Suggest only a valid grant.
    read(&guess).map(|grant| grant.to_string())
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};

    use super::*;

    #[test]
    fn a_grant_is_printed_as_it_is_read() {
        for text in [
            "http:api.example.org:443",
            "http:10.0.0.1:80",
            "http:[::1]:80",
            "tcp:localhost:5432",
            "http:order_db:8080",
            "tcp:[2001:db8::1]:5432",
            "listen:0.0.0.0:12345",
            "listen:[::]:12345",
            "env:DATABASE_URL",
        ] {
            assert_eq!(text.parse::<Grant>().expect(text).to_string(), text);
        }
        assert_eq!(
            "http:API.Example.org:443"
                .parse::<Grant>()
                .expect("any case")
                .to_string(),
            "http:api.example.org:443"
        );
    }

    #[test]
    fn what_was_probably_meant_becomes_the_example() {
        check(
            "https://api.example.org/v1",
            expect![[r#"for example "http:api.example.org:443""#]],
        );
        check(
            "http://api.example.org",
            expect![[r#"for example "http:api.example.org:80""#]],
        );
        check(
            "http://api.example.org:8080/",
            expect![[r#"for example "http:api.example.org:8080""#]],
        );
        check(
            "localhost:5432",
            expect![[r#"for example "tcp:localhost:5432""#]],
        );
        check(
            "listen:8080",
            expect![[r#"for example "listen:127.0.0.1:8080""#]],
        );
        check(
            "listen:localhost:8080",
            expect![[r#"for example "listen:127.0.0.1:8080""#]],
        );
        check("HOME", expect![[r#"for example "env:HOME""#]]);
    }

    #[test]
    fn everything_else_is_refused_with_the_forms_there_are() {
        check_all("disk:/tmp");
        for text in [
            "",
            ":",
            "http:",
            "http::80",
            "http:*:80",
            "tcp:host",
            "tcp:host:0",
            "tcp:host:70000",
            "listen:x",
            "udp:host",
            "listen-udp:127.0.0.1:0",
            "env:",
            "env:2B",
            "env:A B",
        ] {
            assert!(text.parse::<Grant>().is_err(), "{text:?}");
        }
    }

    #[track_caller]
    fn check(text: &str, expected: Expect) {
        let message = text.parse::<Grant>().expect_err("not a grant").to_string();
        expected.assert_eq(message.rsplit(", ").next().unwrap_or_default());
    }

    #[track_caller]
    fn check_all(text: &str) {
        expect![[r#""disk:/tmp" is not a grant; write "http:HOST:PORT", "tcp:HOST:PORT", "listen:IP:PORT", "udp:HOST:PORT", "listen-udp:IP:PORT" or "env:NAME", for example "http:api.example.org:443""#]]
            .assert_eq(&text.parse::<Grant>().expect_err("not a grant").to_string());
    }
}
