//! Shutdown reasons, and the signal for a restart in place: a new image of the binary in the same
//! process.
//!
//! This module only delivers the signal. The code that owns the host drains it and replaces the
//! process image.

use std::future::pending;
use tokio::sync::watch;

/// The reason why a host stops serving.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ShutdownReason {
    /// The host's state is no longer safe, for the given reason. The host must not be drained.
    Failed(String),
    /// A stop was requested.
    Stopped,
    /// A restart in the same process was requested.
    RestartInPlace,
}

/// The reason why a host cannot restart in place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RestartError {
    /// The host does not own its process.
    #[error(
        "this host is embedded in another program and cannot restart in place; stop the host and start it again"
    )]
    NotAlone,
}

/// A handle for requesting a restart in place. Clones refer to the same host.
#[derive(Debug, Clone)]
pub struct Restart(Option<watch::Sender<bool>>);

impl Restart {
    /// Creates a handle for a host that owns its process and awaits [`Restart::asked`].
    #[must_use]
    pub fn in_place() -> Self {
        Self(Some(watch::channel(false).0))
    }

    /// Creates a handle that refuses all requests, for a host embedded in another program.
    #[must_use]
    pub fn refused() -> Self {
        Self(None)
    }

    /// Requests that the host drain and restart. Returns immediately and is idempotent.
    ///
    /// # Errors
    /// See [`RestartError`].
    pub fn ask(&self) -> Result<(), RestartError> {
        let Self(Some(asked)) = self else {
            return Err(RestartError::NotAlone);
        };
        asked.send_replace(true);
        Ok(())
    }

    /// Waits until a restart is requested.
    pub async fn asked(&self) {
        match &self.0 {
            // `self` holds the sender, so the channel cannot close.
            Some(asked) => drop(asked.subscribe().wait_for(|asked| *asked).await),
            None => pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_wish_is_heard_also_by_who_listens_later() {
        let restart = Restart::in_place();
        let asker = restart.clone();
        assert_eq!(asker.ask(), Ok(()));
        assert_eq!(asker.ask(), Ok(()));
        restart.asked().await;
    }

    #[tokio::test]
    async fn a_host_inside_another_program_refuses() {
        assert_eq!(Restart::refused().ask(), Err(RestartError::NotAlone));
    }
}
