//! One run of a daemon in a dedicated store, from the call of `run` to its return.

use crate::instance;
use crate::program::{self, ProgramExit};
use crate::version::Version;
use bookshop_call::dispatch::Dispatch;
use bookshop_call::envelope::Envelope;
use bookshop_runtime::imports::HasCallState;
use bookshop_runtime::limits::{CpuMeter, Metered};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The caller name that the daemon sees for `run`.
const CALLER: &str = "host";

/// Runs a daemon until it ends. Dropping the future terminates it immediately.
///
/// # Errors
/// The human-readable reason for a restart: the daemon trapped, returned an error, or could not be
/// started.
pub(super) async fn live(
    version: &Version,
    dispatch: Arc<dyn Dispatch>,
    hops_max: u8,
    stopping: watch::Receiver<bool>,
) -> Result<(), String> {
    let os = &version.service.os;
    // The daemon has no deadline. Each of its calls gets a separate one.
    let envelope = Envelope::enter(os.entropy.as_ref(), &CALLER.into(), Duration::MAX, hops_max);
    let mut store = instance::store(version, envelope, dispatch, None);
    store.data_mut().state_mut().lifecycle = Some(stopping);
    let meter = CpuMeter::new(Arc::clone(&os.clock));
    let counters = &version.service.figures.counters;
    let life = program::run(version, &mut store, &meter);
    match Metered::new(Arc::clone(&meter), counters, life).await {
        ProgramExit::Returned(Ok(())) | ProgramExit::Exited(0) => Ok(()),
        ProgramExit::Returned(Err(())) => Err("returned an error".into()),
        ProgramExit::Exited(code) => Err(format!("exited with {code}")),
        ProgramExit::Failed(error) => Err(error.to_string()),
    }
}
