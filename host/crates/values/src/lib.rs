//! Function values in their in-memory, wire and human-readable forms.
//!
//! # Invariants
//! - Decoding checks each length against the limits before it allocates.
//! - The binary encoding and the type hash are released formats.

#![warn(unreachable_pub)]

pub mod codec;
pub mod json;
pub mod partition;
pub mod payload;
pub mod vectors;
