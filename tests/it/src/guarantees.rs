//! Tests for the statements of docs/guarantees.md and docs/stores.md that no other module covers.
