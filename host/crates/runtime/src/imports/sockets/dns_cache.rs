//! Cache of the addresses that the host names in a service's grants recently resolved to.
//!
//! A component resolves a name and then connects to an address. A name may resolve differently each
//! time, so the component's own lookup results stay valid for a while. Only other addresses trigger
//! a new, rate-limited lookup.

use bookshop_os::Os;
use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How long a resolved address stays valid: longer than a client needs to connect after a lookup,
/// including one reconnect.
const REMEMBERED: Duration = Duration::from_secs(60);
/// Minimum time between lookups triggered by an address that is not cached for the name.
const ASK_AGAIN: Duration = Duration::from_secs(5);
/// Maximum cached addresses per name. The oldest are evicted. A resolver may return a few addresses
/// of a large set each time.
const ADDRESSES_MAX: usize = 256;

/// The cache of one service on one host. It holds only granted names, so the configuration bounds
/// its size.
#[derive(Default)]
pub(super) struct DnsCache(Mutex<BTreeMap<String, DnsEntry>>);

#[derive(Default)]
struct DnsEntry {
    /// Addresses with their expiry times, newest last.
    addresses: Vec<(IpAddr, Duration)>,
    asked_at: Option<Duration>,
}

impl DnsCache {
    /// Resolves a name and caches its addresses.
    ///
    /// # Errors
    /// The resolver's error.
    pub(super) async fn look_up(&self, name: &str, os: &Os) -> io::Result<Vec<IpAddr>> {
        let found = os.network.resolve(name).await;
        let now = os.clock.monotonic();
        let mut names = self.lock();
        let known = names.entry(name.to_owned()).or_default();
        known.asked_at = Some(now);
        let found = found?;
        known
            .addresses
            .retain(|(address, until)| *until > now && !found.contains(address));
        let until = now.saturating_add(REMEMBERED);
        known.addresses.extend(found.iter().map(|it| (*it, until)));
        let excess = known.addresses.len().saturating_sub(ADDRESSES_MAX);
        known.addresses.drain(..excess);
        Ok(found)
    }

    /// Returns whether `name` resolves to `address`, or did so recently.
    pub(super) async fn has(&self, name: &str, address: IpAddr, os: &Os) -> bool {
        let now = os.clock.monotonic();
        if let Some(known) = self.lock().get(name) {
            let is_it = |(other, until): &(IpAddr, Duration)| *other == address && *until > now;
            if known.addresses.iter().any(is_it) {
                return true;
            }
            let asked = known.asked_at.map(|asked| now.saturating_sub(asked));
            if asked.is_some_and(|ago| ago < ASK_AGAIN) {
                return false;
            }
        }
        let found = self.look_up(name, os).await;
        found.is_ok_and(|found| found.contains(&address))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, DnsEntry>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::fake::ManualClock;
    use bookshop_os::network::{ConnectFuture, Network, ResolveFuture, TcpListener};
    use std::net::SocketAddr;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU8, Ordering};

    /// Resolves a name to 10.0.0.1 on the first lookup, then to 10.0.0.2, and so on.
    #[derive(Default)]
    struct InTurn(AtomicU8);

    impl Network for InTurn {
        fn listen(&self, _address: SocketAddr) -> io::Result<TcpListener> {
            Err(io::ErrorKind::Unsupported.into())
        }

        fn close_inherited(&self) {}

        fn connect(&self, _address: SocketAddr) -> ConnectFuture {
            Box::pin(std::future::ready(Err(io::ErrorKind::Unsupported.into())))
        }

        fn resolve(&self, _name: &str) -> ResolveFuture {
            let turn = self.0.fetch_add(1, Ordering::Relaxed) + 1;
            Box::pin(std::future::ready(Ok(vec![address(turn)])))
        }

        fn owners(&self, _: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    fn address(turn: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, turn])
    }

    #[tokio::test]
    async fn what_a_lookup_found_is_the_name_though_the_next_finds_something_else() {
        let (clock, network) = (
            Arc::new(ManualClock::default()),
            Arc::new(InTurn::default()),
        );
        let os = Os {
            clock: Arc::clone(&clock) as Arc<dyn bookshop_os::Clock>,
            network: Arc::clone(&network) as Arc<dyn Network>,
            ..Os::real()
        };
        let names = DnsCache::default();
        for turn in 1..=3 {
            let found = names.look_up("shop.test", &os).await.expect("it resolves");
            assert_eq!(found, [address(turn)]);
        }
        for turn in 1..=3 {
            assert!(names.has("shop.test", address(turn), &os).await);
        }
        // Trying many addresses must not cause one lookup each.
        for turn in 4..=200 {
            assert!(!names.has("shop.test", address(turn), &os).await);
        }
        assert_eq!(network.0.load(Ordering::Relaxed), 3);
        clock.advance(ASK_AGAIN);
        assert!(names.has("shop.test", address(4), &os).await);
        clock.advance(REMEMBERED);
        assert!(!names.has("shop.test", address(1), &os).await);
    }
}
