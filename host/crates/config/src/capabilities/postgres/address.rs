//! The parser of database addresses:
//! `postgres://USER:PASSWORD@HOST:PORT,HOST:PORT/DATABASE?OPTION=VALUE`.
//!
//! Any part of a malformed address may belong to its password, so errors never quote a value.

use super::options::{self, Options, SslMode};
use percent_encoding::percent_decode_str;
use std::fmt;
use std::net::IpAddr;

const SCHEMES: [&str; 2] = ["postgres://", "postgresql://"];
const DEFAULT_PORT: u16 = 5432;

/// Hint appended to errors that an unescaped character in a password can cause.
const ESCAPING: &str = "in a password, write @ as %40, / as %2F, ? as %3F, & as %26 and % as %25";

/// A parsed address. It has no `Debug`, because it contains the password.
pub struct Address {
    /// The servers to try. Never empty.
    pub servers: Vec<Server>,
    /// All other settings in the address.
    pub options: Options,
    /// The path contains an `@`, so the parsed server may actually be part of a password.
    is_ambiguous: bool,
}

/// One server of an address. Displays as `HOST:PORT`, as in a `tcp:` grant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    /// The host to connect to: a lowercase name, or an IP address without brackets.
    pub host: String,
    /// The TCP port.
    pub port: u16,
    /// The name that the certificate must have. Differs from `host` only with `hostaddr`.
    pub name: String,
}

impl Server {
    /// Returns whether the server is on this machine.
    #[must_use]
    pub fn is_local(&self) -> bool {
        self.host == "localhost" || self.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}

impl Address {
    /// Parses an address.
    ///
    /// # Errors
    /// The problem, worded to follow "the address".
    pub fn parse(text: &str) -> Result<Self, String> {
        let parts = Parts::of(text).ok_or("does not begin with postgres://")?;
        let mut options = Options {
            password: parts.password.map(decode_bytes).transpose()?,
            ..Options::default()
        };
        options.set("user", &decode(parts.user)?)?;
        options.set("dbname", &decode(parts.path)?)?;
        let (mut hosts, mut ports) = split_servers(parts.servers)?;
        let mut host_addresses = Vec::new();
        // A parameter name may be part of a password that precedes it, or that ends at a later `@`.
        let mut may_quote = !parts.query.contains('@');
        for (name, value) in parts.parameters() {
            let value = value
                .ok_or_else(|| format!("has an option without a value after its ?; {ESCAPING}"))?;
            let list = || decode(value).map(|text| text.split(',').map(str::to_owned).collect());
            match decode(name)?.as_str() {
                "host" => hosts = list()?,
                "port" => ports = list()?,
                "hostaddr" => host_addresses = list()?,
                "password" => {
                    options.password = Some(decode_bytes(value)?);
                    may_quote = false;
                }
                name if options::is_known(name) => options.set(name, &decode(value)?)?,
                name if may_quote => return Err(format!("has the unknown option {name:?}")),
                _ => return Err(format!("has an unknown option; {ESCAPING}")),
            }
        }
        options.check()?;
        Ok(Self {
            servers: servers(&hosts, &ports, &host_addresses)?,
            options,
            is_ambiguous: parts.path.contains('@'),
        })
    }

    /// Returns whether connections to `server` must use TLS and verify its certificate.
    #[must_use]
    pub fn requires_tls(&self, server: &Server) -> bool {
        match self.options.ssl_mode {
            SslMode::Disable => false,
            SslMode::Prefer => !server.is_local() || self.options.implies_tls(),
            SslMode::Require | SslMode::VerifyFull => true,
        }
    }

    /// If the address is ambiguous, returns the message to show instead of any server name that is
    /// not granted.
    #[must_use]
    pub fn ambiguity(&self) -> Option<String> {
        self.is_ambiguous
            .then(|| format!("has an @ after the name of its server; {ESCAPING}"))
    }
}

/// The pieces of an address, still percent-encoded.
pub(super) struct Parts<'a> {
    user: &'a str,
    password: Option<&'a str>,
    servers: &'a str,
    path: &'a str,
    query: &'a str,
}

impl<'a> Parts<'a> {
    /// Splits an address, or returns `None` if it has another scheme. A password may contain an
    /// unescaped `@`, `/` or `?`.
    pub(super) fn of(text: &'a str) -> Option<Self> {
        let text = text.trim_start_matches('\u{feff}').trim_ascii();
        let rest = SCHEMES.iter().find_map(|scheme| {
            let (start, rest) = text.split_at_checked(scheme.len())?;
            start.eq_ignore_ascii_case(scheme).then_some(rest)
        })?;
        let (credentials, rest) = match credentials_end(rest) {
            Some(at) => (&rest[..at], &rest[at + 1..]),
            None => ("", rest),
        };
        let (user, password) = split_optional(credentials, ':');
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (servers, path) = rest.split_once('/').unwrap_or((rest, ""));
        Some(Self {
            user,
            password,
            servers,
            path,
            query,
        })
    }

