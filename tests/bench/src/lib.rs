//! Benchmarks of the host: local and remote call overhead, cold start, memory, and the shop over
//! HTTP.
//!
//! README.md describes what each one measures and how. The `bench` binary runs them by name.
//! `benches/hop.rs` runs some of them under criterion, which compares against its previous run.
//! Nothing here is part of the host.

pub mod bare;
pub mod callees;
pub mod calls;
pub mod checkout;
pub mod child;
pub mod cluster;
pub mod cluster_file;
pub mod executions;
pub mod hello;
pub mod hop;
pub mod in_process;
pub mod languages;
pub mod loopback;
pub mod memory;
pub mod native;
pub mod noise;
pub mod order;
pub mod pair;
pub mod partitions;
pub mod partitions_load;
pub mod paths;
#[path = "../../it/src/support/ports.rs"]
pub mod ports;
pub mod process;
pub mod remote;
pub mod remote_load;
pub mod replicas;
pub mod replicas_failover;
pub mod replicas_host;
pub mod replicas_peers;
pub mod replicas_writers;
pub mod report;
pub mod scale;
pub mod scratch;
pub mod shop_client;
pub mod sockets;
pub mod spread;
pub mod sql;
pub mod sql_client;
pub mod sql_host;
pub mod sql_peers;
pub mod sql_table;
pub mod start;
pub mod state;
pub mod state_floor;
pub mod state_host;
pub mod state_load;
pub mod statistics;
pub mod sustained;
pub mod swap;
pub mod tonic;
pub mod traces;
pub mod two_hosts;
pub mod upgrade;
pub mod wrk;

/// A benchmark's result. Its rows go directly into the report.
pub type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;
