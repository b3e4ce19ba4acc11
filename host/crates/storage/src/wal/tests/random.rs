//! Seeded random workloads with crashes and faults.

use super::super::{AppendError, Mutant, SyncError};
use super::model::Change;
use super::world::{GROUPS, Stop, World};
use bookshop_os::fake::disk::{FaultCounts, Faults};

/// The faults injected in a run, in addition to crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Weather {
    Calm,
    /// The disk fills up and later regains space.
    Full,
    /// Like `Full`, on a copy-on-write file system.
    FullOfCopies,
    /// Syncs fail.
    FailedSyncs,
    /// Bits flip.
    BitFlips,
    /// Writes are lost or misdirected.
    Lies,
}

const WEATHERS: [Weather; 6] = [
    Weather::Calm,
    Weather::Full,
    Weather::FullOfCopies,
    Weather::FailedSyncs,
    Weather::BitFlips,
    Weather::Lies,
];

impl Weather {
    fn faults(self) -> Faults {
        let calm = Faults::default();
        match self {
            Self::Calm | Self::Full | Self::FullOfCopies => calm,
            Self::FailedSyncs => Faults {
                failed_sync: 60,
                ..calm
            },
            Self::BitFlips => Faults {
                bit_flip: 20,
                ..calm
            },
            Self::Lies => Faults {
                lost_write: 10,
                misdirected_write: 10,
                ..calm
            },
        }
    }

    /// Returns whether the log is allowed to report corruption.
    fn damages(self) -> bool {
        matches!(self, Self::BitFlips | Self::Lies)
    }

    fn fills(self) -> bool {
        matches!(self, Self::Full | Self::FullOfCopies)
    }
}

/// The result of a run.
#[derive(Debug, PartialEq, Eq)]
struct Outcome {
    trace: u64,
    injected: FaultCounts,
    damage: Option<String>,
    /// Number of appends refused because the disk was full.
    refused: u64,
    appended: u64,
}

const STEPS: u32 = 150;

fn run(seed: u64, weather: Weather, mutant: Option<Mutant>) -> Result<Outcome, String> {
    let segment_bytes = [16 << 10, 24 << 10, 64 << 10][(seed % 3) as usize];
    let mut world = World::new(seed, segment_bytes, mutant);
    let mut outcome = Outcome {
        trace: 0,
        injected: FaultCounts::default(),
        damage: None,
        refused: 0,
        appended: 0,
    };
    world.disk.set_faults(weather.faults());
    if weather == Weather::FullOfCopies {
        world.disk.copy_on_write();
    }
    let result = steps(&mut world, weather, &mut outcome);
    outcome.trace = world.disk.trace();
    outcome.injected = world.disk.injected();
    match result {
        Ok(()) => Ok(outcome),
        Err(Stop::Damage(what)) if weather.damages() => {
            outcome.damage = Some(what);
            Ok(outcome)
        }
        Err(Stop::Wrong(what) | Stop::Damage(what)) => {
            Err(format!("seed {seed}, {weather:?}: {what}"))
        }
    }
}

fn steps(world: &mut World, weather: Weather, outcome: &mut Outcome) -> Result<(), Stop> {
    for _ in 0..STEPS {
        if world.log.is_none() {
            // Eventually free a disk that is too full for even the first segment.
            if weather.fills() && world.random.chance(300) {
                world.disk.set_capacity(u64::MAX);
            }
            world.open_on_liar()?;
            continue;
        }
        if !step(world, weather, outcome)? {
            // The log failed, so the process exits. Sometimes the whole machine crashes.
            world.log = None;
            if world.random.chance(700) {
                world.disk.crash();
            } else {
                world.disk.kill();
            }
        }
        if world.random.chance(30) {
            world.compare()?;
        }
    }
    // All data must survive one final crash.
    world.log = None;
    world.disk.set_capacity(u64::MAX);
    if !weather.damages() {
        world.disk.set_faults(Faults::default());
    }
    world.disk.crash();
    world.open_on_liar()?;
    world.compare()
}

/// Runs one step and returns whether the log is still usable.
fn step(world: &mut World, weather: Weather, outcome: &mut Outcome) -> Result<bool, Stop> {
    let group = world.random.below(u64::from(GROUPS)) as u32;
    let result = match world.random.below(100) {
        0..45 => append(world, group, outcome),
        45..50 => world.set_state_randomly(group),
        50..52 => world.restart_randomly(group),
        52..75 => return Ok(goes_on(world.sync())),
        75..83 => return Ok(world.log.as_mut().is_none_or(|log| log.maintain().is_ok())),
        83..88 => return Ok(goes_on(world.mark())),
        88..95 => {
            world.compact_randomly(group);
            Ok(())
        }
        95..97 if weather.fills() => {
            let used = world.disk.used_bytes();
            let more = world.random.below(100 << 10);
            let endless = world.random.chance(400);
            world
                .disk
                .set_capacity(if endless { u64::MAX } else { used + more });
            Ok(())
        }
        95..97 => return Ok(false),
        _ => {
            // This usually crashes between a write and its sync.
            let operations = world.random.below(6);
            world.disk.crash_after(operations);
            return Ok(goes_on(world.sync()));
        }
    };
    match result {
        Ok(()) | Err(AppendError::BatchFull | AppendError::TooLarge { .. }) => Ok(true),
        Err(AppendError::Full) if weather.fills() => {
            outcome.refused += 1;
            Ok(true)
        }
        // Some failed syncs report a full disk. For a new segment this is not fatal, because
        // nothing depends on it yet.
        Err(AppendError::Full) if weather == Weather::FailedSyncs => Ok(true),
        Err(AppendError::Full) => Err(Stop::Wrong(
            "disk full despite unlimited capacity".to_owned(),
        )),
        Err(AppendError::Failed) => Ok(false),
    }
}

