//! Measures how quickly each deliberate bug is found. A simulation that misses one would also miss
//! a similar real bug.

use crate::bug::Bug;
use crate::options::Options;
use crate::outcome::print_totals;
use crate::range::simulate;
use crate::workloads::Kind;
use anyhow::Result;
use bookshop_simulator::{AnyMutant, Guests, Plan, Violation};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

/// Each bug must be found within this many seeds.
const SEEDS_MAX: u64 = 2_000;

/// Number of hosts for bugs that need more than one.
const HOSTS: usize = 3;

/// Returns whether the run passes without the deliberate bug. If it does not, the violation has
/// another cause.
fn is_its_fault(guests: &Guests, plan: &Plan, kind: Kind) -> bool {
    let without = Plan {
        mutant: None,
        ..plan.clone()
    };
    let kind = match kind {
        Kind::Mistaken(_) => Kind::Flow,
        other => other,
    };
    simulate(guests, &without, kind, false).is_ok()
}

/// Runs one seed with a bug, and returns the violation that the bug causes.
fn expose(guests: &Guests, options: &Options, bug: Bug, seed: u64) -> Option<Violation> {
    let mutant = bug.of_host();
    let needs_hosts = mutant.is_some_and(AnyMutant::needs_hosts);
    let hosts = if needs_hosts { HOSTS } else { 1 };
    let plan = options.plan(options.seeds.start + seed);
    let kind = bug.kind().unwrap_or_else(|| options.kind(plan.seed));
    let plan = Plan {
        mutant,
        faults: bug.faults(),
        hosts: options.hosts.unwrap_or(hosts),
        calls: options.calls.unwrap_or(kind.calls()),
        ..plan
    };
    let violation = simulate(guests, &plan, kind, false).err()?;
    is_its_fault(guests, &plan, kind).then_some(*violation)
}

/// Returns the seed that exposed a bug according to `results.md`, which counts from 1.
fn recorded_seed(bug: Bug) -> Option<u64> {
    let start = format!("| `{}` |", bug.name());
    let mut rows = include_str!("../results.md").lines();
    let row = rows.find(|row| row.starts_with(&start))?;
    let count: u64 = row.rsplit('|').nth(1)?.trim().parse().ok()?;
    count.checked_sub(1)
}

/// Returns the first seed that exposes a bug, and the violation.
fn find(guests: &Guests, options: &Options, bug: Bug) -> Option<(u64, Violation)> {
    if options.recorded
        && let Some(seed) = recorded_seed(bug)
        && let Some(violation) = expose(guests, options, bug, seed)
    {
        return Some((seed, violation));
    }
    let next = AtomicU64::new(0);
    let first = Mutex::new(None::<(u64, Violation)>);
    let limit = AtomicU64::new(SEEDS_MAX);
    std::thread::scope(|scope| {
        for _ in 0..options.jobs() {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= limit.load(Ordering::Relaxed) {
                        return;
                    }
                    if let Some(violation) = expose(guests, options, bug, seed) {
                        let mut first = first.lock().unwrap_or_else(PoisonError::into_inner);
                        if first.as_ref().is_none_or(|(other, _)| seed < *other) {
                            *first = Some((seed, violation));
                        }
                        limit.fetch_min(seed, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    first.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Searches for every bug. Returns `true` if all were found.
pub fn run(guests: &Guests, options: &Options) -> Result<bool> {
    let mut mutants = Bug::all();
    if options.workload == Some(Kind::Flow) {
        // Only the bugs that this workload covers.
        mutants.retain(|bug| matches!(bug, Bug::Coordinator(_)));
    } else if options.workload == Some(Kind::Bank) {
        mutants.retain(|bug| bug.kind() == Some(Kind::Bank));
    }
    let mut missed = 0;
    for mutant in &mutants {
        let begin = Instant::now();
        match find(guests, options, *mutant) {
            Some((seed, violation)) => {
                let took = begin.elapsed().as_millis();
                println!(
                    "{:<24} {:>5} seeds, {took} ms: {}",
                    mutant.name(),
                    seed + 1,
                    violation.what
                );
            }
            None => {
                missed += 1;
                println!("{:<24} NOT FOUND in {SEEDS_MAX} seeds", mutant.name());
            }
        }
    }
    print_totals(mutants.len() as u64 - missed, missed);
    Ok(missed == 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_has_a_recorded_seed() {
        for bug in Bug::all() {
            assert!(recorded_seed(bug).is_some(), "{}", bug.name());
        }
    }
}
