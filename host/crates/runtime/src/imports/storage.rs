//! `bookshop:platform/storage`: the service's ordered key-value state. A call's writes commit
//! atomically when it succeeds.

use crate::imports::capability::{Capability, Link, REPLICATED_LINE, Requirement};
use crate::imports::{CallState, HasCallState, NoState, StateTransaction, StoreData};
use bookshop_config::ServiceConfig;
use bookshop_replica::transaction::{CallTransaction, TransactionError};
use bookshop_storage::volatile::{Full, Transaction};
use wasmtime::component::HasSelf;

pub(super) const VOLATILE_LINE: &str = r#"storage = "volatile""#;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/storage"],
    requirement: Requirement::Setting {
        is_met: has_state,
        line: |reaches_outside| match reaches_outside {
            true => VOLATILE_LINE,
            false => REPLICATED_LINE,
        },
    },
    link: Link::Shared(|linker| {
        storage::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    ..Capability::DEFAULT
};

/// Returns whether a service has state of either kind.
pub(super) fn has_state(service: &ServiceConfig) -> bool {
    service.storage.is_some() || service.replicated.is_some()
}

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/platform",
        inline: "package host:storage; world imports { import bookshop:platform/storage@0.1.0; }",
        world: "host:storage/imports",
        imports: { default: trappable },
    });
}
use generated::bookshop::platform::storage;

/// Maximum keys returned by one scan. The caller continues from the last key.
const SCAN_MAX: usize = 10_000;

/// A key with its value.
pub(super) type Pair = (Vec<u8>, Vec<u8>);

/// The transaction that backs this call's storage.
pub(super) enum BackingTransaction<'a> {
    /// State that is lost when the host stops.
    Volatile(&'a mut Transaction),
    /// State persisted in the log and the state store.
    Replicated(&'a mut CallTransaction),
}

impl CallState {
    /// Returns the call's transaction on its service's keys, starting it if necessary.
    ///
    /// # Errors
    /// See [`NoState`].
    pub(super) fn place(&mut self) -> Result<BackingTransaction<'_>, NoState> {
        if self.lifecycle.is_some() {
            return Err(NoState::Daemon);
        }
        if let (StateTransaction::Untouched, Some(storage)) = (&self.kept, &self.service.storage) {
            self.kept = StateTransaction::Volatile(storage.begin());
        }
        if !matches!(self.kept, StateTransaction::Volatile(_)) {
            return self.work().map(BackingTransaction::Replicated);
        }
        match &mut self.kept {
            StateTransaction::Volatile(transaction) => {
                Ok(BackingTransaction::Volatile(transaction))
            }
            StateTransaction::Untouched | StateTransaction::Replicated(_) => Err(NoState::Missing),
        }
    }
}

/// A rejected read or write.
#[derive(Debug, thiserror::Error)]
pub(super) enum StorageRefusal {
    /// Rejected by volatile state.
    #[error(transparent)]
    Full(#[from] Full),
    /// Rejected by replicated state.
    #[error(transparent)]
    Work(#[from] TransactionError),
}

impl StorageRefusal {
    /// Converts to a trap. Unwraps the cause, because its type determines the error that the caller
    /// receives.
    pub(super) fn trap(self) -> wasmtime::Error {
        match self {
            Self::Full(error) => error.into(),
            Self::Work(error) => error.into(),
        }
    }
}

impl BackingTransaction<'_> {
    pub(super) fn get(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>, StorageRefusal> {
        Ok(match self {
            Self::Volatile(transaction) => transaction.get(key),
            Self::Replicated(work) => work.get(key)?.map(Vec::from),
        })
    }

    pub(super) fn set(&mut self, key: Vec<u8>, value: Vec<u8>) -> Result<(), StorageRefusal> {
        match self {
            Self::Volatile(transaction) => transaction.set(key, value)?,
            Self::Replicated(work) => work.set(&key, value)?,
        }
        Ok(())
    }

    pub(super) fn delete(&mut self, key: Vec<u8>) -> Result<bool, StorageRefusal> {
        Ok(match self {
            Self::Volatile(transaction) => transaction.delete(key),
            Self::Replicated(work) => work.delete(&key)?,
        })
    }

    /// Returns the stored size and its limit, in bytes.
    fn usage(&self) -> (u64, u64) {
        match self {
            Self::Volatile(transaction) => transaction.usage(),
            Self::Replicated(work) => work.usage(),
        }
    }

    pub(super) fn scan(
        &mut self,
        low: &[u8],
        high: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Pair>, StorageRefusal> {
        Ok(match self {
            Self::Volatile(transaction) => transaction.scan(low, high, limit, reverse),
            Self::Replicated(work) => {
                let pairs = work.scan(low, high, limit, reverse)?;
                let own = |(key, value)| (Vec::from(key), Vec::from(value));
                pairs.into_iter().map(own).collect()
            }
        })
    }
}

impl storage::Host for CallState {
    fn get(&mut self, key: Vec<u8>) -> wasmtime::Result<Option<Vec<u8>>> {
        self.place()?.get(&key).map_err(StorageRefusal::trap)
    }

    fn set(&mut self, key: Vec<u8>, value: Vec<u8>) -> wasmtime::Result<()> {
        self.place()?.set(key, value).map_err(StorageRefusal::trap)
    }

    fn delete(&mut self, key: Vec<u8>) -> wasmtime::Result<bool> {
        self.place()?.delete(key).map_err(StorageRefusal::trap)
    }

    fn scan(
        &mut self,
        low: Vec<u8>,
        high: Option<Vec<u8>>,
        limit: u32,
        reverse: bool,
    ) -> wasmtime::Result<Vec<(Vec<u8>, Vec<u8>)>> {
        let limit = usize::try_from(limit).unwrap_or(SCAN_MAX).min(SCAN_MAX);
        self.place()?
            .scan(&low, high.as_deref(), limit, reverse)
            .map_err(StorageRefusal::trap)
    }

    fn current_usage(&mut self) -> wasmtime::Result<storage::Usage> {
        let (bytes, bytes_max) = self.place()?.usage();
        Ok(storage::Usage { bytes, bytes_max })
    }
}
