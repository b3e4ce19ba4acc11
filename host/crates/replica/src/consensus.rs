//! The interface between a replica and its consensus engine. In both production and simulation, the
//! implementation is the `components/platform/raft` component.

use super::window::Window;
use super::wit;
use std::sync::Arc;

/// The Raft component trapped or ran too long. Its last output is invalid, and it must be
/// restarted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct EngineError(pub String);

/// A consensus engine that runs one replica.
pub trait Consensus: Send {
    /// Returns the in-memory part of the group's log, which Raft reads during a call.
    fn window(&self) -> &Window;

    /// Returns the log window for the host to write.
    fn window_mut(&mut self) -> &mut Window;

    /// Delivers `events` to Raft, in order, at monotonic time `now_ms`.
    ///
    /// # Errors
    /// See [`EngineError`].
    fn step(&mut self, now_ms: u64, events: &[wit::Event]) -> Result<wit::Output, EngineError>;

    /// Returns Raft's status.
    ///
    /// # Errors
    /// See [`EngineError`].
    fn status(&mut self) -> Result<wit::Status, EngineError>;

    /// Restarts Raft on the same window.
    ///
    /// # Errors
    /// See [`EngineError`].
    fn restart(&mut self, boot: &wit::Boot) -> Result<wit::Output, EngineError>;
}

/// A type-erased consensus engine.
pub type Engine = Box<dyn Consensus>;

/// Creates and starts a replica's consensus engine.
pub type StartEngine =
    Arc<dyn Fn(Window, &wit::Boot) -> Result<(Engine, wit::Output), EngineError> + Send + Sync>;

impl Consensus for Engine {
    fn window(&self) -> &Window {
        (**self).window()
    }

    fn window_mut(&mut self) -> &mut Window {
        (**self).window_mut()
    }

    fn step(&mut self, now_ms: u64, events: &[wit::Event]) -> Result<wit::Output, EngineError> {
        (**self).step(now_ms, events)
    }

    fn status(&mut self) -> Result<wit::Status, EngineError> {
        (**self).status()
    }

    fn restart(&mut self, boot: &wit::Boot) -> Result<wit::Output, EngineError> {
        (**self).restart(boot)
    }
}
