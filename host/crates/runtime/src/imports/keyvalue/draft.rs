//! `wasi:keyvalue@0.2.0-draft`, whose cursors are numbers.

use super::number::sum;
use super::state_bucket::mark;
use super::{Bucket, BucketBackend, Fault, only};
use crate::imports::{CallState, HasCallState, StoreData};
use wasmtime::component::{HasSelf, Linker, Resource};

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/deps/keyvalue.wit",
        world: "wasi:keyvalue/imports",
        imports: {
            "wasi:keyvalue/store.[drop]bucket": trappable,
            default: async | trappable,
        },
        with: { "wasi:keyvalue/store.bucket": crate::imports::keyvalue::Bucket },
        trappable_error_type: { "wasi:keyvalue/store.error" => super::Fault },
    });
}
use generated::wasi::keyvalue::{atomics, batch, store};
use store::Error;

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

    /// A cursor identifies the first key of the next page, so keys that were already listed may be
    /// deleted between pages. If that key has been deleted too, the listing restarts from the
    /// beginning, so that no key is skipped.
    async fn list_keys(
        &mut self,
        bucket: Resource<Bucket>,
        cursor: Option<u64>,
    ) -> Result<store::KeyResponse, Fault> {
        let prefix = match self.place_of(&bucket)? {
            BucketBackend::Own(prefix) => prefix,
            BucketBackend::Store(id) => {
                let (keys, cursor) = self.marked_page(id, cursor).await?;
                return Ok(store::KeyResponse { keys, cursor });
            }
        };
        let listed = &self.table.get(&bucket)?.listed;
        let page = match (cursor, listed) {
            (None, _) => self.page_after(&prefix, None)?,
            (Some(cursor), Some((known, next))) if *known == cursor => {
                let next = next.clone();
                self.page_from(&prefix, &next)?
            }
            (Some(cursor), _) => {
                let next = self.find(cursor, &prefix).await?;
                self.page_from(&prefix, &next)?
            }
        };
        let open = self.table.get_mut(&bucket)?;
        open.listed = page.next.map(|key| (mark(&key), key));
        Ok(store::KeyResponse {
            keys: page.keys,
            cursor: open.listed.as_ref().map(|(cursor, _)| *cursor),
        })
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
        delta: u64,
    ) -> Result<u64, Fault> {
        match self.place_of(&bucket)? {
            BucketBackend::Own(prefix) => {
                let sum = sum(self.get_own(&prefix, &key)?.as_deref(), delta)?;
                self.set_own(&prefix, &key, sum.to_string().into_bytes())?;
                Ok(sum)
            }
            BucketBackend::Store(id) => Ok(self.store(id).increment(key, delta).await?),
        }
    }
}

impl batch::Host for CallState {
    async fn get_many(
        &mut self,
        bucket: Resource<Bucket>,
        keys: Vec<String>,
    ) -> Result<Vec<Option<(String, Vec<u8>)>>, Fault> {
        let place = self.place_of(&bucket)?;
        let values = self.values(&place, &keys).await?;
        let pairs = keys.into_iter().zip(values);
        Ok(pairs
            .map(|(key, value)| value.map(|value| (key, value)))
            .collect())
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
