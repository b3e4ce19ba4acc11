//! Shared code for TCP servers: a single long-lived instance that serves thousands of concurrent
//! connections.
//!
//! A server defines its responses in a [`Conversation`], which never blocks and does not use
//! sockets, so it can be tested without them. [`serve`] does the rest.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod connection;
mod server;
mod settings;

pub use server::serve;

/// The protocol handler for one connection.
pub trait Conversation {
    /// Handles a non-empty chunk of received bytes, split arbitrarily by the network, and appends
    /// the response to `answer`.
    fn hear(&mut self, bytes: &[u8], answer: &mut Vec<u8>) -> Next;

    /// Handles the end of the client's input. The client may still be reading.
    fn end(&mut self, answer: &mut Vec<u8>);
}

/// The server's action after sending a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Continues reading.
    Listen,
    /// Closes the connection.
    Close,
}
