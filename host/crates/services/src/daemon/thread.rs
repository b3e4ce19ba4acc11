//! The thread that runs all of a host's daemons.

use super::runner::DaemonRunner;
use crate::{Services, Slot, State};
use bookshop_call::dispatch::Dispatch;
use bookshop_os::Os;
use bookshop_os::task::{self, Task};
use bookshop_telemetry::Log;
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::sync::watch;

/// Settings for running daemons.
pub struct Options {
    /// The services of the host.
    pub services: Arc<Services>,
    /// Executes the daemons' calls on their thread.
    pub dispatch: Arc<dyn Dispatch>,
    /// Maximum call depth below a daemon's calls.
    pub hops_max: u8,
    /// How long a daemon has to stop.
    pub drain_timeout: Duration,
    /// The host's log.
    pub log: Log,
    /// The operating system interface.
    pub os: Os,
}

/// A handle to the thread.
pub struct Daemons {
    end: watch::Sender<bool>,
    thread: JoinHandle<()>,
}

/// Starts the thread. Daemons then run as the supervisor requests.
///
/// # Errors
/// The thread cannot be created.
pub fn start(options: Options) -> io::Result<Daemons> {
    let runtime = task::runtime()?;
    let (end, mut ended) = watch::channel(false);
    let thread = task::thread("daemons", move || {
        runtime.block_on(async move {
            let _keepers = keepers(&options);
            // The sender is dropped only together with the host.
            let _ = ended.wait_for(|ended| *ended).await;
        });
    })?;
    Ok(Daemons { end, thread })
}

fn keepers(options: &Options) -> Vec<Task<()>> {
    let is_here = |slot: &&Slot| !matches!(&*slot.state(), State::Elsewhere);
    let keeper = |slot: &Slot| DaemonRunner {
        daemon: Arc::clone(&slot.daemon),
        service: Arc::clone(&slot.service.name),
        dispatch: Arc::clone(&options.dispatch),
        hops_max: options.hops_max,
        drain_timeout: options.drain_timeout,
        log: options.log.clone(),
        os: options.os.clone(),
    };
    let here = options.services.iter().filter(is_here);
    here.map(|slot| task::spawn(keeper(slot).keep())).collect()
}

impl Daemons {
    /// Terminates all remaining daemons immediately and joins the thread.
    pub fn end(self) {
        self.end.send_replace(true);
        // A panic has already been printed.
        let _ = self.thread.join();
    }
}
