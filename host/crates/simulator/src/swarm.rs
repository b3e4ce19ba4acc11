//! Swarm testing: each seed selects which faults occur and how often. Some seeds have only a few
//! kinds at high rates, so that one kind does not mask bugs that another would reveal.

use super::engine::EngineFaults;
use super::network::LinkFaults;
use super::plan::{Faults, Plan};
use bookshop_os::fake::random::Random;
use bookshop_replica::member::LeasePolicy;
use std::time::Duration;

/// The fault rates of one seed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Swarm {
    /// Mean time between host crashes, in microseconds.
    pub end_us: Option<u64>,
    /// Mean time between pauses.
    pub pause_us: Option<u64>,
    /// Mean time between wall clock jumps.
    pub skew_us: Option<u64>,
    /// Maximum clock drift in parts per million.
    pub drift_ppm: u64,
    /// Mean time until a disk fills up.
    pub fill_us: Option<u64>,
    /// Failed syncs per thousand.
    pub failed_syncs: u32,
    /// Mean time between changes to the set of cut links.
    pub cut_us: Option<u64>,
    /// Whether links flap.
    pub flaps: bool,
    /// Per-message fault rates.
    pub links: LinkFaults,
    /// Mean time between spurious disconnects.
    pub alarm_us: Option<u64>,
    /// Host crashes per thousand that peers do not detect immediately.
    pub unnoticed: u32,
    /// Mean time between forged messages.
    pub forgery_us: Option<u64>,
    /// Mean time between disk losses.
    pub wipe_us: Option<u64>,
    /// Mean time between replica removals.
    pub removal_us: Option<u64>,
    /// Raft fault rates.
    pub engines: EngineFaults,
    /// Mean time between leadership transfer requests.
    pub handover_us: Option<u64>,
    /// The requested snapshot chunk size. It varies so that any state has a few chunks in some
    /// seeds and hundreds in others.
    pub part_bytes: usize,
}

/// The minimum chunk size, and how many times it may be doubled.
const PART_BYTES_MIN: usize = 128;
const PART_DOUBLINGS: u64 = 8;

/// Returns the size of a large command's chunks, for the quarter of the seeds that stage commands.
pub(crate) fn chunk_bytes(plan: &Plan) -> Option<usize> {
    let mut random = Random::new(plan.seed.rotate_left(32) ^ 1);
    (plan.faults.staging && random.chance(250)).then(|| 48 << random.below(3))
}

/// Returns the read leases, for the quarter of the seeds that use them. They are longer than in
/// production, so that elections often happen during one.
pub(crate) fn lease(plan: &Plan) -> LeasePolicy {
    let mut random = Random::new(plan.seed.rotate_left(32) ^ 2);
    let is_used = plan.faults.leases && random.chance(250);
    let length = Duration::from_millis(if is_used { 10 << random.below(5) } else { 0 });
    LeasePolicy { length, is_used }
}

impl Swarm {
    /// Draws the fault rates for a seed.
    #[must_use]
    pub(crate) fn of(plan: &Plan, random: &mut Random) -> Self {
        let faults = plan.faults;
        if plan.hosts == 1 {
            return Self::alone(faults);
        }
        let mut swarm = Self::default();
        let mut has = |is_allowed: bool| is_allowed && random.chance(550);
        let (ends, pauses) = (has(faults.crashes), has(faults.pauses));
        let (skews, drifts) = (has(faults.clock), has(faults.clock));
        let (fills, fails) = (has(faults.full), has(faults.failed_syncs));
        let (cuts, flaps) = (has(faults.network), has(faults.network));
        let (loses, repeats) = (has(faults.network), has(faults.network));
        let (overtakes, slows) = (has(faults.network), has(faults.network));
        let (alarms, unnoticed) = (has(faults.network), has(faults.network));
        let forges = has(faults.network);
        let wipes = has(faults.crashes);
        let (refuses, traps) = (has(faults.crashes), has(faults.crashes));
        let hands_over = random.chance(300);
        // With two replicas, neither can be removed: the remaining one could not re-add the other
        // by itself.
        let removes = faults.removals && plan.hosts > 2;
        let mut every = |is_on: bool, us: u64| is_on.then(|| us / 4 + random.below(us));
        swarm.end_us = every(ends, 1_200_000);
        swarm.pause_us = every(pauses, 1_500_000);
        swarm.skew_us = every(skews, 3_000_000);
        swarm.fill_us = every(fills, 4_000_000);
        swarm.cut_us = every(cuts, 1_200_000);
        swarm.alarm_us = every(alarms, 600_000);
        swarm.forgery_us = every(forges, 200_000);
        swarm.handover_us = every(hands_over, 1_500_000);
        swarm.wipe_us = every(wipes, 2_500_000);
        swarm.removal_us = every(removes, 1_500_000);
        swarm.flaps = flaps;
        // Derived from the seed alone, so that adding or removing a fault does not change it.
        let doublings = Random::new(!plan.seed).below(PART_DOUBLINGS);
        swarm.part_bytes = PART_BYTES_MIN << doublings;
        let mut of_thousand = |is_on: bool, most: u64| {
            let count = if is_on { 1 + random.below(most) } else { 0 };
            u32::try_from(count).unwrap_or(0)
        };
        swarm.drift_ppm = u64::from(of_thousand(drifts, 20_000));
        swarm.failed_syncs = of_thousand(fails, 2);
        swarm.unnoticed = of_thousand(unnoticed, 1000);
        swarm.engines = EngineFaults {
            refused: of_thousand(refuses, 200),
            trapped: of_thousand(traps, 20),
        };
        swarm.links = LinkFaults {
            lost: of_thousand(loses, 150),
            repeated: of_thousand(repeats, 150),
            overtaking: of_thousand(overtakes, 400),
            slow: of_thousand(slows, 40),
        };
        swarm
    }

    /// Returns the rates of all faults that apply to a single host.
    fn alone(faults: Faults) -> Self {
        let every = |is_on: bool, us: u64| is_on.then_some(us);
        Self {
            end_us: every(faults.crashes, 1_500_000),
            pause_us: every(faults.pauses, 8_000_000),
            skew_us: every(faults.clock, 4_000_000),
            fill_us: every(faults.full, 6_000_000),
            failed_syncs: if faults.failed_syncs { 2 } else { 0 },
            ..Self::default()
        }
    }
}
