//! Async access to the depot, for tasks whose threads must not block on the disk.

use super::{COMPONENT_BYTES_MAX, Depot, DepotError};
use crate::Digest;
use bookshop_os::Os;
use bookshop_os::task;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Maximum components held in memory concurrently, across all transfers: at most 256 MiB.
const IN_MEMORY_MAX: usize = 4;

/// A [`Depot`] shared by all clones. It is opened on first use, because opening reads every file.
#[derive(Clone)]
pub struct SharedDepot(Arc<Inner>);

struct Inner {
    host_folder: PathBuf,
    os: Os,
    opened: Mutex<Option<Arc<Depot>>>,
    room: Arc<Semaphore>,
}

/// A permit to hold one component in memory. Released on drop.
pub struct MemoryPermit(
    #[expect(dead_code, reason = "held only for its drop")] OwnedSemaphorePermit,
);

impl SharedDepot {
    /// Creates a handle to the depot below `host_folder`.
    #[must_use]
    pub fn new(host_folder: PathBuf, os: Os) -> Self {
        Self(Arc::new(Inner {
            host_folder,
            os,
            opened: Mutex::default(),
            room: Arc::new(Semaphore::new(IN_MEMORY_MAX)),
        }))
    }

    /// Returns the path for a component. The file need not exist.
    #[must_use]
    pub fn path(&self, digest: &str) -> PathBuf {
        super::path(&self.0.host_folder, digest)
    }

    /// Returns whether a component is stored.
    ///
    /// # Errors
    /// [`DepotError::Disk`].
    pub async fn has(&self, digest: &str) -> Result<bool, DepotError> {
        let digest = digest.to_owned();
        self.with(move |depot| Ok(depot.has(&digest))).await
    }

    /// Returns the `digests` that are not stored.
    ///
    /// # Errors
    /// [`DepotError::Disk`].
    pub async fn missing(&self, digests: Vec<Digest>) -> Result<Vec<Digest>, DepotError> {
        let missing = move |depot: &Depot| {
            let mut digests = digests;
            digests.retain(|digest| !depot.has(digest));
            Ok(digests)
        };
        self.with(missing).await
    }

    /// Waits for a permit to hold one more component in memory.
    ///
    /// # Errors
    /// [`DepotError::Stopping`].
    pub async fn room(&self) -> Result<MemoryPermit, DepotError> {
        let permit = Arc::clone(&self.0.room).acquire_owned().await;
        permit
            .map(MemoryPermit)
            .map_err(|_closed| DepotError::Stopping)
    }

    /// Stores a component; see [`Depot::put`]. Acquire [`SharedDepot::room`] before receiving its
    /// bytes.
    ///
    /// # Errors
    /// See [`DepotError`].
    pub async fn put(&self, bytes: Bytes) -> Result<Digest, DepotError> {
        self.with(move |depot| depot.put(&bytes)).await
    }

    /// Reads a component; see [`Depot::read`]. Acquire [`SharedDepot::room`] first.
    ///
    /// # Errors
    /// See [`DepotError`].
    pub async fn read(&self, digest: &str) -> Result<Bytes, DepotError> {
        let digest = digest.to_owned();
        let read = self.with(move |depot| depot.read(&digest)).await;
        read.map(Bytes::from)
    }

    /// Stores the component in the file at `path`.
    ///
    /// # Errors
    /// See [`DepotError`].
    pub async fn put_file(&self, path: PathBuf) -> Result<Digest, DepotError> {
        let _room = self.room().await?;
        let disk = Arc::clone(&self.0.os.disk);
        let put = move |depot: &Depot| {
            let bytes = disk.read(&path);
            let bytes = bytes.map_err(|source| DepotError::Disk { path, source })?;
            depot.put(&bytes)
        };
        self.with(put).await
    }

    /// Removes unreferenced components; see [`Depot::keep_only`].
    ///
    /// # Errors
    /// [`DepotError::Disk`].
    pub async fn keep_only(
        &self,
        wanted: BTreeSet<Digest>,
        expired: BTreeSet<Digest>,
        age_min: Duration,
    ) -> Result<usize, DepotError> {
        self.with(move |depot| depot.keep_only(&wanted, &expired, age_min))
            .await
    }

    async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Depot) -> Result<T, DepotError> + Send + 'static,
    ) -> Result<T, DepotError> {
        let inner = Arc::clone(&self.0);
        let done = task::blocking(move || work(inner.opened()?.as_ref())).await;
        done.map_err(|_ended| DepotError::Stopping)?
    }
}

impl Inner {
    fn opened(&self) -> Result<Arc<Depot>, DepotError> {
        // Hold the lock while opening, because concurrent opens would remove each other's
        // incomplete files.
        let mut opened = self.opened.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(depot) = &*opened {
            return Ok(Arc::clone(depot));
        }
        let depot = Arc::new(Depot::open(&self.host_folder, self.os.clone())?);
        *opened = Some(Arc::clone(&depot));
        Ok(depot)
    }
}

const _: () = assert!(COMPONENT_BYTES_MAX * IN_MEMORY_MAX <= 256 << 20);
