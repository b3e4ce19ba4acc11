//! Echoes each line of a TCP connection until a line is `exit`. See docs/courses.md.

mod transcript;

use transcript::Transcript;
use wasip3::exports::cli::run::Guest;

/// Default port.
const PORT: u16 = 12_345;

/// The component.
pub struct Transcriptor;

#[cfg(target_arch = "wasm32")]
mod export {
    #![allow(unsafe_code, reason = "generated")]
    use super::Transcriptor;
    wasip3::cli::command::export!(Transcriptor);
}

impl Guest for Transcriptor {
    async fn run() -> Result<(), ()> {
        let served = tcp_server::serve(PORT, Transcript::default).await;
        served.map_err(|error| eprintln!("{error}"))
    }
}
