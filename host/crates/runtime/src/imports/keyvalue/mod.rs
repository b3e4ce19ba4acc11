//! `wasi:keyvalue`: buckets with string keys, backed by the service's state ([`state_bucket`]) or,
//! if it has `stores`, by those stores ([`store_bucket`]).
//!
//! This module holds the shared bucket operations. [`draft`] and [`draft2`] adapt them to the two
//! interface versions that components are built against. Rejections are returned as error values,
//! and a rejected operation writes nothing.

use crate::imports::capability::{Capability, Link, Requirement};
use crate::imports::storage::has_state;
use crate::imports::{CallState, NoState, StoreData};
use bookshop_call::dispatch::ServiceId;
use wasmtime::component::{Linker, Resource, ResourceTableError};

mod draft;
mod draft2;
mod number;
mod state_bucket;
mod store_bucket;

/// Valid for every service, whatever its other settings.
pub(super) const STORES_LINE: &str = r#"stores = { default = "STORE" } # and a section [store.STORE] with replicas = 1, or 3 on three hosts"#;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &[
        "wasi:keyvalue/store",
        "wasi:keyvalue/atomics",
        "wasi:keyvalue/batch",
    ],
    versions: &["0.2.0-draft", "0.2.0-draft2"],
    requirement: Requirement::Setting {
        is_met: |service| has_state(service) || !service.stores.is_empty(),
        line: |_| STORES_LINE,
    },
    link: Link::Shared(add_to_linker),
    ..Capability::DEFAULT
};

/// An open bucket.
#[allow(unreachable_pub, reason = "the generated bindings re-export it")]
pub struct Bucket {
    place: BucketBackend,
    /// The cursor returned with the last page, and the first key of the next page.
    listed: Option<(u64, Vec<u8>)>,
}

/// The backing storage of a bucket.
#[derive(Debug, Clone)]
enum BucketBackend {
    /// The service's own state, under this key prefix.
    Own(state_bucket::Prefix),
    /// A store.
    Store(ServiceId),
}

/// A pending compare-and-swap, with the value that was read.
#[allow(unreachable_pub, reason = "the generated bindings re-export it")]
pub struct Cas {
    place: BucketBackend,
    key: String,
    seen: Option<Vec<u8>>,
}

/// A failed key-value operation.
pub(super) enum Fault {
    /// No bucket has this name.
    NoSuchStore,
    /// The component is not allowed to perform the operation.
    AccessDenied,
    /// Any other recoverable error, with a message.
    Other(String),
    /// A host failure, or a misuse that the interface has no error for. Traps the call.
    Trap(wasmtime::Error),
}

impl From<NoState> for Fault {
    fn from(error: NoState) -> Self {
        Self::Trap(error.into())
    }
}

impl From<ResourceTableError> for Fault {
    fn from(error: ResourceTableError) -> Self {
        Self::Trap(error.into())
    }
}

fn other(message: &str) -> Fault {
    Fault::Other(message.to_owned())
}

/// Extracts the result of a single-key lookup.
fn only<T>(mut values: Vec<Option<T>>) -> Option<T> {
    values.pop().flatten()
}

impl CallState {
    fn open_bucket(&mut self, name: &str) -> Result<Resource<Bucket>, Fault> {
        let place = match self.service.config.stores.is_empty() {
            true => BucketBackend::Own(self.open_own(name)?),
            false => BucketBackend::Store(self.open_store(name)?),
        };
        let listed = None;
        Ok(self.table.push(Bucket { place, listed })?)
    }

    fn place_of(&self, bucket: &Resource<Bucket>) -> Result<BucketBackend, Fault> {
        Ok(self.table.get(bucket)?.place.clone())
    }

    /// Reads the value of each key.
    async fn values(
        &mut self,
        place: &BucketBackend,
        keys: &[String],
    ) -> Result<Vec<Option<Vec<u8>>>, Fault> {
        match place {
            BucketBackend::Own(prefix) => {
                let get = |key: &String| self.get_own(prefix, key);
                keys.iter().map(get).collect()
            }
            BucketBackend::Store(id) => Ok(self.store(*id).get(keys).await?),
        }
    }

    async fn has_value(&mut self, place: &BucketBackend, key: String) -> Result<bool, Fault> {
        match place {
            BucketBackend::Own(prefix) => Ok(self.get_own(prefix, &key)?.is_some()),
            BucketBackend::Store(id) => Ok(self.store(*id).size(key).await?.is_some()),
        }
    }

    async fn set_values(
        &mut self,
        place: &BucketBackend,
        pairs: Vec<(String, Vec<u8>)>,
    ) -> Result<(), Fault> {
        match place {
            BucketBackend::Own(prefix) => {
                let mut pairs = pairs.into_iter();
                pairs.try_for_each(|(key, value)| self.set_own(prefix, &key, value))
            }
            BucketBackend::Store(id) => Ok(self.store(*id).set(pairs).await?),
        }
    }

    async fn delete_keys(&mut self, place: &BucketBackend, keys: Vec<String>) -> Result<(), Fault> {
        match place {
            BucketBackend::Own(prefix) => {
                keys.iter().try_for_each(|key| self.delete_own(prefix, key))
            }
            BucketBackend::Store(id) => {
                self.store(*id).delete(keys).await?;
                Ok(())
            }
        }
    }

    /// Reads the current value of a key to start a compare-and-swap.
    async fn look(&mut self, place: BucketBackend, key: String) -> Result<Resource<Cas>, Fault> {
        let seen = only(self.values(&place, std::slice::from_ref(&key)).await?);
        Ok(self.table.push(Cas { place, key, seen })?)
    }

    /// Writes `value` if the key is unchanged. Otherwise returns a new handle with the current
    /// value.
    async fn swap_seen(
        &mut self,
        cas: Resource<Cas>,
        value: Vec<u8>,
    ) -> Result<Option<Resource<Cas>>, Fault> {
        let Cas { place, key, seen } = self.table.delete(cas)?;
        let is_swapped = match &place {
            BucketBackend::Own(prefix) => {
                let is_same = self.get_own(prefix, &key)? == seen;
                if is_same {
                    self.set_own(prefix, &key, value)?;
                }
                is_same
            }
            BucketBackend::Store(id) => {
                let mut store = self.store(*id);
                store.swap(key.clone(), seen.as_deref(), &value).await?
            }
        };
        match is_swapped {
            true => Ok(None),
            false => self.look(place, key).await.map(Some),
        }
    }
}

/// Adds the interfaces to the linker.
///
/// # Errors
/// Fails only on a host bug: an interface was added twice.
fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    draft::add_to_linker(linker)?;
    draft2::add_to_linker(linker)
}
