//! Graceful shutdown: a host transfers leadership, finishes the work in flight, and aborts the
//! rest.

use super::Host;
use bookshop_os::clock::{sleep, timeout};
use bookshop_os::task::{self, Task};
use bookshop_services::State;
use bookshop_transport::peers::Health;
use bookshop_transport::probe::{self, Intention};
use std::thread::JoinHandle;
use std::time::Duration;

/// How often a drain checks whether the last call has finished.
const DRAIN_POLL: Duration = Duration::from_millis(5);
/// How long a stopping host waits for its leadership transfers.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a stopping host waits to notify its peers. A peer that misses the notice finds out on
/// its next call.
const ANNOUNCE_TIMEOUT: Duration = Duration::from_millis(100);
/// Extra time after `cluster.drain-timeout` to abort an unfinished daemon, which covers scheduling
/// on its thread.
const DAEMONS_MARGIN: Duration = Duration::from_secs(1);
/// How long a stopping host waits for the collector to accept its last traces.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

impl Host {
    /// Announces `intention` to the peers, lets work finish within `cluster.drain-timeout`, then
    /// aborts the rest. Returns the number of aborted calls.
    pub(super) async fn drain(&mut self, intention: Intention) -> u32 {
        let _ = self.intention.send(intention);
        for slot in self.services.iter() {
            slot.daemon.stop();
        }
        self.services.waits.close();
        probe::announce(&self.peers, &self.wire, &self.introducer, ANNOUNCE_TIMEOUT).await;
        self.hand_over().await;
        // This closes the listeners unless they are held for a restart. Connections close after
        // their current request.
        let _ = self.stop.send(true);
        let clock = self.os.clock.as_ref();
        let drained = async {
            while self.services.calls_under_way() > 0
                || self.services.daemons_at_work() > 0
                || self.threads.iter().any(|thread| !thread.is_finished())
                || !self.administration.is_finished()
            {
                sleep(clock, DRAIN_POLL).await;
            }
        };
        let cut_off = match timeout(clock, self.config.cluster.drain_timeout, drained).await {
            Ok(()) => 0,
            Err(_elapsed) => self.services.calls_under_way(),
        };
        // Each daemon's keeper aborts it at the same deadline and logs that. This only waits for
        // the keepers.
        let ended = async {
            for slot in self.services.iter() {
                slot.daemon.ended().await;
            }
        };
        let _ = timeout(clock, DAEMONS_MARGIN, ended).await;
        for slot in self.services.iter() {
            slot.set(State::Stopping);
        }
        // An unfinished thread has a client that is still connected. It ends with the process.
        for thread in self.threads.drain(..).filter(JoinHandle::is_finished) {
            // A panicked thread has already printed its message.
            let _ = thread.join();
        }
        if cut_off > 0 {
            self.log.warn(
                None,
                &format!("{cut_off} calls exceeded cluster.drain-timeout and were aborted"),
            );
        }
        if let Some(traces) = self.dispatch.traces()
            && timeout(clock, FLUSH_TIMEOUT, traces.flush()).await.is_err()
        {
            let line = "the collector did not accept the last traces in time";
            self.log.warn(None, line);
        }
        self.tasks.clear();
        if let Some(daemons) = self.daemons.take() {
            daemons.end();
        }
        if let Some(groups) = self.groups.take() {
            groups.join();
        }
        self.log.info(None, "stopped");
        cut_off
    }

    /// Transfers leadership of this host's groups, so that callers need not wait for an election.
    async fn hand_over(&self) {
        let groups = self.services.iter().flat_map(|slot| slot.groups.clone());
        let handing: Vec<Task<()>> = groups
            .filter(|group| group.has_others() && group.serves())
            .map(|group| {
                let log = self.log.clone();
                task::spawn(async move {
                    if let Err(reason) = group.hand_over().await {
                        log.warn(
                            None,
                            &format!("another replica has to be elected: {reason}"),
                        );
                    }
                })
            })
            .collect();
        let clock = self.os.clock.as_ref();
        let handed = async {
            for handing in handing {
                // A panicked task has already printed its message, and an election follows anyway.
                let _ = handing.await;
            }
        };
        // If all hosts stop together, no host can take over.
        let alone = async {
            let is_there = |index| self.peers.get(index).view().health == Health::Up;
            while self.peers.indexes().any(is_there) {
                sleep(clock, DRAIN_POLL).await;
            }
        };
        tokio::select! {
            biased;
            () = handed => {}
            () = alone => {}
            // After this timeout, any remaining groups are left to an election.
            () = sleep(clock, HAND_OVER_TIMEOUT) => {}
        }
    }
}
