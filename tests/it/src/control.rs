//! Starting hosts and changing a running cluster.

pub mod apply;
mod lifecycle;
mod moving;
pub mod processes;
pub mod restart_in_place;
mod rollout;
mod startup;
