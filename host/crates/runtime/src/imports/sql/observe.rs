//! Shows a guest's SQL in its trace, and records it if it is slow. The functions of the `sql` import
//! hold an [`Observation`] while they wait for a result. Parameters must never be passed here.

use crate::imports::CallState;
use crate::imports::capability::{Capability, State};
use crate::service::Service;
use bookshop_telemetry::statements::{SLOW_THRESHOLD, SlowStatements, StatementText};
use bookshop_telemetry::traces::Part;
use std::sync::Arc;
use std::time::Duration;

/// Holds each service's slow statements. It has no interface.
pub(in crate::imports) const CAPABILITY: Capability = Capability {
    state: Some(|_| State::new(SlowStatements::default())),
    ..Capability::DEFAULT
};

/// A running statement, batch, script or commit. It ends on drop, so a statement that outlasts its
/// call is recorded too.
pub(super) struct Observation {
    service: Arc<Service>,
    text: StatementText,
    began: Duration,
    /// `None` if the call's trace is not recorded.
    part: Option<Part>,
}

impl Observation {
    /// Begins to observe `statements`, which `call` runs together.
    #[must_use]
    pub(super) fn begin<'a>(
        call: &CallState,
        statements: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let text = StatementText::new(statements);
        let began = call.service.os.clock.monotonic();
        let notes = call.envelope.notes.as_ref();
        Self {
            service: Arc::clone(&call.service),
            part: notes.and_then(|notes| Part::statement(notes, &text, began)),
            text,
            began,
        }
    }
}

impl Drop for Observation {
    fn drop(&mut self) {
        let clock = &self.service.os.clock;
        let now = clock.monotonic();
        if let Some(part) = self.part.take() {
            part.end(now);
        }
        let took = now.saturating_sub(self.began);
        if took >= SLOW_THRESHOLD {
            let slow: &SlowStatements = self.service.capabilities.get();
            slow.record(&self.text, took, clock.wall());
        }
    }
}
