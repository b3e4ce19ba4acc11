//! Calls between hosts, and the `peer` port.

mod api_garbage;
mod certificates;
mod checkouts;
pub mod cluster;
mod connection_floods;
mod deadlines;
mod garbage;
mod handlers;
pub mod impostor;
mod links;
mod load;
mod processes;
mod slow_clients;
