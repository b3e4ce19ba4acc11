//! Packed applications and OCI registries.

mod packed;
mod registries;
