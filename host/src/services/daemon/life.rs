//! One run of a daemon, in a store of its own, from `run` to its return.

use crate::call::dispatch::Dispatch;
use crate::call::envelope::Envelope;
use crate::component::imports::HasCallState;
use crate::component::limits::{CpuMeter, Metered};
use crate::services::instance;
use crate::services::program::{self, Ended};
use crate::services::version::Version;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Who calls `run`, as the daemon sees it.
const CALLER: &str = "host";

/// Runs a daemon until it ends. Dropping this ends it at once.
///
/// # Errors
/// Why it should run again, for people to read: it trapped, returned an error, or could not be begun.
pub async fn live(
    version: &Version,
    dispatch: Arc<dyn Dispatch>,
    hops_max: u8,
    stopping: watch::Receiver<bool>,
) -> Result<(), String> {
    let os = &version.service.os;
    // Its calls get deadlines of their own; it has none.
    let envelope = Envelope::enter(os.entropy.as_ref(), &CALLER.into(), Duration::MAX, hops_max);
    let mut store = instance::store(version, envelope, dispatch, None);
    store.data_mut().state_mut().lifecycle = Some(stopping);
    let meter = CpuMeter::new(Arc::clone(&os.clock));
    let counters = &version.service.figures.counters;
    let life = program::run(version, &mut store, &meter);
    match Metered::new(Arc::clone(&meter), counters, life).await {
        Ended::Returned(Ok(())) | Ended::Exited(0) => Ok(()),
        Ended::Returned(Err(())) => Err("returned an error".into()),
        Ended::Exited(code) => Err(format!("exited with {code}")),
        Ended::Failed(error) => Err(error.to_string()),
    }
}
