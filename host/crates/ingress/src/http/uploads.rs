//! Limits how many of a service's slots one address may hold with uploads in progress.
//!
//! Small requests are read before they take a slot, so this applies only to large ones. A load
//! balancer has one address for many clients, and gets the same share as any other address: half.

use bookshop_call::dispatch::ServiceId;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// One address may hold a service's slots divided by this, but at least one.
const SHARE: u32 = 2;

/// The uploads on one host. Clones share the counts.
#[derive(Clone, Default)]
pub struct Uploads(Arc<Mutex<BTreeMap<Key, u32>>>);

type Key = (ServiceId, IpAddr);

/// One upload, counted until it completes or is abandoned.
pub struct Upload {
    uploads: Uploads,
    key: Key,
}

impl Uploads {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Key, u32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts an upload to `service`, which has `places` slots. Returns `None` if `address` has
    /// used its share.
    #[must_use]
    pub fn begin(&self, service: ServiceId, address: IpAddr, places: u32) -> Option<Upload> {
        let key = (service, client(address));
        let mut counts = self.lock();
        let count = counts.entry(key).or_default();
        if *count >= (places / SHARE).max(1) {
            return None;
        }
        *count += 1;
        Some(Upload {
            uploads: self.clone(),
            key,
        })
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        let mut counts = self.uploads.lock();
        if let Some(count) = counts.get_mut(&self.key) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.key);
            }
        }
    }
}

/// Returns the key that identifies a client. An IPv6 client typically has a whole /64.
fn client(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V4(address) => address.into(),
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_address_leaves_half_to_others() {
        let (uploads, service) = (Uploads::default(), ServiceId(3));
        let begin = |address: &str, places| {
            uploads.begin(service, address.parse().expect("an address"), places)
        };
        let first: Vec<_> = (0..5).map(|_| begin("2001:db8::1", 8)).collect();
        assert_eq!(first.iter().flatten().count(), 4);
        assert!(begin("2001:db8::2", 8).is_none(), "the same network");
        assert!(begin("192.0.2.1", 8).is_some());
        drop(first);
        assert!(begin("2001:db8::2", 1).is_some());
        assert!(uploads.lock().is_empty());
    }
}
