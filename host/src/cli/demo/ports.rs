//! Port selection for the demo's hosts.

use crate::cli::pack::{Application, addressed};
use bookshop_os::Os;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Number of hosts in the shop, and the address keys of each host.
const HOSTS: u16 = 3;
const KEYS: [&str; 4] = ["http", "peer", "api", "admin"];

/// The first port of each kind, in the order of [`KEYS`]. The hosts use consecutive ports from
/// there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Ports([u16; 4]);

impl Ports {
    /// The ports in the cluster file and the manual, which commands use by default.
    pub(crate) const USUAL: Self = Self([8080, 7101, 7201, 9101]);
    /// The highest first port that leaves space for all the others.
    pub(crate) const FIRST_MAX: u16 = u16::MAX - HOSTS * 4;
    /// Search range for fallback ports, below the ephemeral range.
    const OTHERS: std::ops::Range<u16> = 8100..9100;

    /// Returns consecutive ports starting at `first`.
    #[must_use]
    pub(super) fn from(first: u16) -> Self {
        Self([0, 1, 2, 3].map(|kind| first + kind * HOSTS))
    }

    /// Returns the default ports if they are free, otherwise the first free consecutive set, or
    /// `None`.
    #[must_use]
    pub(super) fn free(os: &Os) -> Option<Self> {
        let others = Self::OTHERS.step_by(20).map(Self::from);
        let mut all = std::iter::once(Self::USUAL).chain(others);
        all.find(|ports| ports.are_free(os))
    }

    fn are_free(self, os: &Os) -> bool {
        let ports = self.0.into_iter().flat_map(|first| first..first + HOSTS);
        let mut addresses = ports.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        addresses.all(|address| os.network.listen(address).is_ok())
    }

    /// Returns the data directory name for a shop with these ports.
    #[must_use]
    pub(super) fn name(self) -> String {
        match self {
            Self::USUAL => "demo".to_owned(),
            Self([first, ..]) => format!("demo-{first}"),
        }
    }

    /// Rewrites the application to use these ports, and `http` as the shop's listen address.
    #[must_use]
    pub(crate) fn assign(self, application: Application, http: IpAddr) -> Application {
        let port = |host: u16, key: &str| {
            let kind = KEYS.iter().position(|it| *it == key)?;
            let address = match key {
                "http" => http,
                _ => Ipv4Addr::LOCALHOST.into(),
            };
            Some(SocketAddr::from((address, self.0[kind] + host)))
        };
        let text = addressed(&application.text, &KEYS, port);
        Application {
            text: text.expect("the file was already parsed"),
            ..application
        }
    }
}
