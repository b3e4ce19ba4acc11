//! Proxy settings from `HTTP_PROXY`, `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY`, in upper or lower
//! case. Loopback is always exempt.

use crate::process;
use hyper_util::client::proxy::matcher::Matcher;
use std::net::IpAddr;

/// Loopback, in `NO_PROXY` syntax. `localhost` also covers its subdomains.
const LOOPBACK: &str = "localhost,127.0.0.0/8,::1";

/// Proxy settings. The URLs may contain passwords, so this is never printed.
#[derive(Clone, Default)]
pub struct Proxies {
    /// The proxy for `http` URLs.
    pub http: Option<String>,
    /// The proxy for `https` URLs.
    pub https: Option<String>,
    /// The hosts that are reached directly, in the syntax of `NO_PROXY`.
    pub exempt: String,
}

impl Proxies {
    /// Reads the settings from the process environment.
    #[must_use]
    pub fn from_environment() -> Self {
        Self::read(process::variable)
    }

    pub(super) fn read(variable: impl Fn(&str) -> Option<String>) -> Self {
        let set = |name: &str| {
            let values = [variable(name), variable(&name.to_ascii_lowercase())];
            let mut values = values.iter().flatten().map(|value| value.trim());
            values.find(|value| !value.is_empty()).map(str::to_owned)
        };
        let exempt = set("NO_PROXY").unwrap_or_default();
        // The matcher applies `*` to names only, but users expect it to cover IP addresses too.
        if exempt.split(',').any(|host| host.trim() == "*") {
            return Self::default();
        }
        Self {
            http: set("HTTP_PROXY").or_else(|| set("ALL_PROXY")),
            https: set("HTTPS_PROXY").or_else(|| set("ALL_PROXY")),
            exempt: format!("{LOOPBACK},{}", exempt.replace("*.", ".")),
        }
    }

    pub(super) fn matcher(&self) -> Matcher {
        Matcher::builder()
            .http(self.http.as_deref().unwrap_or_default())
            .https(self.https.as_deref().unwrap_or_default())
            .no(&self.exempt)
            .build()
    }
}

/// Whether the host of a URL is `localhost` or a loopback address.
#[must_use]
pub fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}
