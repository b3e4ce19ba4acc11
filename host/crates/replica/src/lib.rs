//! Replicated services. Each has a group, whose state survives host failures.
//!
//! [`member`] is one replica: [`group`] creates and applies entries, and a [consensus
//! engine](consensus) replicates them to a majority. The same code runs in production and in the
//! simulator. A command runs once, on the leader. The log [`entry`] records what it changed, so
//! applying an entry runs no guest code.
//!
//! # Invariants
//! - A replica starts no threads and reads no clock. It takes events and returns actions.
//! - A leader serves only after it has applied the first entry of its term.

#![warn(unreachable_pub)]

pub mod bytes;
pub mod chunks;
pub mod consensus;
pub mod discovery;
pub mod draft;
pub mod entry;
pub mod event;
pub mod founding;
pub mod group;
pub mod identity;
pub mod keyspace;
pub mod member;
pub mod message;
pub mod messages;
pub mod mutant;
pub mod network;
pub mod published;
pub mod role;
pub mod roster;
mod schedule;
pub mod sessions;
pub mod slices;
pub mod snapshot_chunk;
pub mod time;
pub mod timers;
pub mod transaction;
pub mod window;
pub mod wit;
