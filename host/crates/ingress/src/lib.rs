//! Requests from outside the cluster: HTTP for services that handle it, and `api` for clients that
//! call any function.

pub mod accepting;
pub mod api;
pub mod arrival;
pub mod crowd;
pub mod http;
pub mod origin;
