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
    /// `http:*.DOMAIN:PORT` or `http:*:PORT`: send HTTP requests to the servers that match, but
    /// only at public addresses.
    HttpWildcard {
        /// The lowercase domain whose subdomains match, without a trailing dot. `None` matches every
        /// name and IP address.
        domain: Option<String>,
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

/// The addresses that a grant lets an HTTP request reach, from narrowest to widest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum HttpReach {
    /// Only addresses on the public internet. Anyone may control a name that a wildcard matches.
    Public,
    /// Any address, because the operator named the server.
    Any,
}

impl Grant {
    /// Returns what this grant allows for a request to `host`, in URL form, and `port`.
    #[must_use]
    pub fn http_reach(&self, host: &str, port: u16) -> Option<HttpReach> {
        match self {
            Self::Http {
                host: granted,
                port: granted_port,
            } if *granted_port == port => {
                granted.eq_ignore_ascii_case(host).then_some(HttpReach::Any)
            }
            Self::HttpWildcard {
                domain,
                port: granted_port,
            } if *granted_port == port => {
                let matches = domain.as_ref().is_none_or(|it| is_subdomain(host, it));
                matches.then_some(HttpReach::Public)
            }
            _ => None,
        }
    }
}

fn is_subdomain(host: &str, domain: &str) -> bool {
    let host = canonical(host);
    let labels = host.strip_suffix(domain);
    labels.is_some_and(|labels| labels.ends_with('.')) && is_domain(&host)
}

/// Returns a name in lower case and without a trailing dot.
fn canonical(name: &str) -> String {
    name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase()
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Http { host, port } => write!(f, "http:{host}:{port}"),
            Self::HttpWildcard { domain, port } => match domain {
                Some(domain) => write!(f, "http:*.{domain}:{port}"),
                None => write!(f, "http:*:{port}"),
            },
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
        read(text).ok_or_else(|| invalid(text))
    }
}

fn invalid(text: &str) -> InvalidValue {
    let meant = guess(text);
    match text.split_once(':') {
        Some(("http" | "https", scope)) if scope.contains('*') => {
            let example = meant.as_deref().unwrap_or("http:*.example.org:443");
            InvalidValue(format!(
                "{text:?} is not a wildcard grant; write \"http:*.DOMAIN:PORT\" or \"http:*:PORT\", for example {example:?}"
            ))
        }
        Some(("tcp" | "udp" | "env", scope)) if scope.contains('*') => InvalidValue(format!(
            "{text:?} has a wildcard, which only http grants support; write one grant for each name"
        )),
        _ => Kind::Grants.invalid(text, meant.as_deref()),
    }
}

fn read(text: &str) -> Option<Grant> {
    let (capability, scope) = text.split_once(':')?;
    match capability {
        "http" if scope.starts_with('*') => wildcard(scope),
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

/// Parses `*.DOMAIN:PORT` or `*:PORT`.
fn wildcard(text: &str) -> Option<Grant> {
    let (pattern, port) = text.rsplit_once(':')?;
    let port = port.parse().ok().filter(|port| *port > 0)?;
    if pattern == "*" {
        return Some(Grant::HttpWildcard { domain: None, port });
    }
    let domain = canonical(pattern.strip_prefix("*.")?);
    // A pattern such as `*.0.0.1` is meant for IP addresses.
    let is_numeric = domain.rsplit('.').next()?.parse::<u64>().is_ok();
    let domain = Some(domain).filter(|domain| is_domain(domain) && !is_numeric)?;
    Some(Grant::HttpWildcard {
        domain: Some(domain),
        port,
    })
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
    let has_port = target(authority).is_some() || wildcard(authority).is_some();
    let guess = match scheme {
        "http" | "https" if has_port => format!("http:{authority}"),
        "http" => format!("http:{authority}:80"),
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
            "http:*.example.org:443",
            "http:*:443",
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

    #[test]
    fn a_wildcard_matches_subdomains_at_any_depth_on_its_port() {
        let check = |grant: &str, hosts: &str, expected| {
            let grant: Grant = grant.parse().expect(grant);
            for host in hosts.split(' ') {
                assert_eq!(grant.http_reach(host, 443), expected, "{grant} {host}");
                assert_eq!(grant.http_reach(host, 80), None, "{grant} {host}");
            }
        };
        let (public, any) = (Some(HttpReach::Public), Some(HttpReach::Any));
        for grant in ["http:*.shop.test:443", "http:*.SHOP.test.:443"] {
            check(grant, "a.shop.test a.b.shop.test A.Shop.Test.", public);
            check(grant, "shop.test shop.test. .shop.test myshop.test", None);
            check(grant, "a.shop.test.other.test a.shop.test..", None);
            check(grant, "a..shop.test *.shop.test [::1%.shop.test", None);
        }
        check("http:*:443", "shop.test 11.0.0.1 [2003::1]", public);
        check("http:shop.test:443", "shop.test SHOP.test", any);
        check("http:shop.test:443", "a.shop.test shop.test.", None);
        check("tcp:shop.test:443", "shop.test", None);
    }

    #[test]
    fn a_malformed_wildcard_is_refused_with_the_valid_forms() {
        let message = |text: &str| text.parse::<Grant>().expect_err(text).to_string();
        expect![[r#""https://*.shop.test" is not a wildcard grant; write "http:*.DOMAIN:PORT" or "http:*:PORT", for example "http:*.shop.test:443""#]]
            .assert_eq(&message("https://*.shop.test"));
        let scopes = "* *:0 *:* a.test:* *.:80 **:80 *a.test:80 a*.test:80 a.*.test:80 \
            *.*.test:80 *..test:80 *.test..:80 *.0.0.1:80 10.*:80 [*]:80";
        for scope in scopes.split(' ') {
            let message = message(&format!("http:{scope}"));
            assert!(message.contains("is not a wildcard grant"), "{message}");
        }
        for text in ["tcp:*:5432", "udp:*.shop.test:53", "env:AWS_*"] {
            assert!(message(text).contains("only http grants support"), "{text}");
        }
        check(
            "listen:*:80",
            expect![[r#"for example "listen:127.0.0.1:80""#]],
        );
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
