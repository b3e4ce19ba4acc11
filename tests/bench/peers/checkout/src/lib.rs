//! The checkout as five native processes over gRPC, and as one process with function calls.
//!
//! These are the baselines for `bench checkout`: a good conventional implementation, and the
//! physical limit.

pub mod clock;
pub mod journal;
pub mod logic;
pub mod order_id;
pub mod serve;

/// Messages and services of `proto/checkout.proto`. Their JSON form is the body of
/// `POST /checkout`.
pub mod proto {
    tonic::include_proto!("checkout");
}
