//! Keeps one service's daemon running: starts it, restarts it after failures, and signals it to
//! stop.

use super::backoff::Backoff;
use super::execution;
use super::handle::{Daemon, Phase, Run};
use bookshop_call::dispatch::Dispatch;
use bookshop_os::Os;
use bookshop_os::clock::{sleep, timeout};
use bookshop_telemetry::Log;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The keeper of one service's daemon.
pub(super) struct DaemonRunner {
    /// The daemon's desired and actual state.
    pub daemon: Arc<Daemon>,
    /// The service.
    pub service: Arc<str>,
    /// Executes the daemon's calls.
    pub dispatch: Arc<dyn Dispatch>,
    /// Maximum call depth below the daemon's calls.
    pub hops_max: u8,
    /// How long the daemon has to stop.
    pub drain_timeout: Duration,
    /// The host's log.
    pub log: Log,
    /// The operating system interface.
    pub os: Os,
}

/// Signals that the desired state has changed.
struct DesiredStateChanged;

/// The outcome of a run: `Ok` if no restart is needed.
type RunResult = Result<(), String>;

impl DaemonRunner {
    /// Supervises the daemon until the host shuts down all daemons.
    pub(super) async fn keep(self) {
        let mut wanted = self.daemon.wanted();
        loop {
            let run = wanted.borrow_and_update().clone();
            let Some(run) = run else {
                self.daemon.note(|condition| {
                    if condition.phase != Phase::Absent {
                        condition.phase = Phase::Stopped;
                    }
                });
                if wanted.changed().await.is_err() {
                    return;
                }
                continue;
            };
            // The next iteration rereads the desired state.
            let DesiredStateChanged = self.keep_run(&run, &mut wanted).await;
        }
    }

    async fn keep_run(
        &self,
        run: &Run,
        wanted: &mut watch::Receiver<Option<Run>>,
    ) -> DesiredStateChanged {
        let clock = self.os.clock.as_ref();
        let mut backoff = Backoff::default();
        loop {
            let since = clock.monotonic();
            self.daemon
                .note(|condition| condition.phase = Phase::Running { since });
            self.info("the daemon is running");
            let reason = match self.live(run, wanted).await {
                Err(DesiredStateChanged) => return DesiredStateChanged,
                Ok(Ok(())) => {
                    self.info("the daemon has finished; it runs again when the service is started");
                    let since = clock.monotonic();
                    self.daemon
                        .note(|condition| condition.phase = Phase::Finished { since });
                    // The sender is dropped with the daemon's owner, which also ends this task.
                    let _ = wanted.changed().await;
                    return DesiredStateChanged;
                }
                Ok(Err(reason)) => reason,
            };
            let now = clock.monotonic();
            let delay = backoff.after(now.saturating_sub(since));
            let milliseconds = delay.as_millis();
            self.log.error(
                Some(&self.service),
                &format!("the daemon failed and restarts in {milliseconds} ms: {reason}"),
            );
            self.daemon.note(|condition| {
                condition.phase = Phase::Waiting { since: now };
                condition.last_error = Some(reason);
            });
            tokio::select! {
                biased;
                _ = wanted.changed() => return DesiredStateChanged,
                () = sleep(clock, delay) => {}
            }
            self.daemon.note(|condition| condition.restarts += 1);
        }
    }

    /// Performs one run. If the desired state changes first, the daemon has been signalled to stop,
    /// and is dropped if it does not finish in time.
    async fn live(
        &self,
        run: &Run,
        wanted: &mut watch::Receiver<Option<Run>>,
    ) -> Result<RunResult, DesiredStateChanged> {
        let clock = self.os.clock.as_ref();
        let dispatch = Arc::clone(&self.dispatch);
        let stopping = run.stop.subscribe();
        let mut life = pin!(execution::live(
            &run.version,
            dispatch,
            self.hops_max,
            stopping
        ));
        tokio::select! {
            biased;
            ended = &mut life => return Ok(ended),
            _ = wanted.changed() => {}
        }
        let since = clock.monotonic();
        self.daemon
            .note(|condition| condition.phase = Phase::Stopping { since });
        match timeout(clock, self.drain_timeout, life).await {
            Ok(Ok(())) => self.info("the daemon stopped as requested"),
            Ok(Err(reason)) => self.log.warn(
                Some(&self.service),
                &format!("the daemon failed while stopping: {reason}"),
            ),
            Err(_elapsed) => {
                let seconds = self.drain_timeout.as_secs_f64();
                self.log.warn(
                    Some(&self.service),
                    &format!("the daemon did not stop within cluster.drain-timeout ({seconds} s) and was terminated"),
                );
            }
        }
        Err(DesiredStateChanged)
    }

    fn info(&self, message: &str) {
        self.log.info(Some(&self.service), message);
    }
}
