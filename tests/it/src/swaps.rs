//! Replacing a component under load.

pub mod canaries;
mod evolution;
mod replicated;
pub mod stateless;
