//! Fetches a snapshot from another host. Each chunk is staged alongside the live state while the
//! next is in flight. The replica then installs the snapshot.

use bookshop_config::HostName;
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_os::task;
use bookshop_replica::identity::Position;
use bookshop_replica::network::{ChunkRequest, FetchError, ReplicaRequests};
use bookshop_replica::snapshot_chunk::{self, PART_BYTES};
use bookshop_replica::transaction::pair_bytes;
use bookshop_services::group::fetch_progress::FetchProgress;
use bookshop_storage::state::{Chunk, GroupId, Staging, Store};
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};

/// Maximum consecutive retries of a chunk, and the delay between them.
const TRIES_MAX: u32 = 20;
const TRY_PAUSE: Duration = Duration::from_millis(250);
/// Fetched chunks queued for writing. Only one, so that a slow disk applies backpressure to the
/// network.
const WAITING_MAX: usize = 1;
/// Size of a write batch, in bytes as sent. Each write takes a few fsyncs.
const WRITE_BYTES: usize = 4 << 20;

/// The result of a snapshot fetch.
pub struct StagedSnapshot {
    /// The snapshot's log position.
    pub at: Position,
    /// The staged snapshot, or the reason for the failure.
    pub staging: Result<Staging, String>,
}

/// Parameters of a snapshot fetch.
pub struct Fetch {
    /// The service whose state is fetched.
    pub service: Arc<str>,
    /// The host that has the snapshot.
    pub from: HostName,
    /// The snapshot's log position.
    pub at: Position,
    /// Backoff before the fetch, after earlier failures.
    pub pause: Duration,
    /// The state store to stage the snapshot in.
    pub store: Store,
    /// The group that the snapshot is for.
    pub group: GroupId,
    /// Sends requests to the other host.
    pub asking: Arc<dyn ReplicaRequests>,
    /// Publishes the progress of the fetch.
    pub shown: watch::Sender<Option<FetchProgress>>,
    /// Access to the operating system.
    pub os: Os,
}

/// A chunk and its encoded length.
type SizedChunk = (Chunk, usize);

/// Fetches a snapshot. Writes block, so they run on a dedicated thread.
pub async fn fetch(fetch: Fetch) -> StagedSnapshot {
    let staging = fetch.all().await;
    if let Err(reason) = &staging {
        fetch.show(|shown| shown.problem = Some(reason.clone()));
    }
    StagedSnapshot {
        at: fetch.at,
        staging,
    }
}

impl Fetch {
    fn show(&self, change: impl FnOnce(&mut FetchProgress)) {
        self.shown.send_modify(|shown| {
            change(shown.get_or_insert_with(|| FetchProgress {
                from: self.from.to_string(),
                ..FetchProgress::default()
            }));
        });
    }

    async fn all(&self) -> Result<Staging, String> {
        // This request also marks the snapshot as in use, so that it stays pinned.
        let meta = snapshot_chunk::ask_for_meta(self.at.index);
        let meta = self.asking.fetch_chunk(&self.from, &self.service, meta);
        let total_bytes = meta.await.ok().and_then(snapshot_chunk::meta);
        let total_bytes = total_bytes.map(|meta| meta.total_bytes());
        self.show(|shown| {
            shown.from = self.from.to_string();
            (shown.bytes, shown.total_bytes) = (0, total_bytes);
        });
        sleep(self.os.clock.as_ref(), self.pause).await;
        let (parts, inbox) = mpsc::channel::<SizedChunk>(WAITING_MAX);
        let (done, written) = oneshot::channel();
        let (store, group) = (self.store.clone(), self.group);
        let thread = task::thread("snapshot", move || {
            let written = write(&store, group, inbox);
            let is_given_up = written.is_err();
            // The receiver is gone if the host is stopping or the replica wants a different
            // snapshot.
            if done.send(written).is_err() || is_given_up {
                // Free the staged data, in case the disk is full. Any error recurs in the next
                // checkpoint.
                while let Ok(true) = store.sweep() {}
            }
        });
        thread.map_err(|error| format!("cannot start a thread: {error}"))?;
        let mut after = None;
        loop {
            let (part, bytes) = self.next(after).await?;
            let pairs = part.pairs.iter();
            let count = pairs.fold(0, |sum, (key, value)| sum + pair_bytes(key, value));
            after = part.pairs.last().map(|(key, _)| key.clone());
            let is_last = part.is_last;
            // If the thread has exited, its result holds the reason.
            let is_ended = parts.send((part, bytes)).await.is_err();
            if is_last || is_ended {
                drop(parts);
                let gone = |_| "the snapshot writer thread exited unexpectedly".to_owned();
                return written.await.map_err(gone)?;
            }
            self.show(|shown| {
                shown.bytes += count;
                shown.problem = None;
            });
        }
    }

    /// Fetches the chunk after a key, with retries.
    async fn next(&self, after: Option<Bytes>) -> Result<SizedChunk, String> {
        let mut failures = 0;
        loop {
            let request = ChunkRequest {
                index: self.at.index,
                after: after.clone(),
                bytes_max: PART_BYTES,
            };
            let fetched = self
                .asking
                .fetch_chunk(&self.from, &self.service, request)
                .await;
            let read = fetched.and_then(|bytes| {
                let length = bytes.len();
                let from = &self.from;
                let unreadable = || format!("{from} sent an unreadable snapshot chunk");
                let part = snapshot_chunk::decode(bytes);
                part.map(|part| (part, length))
                    .map_err(|_| FetchError::Unreadable(unreadable()))
            });
            match read {
                Ok(part) => return Ok(part),
                Err(error @ (FetchError::Gone | FetchError::NotServing)) => {
                    return Err(error.to_string());
                }
                Err(error) if failures >= TRIES_MAX => return Err(error.to_string()),
                Err(error) => {
                    failures += 1;
                    self.show(|shown| shown.problem = Some(error.to_string()));
                    sleep(self.os.clock.as_ref(), TRY_PAUSE).await;
                }
            }
        }
    }
}

/// Stages chunks until the last one arrives.
fn write(
    store: &Store,
    group: GroupId,
    mut inbox: mpsc::Receiver<SizedChunk>,
) -> Result<Staging, String> {
    let mut staging = store.stage(group);
    let (mut pairs, mut bytes) = (Vec::new(), 0);
    while let Some((part, length)) = inbox.blocking_recv() {
        pairs.extend(part.pairs);
        bytes += length;
        if part.is_last || bytes >= WRITE_BYTES {
            staging.append(&pairs).map_err(|error| chain(&error))?;
            pairs.clear();
            bytes = 0;
        }
        if part.is_last {
            return Ok(staging);
        }
    }
    Err("the fetch was abandoned".into())
}
