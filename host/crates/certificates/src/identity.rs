//! The identity in a certificate: a subject alternative name in a private DNS domain.

use super::CertificateError;
use super::certificate::CertificateInfo;
use bookshop_config::{ClusterName, HostName};
use rustls::pki_types::{CertificateDer, ServerName};
use std::fmt;

/// The parent domain of all names. `internal` is reserved for private use, so no public CA signs
/// for it.
const DOMAIN: [&str; 2] = ["bookshop", "internal"];

/// The role that a certificate grants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// A cluster host, which accepts and opens peer connections.
    Host,
    /// An external client, which only connects to the api address.
    Client,
}

impl Role {
    /// Returns the display name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Host => "host",
            Self::Client => "client",
        }
    }

    /// Returns the label used in DNS names.
    fn label(self) -> &'static str {
        match self {
            Self::Host => "hosts",
            Self::Client => "clients",
        }
    }
}

/// The identity that a certificate asserts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identity {
    /// The cluster, as a [`ClusterName`].
    pub cluster: String,
    /// The name, with the syntax of a [`HostName`]. Unique per role within the cluster.
    pub name: String,
    /// Host or client.
    pub role: Role,
}

impl Identity {
    /// Returns the identity of a host.
    #[must_use]
    pub fn host(cluster: &ClusterName, name: &HostName) -> Self {
        Self::new(cluster, name, Role::Host)
    }

    /// Returns the identity of an external client.
    #[must_use]
    pub fn client(cluster: &ClusterName, name: &HostName) -> Self {
        Self::new(cluster, name, Role::Client)
    }

    pub(super) fn new(cluster: &ClusterName, name: &HostName, role: Role) -> Self {
        Self {
            cluster: cluster.to_string(),
            name: name.to_string(),
            role,
        }
    }

    /// Returns the caller name that services see, such as `client:reports`. Service names cannot
    /// contain a colon, so a client cannot impersonate a service.
    #[must_use]
    pub fn caller(&self) -> String {
        format!("{}:{}", self.role.name(), self.name)
    }

    /// Returns the name, role, cluster and domain as a DNS name:
    /// `alpha.hosts.bookshop.bookshop.internal`.
    pub(super) fn dns_name(&self) -> String {
        let [bookshop, internal] = DOMAIN;
        let Self {
            cluster,
            name,
            role,
        } = self;
        format!("{name}.{}.{cluster}.{bookshop}.{internal}", role.label())
    }

    /// Returns the TLS server name for connecting to this host.
    #[must_use]
    pub fn server_name(&self) -> ServerName<'static> {
        ServerName::try_from(self.dns_name())
            .expect("kebab-case names of at most 63 characters are valid DNS labels")
    }

    /// Parses a DNS name. Returns `None` if it has a different form.
    fn parse(dns_name: &str) -> Option<Self> {
        let mut labels = dns_name.split('.');
        let (name, role, cluster) = (labels.next()?, labels.next()?, labels.next()?);
        let role = [Role::Host, Role::Client]
            .into_iter()
            .find(|known| known.label() == role)?;
        let cluster: ClusterName = cluster.parse().ok()?;
        let name: HostName = name.parse().ok()?;
        labels.eq(DOMAIN).then(|| Self::new(&cluster, &name, role))
    }

    /// Returns the identity among a certificate's DNS names, if there is exactly one.
    pub(super) fn of_names<'a>(dns_names: impl Iterator<Item = &'a str>) -> Option<Self> {
        let mut found = dns_names.filter_map(Self::parse);
        let first = found.next()?;
        // A certificate with two identities would get the permissions of both, and has no
        // legitimate use.
        found.next().is_none().then_some(first)
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.role.name(), self.name)
    }
}

/// Returns the identity in the first certificate of an already verified chain. Performs no
/// verification itself.
///
/// # Errors
/// Returns [`CertificateError::Unnamed`] if the chain is empty, or its first certificate does not
/// have exactly one identity.
pub fn identity(chain: &[CertificateDer<'_>]) -> Result<Identity, CertificateError> {
    let first = chain.first().ok_or(CertificateError::Unnamed)?;
    let facts = CertificateInfo::read(first).map_err(|_| CertificateError::Unnamed)?;
    facts.identity.ok_or(CertificateError::Unnamed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    #[track_caller]
    fn check(dns_names: &str, expected: Expect) {
        let shown = Identity::of_names(dns_names.split_whitespace()).map_or_else(
            || "nobody".to_owned(),
            |who| format!("{who} of {}", who.cluster),
        );
        expected.assert_eq(&shown);
    }

    #[test]
    fn a_name_says_cluster_role_and_name() {
        check(
            "alpha.hosts.shop.bookshop.internal",
            expect!["host alpha of shop"],
        );
        check(
            "reports.clients.shop.bookshop.internal",
            expect!["client reports of shop"],
        );
        check(
            "example.org alpha.hosts.shop.bookshop.internal",
            expect!["host alpha of shop"],
        );
    }

    #[test]
    fn other_names_are_nobody() {
        for name in [
            "",
            "example.org",
            "alpha.hosts.shop.bookshop.internal.example.org",
            "a.alpha.hosts.shop.bookshop.internal",
            "*.hosts.shop.bookshop.internal",
            "Alpha.hosts.shop.bookshop.internal",
            "alpha.guests.shop.bookshop.internal",
            ".hosts.shop.bookshop.internal",
            "alpha.hosts.shop.bookshop",
            "alpha.hosts.shop.bookshop.internal.",
        ] {
            check(name, expect!["nobody"]);
        }
    }

    #[test]
    fn two_names_are_nobody() {
        check(
            "alpha.hosts.shop.bookshop.internal beta.hosts.shop.bookshop.internal",
            expect!["nobody"],
        );
    }

    #[test]
    fn the_longest_names_still_make_a_server_name() {
        let (cluster, name) = ("c".repeat(63), "h".repeat(63));
        let who = Identity::host(
            &cluster.parse().expect("a name"),
            &name.parse().expect("a name"),
        );
        assert_eq!(who.server_name().to_str(), who.dns_name());
        assert_eq!(who.caller(), format!("host:{name}"));
        assert_eq!(Identity::parse(&who.dns_name()), Some(who));
    }
}
