//! `bookshop:platform/outbox`: outgoing calls that commit atomically with a command's writes.

use crate::imports::capability::{Capability, Link, Requirement};
use crate::imports::{CallState, HasCallState, StoreData};
use bookshop_replica::transaction::Message;
use wasmtime::component::HasSelf;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/outbox"],
    requirement: Requirement::REPLICATED,
    link: Link::Shared(|linker| {
        outbox::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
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
        inline: "package host:outbox; world imports { import bookshop:platform/outbox@0.1.0; }",
        world: "host:outbox/imports",
        imports: { default: trappable },
    });
}
use generated::bookshop::platform::outbox;

impl outbox::Host for CallState {
    fn send(
        &mut self,
        target: String,
        function: String,
        arguments: String,
        reply_tag: String,
    ) -> wasmtime::Result<Result<(), String>> {
        let found = self
            .dispatch
            .address(&self.service.config, &target, &function, &arguments);
        let address = match found {
            Ok(address) => address,
            Err(message) => return Ok(Err(message)),
        };
        self.work()?.send(Message {
            service: address.service,
            interface: address.interface,
            function: address.function,
            arguments,
            tag: reply_tag,
        })?;
        Ok(Ok(()))
    }
}
