//! `wasi:keyvalue`: buckets of texts and values, in the state of the service ([`own`]) or, if it has `stores`, in those ([`stored`]).
//!
//! What a bucket can do is here, once; [`draft`] and [`draft2`] are the two versions of the interface that components are built against. Refusals are
//! values: a component that goes on after one has written nothing by it.

use crate::call::dispatch::ServiceId;
use crate::component::imports::{CallState, NoState, StoreData};
use wasmtime::component::{Linker, Resource, ResourceTableError};

mod draft;
mod draft2;
mod number;
mod own;
mod stored;

/// An open bucket.
pub struct Bucket {
    place: Place,
    /// The cursor of the page that was listed last, and where the next one begins.
    listed: Option<(u64, Vec<u8>)>,
}

/// Where the keys of a bucket are.
#[derive(Debug, Clone)]
enum Place {
    /// In the service's own state, where they begin with this.
    Own(own::Prefix),
    /// In a store.
    Store(ServiceId),
}

/// A value that was seen, to be swapped for another.
pub struct Cas {
    place: Place,
    key: String,
    seen: Option<Vec<u8>>,
}

/// Why a function has no result.
pub enum Fault {
    /// There is no bucket of this name.
    NoSuchStore,
    /// The component may not do that.
    AccessDenied,
    /// Anything else that it can handle, in words.
    Other(String),
    /// Not the component's doing, or a use of the interface that has no error: the call ends.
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

/// The value of a single key that was asked for.
fn only<T>(mut values: Vec<Option<T>>) -> Option<T> {
    values.pop().flatten()
}

impl CallState {
    fn open_bucket(&mut self, name: &str) -> Result<Resource<Bucket>, Fault> {
        let place = match self.service.config.stores.is_empty() {
            true => Place::Own(self.open_own(name)?),
            false => Place::Store(self.open_store(name)?),
        };
        let listed = None;
        Ok(self.table.push(Bucket { place, listed })?)
    }

    fn place_of(&self, bucket: &Resource<Bucket>) -> Result<Place, Fault> {
        Ok(self.table.get(bucket)?.place.clone())
    }

    /// The value of each key.
    async fn values(
        &mut self,
        place: &Place,
        keys: &[String],
    ) -> Result<Vec<Option<Vec<u8>>>, Fault> {
        match place {
            Place::Own(prefix) => {
                let get = |key: &String| self.get_own(prefix, key);
                keys.iter().map(get).collect()
            }
            Place::Store(id) => Ok(self.store(*id).get(keys).await?),
        }
    }

    async fn has_value(&mut self, place: &Place, key: String) -> Result<bool, Fault> {
        match place {
            Place::Own(prefix) => Ok(self.get_own(prefix, &key)?.is_some()),
            Place::Store(id) => Ok(self.store(*id).size(key).await?.is_some()),
        }
    }

    async fn set_values(
        &mut self,
        place: &Place,
        pairs: Vec<(String, Vec<u8>)>,
    ) -> Result<(), Fault> {
        match place {
            Place::Own(prefix) => {
                let mut pairs = pairs.into_iter();
                pairs.try_for_each(|(key, value)| self.set_own(prefix, &key, value))
            }
            Place::Store(id) => Ok(self.store(*id).set(pairs).await?),
        }
    }

    async fn delete_keys(&mut self, place: &Place, keys: Vec<String>) -> Result<(), Fault> {
        match place {
            Place::Own(prefix) => keys.iter().try_for_each(|key| self.delete_own(prefix, key)),
            Place::Store(id) => {
                self.store(*id).delete(keys).await?;
                Ok(())
            }
        }
    }

    /// The value of a key now, to be swapped for another.
    async fn look(&mut self, place: Place, key: String) -> Result<Resource<Cas>, Fault> {
        let seen = only(self.values(&place, std::slice::from_ref(&key)).await?);
        Ok(self.table.push(Cas { place, key, seen })?)
    }

    /// Swaps the value that was seen for `value`. Another one is there if this returns something: that is what is seen of it.
    async fn swap_seen(
        &mut self,
        cas: Resource<Cas>,
        value: Vec<u8>,
    ) -> Result<Option<Resource<Cas>>, Fault> {
        let Cas { place, key, seen } = self.table.delete(cas)?;
        let is_swapped = match &place {
            Place::Own(prefix) => {
                let is_same = self.get_own(prefix, &key)? == seen;
                if is_same {
                    self.set_own(prefix, &key, value)?;
                }
                is_same
            }
            Place::Store(id) => {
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

/// Adds the interfaces.
///
/// # Errors
/// A bug: one was added twice.
pub fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    draft::add_to_linker(linker)?;
    draft2::add_to_linker(linker)
}
