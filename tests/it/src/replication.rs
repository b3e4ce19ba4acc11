//! Replicated and partitioned services on three hosts.

pub mod cluster;
mod disasters;
mod disks;
pub mod group_fixture;
mod joining;
mod kills;
mod large_commands;
pub mod load;
mod members;
mod network;
pub mod partitions;
mod registers;
mod repartitioning;
mod restarts;
