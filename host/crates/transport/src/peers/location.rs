//! A peer's network location: a fixed address, or a DNS name resolved on each connection.

use bookshop_config::Host;
use bookshop_os::Os;
use bookshop_os::clock::{Elapsed, timeout};
use bookshop_os::network::{ResolveFuture, TcpStream};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The DNS timeout before falling back to the last address. Well within the one-second connect
/// timeout.
const LOOKUP_PATIENCE: Duration = Duration::from_millis(250);

/// A host's network location.
pub struct PeerLocation {
    /// The DNS name, or `None` if the configuration gives an address.
    machine: Option<String>,
    /// The address. For a DNS name, the address of the last successful connection.
    address: Mutex<SocketAddr>,
    /// Whether a connection by name has ever succeeded.
    was_reached: AtomicBool,
    /// The lookup in flight.
    lookup: tokio::sync::Mutex<Option<ResolveFuture>>,
}

impl PeerLocation {
    /// Creates the location from the configuration.
    #[must_use]
    pub fn new(host: &Host) -> Self {
        Self {
            machine: host.machine.clone(),
            address: Mutex::new(host.peer),
            was_reached: AtomicBool::new(false),
            lookup: tokio::sync::Mutex::default(),
        }
    }

    fn known(&self) -> MutexGuard<'_, SocketAddr> {
        self.address.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the last known address.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        *self.known()
    }

    /// Records the listen address that the host reported. Returns the old and new addresses if they
    /// differ.
    pub fn moved(&self, said: SocketAddr) -> Option<(SocketAddr, SocketAddr)> {
        if self.machine.is_some() {
            // Only this host knows how the name resolves from here.
            return None;
        }
        let mut known = self.known();
        // A host that listens on the wildcard address does not know which of its addresses is
        // reachable from here.
        let address = if said.ip().is_unspecified() {
            SocketAddr::new(known.ip(), said.port())
        } else {
            said
        };
        let before = std::mem::replace(&mut *known, address);
        (before != address).then_some((before, address))
    }

    /// Connects to the host. A DNS name is resolved each time, because its addresses may change.
    ///
    /// # Errors
    /// A message that explains why the host is unreachable.
    pub async fn connect(&self, os: &Os) -> Result<(SocketAddr, TcpStream), String> {
        let known = self.address();
        let ips = match &self.machine {
            None => vec![known.ip()],
            Some(machine) => {
                let lookup = self.look_up(machine, os);
                let found = match self.was_reached.load(Ordering::Relaxed) {
                    true => timeout(os.clock.as_ref(), LOOKUP_PATIENCE, lookup).await,
                    false => Ok(lookup.await),
                };
                let found = found.unwrap_or_else(|Elapsed| Ok(vec![known.ip()]));
                found.map_err(|error| format!("cannot be resolved as {machine}: {error}"))?
            }
        };
        let mut why = "has no address".to_owned();
        for ip in ips {
            let address = SocketAddr::new(ip, known.port());
            match os.network.connect(address).await {
                Ok(stream) => {
                    if self.machine.is_some() {
                        *self.known() = address;
                        self.was_reached.store(true, Ordering::Relaxed);
                    }
                    return Ok((address, stream));
                }
                Err(error) => why = format!("cannot be reached at {address}: {error}"),
            }
        }
        Err(why)
    }

    /// Resolves `machine`. A lookup occupies a thread until it ends, even if abandoned, so the next
    /// caller resumes an abandoned one.
    async fn look_up(&self, machine: &str, os: &Os) -> io::Result<Vec<IpAddr>> {
        let mut lookup = self.lookup.lock().await;
        let found = lookup
            .get_or_insert_with(|| os.network.resolve(machine))
            .await;
        *lookup = None;
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_config::Config;
    use bookshop_os::Network;
    use bookshop_os::network::{ConnectFuture, TcpListener};
    use std::path::Path;
    use std::sync::Arc;

    /// The real network with fixed DNS results. With no addresses, lookups hang.
    struct Named(Arc<dyn Network>, Vec<IpAddr>);

    impl Network for Named {
        fn listen(&self, address: SocketAddr) -> io::Result<TcpListener> {
            self.0.listen(address)
        }

        fn close_inherited(&self) {}

        fn connect(&self, address: SocketAddr) -> ConnectFuture {
            self.0.connect(address)
        }

        fn resolve(&self, _name: &str) -> ResolveFuture {
            let found = self.1.clone();
            match found.is_empty() {
                true => Box::pin(std::future::pending()),
                false => Box::pin(async move { Ok(found) }),
            }
        }

        fn owners(&self, _: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    #[tokio::test]
    async fn a_name_is_followed_to_where_somebody_listens() {
        let os = Os::real();
        let listener = os.network.listen("127.0.0.1:0".parse().expect("one"));
        let listener = listener.expect("a port is free");
        let port = listener.local_addr().expect("the listener is bound").port();
        let text = format!(
            "[cluster]\nname = \"c\"\n[[host]]\nname = \"a\"\nhttp = \"127.0.0.1:1\"\npeer = \"machine.test:{port}\"\napi = \"127.0.0.1:3\"\nadmin = \"127.0.0.1:4\"\n"
        );
        let config = Config::parse(Path::new("c"), &text).expect("a file");
        let place = PeerLocation::new(&config.hosts[0]);
        let moving = |ips: &[&str]| {
            let ips = ips.iter().map(|ip| ip.parse().expect("one")).collect();
            let network = Arc::new(Named(Arc::clone(&os.network), ips));
            Os {
                network,
                ..os.clone()
            }
        };
        // Nothing listens on the first address.
        let (address, _) = place
            .connect(&moving(&["127.0.0.2", "127.0.0.1"]))
            .await
            .expect("the second address is listening");
        assert_eq!(address.to_string(), format!("127.0.0.1:{port}"));
        assert_eq!(place.address(), address);
        assert_eq!(place.moved("127.0.0.9:1".parse().expect("one")), None);
        let why = place
            .connect(&moving(&["127.0.0.2"]))
            .await
            .expect_err("nobody");
        assert!(why.contains("127.0.0.2"), "{why}");

        // While a lookup hangs, the last address is used and no new lookup starts. A new one would
        // return a dead address.
        for os in [moving(&[]), moving(&["127.0.0.2"])] {
            let reached = place.connect(&os).await;
            assert_eq!(reached.map(|(at, _)| at), Ok(address));
        }
    }
}
