//! `/v1/control`: reads the active and earlier cluster files, and applies a new one after its
//! components are uploaded.
//!
//! Any host can serve these requests. It queries the `control` service, whose leader may be on
//! another host.

use crate::{Admin, AdminError, data};
use bookshop_config::Config;
use bookshop_control::difference::{self, DataLossPolicy, StoredService, refusals};
use bookshop_control::registry::{
    Application, ApplyError, Component, HostProgress, Registry, RegistryError, RevisionEntry,
    RolloutLease, Value,
};
use bookshop_os::clock::{Clock, Elapsed, timeout};
use bookshop_os::disk::resolved;
use bookshop_runtime::depot::{COMPONENT_BYTES_MAX, DepotError};
use bookshop_runtime::{Digest, short_digest};
use bookshop_services::supervisor::SupervisorError;
use bookshop_transport::component_replication::ComponentReplicator;
use bookshop_transport::components::CARRY_TIMEOUT;
use bookshop_types::error_chain::chain;
use bytes::{Bytes, BytesMut};
use http_body::Body;
use http_body_util::{BodyExt, Limited};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Idle timeout for a component upload. Short, because other uploads wait for its memory and the
/// source is a local file.
const STILL_MAX: Duration = Duration::from_secs(5);
/// Minimum timeout, enough to read data that has already been sent.
const MOMENT: Duration = Duration::from_millis(200);
/// Number of revisions that the registry retains.
const HISTORY_MAX: u32 = 50;

/// Response of `GET /v1/control`: the cluster's control state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlStatus {
    /// The active revision. `None` before the first one.
    pub current: Option<Value>,
    /// Rollout progress of each host.
    pub standings: Vec<HostProgress>,
    /// The host that holds the rollout turn.
    pub turn: Option<RolloutLease>,
    /// Recent revisions, newest first.
    pub history: Vec<RevisionEntry>,
    /// The data directory of this host and the others on its machine.
    #[serde(default)]
    pub data: Option<PathBuf>,
    /// The file that this host runs while there is no revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_with: Option<StartupConfig>,
}

/// The file that a host was started with, before any revision is active.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartupConfig {
    /// The file's contents, if the host could read them.
    pub config: Option<String>,
    /// The reason why the file cannot become the first revision.
    pub obstacle: Option<String>,
}

/// Body of `POST /v1/control/apply`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ApplyRequest {
    /// The new file and the revision that it replaces.
    #[serde(flatten)]
    pub application: Application,
    /// Whether loss of service data is acceptable.
    #[serde(default)]
    pub accept_data_loss: bool,
}

/// Response of `POST /v1/control/apply`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ApplyResponse {
    /// The revision of the file.
    pub revision: u64,
}

/// Body of `POST /v1/control/components/missing`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MissingComponentsRequest {
    /// Digests of components.
    pub digests: Vec<Digest>,
}

/// Response of `POST /v1/control/components/missing`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MissingComponentsResponse {
    /// Digests of the components that the host lacks.
    pub missing: Vec<Digest>,
}

/// Body of `POST /v1/control/fits`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CompatibilityRequest {
    /// The service.
    pub service: String,
    /// The proposed replacement component, which must be stored on this host.
    pub digest: Digest,
}

/// Response of `POST /v1/control/fits` if the component is compatible.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CompatibilityResponse {}

/// Response of `POST /v1/control/components`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UploadResponse {
    /// Digest of the uploaded component.
    pub digest: Digest,
}

/// Returns the active revision, the history and each host's rollout progress.
///
/// # Errors
/// [`AdminError::Refused`]: the cluster has no control state, or no quorum.
pub async fn show(admin: &Admin) -> Result<ControlStatus, AdminError> {
    let registry = registry(admin);
    let current = registry.current().await.map_err(refused)?;
    let rollout = admin.rollout.borrow().clone();
    let started_with = current.is_none().then(|| StartupConfig {
        config: rollout.started_with.as_deref().map(str::to_owned),
        obstacle: rollout.obstacle,
    });
    Ok(ControlStatus {
        current,
        started_with,
        standings: registry.standings().await.map_err(refused)?,
        turn: registry.current_turn().await.map_err(refused)?,
        history: registry
            .history(HISTORY_MAX)
            .await
            .map_err(refused)?
            .into_iter()
            .map(without_values)
            .collect(),
        data: Some(resolved(&admin.config.cluster.data)),
    })
}

/// Redacts `config` values, which older versions wrote into the history.
fn without_values(entry: RevisionEntry) -> RevisionEntry {
    RevisionEntry {
        summary: difference::hide_values(&entry.summary),
        ..entry
    }
}

