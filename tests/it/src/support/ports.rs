//! Allocates free ports for tests and benchmarks, which may run concurrently in many processes.

use std::fs::File;
use std::io::{Read, Seek, Write};
use std::net::TcpListener;
use std::ops::Range;
use std::path::Path;

/// Below the ephemeral range, where an outgoing connection could take a port between its allocation
/// and its use.
const PORTS: Range<u16> = 10_000..30_000;

/// Allocates free loopback ports in sequence. Callers that share `file` do not get the same port,
/// even across processes and before the port is bound.
///
/// # Panics
/// The file cannot be written, or too few ports are free.
pub fn free_ports(file: &Path, count: usize) -> Vec<u16> {
    let directory = file.parent().expect("file should have a parent directory");
    std::fs::create_dir_all(directory).expect("failed to create the directory");
    let file = File::options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(file);
    let mut file = file.expect("failed to open the port file");
    file.lock().expect("failed to lock the port file");
    let mut next = String::new();
    file.read_to_string(&mut next)
        .expect("failed to read the port file");
    let next = next.parse().ok().filter(|port| PORTS.contains(port));
    let next = next.unwrap_or(PORTS.start);
    let is_free = |port: &u16| TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let free = (next..PORTS.end).chain(PORTS.start..next).filter(is_free);
    let ports: Vec<u16> = free.take(count).collect();
    assert_eq!(ports.len(), count, "not enough free ports");
    file.set_len(0).expect("failed to truncate the port file");
    file.rewind().expect("failed to rewind the port file");
    write!(file, "{}", ports[count - 1] + 1).expect("failed to write the port file");
    ports
}
