//! Stores the cluster's own state: the active cluster file, its history, and each host's rollout
//! progress.
//!
//! Embedded in the host (`host/crates/embedded/build.rs`), which runs it as the replicated service
//! `control` and is its only caller. The file's contents are opaque here: the applier has already
//! validated them. All state is in the host's storage.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod bounds;
mod registry;
mod removals;
mod stored;
mod turns;

use bindings::bookshop::platform::context;
use bindings::exports::bookshop::control::registry::{
    Component, Guest, LifecycleState, Outcome, Refusal, Revision, RevisionEntry, Standing, Turn,
    TurnRefusal, Value, Withdrawal,
};
use keys::Storage;
use registry::Registry;
use turns::Turns;

/// The component.
pub struct Service;

impl Guest for Service {
    fn current() -> Option<Value> {
        Registry::new(&Storage).current()
    }

    fn history(limit: u32) -> Vec<RevisionEntry> {
        Registry::new(&Storage).history(limit)
    }

    fn revisions(limit: u32) -> Vec<Revision> {
        Registry::new(&Storage).revisions(limit)
    }

    fn at(revision: u64) -> Option<Value> {
        Registry::new(&Storage).at(revision)
    }

    fn apply(
        base: u64,
        config: String,
        components: Vec<Component>,
        by: String,
        summary: String,
    ) -> Result<u64, Refusal> {
        host().map_err(Refusal::NotAllowed)?;
        let applied = registry::Applied {
            config,
            components,
            by,
            summary,
            withdrawal: None,
        };
        Registry::new(&Storage).apply(base, applied, context::now_ms())
    }

    fn withdraw(
        base: u64,
        config: String,
        components: Vec<Component>,
        by: String,
        summary: String,
        withdrawal: Withdrawal,
    ) -> Result<u64, Refusal> {
        host().map_err(Refusal::NotAllowed)?;
        let applied = registry::Applied {
            config,
            components,
            by,
            summary,
            withdrawal: Some(withdrawal),
        };
        Registry::new(&Storage).apply(base, applied, context::now_ms())
    }

    fn take_turn(host_name: String, revision: u64) -> Result<(), TurnRefusal> {
        host().map_err(TurnRefusal::NotAllowed)?;
        let current = Registry::new(&Storage).revision();
        Turns::new(&Storage).take(&host_name, revision, current, context::now_ms())
    }

    fn report(host_name: String, revision: u64, outcome: Outcome) -> bool {
        if host().is_err() {
            return false;
        }
        Turns::new(&Storage).report(&host_name, revision, outcome, context::now_ms())
    }

    fn standings() -> Vec<Standing> {
        Turns::new(&Storage).standings()
    }

    fn current_turn() -> Option<Turn> {
        Turns::new(&Storage).current(context::now_ms())
    }

    fn lifecycle() -> LifecycleState {
        removals::lifecycle(&Storage, Registry::new(&Storage).revision())
    }

    fn settle(revision: u64, removed: Vec<String>) -> bool {
        let active = Registry::new(&Storage).revision();
        host().is_ok() && removals::settle(&Storage, active, revision, removed)
    }
}

/// Checks that the caller is a host. Names of services, certificates and entry points cannot
/// contain a colon, so no other caller has this prefix.
fn host() -> Result<(), String> {
    let caller = context::caller();
    if caller.starts_with("control:") {
        Ok(())
    } else {
        Err(caller)
    }
}
