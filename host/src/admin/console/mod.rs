//! The web console: a page that shows the running cluster, at `/` of every admin interface.
//!
//! [`page`] has its files, [`feed`] assembles what it shows for as long as somebody looks, [`events`] sends that on, and [`share`] is what each host
//! says of itself. What people do from it are requests of the admin interface that commands send too.

use crate::admin::{Admin, AdminError};
use crate::os::task::{self, Task};
use record::Record;
use std::sync::Arc;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, watch};

mod changes;
pub mod events;
mod feed;
mod groups;
mod hosts;
mod news;
pub mod page;
pub mod queue;
mod record;
mod services;
pub mod share;
mod state;
mod window;

use state::State;

/// Consoles that one host serves at the same time. All show the same, which is assembled once; each costs a connection and what is sent to it.
const CONSOLES_MAX: usize = 32;

/// What the consoles of one host have in common.
pub struct Console {
    seats: Arc<Semaphore>,
    shown: watch::Sender<Arc<State>>,
    /// Somebody came, or changed something that should be seen soon.
    wanted: Notify,
    record: Record,
    dead: queue::DeadCounts,
}

impl Default for Console {
    fn default() -> Self {
        Self {
            seats: Arc::new(Semaphore::new(CONSOLES_MAX)),
            shown: watch::channel(Arc::default()).0,
            wanted: Notify::new(),
            record: Record::default(),
            dead: queue::DeadCounts::default(),
        }
    }
}

/// A console that is open.
pub struct Seat {
    shown: watch::Receiver<Arc<State>>,
    _permit: OwnedSemaphorePermit,
}

impl Console {
    /// A place for one more console.
    ///
    /// # Errors
    /// [`AdminError::Busy`]: there is none.
    pub fn enter(&self) -> Result<Seat, AdminError> {
        let permit = Arc::clone(&self.seats).try_acquire_owned();
        let permit = permit.map_err(|_none| {
            AdminError::Busy(format!(
                "{CONSOLES_MAX} consoles of this host are open, and it serves no more; close one, or open the console of another host"
            ))
        })?;
        // What was shown to others may be old: this begins with the next state, which is on its way.
        let shown = self.shown.subscribe();
        self.wanted.notify_one();
        Ok(Seat {
            shown,
            _permit: permit,
        })
    }

    /// Something was changed from outside: whoever looks sees it soon.
    pub fn changed(&self) {
        if self.shown.receiver_count() > 0 {
            self.wanted.notify_one();
        }
    }
}

/// Begins to record who leads what, and to show things to whoever asks. It ends when the tasks are dropped.
#[must_use]
pub fn start(admin: &Arc<Admin>) -> Vec<Task<()>> {
    let mut tasks = record::start(admin);
    tasks.push(task::spawn(feed::run(Arc::clone(admin))));
    tasks
}
