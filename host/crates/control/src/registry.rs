//! Typed client for the registry of the `control` service. Calls are routed like any others, so the
//! current leader serves them.
//!
//! `wit/control/registry.wit` documents each call and its size limits.

use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallLocality, Dispatch, Invocation};
use bookshop_call::envelope::{Envelope, Recording};
use bookshop_config::builtin::{CONTROL, INTERFACE};
use bookshop_config::{HOST, HostName};
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_services::{FunctionType, Services, State, address};
use bookshop_types::interface::FunctionName;
use bookshop_values::json::to_json;
use bookshop_values::payload::Payload;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use std::sync::Arc;
use std::time::Duration;

mod lifecycle;
mod rejection;
mod withdrawal;

pub use lifecycle::Lifecycle;
pub use rejection::{ApplyError, LeaseError};
use rejection::{JsonResult, LeaseRefusal, Refusal};
pub use withdrawal::Withdrawal;

/// Prefix of the author name when a host applies a revision itself, for a canary step or a
/// rollback. No user name has this prefix.
pub const BY_HOST: &str = "host:";

/// Timeout of a call, long enough for several elections.
const WITHIN: Duration = Duration::from_secs(5);
/// Polling interval while the service is loading.
const LOOK: Duration = Duration::from_millis(10);

/// Maximum size of a summary in the registry.
pub const SUMMARY_BYTES_MAX: usize = 2 << 10;

/// The component of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Component {
    /// The service.
    pub service: String,
    /// SHA-256 of the component, in hexadecimal.
    pub digest: String,
    /// Size of the component.
    pub bytes: u64,
    /// Another component that gets a share of its calls.
    #[serde(default)]
    pub canary: Option<Canary>,
}

/// A component on trial alongside a service's stable component.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Canary {
    /// SHA-256 of the component, in hexadecimal.
    pub digest: String,
    /// Size of the component.
    pub bytes: u64,
    /// Its share of the calls, 1 to 99 percent.
    pub percent: u32,
    /// The later shares in ascending order, at most 100.
    pub then: Vec<u32>,
    /// Duration of each step, in milliseconds.
    #[serde(rename = "every-ms")]
    pub every_ms: u64,
}

impl Component {
    /// Returns the stable component and the canary, if any, each as a plain component.
    pub fn named(&self) -> impl Iterator<Item = Self> {
        let canary = self.canary.as_ref().map(|canary| Self {
            service: self.service.clone(),
            digest: canary.digest.clone(),
            bytes: canary.bytes,
            canary: None,
        });
        let stable = Self {
            canary: None,
            ..self.clone()
        };
        std::iter::once(stable).chain(canary)
    }

    /// Returns the state after the canary's current step: its next share, or its promotion. Returns
    /// `None` if no step remains.
    #[must_use]
    pub fn next(&self) -> Option<Self> {
        let canary = self.canary.as_ref()?;
        let (percent, then) = canary.then.split_first()?;
        Some(match percent {
            100 => Self {
                service: self.service.clone(),
                digest: canary.digest.clone(),
                bytes: canary.bytes,
                canary: None,
            },
            percent => Self {
                canary: Some(Canary {
                    percent: *percent,
                    then: then.to_vec(),
                    ..canary.clone()
                }),
                ..self.clone()
            },
        })
    }
}

/// A revision: a cluster file with its components. Serializes with the admin interface's field
/// names, and also deserializes the registry's.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Value {
    /// The revision number, starting at 1.
    pub revision: u64,
    /// The text of the file.
    pub config: String,
    /// The components of its services, sorted by service name.
    pub components: Vec<Component>,
    /// The author of the revision.
    #[serde(alias = "applied-by")]
    pub applied_by: String,
    /// When it was applied, in milliseconds since the Unix epoch.
    #[serde(alias = "applied-at-ms")]
    pub applied_at_ms: u64,
}

impl Value {
    /// Returns all components of the revision, including canaries.
    pub fn named(&self) -> impl Iterator<Item = Component> {
        self.components.iter().flat_map(Component::named)
    }
}

/// A revision without its file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "withdrawal::WireRevisionEntry")]
pub struct RevisionEntry {
    /// The revision number.
    pub revision: u64,
    /// The author of the revision.
    pub applied_by: String,
    /// When it was applied, in milliseconds since the Unix epoch.
    pub applied_at_ms: u64,
    /// The author's summary of the changes.
    pub summary: String,
    /// Whether its cluster file is still stored.
    pub has_config: bool,
    /// The component that the revision withdrew, if any.
    pub withdrawal: Option<Withdrawal>,
}

