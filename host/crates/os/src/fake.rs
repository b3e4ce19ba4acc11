//! Deterministic replacements of the disk, the clock, the network and randomness, for tests and
//! the simulator.
//!
//! The binary refers to none of them, so the linker leaves them out.

pub mod disk;
mod network;
pub mod random;
mod sim_clock;

pub use network::RecordingNetwork;
pub use sim_clock::SimClock;

use crate::clock::Sleep;
use crate::{Clock, Entropy};
use std::time::Duration;

/// A test clock that moves only when advanced, and then wakes the sleepers that are due.
#[derive(Default)]
pub struct ManualClock(tokio::sync::watch::Sender<Duration>);

impl ManualClock {
    /// Advances the clock.
    pub fn advance(&self, by: Duration) {
        self.0.send_modify(|now| *now += by);
    }
}

impl Clock for ManualClock {
    fn monotonic(&self) -> Duration {
        *self.0.borrow()
    }

    fn wall(&self) -> Duration {
        self.monotonic()
    }

    fn sleep_until(&self, moment: Duration) -> Sleep {
        let mut now = self.0.subscribe();
        Box::pin(async move {
            // The clock is dropped only when its test ends.
            let _ = now.wait_for(|now| *now >= moment).await;
        })
    }
}

/// Reproducible numbers for tests (SplitMix64): the same seed gives the same sequence.
pub struct SeededEntropy(std::sync::atomic::AtomicU64);

impl SeededEntropy {
    /// Creates a generator from `seed`.
    pub fn new(seed: u64) -> Self {
        Self(std::sync::atomic::AtomicU64::new(seed))
    }
}

impl Entropy for SeededEntropy {
    fn fill(&self, bytes: &mut [u8]) {
        use std::sync::atomic::Ordering;
        const STEP: u64 = 0x9e37_79b9_7f4a_7c15;
        for chunk in bytes.chunks_mut(8) {
            let state = self.0.fetch_add(STEP, Ordering::Relaxed).wrapping_add(STEP);
            let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            let mixed = mixed ^ (mixed >> 31);
            chunk.copy_from_slice(&mixed.to_le_bytes()[..chunk.len()]);
        }
    }
}
