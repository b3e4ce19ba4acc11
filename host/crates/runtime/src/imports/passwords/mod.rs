//! `bookshop:platform/passwords`: password hashes that the host computes natively.
//!
//! [`format`] reads stored hashes, [`derivation`] limits and computes the functions, and [`queue`]
//! runs them outside the call threads. No error contains any part of a password or a hash, because
//! a caller may have swapped the two.

use crate::imports::capability::{Capability, Link, State};
use crate::imports::{CallState, HasCallState, StoreData};
use bookshop_os::usage;
use derivation::{Algorithm, Derivation};
use std::sync::Arc;
use wasmtime::component::HasSelf;

mod derivation;
mod format;
mod queue;

pub use derivation::PasswordError;
pub use format::StoredHash;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/passwords"],
    link: Link::Shared(|linker| {
        passwords::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    state: Some(|_| State::new(queue::Share::of_this_process())),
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
        inline: "package host:passwords; world imports { import bookshop:platform/passwords@0.1.0; }",
        world: "host:passwords/imports",
        imports: { default: async },
    });
}
use generated::bookshop::platform::passwords::{self, Digest};

impl CallState {
    /// Checks the limits, waits for the service's turn, and computes `derivation`.
    async fn derive(
        &mut self,
        derivation: Derivation,
        password: Vec<u8>,
    ) -> Result<Vec<u8>, PasswordError> {
        // Commands run one at a time, so every other write of the group would wait as well.
        if self.is_command() {
            return Err(PasswordError::InCommand);
        }
        let memory_kib = derivation.check(&password)?;
        let service = Arc::clone(&self.service);
        let work = move || {
            let before = usage::thread_cpu();
            let derived = derivation.derive(&password);
            let used = usage::thread_cpu().saturating_sub(before);
            service.figures.counters.computed(used);
            derived
        };
        let share = self.service.capabilities.get::<queue::Share>();
        share.run(memory_kib, work).await?
    }
}

impl passwords::Host for CallState {
    async fn hash(&mut self, password: String) -> Result<String, String> {
        let derivation = Derivation::recommended(self.service.os.entropy.as_ref());
        let salt = derivation.salt.clone();
        let derived = self.derive(derivation, password.into_bytes()).await?;
        Ok(format::recommended(&salt, &derived))
    }

    async fn verify(&mut self, password: String, hash: String) -> Result<bool, String> {
        let stored = StoredHash::parse(&hash)?;
        let derived = self.derive(stored.derivation.clone(), password.into_bytes());
        Ok(stored.matches(&derived.await?))
    }

    async fn needs_rehash(&mut self, hash: String) -> bool {
        !StoredHash::parse(&hash).is_ok_and(|stored| stored.derivation.is_recommended())
    }

    async fn pbkdf2(
        &mut self,
        digest: Digest,
        password: Vec<u8>,
        salt: Vec<u8>,
        iterations: u32,
        length: u32,
    ) -> Result<Vec<u8>, String> {
        let algorithm = Algorithm::Pbkdf2 { digest, iterations };
        let derivation = Derivation::new(algorithm, salt, length as usize);
        Ok(self.derive(derivation, password).await?)
    }

    async fn scrypt(
        &mut self,
        password: Vec<u8>,
        salt: Vec<u8>,
        n: u32,
        r: u32,
        p: u32,
        length: u32,
    ) -> Result<Vec<u8>, String> {
        let derivation = Derivation::new(Algorithm::Scrypt { n, r, p }, salt, length as usize);
        Ok(self.derive(derivation, password).await?)
    }
}

#[cfg(test)]
mod tests;