impl RevisionEntry {
    /// Returns a human-readable description of the changes.
    #[must_use]
    pub fn changes(&self) -> String {
        let withdrawal = self.withdrawal.as_ref();
        withdrawal.map_or_else(|| self.summary.clone(), ToString::to_string)
    }
}

/// The outcome of a revision on a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The host runs the revision.
    Running,
    /// The revision passed the host's pre-checks. The host is waiting for the other hosts and for
    /// its turn.
    Ready,
    /// The host could not run the revision. Holds the reason.
    Failed(String),
}

/// A host's rollout progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostProgress {
    /// The host.
    pub host: String,
    /// The revision that it last reported on.
    pub revision: u64,
    /// The outcome of that revision.
    pub outcome: Outcome,
    /// When the host reported, in milliseconds since the Unix epoch.
    #[serde(alias = "at-ms")]
    pub at_ms: u64,
}

/// The lease that allows one host to switch to a revision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutLease {
    /// The host that holds the turn.
    pub host: String,
    /// The revision that the host is switching to.
    pub revision: u64,
    /// Start of the turn, in milliseconds since the Unix epoch.
    #[serde(alias = "since-ms")]
    pub since_ms: u64,
    /// Expiry of the turn. No other host gets it before then.
    #[serde(alias = "until-ms")]
    pub until_ms: u64,
}

/// A request to make a cluster file active.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Application {
    /// The revision that it replaces, or 0 for the first.
    pub base: u64,
    /// The text of the file.
    pub config: String,
    /// The components of its services.
    pub components: Vec<Component>,
    /// The author.
    pub by: String,
    /// A human-readable summary of the changes.
    pub summary: String,
}

/// A failed registry call.
#[derive(Debug, thiserror::Error)]
pub enum RegistryError {
    /// The cluster does not run the `control` service.
    #[error(
        "the cluster does not store its own state; write control = true under [cluster] in the cluster file, and restart the hosts"
    )]
    Off,
    /// The call failed, most likely because `control` has no quorum.
    #[error("the control service is not responding")]
    Call(#[from] CallError),
    /// The registry is of a different version than this host.
    #[error(
        "the control service returned a response that this version of the host does not understand ({0})"
    )]
    Foreign(String),
}

impl RegistryError {
    /// Returns whether the registry's leader or replica does not know the function. This happens
    /// during a host upgrade, while some hosts run an older version.
    fn is_of_earlier_version(&self) -> bool {
        matches!(self, Self::Call(CallError::NotFound { .. }))
    }
}

/// Calls the registry on behalf of one host.
#[derive(Clone)]
pub struct Registry {
    services: Arc<Services>,
    dispatch: Arc<dyn Dispatch>,
    caller: Arc<str>,
    hops_max: u8,
    os: Os,
}

impl Registry {
    /// Creates a client. `dispatch` must belong to the calling thread.
    #[must_use]
    pub fn new(hops_max: u8, services: Arc<Services>, dispatch: Arc<dyn Dispatch>, os: Os) -> Self {
        Self {
            services,
            dispatch,
            caller: HOST.into(),
            hops_max,
            os,
        }
    }