/// Makes a cluster file the active revision.
///
/// # Errors
/// - [`AdminError::Invalid`]: the file is invalid.
/// - [`AdminError::Refused`]: the file cannot be applied in the current state.
pub async fn apply(admin: &Admin, apply: &ApplyRequest) -> Result<ApplyResponse, AdminError> {
    let (registry, application) = (registry(admin), &apply.application);
    let config = read(admin, &application.config)?;
    check_components(&config, &application.components)?;
    let current = registry.current().await.map_err(refused)?;
    // Hosts can have state before the first revision.
    let before = match &current {
        Some(value) => read(admin, &value.config)?,
        None => Config::clone(&admin.config),
    };
    let losses = if apply.accept_data_loss {
        DataLossPolicy::Accepted
    } else {
        DataLossPolicy::Refused
    };
    let data = resolved(&admin.config.cluster.data);
    let text = &application.config;
    // A hot swap leaves the file unchanged and must not wait for unresponsive hosts.
    let is_swap = current.as_ref().is_some_and(|value| value.config == *text);
    let stored = match is_swap {
        true => Vec::new(),
        false => data::show(admin).await.services,
    };
    let problems = refusals(&before, &config, text, losses, Some(&data), &stored);
    if !problems.is_empty() {
        let lines: Vec<String> = problems.iter().map(ToString::to_string).collect();
        return Err(AdminError::Refused(lines.join("\n")));
    }
    put_on_majority(spread(admin)?, &application.components).await?;
    match registry.apply(application).await {
        Ok(revision) => {
            remove_at_once(&registry, revision, &stored, &config).await?;
            if is_swap {
                admin.swapped.notify_one();
            }
            Ok(ApplyResponse { revision })
        }
        Err(error @ (ApplyError::Invalid(_) | ApplyError::TooLarge { .. })) => {
            Err(AdminError::Invalid(error.to_string()))
        }
        Err(error) => Err(AdminError::Refused(chain(&error))),
    }
}

/// Finalizes removals that cannot wait until the hosts run `revision`: either no earlier revision
/// records the service, or a different kind of service reuses its name.
async fn remove_at_once(
    registry: &Registry,
    revision: u64,
    stored: &[StoredService],
    config: &Config,
) -> Result<(), AdminError> {
    let lost: BTreeSet<String> = stored
        .iter()
        .filter(|it| it.heir(config).is_none())
        .map(|it| it.name.clone())
        .collect();
    let is_replaced = |name: &String| {
        config
            .service(name)
            .is_some_and(|it| it.replicated.is_some())
    };
    if lost.iter().any(|name| revision == 1 || is_replaced(name)) {
        registry.settle(revision, &lost).await.map_err(refused)?;
    }
    Ok(())
}

/// Returns a revision and its file.
///
/// # Errors
/// - [`AdminError::NotFound`]: the revision is not retained.
/// - [`AdminError::Refused`]: see [`show`].
pub async fn at(admin: &Admin, revision: &str) -> Result<Value, AdminError> {
    let revision: u64 = revision.parse().map_err(|_| {
        AdminError::Invalid(format!("invalid revision {revision:?}: expected a number"))
    })?;
    let found = registry(admin).at(revision).await.map_err(refused)?;
    found.ok_or_else(|| {
        AdminError::NotFound(format!(
            "revision {revision} is not available; `bookshop-host revisions` lists the retained revisions"
        ))
    })
}

/// Returns the digests of the components that this host lacks.
///
/// # Errors
/// [`AdminError::Refused`]: the cluster has no control state, or a disk operation failed.
pub async fn missing(
    admin: &Admin,
    digests: Vec<Digest>,
) -> Result<MissingComponentsResponse, AdminError> {
    let missing = spread(admin)?.depot().missing(digests).await;
    missing
        .map(|missing| MissingComponentsResponse { missing })
        .map_err(|error| AdminError::Refused(chain(&error)))
}

/// Checks on this host whether a component can replace a service's current one. Changes nothing.
///
/// # Errors
/// - [`AdminError::NotFound`]: the service is unknown.
/// - [`AdminError::Refused`]: the component cannot replace the current one.
pub async fn fits(
    admin: &Admin,
    candidate: CompatibilityRequest,
) -> Result<CompatibilityResponse, AdminError> {
    let component = spread(admin)?.pinned(candidate.digest);
    let fits = admin.supervisor.fits(&candidate.service, component).await;
    fits.map(|()| CompatibilityResponse {})
        .map_err(|error| match error {
            SupervisorError::Unknown(_) => AdminError::NotFound(error.to_string()),
            error => AdminError::Refused(chain(&error)),
        })
}

