//! Batches the inputs of a replica's task between two Raft steps, within limits that keep
//! heartbeats on time.

use super::{ReplicaTask, TaskExit};
use bookshop_replica::network::Incoming;
use std::task::Poll;
use std::time::Duration;
use tokio::sync::mpsc;

/// Maximum inputs before a Raft step: enough to amortize the step and its fsync, but few enough not
/// to delay the first ones.
const TAKEN_MAX: usize = 64;
/// Time limit for collecting inputs. Heartbeats are sent only in a Raft step, and large commands
/// take milliseconds each.
const TAKING_MAX: Duration = Duration::from_millis(2);
/// Maximum message bytes per step, for the same reason.
const TAKEN_BYTES_MAX: usize = 1 << 20;

impl ReplicaTask {
    /// Processes all inputs that are ready, up to the limits.
    pub(super) async fn take_ready(&mut self) -> Result<(), TaskExit> {
        let until = self.parts.os.clock.monotonic() + TAKING_MAX;
        let mut bytes = 0;
        for _ in 0..TAKEN_MAX {
            let mut took = false;
            match self.parts.progress.has_changed() {
                Ok(false) => {}
                Ok(true) => {
                    self.progressed()?;
                    took = true;
                }
                Err(_) => return Err(self.log_ended()),
            }
            while let Ok(incoming) = self.parts.incoming.try_recv() {
                if let Incoming::Message { body, .. } = &incoming {
                    bytes += body.len();
                }
                self.on_message(incoming)?;
                took = true;
                if bytes >= TAKEN_BYTES_MAX {
                    return Ok(());
                }
            }
            if let Some(running) = &mut self.running {
                let ran = std::future::poll_fn(|context| {
                    Poll::Ready(match running.as_mut().poll(context) {
                        Poll::Ready(ran) => Some(ran),
                        Poll::Pending => None,
                    })
                });
                if let Some(ran) = ran.await {
                    self.running = None;
                    self.ran(ran)?;
                    took = true;
                }
            }
            took |= self.take_readers()?;
            match self.parts.requests.try_recv() {
                Ok(request) => {
                    self.handle_request(request)?;
                    took = true;
                }
                Err(mpsc::error::TryRecvError::Empty) => {}
                Err(mpsc::error::TryRecvError::Disconnected) => return Err(TaskExit::Alone),
            }
            if !took || self.parts.os.clock.monotonic() >= until {
                return Ok(());
            }
        }
        Ok(())
    }
}
