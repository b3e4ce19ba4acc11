//! The cluster's own state: the active cluster file, who may change it, and each host's progress
//! with it.
//!
//! The state lives in `control`, an ordinary replicated service with a built-in component
//! ([`code`]). [`registry`] is its client. [`difference`] describes and validates the changes in a
//! new file, and [`components`] identifies the code that a file refers to. Each host persists its
//! adopted revision for the next start ([`host_revision`]), and `node::rollout` moves it to the
//! active revision. If `control` loses its quorum, services keep running and only applying a file
//! fails.
//!
//! # Invariants
//! - A revision is applied only on top of the revision that it was compared with.
//! - A change that would lose data is refused unless the operator accepts the loss.

#![warn(unreachable_pub)]

pub mod code;
pub mod components;
pub mod difference;
pub mod host_revision;
pub mod migrations;
pub mod registry;
pub mod rollout_status;

mod first_revision;

pub use first_revision::first_value;
