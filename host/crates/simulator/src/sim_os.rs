//! The clock, randomness and network of a simulated host: virtual time, seeded numbers and no
//! sockets.

use bookshop_os::entropy::Entropy;
use bookshop_os::fake::random::Random;
use bookshop_os::network::{ConnectFuture, Network, ResolveFuture, TcpListener};
use bookshop_os::{Clock, Os, disk};
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

/// A seeded entropy source.
pub(crate) struct SimEntropy(Mutex<Random>);

impl SimEntropy {
    /// Creates a generator from `seed`.
    #[must_use]
    pub(crate) fn new(seed: u64) -> Self {
        Self(Mutex::new(Random::new(seed)))
    }
}

impl Entropy for SimEntropy {
    fn fill(&self, bytes: &mut [u8]) {
        let mut random = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for chunk in bytes.chunks_mut(8) {
            chunk.copy_from_slice(&random.next().to_le_bytes()[..chunk.len()]);
        }
    }
}

/// A network without connectivity. Messages between services are simulation events instead.
struct NoNetwork;

impl Network for NoNetwork {
    fn listen(&self, _address: SocketAddr) -> io::Result<TcpListener> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn close_inherited(&self) {}

    fn connect(&self, _address: SocketAddr) -> ConnectFuture {
        Box::pin(std::future::ready(Err(io::ErrorKind::Unsupported.into())))
    }

    fn resolve(&self, _name: &str) -> ResolveFuture {
        Box::pin(std::future::ready(Err(io::ErrorKind::Unsupported.into())))
    }

    fn owners(&self, _: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// Builds the [`Os`] of a simulated host, whose log and state are on `blocks`.
#[must_use]
pub(crate) fn os(
    clock: &Arc<impl Clock + 'static>,
    seed: u64,
    blocks: Arc<dyn bookshop_os::BlockDisk>,
) -> Os {
    Os {
        clock: Arc::clone(clock) as Arc<dyn Clock>,
        // Whole files are read only before a simulation starts.
        disk: Arc::new(disk::RealDisk),
        blocks,
        entropy: Arc::new(SimEntropy::new(seed)),
        network: Arc::new(NoNetwork),
    }
}
