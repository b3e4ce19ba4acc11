//! Echoes the first data of each TCP connection once. See docs/courses.md.

mod echo;

use echo::Echo;
use wasip3::exports::cli::run::Guest;

/// Default port.
const PORT: u16 = 12_344;

/// The component.
pub struct EchoServer;

#[cfg(target_arch = "wasm32")]
mod export {
    #![allow(unsafe_code, reason = "generated")]
    use super::EchoServer;
    wasip3::cli::command::export!(EchoServer);
}

impl Guest for EchoServer {
    async fn run() -> Result<(), ()> {
        let served = tcp_server::serve(PORT, Echo::default).await;
        served.map_err(|error| eprintln!("{error}"))
    }
}
