//! `bookshop:platform/context`: information about the current call.

use crate::imports::capability::{Capability, Link};
use crate::imports::{CallState, HasCallState, StateTransaction, StoreData};
use wasmtime::component::HasSelf;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/context"],
    link: Link::Shared(|linker| {
        context::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    ..Capability::DEFAULT
};

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/platform",
        inline: "package host:context; world imports { import bookshop:platform/context@0.1.0; }",
        world: "host:context/imports",
    });
}
use generated::bookshop::platform::context;

impl context::Host for CallState {
    fn now_ms(&mut self) -> u64 {
        match (&self.kept, self.service.config.replicated.is_some()) {
            (StateTransaction::Replicated(work), _) => work.time_ms(),
            // A query that has not read anything yet. Start it now, so that it sees a single time
            // throughout.
            (StateTransaction::Untouched | StateTransaction::Volatile(_), true) => {
                match self.work() {
                    Ok(work) => work.time_ms(),
                    Err(_no_state) => milliseconds(self.service.os.clock.wall()),
                }
            }
            (StateTransaction::Untouched | StateTransaction::Volatile(_), false) => {
                milliseconds(self.service.os.clock.wall())
            }
        }
    }

    fn call_id(&mut self) -> String {
        self.envelope.call_id().to_string()
    }

    fn caller(&mut self) -> String {
        self.envelope.caller.to_string()
    }

    fn deadline_ms(&mut self) -> Option<u64> {
        if self.lifecycle.is_some() {
            return None;
        }
        let deadline = match &self.answering {
            Some(answering) => answering.pace().deadline(),
            None => self.envelope.deadline,
        };
        let left = deadline.saturating_sub(self.service.os.clock.monotonic());
        // Guests subtract `now-ms` from the deadline, so both must come from the same clock.
        let now_ms = self.now_ms();
        Some(now_ms.saturating_add(milliseconds(left)))
    }
}

fn milliseconds(duration: std::time::Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
