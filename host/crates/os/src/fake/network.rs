//! A network that resolves names from a table and records connection attempts. It opens no socket.

use crate::network::{ConnectFuture, Network, ResolveFuture, TcpListener};
use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// A network on which every connection is refused.
#[derive(Default)]
pub struct RecordingNetwork(Mutex<Records>);

#[derive(Default)]
struct Records {
    answers: VecDeque<(String, Vec<IpAddr>)>,
    attempts: Vec<SocketAddr>,
}

impl RecordingNetwork {
    /// Queues the answer for one lookup of `name`. A lookup without a queued answer fails.
    pub fn answer(&self, name: &str, addresses: Vec<IpAddr>) {
        let answer = (name.to_owned(), addresses);
        self.records().answers.push_back(answer);
    }

    /// Returns the addresses of the connection attempts since the previous call.
    pub fn take_attempts(&self) -> Vec<SocketAddr> {
        std::mem::take(&mut self.records().attempts)
    }

    fn records(&self) -> MutexGuard<'_, Records> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Network for RecordingNetwork {
    fn listen(&self, _: SocketAddr) -> io::Result<TcpListener> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn close_inherited(&self) {}

    fn connect(&self, address: SocketAddr) -> ConnectFuture {
        self.records().attempts.push(address);
        Box::pin(async { Err(io::ErrorKind::ConnectionRefused.into()) })
    }

    fn resolve(&self, name: &str) -> ResolveFuture {
        let answers = &mut self.records().answers;
        let index = answers.iter().position(|(known, _)| known == name);
        let found = index.and_then(|index| answers.remove(index));
        let found = found.map(|(_, addresses)| addresses);
        Box::pin(async { found.ok_or_else(|| io::ErrorKind::NotFound.into()) })
    }

    fn owners(&self, _: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
