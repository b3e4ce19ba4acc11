//! A network with test-defined DNS names and connection owners. Its connections are real ones on
//! loopback.

use bookshop_os::Os;
use bookshop_os::network::{ConnectFuture, Network, ResolveFuture, TcpListener};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

pub mod server;

type Names = dyn Fn(&str) -> ResolveFuture + Send + Sync;
type Users = dyn Fn(SocketAddr) -> io::Result<Option<u32>> + Send + Sync;

struct Own {
    real: Arc<dyn Network>,
    names: Box<Names>,
    /// `None` uses the machine's real connection owners.
    users: Option<Box<Users>>,
    /// A remote address that is mapped to loopback.
    elsewhere: Option<IpAddr>,
}

impl Own {
    fn real_address(&self, address: SocketAddr) -> SocketAddr {
        match self.elsewhere == Some(address.ip()) {
            true => SocketAddr::from(([127, 0, 0, 1], address.port())),
            false => address,
        }
    }
}

impl Network for Own {
    fn listen(&self, address: SocketAddr) -> io::Result<TcpListener> {
        self.real.listen(self.real_address(address))
    }

    fn close_inherited(&self) {
        self.real.close_inherited();
    }

    fn connect(&self, address: SocketAddr) -> ConnectFuture {
        let address = self.real_address(address);
        assert!(
            address.ip().is_loopback(),
            "tests must only connect to loopback"
        );
        self.real.connect(address)
    }

    fn resolve(&self, name: &str) -> ResolveFuture {
        (self.names)(name)
    }

    fn owners(&self, connections: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
        match &self.users {
            Some(users) => connections
                .iter()
                .map(|(theirs, _)| users(*theirs))
                .collect(),
            None => self.real.owners(connections),
        }
    }
}

/// Returns an `Os` that resolves DNS names with `names`.
pub fn with_names(names: impl Fn(&str) -> ResolveFuture + Send + Sync + 'static) -> Os {
    let os = Os::real();
    let network = Own {
        real: Arc::clone(&os.network),
        names: Box::new(names),
        users: None,
        elsewhere: None,
    };
    Os {
        network: Arc::new(network),
        ..os
    }
}

/// Returns an `Os` in which `users` maps a connection's source address to its owner.
pub fn with_users(
    users: impl Fn(SocketAddr) -> io::Result<Option<u32>> + Send + Sync + 'static,
) -> Os {
    let os = Os::real();
    let network = Own {
        real: Arc::clone(&os.network),
        names: Box::new(|_| found(&[])),
        users: Some(Box::new(users)),
        elsewhere: None,
    };
    Os {
        network: Arc::new(network),
        ..os
    }
}

/// Returns an `Os` in which `address` also reaches this machine, and all connections belong to
/// `user`.
pub fn with_address(address: IpAddr, user: u32) -> Os {
    let os = Os::real();
    let network = Own {
        real: Arc::clone(&os.network),
        names: Box::new(|_| found(&[])),
        users: Some(Box::new(move |_| Ok(Some(user)))),
        elsewhere: Some(address),
    };
    Os {
        network: Arc::new(network),
        ..os
    }
}

/// Returns an immediately ready resolver result.
pub fn found(addresses: &[IpAddr]) -> ResolveFuture {
    let found = match addresses.is_empty() {
        true => Err(io::ErrorKind::NotFound.into()),
        false => Ok(addresses.to_vec()),
    };
    Box::pin(std::future::ready(found))
}