    /// Returns whether the credentials or the query contain a password.
    pub(super) fn has_password(&self) -> bool {
        let is_password = |name| decode(name).is_ok_and(|name| name == "password");
        self.password.is_some() || self.parameters().any(|(name, _)| is_password(name))
    }

    fn parameters(&self) -> impl Iterator<Item = (&'a str, Option<&'a str>)> {
        let parameters = self.query.split('&').filter(|text| !text.is_empty());
        parameters.map(|text| split_optional(text, '='))
    }
}

/// Returns the position of the `@` that ends the user and password.
fn credentials_end(text: &str) -> Option<usize> {
    let first = text.find('@')?;
    let before = &text[..first];
    let starts_options = |rest: &str| {
        let option = rest.split_once('=');
        option.is_some_and(|(name, _)| options::is_known(name))
    };
    let is_in_path = split_optional(before, ':').0.contains(['/', '?']);
    if is_in_path || before.split('?').skip(1).any(starts_options) {
        return None;
    }
    let end = text[first..].find(['/', '?']);
    text[..end.map_or(text.len(), |end| first + end)].rfind('@')
}

fn split_optional(text: &str, separator: char) -> (&str, Option<&str>) {
    let split = text.split_once(separator);
    split.map_or((text, None), |(left, right)| (left, Some(right)))
}

/// Splits `HOST:PORT,HOST:PORT` into hosts and ports. A missing port is empty.
fn split_servers(text: &str) -> Result<(Vec<String>, Vec<String>), String> {
    let split = |server: &str| {
        let (host, port) = match server.rsplit_once(':') {
            Some(split) if !server.ends_with(']') => split,
            _ => (server, ""),
        };
        if host.contains(':') && !host.starts_with('[') {
            return Err(format!(
                "has an invalid server; put an IPv6 address in brackets, and {ESCAPING}"
            ));
        }
        Ok((decode(host)?, decode(port)?))
    };
    text.split(',').map(split).collect()
}

fn servers(hosts: &[String], ports: &[String], ips: &[String]) -> Result<Vec<Server>, String> {
    let hosts = match hosts {
        [only] if only.is_empty() && !ips.is_empty() => ips,
        _ => hosts,
    };
    if ![1, hosts.len()].contains(&ports.len()) || ![0, hosts.len()].contains(&ips.len()) {
        return Err("has lists of different lengths in host, hostaddr and port".into());
    }
    let server = |(index, host): (usize, &String)| {
        let name = host_name(host)?;
        let host = match ips.get(index).map(|ip| ip.parse::<IpAddr>()) {
            None => name.clone(),
            Some(Ok(ip)) => ip.to_string(),
            Some(Err(_)) => return Err("has a hostaddr that is not an IP address".to_owned()),
        };
        let port = match ports[index % ports.len()].as_str() {
            "" => Some(DEFAULT_PORT),
            port => port.parse().ok().filter(|port| *port != 0),
        };
        let port = port.ok_or_else(|| {
            format!("has a port that is not a number from 1 to 65535; {ESCAPING}")
        })?;
        Ok(Server { host, port, name })
    };
    hosts.iter().enumerate().map(server).collect()
}

fn host_name(text: &str) -> Result<String, String> {
    if text.is_empty() || text.starts_with('/') {
        return Err(
            "names no server; Unix sockets are not supported, so write a host such as 127.0.0.1"
                .into(),
        );
    }
    let bare = text.strip_prefix('[').and_then(|it| it.strip_suffix(']'));
    let host = bare.unwrap_or(text).to_ascii_lowercase();
    let is_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    match host.parse::<IpAddr>().is_ok() || (bare.is_none() && host.chars().all(is_name)) {
        true => Ok(host),
        false => Err(format!("has an invalid server name; {ESCAPING}")),
    }
}

fn decode_bytes(text: &str) -> Result<Vec<u8>, String> {
    let bytes: Vec<u8> = percent_decode_str(text).collect();
    match bytes.contains(&0) {
        true => Err(format!("contains a NUL byte; {ESCAPING}")),
        false => Ok(bytes),
    }
}

fn decode(text: &str) -> Result<String, String> {
    String::from_utf8(decode_bytes(text)?)
        .map_err(|_| format!("has a %-escape that is not UTF-8; {ESCAPING}"))
}
