//! Function values in their in-memory, wire and human-readable forms.

#![warn(unreachable_pub)]

pub mod codec;
pub mod json;
pub mod partition;
pub mod payload;
pub mod vectors;
