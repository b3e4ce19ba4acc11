//! The services of one host: their versions, instances, pools and daemons. The router reads
//! [`Services`] on every call, and only the [`supervisor`] changes it.
//!
//! # Invariants
//! - Each call has a separate wasmtime `Store`, or exclusive use of a pooled one.
//! - Admission bounds the running and queued calls of each service.

#![warn(unreachable_pub)]

use crate::admission::Admission;
use crate::daemon::Daemon;
use crate::group::GroupHandle;
use crate::version::Version;
use arc_swap::{ArcSwap, ArcSwapOption};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::ServiceId;
use bookshop_os::Clock;
use bookshop_os::clock::sleep;
use bookshop_replica::keyspace::Meta;
use bookshop_runtime::service::Service;
use bookshop_telemetry::call_stats::MARK_EVERY;
use bookshop_types::interface::FunctionName;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub mod address;
pub mod admission;
pub mod canary;
mod chosen_leaders;
pub mod daemon;
pub mod group;
mod handler;
pub mod instance;
pub mod partitions;
pub mod pool;
mod prewarm;
pub mod program;
pub mod remote_types;
mod request_replay;
mod retained_instances;
pub mod supervisor;
pub mod types;
pub mod version;
pub mod waits;

use canary::Canary;
use chosen_leaders::ChosenTerms;
use remote_types::RemoteSignatures;
pub use types::{FunctionType, ServiceTypes};
use waits::Waits;

/// How often to check for unterminated log lines: a sizeable fraction of the time that they may
/// wait.
const TEND_EVERY: Duration = Duration::from_millis(500);

/// Whether and how a service runs on this host.
#[derive(Clone)]
pub enum State {
    /// The service is placed only on other hosts.
    Elsewhere,
    /// The service is being loaded.
    Starting,
    /// The service is serving calls.
    Running(Arc<Version>),
    /// An operator stopped the service.
    Stopped,
    /// The service could not be loaded, and loading is retried.
    Failed {
        /// The reason, with its causes.
        reason: String,
    },
    /// The host is shutting down.
    Stopping,
}

impl State {
    /// Returns the name shown by `status`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Elsewhere => "elsewhere",
            Self::Starting => "starting",
            Self::Running(_) => "running",
            Self::Stopped => "stopped",
            Self::Failed { .. } => "failed",
            Self::Stopping => "stopping",
        }
    }
}

/// One of the cluster's services, as seen from this host.
pub struct Slot {
    /// The data that stays constant while the host runs.
    pub service: Arc<Service>,
    /// Limits the service's calls.
    pub admission: Admission,
    /// The local groups that execute its commands, one per partition. Empty unless the service is
    /// replicated on this host.
    pub groups: Vec<GroupHandle>,
    /// The service's daemon, if its component is one.
    pub daemon: Arc<Daemon>,
    state: ArcSwap<State>,
    /// The previous version, retained while the state may be in a form that only it can read.
    former: ArcSwapOption<Version>,
    /// The state form of the version that will replace this one when it is this host's turn, or 0
    /// if there is none.
    next_form: AtomicU64,
    canary: ArcSwapOption<Canary>,
    types: ArcSwapOption<ServiceTypes>,
}

impl Slot {
    /// Creates the slot of a service that is not loaded yet.
    #[must_use]
    pub fn new(service: Arc<Service>, state: State, groups: Vec<GroupHandle>) -> Self {
        let limits = &service.config.limits;
        Self {
            admission: Admission::new(limits.concurrency, limits.queue),
            state: ArcSwap::from_pointee(state),
            former: ArcSwapOption::empty(),
            next_form: AtomicU64::new(0),
            canary: ArcSwapOption::empty(),
            types: ArcSwapOption::empty(),
            daemon: Arc::default(),
            service,
            groups,
        }
    }

    /// Returns the group of one partition, if its state is on this host.
    #[must_use]
    pub fn group(&self, partition: u32) -> Option<&GroupHandle> {
        self.groups.get(partition as usize)
    }

    /// Returns the current state.
    #[must_use]
    pub fn state(&self) -> Arc<State> {
        self.state.load_full()
    }

    /// Returns the currently serving version.
    #[must_use]
    pub fn running(&self) -> Option<Arc<Version>> {
        match &**self.state.load() {
            State::Running(version) => Some(Arc::clone(version)),
            State::Elsewhere
            | State::Starting
            | State::Stopped
            | State::Failed { .. }
            | State::Stopping => None,
        }
    }

    /// Returns the version that can read a state with `function`: the serving version, or the
    /// previous one until the state is migrated.
    #[must_use]
    pub fn reader(&self, meta: &Meta, function: &FunctionName) -> Option<Arc<Version>> {
        let reads = |version: &Arc<Version>| version.reads(meta);
        self.running().filter(reads).or_else(|| {
            let former = self.former.load_full().filter(reads);
            former.filter(|former| former.exports.contains_key(function))
        })
    }

    /// Returns the version that can write a state of this form. Returns `None` if a newer version
    /// is about to serve and has already migrated the state on the previous leader's host.
    #[must_use]
    pub fn writer(&self, form: u64) -> Option<Arc<Version>> {
        let is_next = form != 0 && form == self.next_form.load(Ordering::Relaxed);
        self.running()
            .filter(|version| version.form == form || (version.goes_on_with(form) && !is_next))
    }

