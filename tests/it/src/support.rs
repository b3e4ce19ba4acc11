//! Helpers that start hosts, clusters and the servers around them.

pub mod cluster;
pub mod faulty_disk;
pub mod outside;
pub mod paths;
mod ports;
pub mod postgres_server;
pub mod test_host;
