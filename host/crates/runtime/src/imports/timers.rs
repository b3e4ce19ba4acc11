//! `bookshop:platform/timers`: timers that are as durable as the service's state.

use crate::imports::capability::{Capability, Link, Requirement};
use crate::imports::{CallState, HasCallState, StoreData};
use wasmtime::component::HasSelf;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/timers"],
    requirement: Requirement::REPLICATED,
    link: Link::Shared(|linker| {
        timers::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    handler: Some("bookshop:platform/timer-handler"),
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
        inline: "package host:timers; world imports { import bookshop:platform/timers@0.1.0; }",
        world: "host:timers/imports",
        imports: { default: trappable },
    });
}
use generated::bookshop::platform::timers;

impl timers::Host for CallState {
    fn set(&mut self, key: String, after_ms: u64, payload: Vec<u8>) -> wasmtime::Result<()> {
        Ok(self.work()?.set_timer(key, after_ms, payload)?)
    }

    fn cancel(&mut self, key: String) -> wasmtime::Result<bool> {
        Ok(self.work()?.cancel_timer(key)?)
    }
}
