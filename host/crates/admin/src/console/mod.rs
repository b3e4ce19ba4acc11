//! The web console: a page that shows the running cluster, served at `/` on every admin interface.
//!
//! [`page`] holds the static files, [`feed`] assembles the data while a console is open, [`events`]
//! streams it, and [`host_report`] is each host's report. Console actions use the same admin
//! requests as the CLI.

use crate::{Admin, AdminError};
use bookshop_os::task::{self, Task};
use role_history::RoleHistory;
use std::sync::Arc;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, watch};

mod activity;
mod changes;
pub(crate) mod events;
mod feed;
mod groups;
pub(crate) mod host_report;
mod hosts;
pub(crate) mod page;
pub(crate) mod queue;
mod role_history;
mod services;
mod state;
mod window;

use state::State;

/// Maximum number of concurrent consoles per host. The data is assembled once for all of them, so
/// each costs only a connection and its traffic.
const CONSOLES_MAX: usize = 32;

/// State shared by all consoles of a host.
pub struct Console {
    seats: Arc<Semaphore>,
    shown: watch::Sender<Arc<State>>,
    /// Requests an early poll after a console connects or an operator makes a change.
    wanted: Notify,
    record: RoleHistory,
    dead: queue::DeadLetterCounts,
}

impl Default for Console {
    fn default() -> Self {
        Self {
            seats: Arc::new(Semaphore::new(CONSOLES_MAX)),
            shown: watch::channel(Arc::default()).0,
            wanted: Notify::new(),
            record: RoleHistory::default(),
            dead: queue::DeadLetterCounts::default(),
        }
    }
}

/// An open console.
pub struct ConsoleSession {
    shown: watch::Receiver<Arc<State>>,
    _permit: OwnedSemaphorePermit,
}

impl Console {
    /// Reserves a slot for a new console.
    ///
    /// # Errors
    /// [`AdminError::Busy`]: all slots are in use.
    pub fn enter(&self) -> Result<ConsoleSession, AdminError> {
        let permit = Arc::clone(&self.seats).try_acquire_owned();
        let permit = permit.map_err(|_none| {
            AdminError::Busy(format!(
                "this host has reached its limit of {CONSOLES_MAX} open consoles; close one, or open the console of another host"
            ))
        })?;
        // The current state may be stale, so the subscriber starts with the next one, requested
        // below.
        let shown = self.shown.subscribe();
        self.wanted.notify_one();
        Ok(ConsoleSession {
            shown,
            _permit: permit,
        })
    }

    /// Triggers an early refresh of open consoles after an external change.
    pub fn changed(&self) {
        if self.shown.receiver_count() > 0 {
            self.wanted.notify_one();
        }
    }
}

/// Starts the tasks that record leadership changes and feed the consoles. They stop when dropped.
#[must_use]
pub fn start(admin: &Arc<Admin>) -> Vec<Task<()>> {
    let mut tasks = role_history::start(admin);
    tasks.push(task::spawn(feed::run(Arc::clone(admin))));
    tasks
}
