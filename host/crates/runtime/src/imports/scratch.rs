//! `bookshop:platform/scratch`: expiring values shared by the calls of one service on this host.

use crate::imports::capability::{Capability, Link, State};
use crate::imports::{CallState, HasCallState, StoreData};
use bookshop_storage::scratch::{Scratch, ScratchError};
use std::time::Duration;
use wasmtime::component::HasSelf;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/scratch"],
    link: Link::Shared(|linker| {
        scratch::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    state: Some(|service| State::new(Scratch::new(service.limits.scratch_bytes))),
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
        inline: "package host:scratch; world imports { import bookshop:platform/scratch@0.1.0; }",
        world: "host:scratch/imports",
    });
}
use generated::bookshop::platform::scratch;

impl From<ScratchError> for scratch::ScratchError {
    fn from(error: ScratchError) -> Self {
        match error {
            ScratchError::Conflict(revision) => Self::Conflict(revision),
            ScratchError::TooLarge => Self::TooLarge,
            ScratchError::Full => Self::Full,
        }
    }
}

impl CallState {
    /// Returns the expiring values that the service's calls share on this host.
    pub(super) fn scratch(&self) -> &Scratch {
        self.service.capabilities.get()
    }
}

impl scratch::Host for CallState {
    fn get(&mut self, key: String) -> Option<(Vec<u8>, u64)> {
        let now = self.service.os.clock.monotonic();
        let (bytes, revision) = self.scratch().get(now, &key)?;
        Some((bytes.to_vec(), revision))
    }

    fn put_if(
        &mut self,
        key: String,
        revision: Option<u64>,
        value: Vec<u8>,
        ttl_ms: u64,
    ) -> Result<u64, scratch::ScratchError> {
        let (now, ttl) = (
            self.service.os.clock.monotonic(),
            Duration::from_millis(ttl_ms),
        );
        Ok(self.scratch().put_if(now, &key, revision, value, ttl)?)
    }

    fn delete_if(&mut self, key: String, revision: u64) -> Result<(), scratch::ScratchError> {
        let now = self.service.os.clock.monotonic();
        Ok(self.scratch().delete_if(now, &key, revision)?)
    }
}
