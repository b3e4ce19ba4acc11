//! A shared fatal error that requires the host to stop immediately.

use tokio::sync::watch;

/// Signals that the host must stop, because its memory and its disk may have diverged. Clones share
/// the first reported reason.
#[derive(Clone)]
pub struct FatalSignal(watch::Sender<Option<String>>);

impl Default for FatalSignal {
    fn default() -> Self {
        Self(watch::Sender::new(None))
    }
}

impl FatalSignal {
    /// Reports a fatal error.
    pub fn report(&self, reason: &str) {
        self.0.send_if_modified(|known| {
            let is_first = known.is_none();
            known.get_or_insert_with(|| reason.to_owned());
            is_first
        });
    }

    /// Returns the reason, if one was reported.
    #[must_use]
    pub fn reason(&self) -> Option<String> {
        self.0.borrow().clone()
    }

    /// Waits for a fatal error and returns its reason.
    pub async fn wait(&self) -> String {
        let mut reasons = self.0.subscribe();
        match reasons.wait_for(Option::is_some).await {
            Ok(reason) => reason.clone().unwrap_or_default(),
            // Unreachable, since `self` holds the sender.
            Err(_closed) => std::future::pending().await,
        }
    }
}
