//! Replicates components to a majority of hosts, so that the cluster state never refers to code
//! that one host's failure could lose.

use crate::components::{ComponentClient, ComponentTransferError};
use bookshop_config::PinnedComponent;
use bookshop_control::registry::Component;
use bookshop_os::task::{self, Task};
use bookshop_runtime::Digest;
use bookshop_runtime::depot::{DepotError, SharedDepot};
use std::path::PathBuf;

/// A component is on too few hosts, or on no reachable host.
#[derive(Debug, thiserror::Error)]
pub enum ReplicationError {
    /// The component must first be uploaded to this host.
    #[error(
        "its bytes are not on this host; apply the file with `bookshop-host apply`, which uploads them"
    )]
    NotHere,
    /// The component could not be copied to a majority of hosts.
    #[error("its bytes are on {have} of {all} hosts, but must be on a majority before it can be used; {}", .problems.join("; "))]
    Minority {
        /// Number of hosts that have the component, including this one.
        have: usize,
        /// Total number of hosts.
        all: usize,
        /// The errors for the other hosts.
        problems: Vec<String>,
    },
    /// No reachable host has the component.
    #[error("no host has its bytes; {}", .0.join("; "))]
    Nowhere(Vec<String>),
    /// The local disk failed.
    #[error(transparent)]
    Depot(#[from] DepotError),
}

/// This host's components, and access to those of its peers.
#[derive(Clone)]
pub struct ComponentReplicator {
    depot: SharedDepot,
    carrier: ComponentClient,
}

impl ComponentReplicator {
    /// Creates a replicator for `depot` that transfers through `carrier`.
    #[must_use]
    pub fn new(depot: SharedDepot, carrier: ComponentClient) -> Self {
        Self { depot, carrier }
    }

    /// Returns the local component store.
    #[must_use]
    pub fn depot(&self) -> &SharedDepot {
        &self.depot
    }

    /// Returns a loadable reference to a local component.
    #[must_use]
    pub fn pinned(&self, digest: Digest) -> PinnedComponent {
        PinnedComponent {
            path: self.depot.path(&digest),
            digest,
        }
    }

    /// Ensures that a local component is on the disks of a majority of hosts.
    ///
    /// # Errors
    /// See [`ReplicationError`].
    pub async fn to_majority(&self, digest: &str) -> Result<(), ReplicationError> {
        if !self.depot.has(digest).await? {
            return Err(ReplicationError::NotHere);
        }
        let others: Vec<usize> = self.carrier.others().collect();
        let all = others.len() + 1;
        let (mut have, mut without, mut problems) = (1, Vec::new(), Vec::new());
        let asked = others.into_iter().map(|host| {
            let (carrier, digest) = (self.carrier.clone(), digest.to_owned());
            (
                host,
                task::spawn(async move { carrier.has(host, &digest).await }),
            )
        });
        for (host, asked) in asked.collect::<Vec<_>>() {
            match done(asked).await {
                Ok(true) => have += 1,
                Ok(false) => without.push(host),
                Err(error) => problems.push(self.said(host, &error)),
            }
        }
        if is_majority(have, all) {
            return Ok(());
        }
        let _room = self.depot.room().await?;
        let bytes = self.depot.read(digest).await?;
        let handed = without.into_iter().map(|host| {
            let (carrier, digest) = (self.carrier.clone(), digest.to_owned());
            let bytes = bytes.clone();
            let handed = async move { carrier.hand(host, &digest, bytes).await };
            (host, task::spawn(handed))
        });
        for (host, handed) in handed.collect::<Vec<_>>() {
            match done(handed).await {
                Ok(()) => have += 1,
                Err(error) => problems.push(self.said(host, &error)),
            }
        }
        if is_majority(have, all) {
            return Ok(());
        }
        Err(ReplicationError::Minority {
            have,
            all,
            problems,
        })
    }

    /// Ensures that this host has a component. Uses `file` if its digest matches, and otherwise
    /// fetches from a peer.
    ///
    /// # Errors
    /// See [`ReplicationError`].
    pub async fn obtain(
        &self,
        component: &Component,
        file: Option<PathBuf>,
    ) -> Result<(), ReplicationError> {
        let digest = &component.digest;
        if self.depot.has(digest).await? {
            return Ok(());
        }
        if let Some(file) = file
            && self
                .depot
                .put_file(file)
                .await
                .is_ok_and(|put| put == *digest)
        {
            return Ok(());
        }
        let mut problems = Vec::new();
        for host in self.carrier.others() {
            let _room = self.depot.room().await?;
            match self.carrier.fetch(host, digest).await {
                Ok(Some(bytes)) => {
                    if self.depot.put(bytes).await? == *digest {
                        return Ok(());
                    }
                    problems.push(format!(
                        "{} sent a different component",
                        self.carrier.name(host)
                    ));
                }
                Ok(None) => problems.push(format!("{} does not have it", self.carrier.name(host))),
                Err(error) => problems.push(self.said(host, &error)),
            }
        }
        Err(ReplicationError::Nowhere(problems))
    }

    fn said(&self, host: usize, error: &ComponentTransferError) -> String {
        format!("{} {error}", self.carrier.name(host))
    }
}

fn is_majority(have: usize, all: usize) -> bool {
    have * 2 > all
}

async fn done<T>(
    task: Task<Result<T, ComponentTransferError>>,
) -> Result<T, ComponentTransferError> {
    task.await
        .unwrap_or_else(|ended| Err(ComponentTransferError::from(ended)))
}