    /// Returns the previous version, if the state may still be in its form.
    #[must_use]
    pub fn former(&self) -> Option<Arc<Version>> {
        self.former.load_full()
    }

    /// Retains or releases the previous version.
    pub fn set_former(&self, former: Option<Arc<Version>>) {
        if let Some(old) = self.former.swap(former) {
            old.idle.clear();
        }
    }

    /// Sets the state form of the version that is about to serve, or 0 if there is none.
    pub fn set_next_form(&self, form: u64) {
        self.next_form.store(form, Ordering::Relaxed);
    }

    /// Whether this host is swapping the service or waiting to do so.
    #[must_use]
    pub fn is_swapping(&self) -> bool {
        self.next_form.load(Ordering::Relaxed) != 0
    }

    /// Returns the canary, which gets a share of the calls. Usually `None`.
    #[must_use]
    pub fn canary(&self) -> Option<Arc<Canary>> {
        self.canary.load_full()
    }

    /// Replaces the canary. Only the supervisor calls this.
    pub(crate) fn set_canary(&self, canary: Option<Canary>) {
        let old = self.canary.swap(canary.map(Arc::new));
        let still = self.canary();
        let is_still = |old: &Canary| {
            still
                .as_ref()
                .is_some_and(|still| Arc::ptr_eq(&still.version, &old.version))
        };
        // Drop the idle instances of a version that no longer gets calls.
        if let Some(old) = old.filter(|old| !is_still(old)) {
            old.version.idle.clear();
        }
    }

    /// Returns the callable functions, or `None` if the component has not been loaded. Also
    /// available for remote and stopped services.
    #[must_use]
    pub fn types(&self) -> Option<Arc<ServiceTypes>> {
        self.types.load_full()
    }

    /// Replaces the types. Only the supervisor calls this, after loading the component.
    pub fn set_types(&self, types: impl Into<Arc<ServiceTypes>>) {
        self.types.store(Some(types.into()));
    }

    /// Replaces the state. Only the supervisor calls this.
    pub fn set(&self, state: State) {
        self.state.store(Arc::new(state));
    }
}

/// All of the cluster's services, in configuration order.
pub struct Services {
    slots: Vec<Slot>,
    /// Callers waiting for a service to change.
    pub waits: Waits,
    /// Function signatures used by callers on other hosts.
    pub foreign: RemoteSignatures,
    /// Leaders that an operator chose.
    pub chosen: ChosenTerms,
}

impl Services {
    /// Creates the table from `slots`, ordered by ID.
    #[must_use]
    pub fn new(slots: Vec<Slot>) -> Self {
        Self {
            slots,
            waits: Waits::default(),
            foreign: RemoteSignatures::default(),
            chosen: ChosenTerms::default(),
        }
    }

    /// Returns the service with `id`.
    #[must_use]
    pub fn get(&self, id: ServiceId) -> Option<&Slot> {
        self.slots.get(id.0 as usize)
    }

    /// Returns the service called `name`.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<&Slot> {
        self.slots.iter().find(|slot| &*slot.service.name == name)
    }

    /// Iterates over all services.
    pub fn iter(&self) -> impl Iterator<Item = &Slot> {
        self.slots.iter()
    }

    /// Runs periodic maintenance of metrics and logs for as long as the host runs.
    pub async fn tend(&self, clock: &dyn Clock) {
        let mut marks_at = Duration::ZERO;
        loop {
            let now = clock.monotonic();
            let is_due = now >= marks_at;
            if is_due {
                marks_at = now.saturating_add(MARK_EVERY);
            }
            for slot in &self.slots {
                if is_due {
                    slot.service.figures.mark(now);
                }
                slot.service.log.end_old_lines();
            }
            sleep(clock, TEND_EVERY).await;
        }
    }

    /// Counts the running and queued calls of all services.
    #[must_use]
    pub fn calls_under_way(&self) -> u32 {
        self.slots
            .iter()
            .map(|slot| slot.admission.running() + slot.admission.waiting())
            .sum()
    }

    /// Counts the daemons that have not ended.
    #[must_use]
    pub fn daemons_at_work(&self) -> usize {
        let at_work = |slot: &&Slot| slot.daemon.is_at_work();
        self.slots.iter().filter(at_work).count()
    }
}

/// Builds the error that explains why a service is not accepting calls, and how to start it.
#[must_use]
pub fn not_running(slot: &Slot) -> CallError {
    let name = &slot.service.name;
    let message = match &*slot.state() {
        State::Elsewhere => "it is not placed on this host".to_owned(),
        State::Starting => "it is starting".to_owned(),
        State::Stopped => format!("it was stopped; start it with `bookshop-host start {name}`"),
        State::Failed { reason } => format!("it could not be loaded: {reason}"),
        State::Stopping => "the host is shutting down".to_owned(),
        // The service started between the two reads of its state. The caller can simply retry.
        State::Running(_) => "it was starting".to_owned(),
    };
    CallError::Unavailable {
        service: name.to_string(),
        message,
        maybe_executed: false,
    }
}
