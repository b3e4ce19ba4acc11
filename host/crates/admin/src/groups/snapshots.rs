//! `POST /v1/groups/SERVICE/snapshot` makes every replica checkpoint into its state store
//! immediately. `…/backup` and `…/chunk` pin and read a state for a backup.

use super::{ask, group_here, leader_of, members, replicated};
use crate::{Admin, AdminError};
use bookshop_os::clock::timeout;
use bookshop_replica::published::Snapshot;
use bookshop_services::group::Positions;
use bookshop_storage::state::View;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

/// Checkpoint timeout. A checkpoint writes everything applied since the previous one, for all
/// groups on the host.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for obtaining a state at least as new as the request, and for reading one chunk.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// Size of a backup chunk, in bytes of JSON.
const CHUNK_BYTES: usize = 2 << 20;

/// Returns a pair's encoded size in [`BackupChunk`]: two digits per byte, plus `["",""],`.
fn in_hexadecimal(key: &[u8], value: &[u8]) -> usize {
    2 * (key.len() + value.len()) + 8
}

/// One replica's result for a snapshot request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SnapshotResult {
    /// The replica's host.
    pub host: String,
    /// The replica's log positions after the checkpoint.
    pub positions: Option<Positions>,
    /// The reason why the checkpoint failed.
    pub error: Option<String>,
}

/// The results from all replicas of a service.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Snapshots {
    /// The service.
    pub service: String,
    /// One result per host.
    pub replicas: Vec<SnapshotResult>,
}

/// Makes every replica of a service write a checkpoint.
///
/// # Errors
/// [`AdminError::NotFound`]: the service is unknown. Failures of individual replicas are reported
/// in the result.
pub async fn everywhere(admin: &Admin, service: &str) -> Result<Snapshots, AdminError> {
    let group = members(admin, service).await?;
    let mut replicas: Vec<SnapshotResult> = Vec::new();
    for replica in group.replicas {
        if replicas.iter().any(|taken| taken.host == replica.host) {
            continue;
        }
        let taken = if replica.host == admin.host.as_str() {
            here(admin, service).await
        } else {
            let path = format!("/v1/groups/{service}/snapshot?scope=host");
            let asked = ask(
                admin,
                &replica.host,
                &path,
                Some(&json!({})),
                SNAPSHOT_TIMEOUT,
            )
            .await;
            asked.and_then(|value| {
                serde_json::from_value(value)
                    .map_err(|error| AdminError::Refused(format!("unexpected response: {error}")))
            })
        };
        let (positions, error) = match taken {
            Ok(positions) => (Some(positions), None),
            Err(error) => (None, Some(error.to_string())),
        };
        replicas.push(SnapshotResult {
            host: replica.host,
            positions,
            error,
        });
    }
    Ok(Snapshots {
        service: service.to_owned(),
        replicas,
    })
}

/// Makes this host's replica write a checkpoint.
///
/// # Errors
/// [`AdminError::Refused`]: the checkpoint failed.
pub async fn here(admin: &Admin, service: &str) -> Result<Positions, AdminError> {
    replicated(admin, service)?;
    let made = group_here(admin, service)?.checkpoint().await;
    made.map_err(AdminError::Refused)
}

/// A state pinned for a backup.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PinnedState {
    /// The host on which it is pinned.
    pub host: String,
    /// Log index of the state.
    pub index: u64,
    /// The term in which that index was known to be committed.
    pub term: u64,
    /// The hosts of the members.
    pub members: Vec<String>,
    /// Size of the service's data in bytes.
    pub data_bytes: u64,
}

/// A request for one chunk of a pinned state.
#[derive(Debug, Serialize, Deserialize)]
pub struct BackupChunkRequest {
    /// The host on which the state is pinned.
    pub host: String,
    /// Log index of the state.
    pub index: u64,
    /// Hex-encoded key to continue after. `None` for the first chunk.
    pub after: Option<String>,
}

/// One chunk of a state.
#[derive(Debug, Serialize, Deserialize)]
pub struct BackupChunk {
    /// Hex-encoded keys and values.
    pub pairs: Vec<(String, String)>,
    /// Whether this is the last chunk.
    pub is_last: bool,
}

/// Returns the pin name for a backup. Pins for other replicas use the plain service name and have
/// their own lifetime.
fn pin_name(service: &str) -> String {
    format!("{service} backup")
}

/// Makes the service's leader pin its current state.
///
/// # Errors
/// - [`AdminError::NotFound`]: the service is unknown.
/// - [`AdminError::Refused`]: the state cannot be pinned.
pub async fn keep(admin: &Admin, service: &str) -> Result<Value, AdminError> {
    let group = members(admin, service).await?;
    let leader = leader_of(&group)?;
    if leader == admin.host.as_str() {
        return keep_here(admin, service).await;
    }
    let path = format!("/v1/groups/{service}/backup?scope=host");
    ask(admin, &leader, &path, Some(&json!({})), BACKUP_TIMEOUT).await
}

/// Pins the state of this host's replica. The state is at least as new as the request.
///
/// # Errors
/// See [`keep`].
pub(crate) async fn keep_here(admin: &Admin, service: &str) -> Result<Value, AdminError> {
    replicated(admin, service)?;
    let group = group_here(admin, service)?;
    let read = timeout(admin.os.clock.as_ref(), BACKUP_TIMEOUT, group.read()).await;
    let late = |_elapsed| {
        AdminError::Refused(format!(
            "no leader of {service} confirmed in time that this replica is current"
        ))
    };
    let snapshot = read.map_err(late)?;
    let snapshot: Arc<Snapshot> =
        snapshot.map_err(|error| AdminError::Refused(error.to_string()))?;
    let now = admin.os.clock.monotonic();
    let view: View = snapshot.view.clone();
    admin
        .pins
        .pin(&pin_name(service), snapshot.index, view, now);
    let members = group
        .members()
        .await
        .map(|it| it.members)
        .unwrap_or_default();
    let kept = PinnedState {
        host: admin.host.to_string(),
        index: snapshot.index,
        term: group.standing().borrow().term,
        members: members.into_iter().map(|it| it.host).collect(),
        data_bytes: snapshot.meta.data_bytes,
    };
    Ok(json!(kept))
}

/// Returns one chunk of a pinned state.
///
/// # Errors
/// [`AdminError::Refused`]: the state is not pinned, or is no longer pinned.
pub async fn chunk(
    admin: &Admin,
    service: &str,
    asked: BackupChunkRequest,
) -> Result<Value, AdminError> {
    replicated(admin, service)?;
    if asked.host != admin.host.as_str() {
        let path = format!("/v1/groups/{service}/chunk");
        return ask(
            admin,
            &asked.host.clone(),
            &path,
            Some(&json!(asked)),
            BACKUP_TIMEOUT,
        )
        .await;
    }
    let after = asked.after.as_deref().map(hex::decode).transpose();
    let after = after.map_err(|error| AdminError::Invalid(format!("invalid key: {error}")))?;
    let view = admin.pins.view(&pin_name(service), asked.index);
    let view = view.map_err(|error| AdminError::Refused(error.to_string()))?;
    let part = view.chunk(after.map(Bytes::from).as_ref(), CHUNK_BYTES, in_hexadecimal);
    let part = part.map_err(|error| AdminError::Refused(error.to_string()))?;
    let pairs = part.pairs.iter();
    Ok(json!(BackupChunk {
        pairs: pairs
            .map(|(key, value)| (hex::encode(key), hex::encode(value)))
            .collect(),
        is_last: part.is_last,
    }))
}
