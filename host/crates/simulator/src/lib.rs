//! Deterministic simulation of hosts: their replicas, logs, state stores and real components, on
//! virtual time, simulated disks and a simulated network.
//!
//! A run depends only on its seed. The stateful core is the production code:
//! [`Member`](bookshop_replica::member::Member) with Raft, [`Log`](bookshop_storage::wal::Log),
//! [`Store`](bookshop_storage::state::Store), and guests run by
//! [`groups::run`](bookshop_groups::run). Threads, sockets and real files are not simulated, and
//! are covered by whole-process tests. [`world`] is the event loop, [`invariants`] hold for any
//! service, and each application provides a [`workload`].
//!
//! # Invariants
//! - The binary does not depend on this crate.

#![warn(unreachable_pub)]

mod calls;
mod clients;
mod clocks;
mod crashes;
mod databases;
mod engine;
mod events;
mod faults;
mod guests;
mod history;
mod host;
mod install;
mod invariants;
mod jobs;
mod leases;
mod members;
mod network;
mod node;
mod observations;
mod peers;
mod persistence;
mod phase;
mod plan;
mod queries;
mod run;
mod sim_os;
mod slices;
mod story;
mod swarm;
mod timeline;
mod upgrades;
mod workload;
mod world;

pub use bookshop_os::fake::random::Random;
pub use bookshop_runtime::imports::sql::client::Transaction;
pub use databases::{SqlCaller, SqlClient};
pub use guests::{Guests, GuestsError};
pub use host::HOSTS_MAX;
pub use plan::{AnyMutant, Faults, HostMutant, Plan, Report, Violation};
pub use workload::{ClientOutcome, CommittedEntry, Inspector, ObservedRead, Request, Workload};
pub use world::World;