/// Returns whether the log is still usable.
fn goes_on(synced: Result<(), SyncError>) -> bool {
    matches!(synced, Ok(()) | Err(SyncError::Full { .. }))
}

fn append(world: &mut World, group: u32, outcome: &mut Outcome) -> Result<(), AppendError> {
    let bytes = match world.random.below(20) {
        0 => world.random.below(12_000),
        1..6 => world.random.below(2_000),
        _ => world.random.below(300),
    } as usize;
    let known = world.now.0.get(&group).cloned().unwrap_or_default();
    let first = known.entries.keys().next().copied();
    let index = match first {
        // Truncations are rare and drop few entries.
        Some(first) if world.random.chance(60) => {
            first.max(known.last.saturating_sub(world.random.below(4)))
        }
        _ if known.last == 0 => 1 + world.random.below(10),
        Some(_) | None => known.last + 1,
    };
    world.append(group, index, bytes)?;
    outcome.appended += 1;
    Ok(())
}

impl World {
    fn set_state_randomly(&mut self, group: u32) -> Result<(), AppendError> {
        let bytes = self.random.below(200) as usize;
        self.set_state(group, bytes)
    }

    fn restart_randomly(&mut self, group: u32) -> Result<(), AppendError> {
        let known = self.now.0.get(&group).cloned().unwrap_or_default();
        let through = known.compacted + self.random.below(known.last - known.compacted + 10);
        if through == 0 {
            return Ok(());
        }
        self.restart(group, through)
    }

    /// The state store holds only acknowledged entries.
    fn compact_randomly(&mut self, group: u32) {
        let compacted = self.now.0.get(&group).map_or(0, |group| group.compacted);
        let acknowledged = self.acknowledged.get(&group).copied().unwrap_or(0);
        if acknowledged <= compacted {
            return;
        }
        let through = if self.random.chance(500) {
            acknowledged
        } else {
            compacted + 1 + self.random.below(acknowledged - compacted)
        };
        self.compact(group, through);
    }
}

/// Seeds per `Weather` in the default test run.
const SEEDS: u64 = 1000;

#[test]
fn what_was_acknowledged_survives_crashes_and_faults() {
    for weather in WEATHERS {
        let mut total = FaultCounts::default();
        let (mut damaged, mut refused, mut appended) = (0, 0, 0);
        for seed in 0..SEEDS {
            let outcome = run(seed, weather, None).unwrap();
            total.crashes += outcome.injected.crashes;
            total.torn_writes += outcome.injected.torn_writes;
            total.failed_syncs += outcome.injected.failed_syncs;
            total.bit_flips += outcome.injected.bit_flips;
            total.lost_writes += outcome.injected.lost_writes;
            total.misdirected_writes += outcome.injected.misdirected_writes;
            damaged += u64::from(outcome.damage.is_some());
            refused += outcome.refused;
            appended += outcome.appended;
        }
        println!(
            "{weather:?}: {appended} entries, {total:?}, {damaged} damaged, {refused} refused"
        );
        // A test without faults would prove nothing.
        assert!(total.crashes > 2 * SEEDS && total.torn_writes > SEEDS / 10);
        assert_eq!(refused > 0, weather.fills());
        assert_eq!(total.failed_syncs > 0, weather == Weather::FailedSyncs);
        assert_eq!(damaged > 0, weather.damages());
    }
}

#[test]
fn a_seed_gives_the_same_trace_again() {
    for weather in WEATHERS {
        for seed in 0..20 {
            assert_eq!(run(seed, weather, None), run(seed, weather, None));
        }
    }
    let other = run(1, Weather::Calm, None).unwrap();
    assert_ne!(run(0, Weather::Calm, None).unwrap().trace, other.trace);
}

/// Some mutants need two consecutive faults to be detected.
const MUTANT_SEEDS: u64 = 20_000;

/// Checks that the mutant is detected.
#[track_caller]
fn check_found(mutant: Mutant, weather: Weather) {
    let found = (0..MUTANT_SEEDS).find_map(|seed| {
        let run = std::panic::catch_unwind(|| run(seed, weather, Some(mutant)));
        run.unwrap_or_else(|_| Err(format!("seed {seed}: panicked")))
            .err()
    });
    let found = found.unwrap_or_else(|| panic!("{mutant:?} was not detected"));
    println!("{mutant:?}: {found}");
}

#[test]
fn mistakes_are_found() {
    check_found(Mutant::SkipSync, Weather::Calm);
    check_found(Mutant::AcceptTornTail, Weather::Calm);
    check_found(Mutant::AnyGeneration, Weather::Calm);
    check_found(Mutant::RecycleTooEarly, Weather::Calm);
    check_found(Mutant::KeepTornTail, Weather::Calm);
    check_found(Mutant::ForgetStates, Weather::Calm);
    check_found(Mutant::TrustLastBatch, Weather::FailedSyncs);
    check_found(Mutant::CutOnce, Weather::FailedSyncs);
    check_found(Mutant::IgnoreFailedSync, Weather::FailedSyncs);
}

/// Changes apply in submission order.
#[test]
fn the_model_truncates_as_the_log_does() {
    let mut model = super::model::Model::default();
    let payload = super::model::Payload { salt: 1, bytes: 3 };
    for index in [5, 6, 7, 6] {
        model.apply(&Change::Entry {
            group: 0,
            index,
            payload,
        });
    }
    let group = &model.0[&0];
    assert_eq!(
        (group.last, group.compacted, group.entries.len()),
        (6, 4, 2)
    );
}