    /// Returns the active revision, or `None` before the first.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn current(&self) -> Result<Option<Value>, RegistryError> {
        self.call("current", json!([])).await
    }

    /// Returns the latest revisions, newest first.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn history(&self, limit: u32) -> Result<Vec<RevisionEntry>, RegistryError> {
        match self.call("revisions", json!([limit])).await {
            Err(error) if error.is_of_earlier_version() => {
                self.call("history", json!([limit])).await
            }
            answered => answered,
        }
    }

    /// Returns a revision with its file, or `None` if it is not stored.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn at(&self, revision: u64) -> Result<Option<Value>, RegistryError> {
        self.call("at", json!([revision])).await
    }

    /// Returns the hosts' reports, sorted by host name.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn standings(&self) -> Result<Vec<HostProgress>, RegistryError> {
        self.call("standings", json!([])).await
    }

    /// Returns the current turn, if a host holds it.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn current_turn(&self) -> Result<Option<RolloutLease>, RegistryError> {
        self.call("current-turn", json!([])).await
    }

    /// Activates a cluster file and returns its revision number.
    ///
    /// # Errors
    /// See [`ApplyError`]. After [`ApplyError::Registry`] the file may be active anyway, and
    /// retrying is safe.
    pub async fn apply(&self, application: &Application) -> Result<u64, ApplyError> {
        let Application {
            base,
            config,
            components,
            by,
            summary,
        } = application;
        let arguments = json!([base, config, components, by, summary]);
        let answer: JsonResult<u64, Refusal> = self.call("apply", arguments).await?;
        answer.into_result()
    }

    /// Replaces revision `base`, which has a regressed component, with `config` and `components`.
    /// Returns the new revision number.
    ///
    /// # Errors
    /// As for [`Registry::apply`].
    pub async fn withdraw(
        &self,
        base: u64,
        config: &str,
        components: &[Component],
        withdrawal: &Withdrawal,
    ) -> Result<u64, ApplyError> {
        let (by, summary) = (
            format!("{BY_HOST}{}", withdrawal.host),
            withdrawal.summary(),
        );
        let summary = &summary[..summary.floor_char_boundary(SUMMARY_BYTES_MAX)];
        let arguments = json!([base, config, components, by, summary, withdrawal]);
        let answer: JsonResult<u64, Refusal> = match self.call("withdraw", arguments).await {
            Err(error) if error.is_of_earlier_version() => {
                let arguments = json!([base, config, components, by, summary]);
                self.call("apply", arguments).await?
            }
            answered => answered?,
        };
        answer.into_result()
    }

    /// Requests the turn for `host` to switch to `revision`.
    ///
    /// # Errors
    /// See [`LeaseError`].
    pub async fn take_turn(&self, host: &HostName, revision: u64) -> Result<(), LeaseError> {
        let arguments = json!([host.as_str(), revision]);
        let answer: JsonResult<(), LeaseRefusal> = self.call("take-turn", arguments).await?;
        answer.into_result()
    }

    /// Reports the outcome of `revision` on `host`. Returns whether the report was recorded.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn report(
        &self,
        host: &HostName,
        revision: u64,
        outcome: &Outcome,
    ) -> Result<bool, RegistryError> {
        let arguments = json!([host.as_str(), revision, outcome]);
        self.call("report", arguments).await
    }

    async fn call<T: DeserializeOwned>(
        &self,
        function: &str,
        arguments: Json,
    ) -> Result<T, RegistryError> {
        let slot = self.services.find(CONTROL).ok_or(RegistryError::Off)?;
        let clock = self.os.clock.as_ref();
        let deadline = clock.monotonic().saturating_add(WITHIN);
        // A starting host serves admin requests before all its services are loaded.
        let types = loop {
            match slot.types() {
                Some(types) => break types,
                None if matches!(*slot.state(), State::Starting)
                    && clock.monotonic() < deadline =>
                {
                    sleep(clock, LOOK).await;
                }
                None => return Err(bookshop_services::not_running(slot).into()),
            }
        };
        let name = FunctionName {
            interface: INTERFACE.into(),
            function: function.into(),
        };
        // `control` is disabled, and the cluster file defines an ordinary service with this name.
        let types = types.get(&name).cloned().ok_or(RegistryError::Off)?;
        let values = address::arguments(&types, &arguments.to_string());
        let values = values.map_err(RegistryError::Foreign)?;
        let entropy = self.os.entropy.as_ref();
        let mut envelope = Envelope::enter(entropy, &self.caller, deadline, self.hops_max);
        // With a key, the call is retried on other hosts even if one of them may have executed it.
        let mut key = [0; 16];
        entropy.fill(&mut key);
        envelope.idempotency_key = Some(hex::encode(key).into());
        // Hosts poll several times a second, which would dominate the recorded traces.
        envelope.recording = Recording::Failure;
        let answer = Arc::clone(&self.dispatch).dispatch(Invocation {
            service: slot.service.id,
            function: Arc::clone(&types.name),
            types: Some(Arc::clone(&types.signature)),
            arguments: Payload::Values(values),
            envelope,
            reach: CallLocality::Cluster,
        });
        read(&types, answer.await?)
    }
}

fn read<T: DeserializeOwned>(types: &FunctionType, answer: Payload) -> Result<T, RegistryError> {
    let foreign = |what: &str| RegistryError::Foreign(format!("{}: {what}", types.name));
    let Payload::Values(values) = answer else {
        return Err(foreign("no values"));
    };
    let (Some(value), Some(ty)) = (values.first(), types.ty.results().next()) else {
        return Err(foreign("no result"));
    };
    serde_json::from_value(to_json(value, &ty)).map_err(|error| foreign(&error.to_string()))
}
