//! `wasi:keyvalue@0.2.0-draft2`, which has compare-and-swap, and whose cursors are keys.

use super::number::sum;
use super::{Bucket, BucketBackend, Cas, Fault, only};
use crate::imports::{CallState, HasCallState, StoreData};
use wasmtime::component::{HasSelf, Linker, Resource};

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/deps/keyvalue-draft2.wit",
        world: "wasi:keyvalue/imports",
        imports: {
            "wasi:keyvalue/store.[drop]bucket": trappable,
            "wasi:keyvalue/atomics.[drop]cas": trappable,
            default: async | trappable,
        },
        with: {
            "wasi:keyvalue/store.bucket": crate::imports::keyvalue::Bucket,
            "wasi:keyvalue/atomics.cas": crate::imports::keyvalue::Cas,
        },
        trappable_error_type: {
            "wasi:keyvalue/store.error" => super::Fault,
            "wasi:keyvalue/atomics.cas-error" => super::CasFailure,
        },
    });
}
use generated::wasi::keyvalue::{atomics, batch, store};
use store::Error;

/// A failed compare-and-swap.
pub(super) enum CasFailure {
    /// The store operation failed.
    Fault(Fault),
    /// The value has changed since it was read.
    Changed(Resource<Cas>),
}

impl From<Fault> for CasFailure {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
}

impl store::Host for CallState {
    async fn open(&mut self, identifier: String) -> Result<Resource<Bucket>, Fault> {
        self.open_bucket(&identifier)
    }

    fn convert_error(&mut self, fault: Fault) -> wasmtime::Result<Error> {
        match fault {
            Fault::NoSuchStore => Ok(Error::NoSuchStore),
            Fault::AccessDenied => Ok(Error::AccessDenied),
            Fault::Other(message) => Ok(Error::Other(message)),
            Fault::Trap(error) => Err(error),
        }
    }
}

impl store::HostBucket for CallState {
    async fn get(
        &mut self,
        bucket: Resource<Bucket>,
        key: String,
    ) -> Result<Option<Vec<u8>>, Fault> {
        let place = self.place_of(&bucket)?;
        Ok(only(self.values(&place, &[key]).await?))
    }

    async fn set(
        &mut self,
        bucket: Resource<Bucket>,
        key: String,
        value: Vec<u8>,
    ) -> Result<(), Fault> {
        let place = self.place_of(&bucket)?;
        self.set_values(&place, vec![(key, value)]).await
    }

    async fn delete(&mut self, bucket: Resource<Bucket>, key: String) -> Result<(), Fault> {
        let place = self.place_of(&bucket)?;
        self.delete_keys(&place, vec![key]).await
    }

    async fn exists(&mut self, bucket: Resource<Bucket>, key: String) -> Result<bool, Fault> {
        let place = self.place_of(&bucket)?;
        self.has_value(&place, key).await
    }

    /// A cursor is the last key listed, whether or not that key still exists.
    async fn list_keys(
        &mut self,
        bucket: Resource<Bucket>,
        cursor: Option<String>,
    ) -> Result<store::KeyResponse, Fault> {
        let (keys, cursor) = match self.place_of(&bucket)? {
            BucketBackend::Own(prefix) => {
                let page = self.page_after(&prefix, cursor.as_deref())?;
                let last = page.next.and_then(|_| page.keys.last().cloned());
                (page.keys, last)
            }
            BucketBackend::Store(id) => {
                let page = self.page_of_store(id, cursor).await?;
                (page.keys, page.next)
            }
        };
        Ok(store::KeyResponse { keys, cursor })
    }

    fn drop(&mut self, bucket: Resource<Bucket>) -> wasmtime::Result<()> {
        self.table.delete(bucket)?;
        Ok(())
    }
}

impl atomics::Host for CallState {
    async fn increment(
        &mut self,
        bucket: Resource<Bucket>,
        key: String,
        delta: i64,
    ) -> Result<i64, Fault> {
        match self.place_of(&bucket)? {
            BucketBackend::Own(prefix) => {
                let sum = sum(self.get_own(&prefix, &key)?.as_deref(), delta)?;
                self.set_own(&prefix, &key, sum.to_string().into_bytes())?;
                Ok(sum)
            }
            BucketBackend::Store(id) => Ok(self.store(id).add(key, delta).await?),
        }
    }

    async fn swap(&mut self, cas: Resource<Cas>, value: Vec<u8>) -> Result<(), CasFailure> {
        match self.swap_seen(cas, value).await? {
            None => Ok(()),
            Some(cas) => Err(CasFailure::Changed(cas)),
        }
    }

    fn convert_cas_error(&mut self, reason: CasFailure) -> wasmtime::Result<atomics::CasError> {
        match reason {
            CasFailure::Fault(fault) => {
                store::Host::convert_error(self, fault).map(atomics::CasError::StoreError)
            }
            CasFailure::Changed(cas) => Ok(atomics::CasError::CasFailed(cas)),
        }
    }
}

impl atomics::HostCas for CallState {
    async fn new(&mut self, bucket: Resource<Bucket>, key: String) -> Result<Resource<Cas>, Fault> {
        let place = self.place_of(&bucket)?;
        self.look(place, key).await
    }

    async fn current(&mut self, cas: Resource<Cas>) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.table.get(&cas)?.seen.clone())
    }

    fn drop(&mut self, cas: Resource<Cas>) -> wasmtime::Result<()> {
        self.table.delete(cas)?;
        Ok(())
    }
}

impl batch::Host for CallState {
    async fn get_many(
        &mut self,
        bucket: Resource<Bucket>,
        keys: Vec<String>,
    ) -> Result<Vec<(String, Option<Vec<u8>>)>, Fault> {
        let place = self.place_of(&bucket)?;
        let values = self.values(&place, &keys).await?;
        Ok(keys.into_iter().zip(values).collect())
    }

    async fn set_many(
        &mut self,
        bucket: Resource<Bucket>,
        pairs: Vec<(String, Vec<u8>)>,
    ) -> Result<(), Fault> {
        let place = self.place_of(&bucket)?;
        self.set_values(&place, pairs).await
    }

    async fn delete_many(
        &mut self,
        bucket: Resource<Bucket>,
        keys: Vec<String>,
    ) -> Result<(), Fault> {
        let place = self.place_of(&bucket)?;
        self.delete_keys(&place, keys).await
    }
}

/// Adds the interfaces to the linker.
///
/// # Errors
/// Fails only on a host bug: an interface was added twice.
pub(super) fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    store::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)?;
    atomics::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)?;
    batch::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
}
