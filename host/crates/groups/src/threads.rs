//! The threads on which groups run their commands. Each group is pinned to one thread, so a host
//! with many cores runs many groups in parallel. The first thread also owns the connections to
//! other replicas. This module is independent of what runs on the threads.

use bookshop_os::task::{self, Spawner};
use std::io;
use std::thread::JoinHandle;
use tokio::sync::oneshot;

/// Maximum threads unless configured otherwise. All of them wait for the same log.
const THREADS_MAX: usize = 16;
/// With fewer cores, a second thread has no dedicated core, and waking it costs more than it gains.
const CORES_MIN: usize = 4;

/// Returns the number of threads for `groups` groups on `cores` cores. `configured` is
/// `cluster.state-threads`.
#[must_use]
pub(crate) fn count(configured: u32, cores: usize, groups: usize) -> usize {
    let wanted = match configured {
        0 if cores < CORES_MIN => 1,
        0 => cores.min(THREADS_MAX),
        configured => configured as usize,
    };
    wanted.min(groups).max(1)
}

/// All state threads except the first. Dropping this stops them, whatever they are running.
#[derive(Default)]
pub(crate) struct ExtraThreads {
    stops: Vec<oneshot::Sender<()>>,
    threads: Vec<JoinHandle<()>>,
}

impl ExtraThreads {
    /// Starts `count` threads, and returns them with their lanes.
    ///
    /// # Errors
    /// The operating system cannot start a thread or runtime.
    pub(crate) fn start(count: usize) -> io::Result<(Self, Vec<Spawner>)> {
        let (mut others, mut lanes) = (Self::default(), Vec::new());
        for number in 0..count {
            let runtime = task::runtime()?;
            lanes.push(Spawner::of(&runtime));
            let (stop, stopped) = oneshot::channel::<()>();
            others.stops.push(stop);
            let name = format!("state-{}", number + 1);
            others.threads.push(task::thread(&name, move || {
                // The stop signal is the sender being dropped, so an error is expected.
                let _ = runtime.block_on(stopped);
            })?);
        }
        Ok((others, lanes))
    }

    /// Stops the threads and waits for them to exit.
    pub(crate) fn join(self) {
        drop(self.stops);
        for thread in self.threads {
            // A panicked thread has already printed its message.
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_are_as_many_as_cores_but_no_more_than_groups() {
        let check = |configured, cores, groups, expected| {
            assert_eq!(
                count(configured, cores, groups),
                expected,
                "{configured} {cores} {groups}"
            );
        };
        check(0, 2, 9, 1);
        check(0, 8, 9, 8);
        check(0, 8, 3, 3);
        check(0, 64, 100, THREADS_MAX);
        check(0, 8, 0, 1);
        check(2, 1, 9, 2);
        check(64, 2, 100, 64);
    }
}
