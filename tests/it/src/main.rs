//! Integration tests with real components, in-process hosts and the binary.
//!
//! They need the binary and the guests in the target directory. `cargo xtask test` builds both
//! first.

mod admin;
mod api;
mod capabilities;
mod cli;
mod control;
mod courses;
mod durability;
mod guarantees;
mod http_port;
mod packaging;
mod peers;
mod replication;
mod sandbox;
mod shop;
mod support;
mod swaps;