/// Stores an uploaded component.
///
/// # Errors
/// - [`AdminError::Invalid`]: the upload is too large or incomplete.
/// - [`AdminError::Refused`]: see [`missing`].
pub async fn keep<B>(admin: &Admin, body: B) -> Result<UploadResponse, AdminError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    let depot = spread(admin)?.depot();
    let unusable = |error: DepotError| AdminError::Refused(chain(&error));
    let clock = admin.os.clock.as_ref();
    let mut body = Limited::new(body, COMPONENT_BYTES_MAX);
    // Reserve memory only after the first bytes arrive, so that an idle client holds none.
    let first = next_part(&mut body, STILL_MAX, clock).await?;
    let came = clock.monotonic();
    let _room = depot.room().await.map_err(unusable)?;
    // Time spent waiting for memory counts toward the idle timeout.
    let waited = clock.monotonic().saturating_sub(came);
    let mut within = STILL_MAX.saturating_sub(waited).max(MOMENT);
    let read = async {
        let mut bytes = BytesMut::from(first.unwrap_or_default());
        while let Some(part) = next_part(&mut body, within, clock).await? {
            bytes.extend_from_slice(&part);
            within = STILL_MAX;
        }
        Ok(bytes.freeze())
    };
    let read = timeout(clock, CARRY_TIMEOUT, read).await;
    let bytes = read.unwrap_or_else(|Elapsed| Err(late()))?;
    let digest = depot.put(bytes).await.map_err(unusable)?;
    Ok(UploadResponse { digest })
}

/// Returns the next chunk of the upload, or `None` at its end.
async fn next_part<B>(
    body: &mut B,
    within: Duration,
    clock: &dyn Clock,
) -> Result<Option<Bytes>, AdminError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    loop {
        let frame = timeout(clock, within, body.frame()).await;
        let frame = frame.map_err(|Elapsed| unfinished(within))?;
        let Some(frame) = frame.transpose().map_err(|error| {
            let error = error.into();
            AdminError::Invalid(format!("cannot read the component: {error}"))
        })?
        else {
            return Ok(None);
        };
        // Skip trailers.
        if let Ok(part) = frame.into_data() {
            return Ok(Some(part));
        }
    }
}

fn late() -> AdminError {
    let seconds = CARRY_TIMEOUT.as_secs();
    AdminError::Invalid(format!(
        "the component upload did not finish within {seconds} s; nothing was stored, send it again"
    ))
}

fn unfinished(within: Duration) -> AdminError {
    let milliseconds = within.as_millis();
    AdminError::Invalid(format!(
        "the component upload stalled for {milliseconds} ms; nothing was stored, send it again"
    ))
}

/// Replicates components to a majority. A log entry must never reference a component that one host
/// failure could lose.
async fn put_on_majority(
    spread: &ComponentReplicator,
    components: &[Component],
) -> Result<(), AdminError> {
    let mut problems = Vec::new();
    for component in components.iter().flat_map(Component::named) {
        let Component {
            service, digest, ..
        } = &component;
        // Peers may have the component from an earlier revision. If none does, the next step
        // reports it.
        let _ = spread.obtain(&component, None).await;
        if let Err(error) = spread.to_majority(digest).await {
            let short = short_digest(digest);
            problems.push(format!("component {short} of {service}: {}", chain(&error)));
        }
    }
    if problems.is_empty() {
        return Ok(());
    }
    Err(AdminError::Refused(problems.join("\n")))
}

fn spread(admin: &Admin) -> Result<&ComponentReplicator, AdminError> {
    let spread = admin.spread.as_ref();
    spread.ok_or_else(|| refused(RegistryError::Off))
}

pub(super) fn registry(admin: &Admin) -> Registry {
    Registry::new(
        admin.config.cluster.hops_max,
        Arc::clone(&admin.services),
        Arc::clone(&admin.dispatch),
        admin.os.clone(),
    )
}

/// Parses a file as if this host had been started with it, so that relative paths resolve the same
/// way.
fn read(admin: &Admin, text: &str) -> Result<Config, AdminError> {
    let config = Config::parse(&admin.config.path, text);
    config.map_err(|error| AdminError::Invalid(error.to_string()))
}

/// Checks that there is exactly one component per service and no others.
fn check_components(config: &Config, components: &[Component]) -> Result<(), AdminError> {
    let mut named: Vec<&str> = components.iter().map(|it| it.service.as_str()).collect();
    named.sort_unstable();
    let services: Vec<&str> = config.own_services().map(|it| it.name.as_str()).collect();
    if named == services {
        return Ok(());
    }
    Err(AdminError::Invalid(format!(
        "the file defines the services {}, but components were provided for {}",
        services.join(", "),
        named.join(", ")
    )))
}

fn refused(error: RegistryError) -> AdminError {
    AdminError::Refused(chain(&error))
}
