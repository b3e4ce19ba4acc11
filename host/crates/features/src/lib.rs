//! Depends on every third-party crate of the binary, and contains no code.
//!
//! Cargo unifies features only among the packages of one command. Each crate of the host has this
//! one as a dev-dependency, so its tests reuse the dependencies that the binary compiled. Otherwise
//! testing one crate would compile wasmtime again with fewer features.
