//! One process of the cluster: `[[host]]`.

use std::net::{IpAddr, SocketAddr};

use super::error::{InvalidValue, LocatedValue};
use super::name::HostName;
use super::section::Section;

/// One process of the cluster. Its addresses differ from those of every other host of the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Host {
    /// Name, unique in the file.
    pub name: HostName,
    /// Listen address for services with `http`. Port 0 selects a free port, here and below.
    pub http: SocketAddr,
    /// Listen address for other hosts.
    pub peer: SocketAddr,
    /// The machine name that other hosts connect to, on the port of `peer`. `None` if they connect
    /// to the `peer` address itself.
    pub machine: Option<String>,
    /// Listen address for calls from external clients.
    pub api: SocketAddr,
    /// Listen address for status, logs and admin commands. Loopback unless other machines need
    /// access.
    pub admin: SocketAddr,
}

impl Host {
    /// Returns the address that other hosts connect to, as written in the cluster file.
    #[must_use]
    pub fn reached_at(&self) -> String {
        match &self.machine {
            Some(machine) => format!("{machine}:{}", self.peer.port()),
            None => self.peer.to_string(),
        }
    }

    /// Returns whether the host runs on a separate machine and its admin address is reachable only
    /// from that machine.
    #[must_use]
    pub fn is_secluded(&self) -> bool {
        let is_elsewhere = self.machine.is_some() || !self.peer.ip().is_loopback();
        is_elsewhere && self.admin.ip().is_loopback()
    }
}

/// Names used by other entries in the data directory and the certificate directory, next to the
/// hosts' entries.
const RESERVED: [&str; 4] = ["authority", "certs", "compiled", "revoked"];

fn is_reserved(name: &str) -> bool {
    RESERVED.contains(&name) || name.ends_with("-key")
}

/// A partially parsed host.
pub(super) struct RawHost {
    pub name: Option<LocatedValue<HostName>>,
    pub http: Option<LocatedValue<SocketAddr>>,
    pub peer: Option<LocatedValue<SocketAddr>>,
    pub machine: Option<String>,
    pub api: Option<LocatedValue<SocketAddr>>,
    pub admin: Option<LocatedValue<SocketAddr>>,
}

impl RawHost {
    pub(crate) fn read(section: Section<'_>) -> Self {
        let name = section.text("name", str::parse::<HostName>);
        let section = match &name {
            Some(name) => section.renamed(name.value.as_str()),
            None => section,
        };
        if let Some(name) = name
            .as_ref()
            .filter(|name| is_reserved(name.value.as_str()))
        {
            section.problem(
                &name.place,
                format!(
                    "\"{}\" is reserved for the cluster's own files; choose another name, for example \"alpha\"",
                    name.value
                ),
            );
        }
        let admin = section.address("admin");
        // Hosts call each other on this address, so it must identify this host from every machine.
        if let Some(any) = admin
            .as_ref()
            .filter(|admin| admin.value.ip().is_unspecified())
        {
            let port = any.value.port();
            section.problem(
                &any.place,
                format!(
                    "other hosts cannot reach this host at {}; write a specific address of this host, or \"127.0.0.1:{port}\" for local access only",
                    any.value
                ),
            );
        }
        let listen = section.text("listen", |text| {
            text.parse::<IpAddr>().map_err(|_| {
                InvalidValue(format!(
                    "{text:?} is not an IP address; write an address of this machine, or \"::\" for all of them"
                ))
            })
        });
        let (mut peer, machine) = match section.address_or_name("peer") {
            Some(LocatedValue {
                value: (value, machine),
                place,
            }) => (Some(LocatedValue { value, place }), machine),
            None => (None, None),
        };
        match (&mut peer, listen) {
            (Some(peer), Some(listen)) if machine.is_some() => peer.value.set_ip(listen.value),
            (Some(_), Some(listen)) => section.problem(
                &listen.place,
                "peer is an IP address, which the host already listens on; remove this key, or use the machine's name in peer",
            ),
            (_, _) => {}
        }
        let host = Self {
            http: section.address("http"),
            peer,
            machine,
            api: section.address("api"),
            admin,
            name,
        };
        section.finish();
        host
    }

    /// Returns the addresses that parsed successfully.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = &LocatedValue<SocketAddr>> {
        [&self.http, &self.peer, &self.api, &self.admin]
            .into_iter()
            .flatten()
    }

    /// Returns whether `address` is this host's admin address.
    pub(crate) fn is_admin(&self, address: &LocatedValue<SocketAddr>) -> bool {
        self.admin
            .as_ref()
            .is_some_and(|admin| std::ptr::eq(admin, address))
    }

    /// Returns the host, or `None` if any part failed to parse.
    pub(crate) fn complete(self) -> Option<Host> {
        Some(Host {
            name: self.name?.value,
            http: self.http?.value,
            peer: self.peer?.value,
            machine: self.machine,
            api: self.api?.value,
            admin: self.admin?.value,
        })
    }
}
