//! What a replica's task takes in between two turns of its engine, within bounds that keep heartbeats on time.

use super::{Ended, ReplicaTask};
use crate::replica::network::Incoming;
use std::task::Poll;
use std::time::Duration;
use tokio::sync::mpsc;

/// Things that are taken in before the engine has its turn. Enough to share a turn and a sync among many, few enough not to keep those waiting who came first.
const TAKEN_MAX: usize = 64;
/// The longest time for taking them in. Heartbeats leave only in the engine's turn, and large commands take milliseconds each.
const TAKING_MAX: Duration = Duration::from_millis(2);
/// Bytes of messages for one turn, for the same reason.
const TAKEN_BYTES_MAX: usize = 1 << 20;

impl ReplicaTask {
    /// Takes everything that is there already, up to a bound.
    pub(super) async fn take_ready(&mut self) -> Result<(), Ended> {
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
                Err(mpsc::error::TryRecvError::Disconnected) => return Err(Ended::Alone),
            }
            if !took || self.parts.os.clock.monotonic() >= until {
                return Ok(());
            }
        }
        Ok(())
    }
}
