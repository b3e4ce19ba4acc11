//! Command-line options.

use crate::bug::Bug;
use crate::workloads::Kind;
use bookshop_simulator::{AnyMutant, Faults, HOSTS_MAX, Plan};
use clap::Parser;
use std::ops::Range;
use std::path::PathBuf;

/// Run the shop on simulated hosts with many seeds.
#[derive(Debug, Clone, Parser)]
#[command(name = "simulation")]
pub struct Options {
    /// Cluster file. Its services with `replicated` are simulated.
    pub config: PathBuf,
    /// Range of seeds to run, excluding the end.
    #[arg(long, default_value = "0..100", value_parser = seeds, value_name = "A..B")]
    pub seeds: Range<u64>,
    /// Number of hosts, each with a replica of every service. Depends on the seed by default.
    #[arg(long, value_parser = hosts)]
    pub hosts: Option<usize>,
    /// Faults to inject: all, none, or a list of crashes, failed-syncs, full, damage, clock,
    /// network, pauses, removals, staging, leases. `all` excludes damage, because a host may refuse
    /// to continue after it. With several hosts, each seed uses a subset.
    #[arg(long, default_value = "all", value_parser = faults, value_name = "LIST")]
    pub faults: Faults,
    /// Deliberate bug to inject.
    #[arg(long, value_parser = mutant, value_name = "NAME")]
    pub mutant: Option<Bug>,
    /// Number of calls per simulation. Depends on the workload by default.
    #[arg(long)]
    pub calls: Option<u64>,
    /// Number of concurrent clients.
    #[arg(long, default_value_t = 5)]
    pub clients: usize,
    /// Workload to run. Depends on the seed by default.
    #[arg(long)]
    pub workload: Option<Kind>,
    /// Run every seed twice and compare the runs. By default, only every tenth seed runs twice.
    #[arg(long)]
    pub twice: bool,
    /// Print the full event log, even for runs that pass. By default, only its end is printed after
    /// a violation.
    #[arg(long)]
    pub story: bool,
    /// Number of threads. Defaults to the number of cores.
    #[arg(long)]
    pub jobs: Option<usize>,
    /// Print the summary as JSON.
    #[arg(long)]
    pub json: bool,
    /// Crash the host once before each action of a short run, with no other faults.
    #[arg(long, conflicts_with_all = ["mutant", "mutants"])]
    pub every_action: bool,
    /// Measure how quickly each deliberate bug is found.
    #[arg(long, conflicts_with = "mutant")]
    pub mutants: bool,
    /// With --mutants, first try the seed that results.md records for each bug.
    #[arg(long, requires = "mutants")]
    pub recorded: bool,
    /// Host binary that compiles components. Defaults to the one next to this binary.
    #[arg(long)]
    pub program: Option<PathBuf>,
    /// Cargo target directory that contains the components.
    #[arg(long)]
    pub target: Option<PathBuf>,
}

/// Host counts that the seeds cycle through.
const HOSTS: [usize; 4] = [3, 1, 3, 5];

/// The mode of operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Run seeds.
    Seeds,
    /// Crash the host before every action.
    EveryAction,
    /// Find deliberate bugs.
    Mutants,
}

impl Options {
    /// Returns the selected mode.
    pub fn mode(&self) -> Mode {
        match (self.every_action, self.mutants) {
            (true, _) => Mode::EveryAction,
            (false, true) => Mode::Mutants,
            (false, false) => Mode::Seeds,
        }
    }

    /// Returns the plan for a seed.
    pub fn plan(&self, seed: u64) -> Plan {
        Plan {
            seed,
            hosts: self.hosts(seed),
            calls: self.calls.unwrap_or_else(|| self.kind(seed).calls()),
            clients: self.clients,
            faults: self.faults,
            mutant: self.mutant.and_then(Bug::of_host),
            crash_at: None,
            story_lines_max: 0,
        }
    }

    /// Returns the number of hosts for a seed.
    pub fn hosts(&self, seed: u64) -> usize {
        let of_seed = || HOSTS[(seed / Kind::TURNS.len() as u64 % HOSTS.len() as u64) as usize];
        self.hosts.unwrap_or_else(of_seed)
    }

    /// Returns the workload for a seed.
    pub fn kind(&self, seed: u64) -> Kind {
        let of_bug = match self.mutant {
            Some(Bug::Coordinator(mutant)) => Some(Kind::Mistaken(mutant)),
            Some(Bug::Host(AnyMutant::Sql(_))) => Some(Kind::Bank),
            Some(Bug::Host(_)) | None => None,
        };
        let of_seed = || Kind::of_seed(seed);
        of_bug.or(self.workload).unwrap_or_else(of_seed)
    }

    /// Returns the number of threads.
    pub fn jobs(&self) -> usize {
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        self.jobs.unwrap_or_else(cores).max(1)
    }
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let number = |text: &str| {
        text.parse()
            .map_err(|_| format!("{text:?} is not a number"))
    };
    match text.split_once("..") {
        Some((low, high)) => Ok(number(low)?..number(high)?),
        None => number(text).map(|only: u64| only..only.saturating_add(1)),
    }
}

fn hosts(text: &str) -> Result<usize, String> {
    let number = text.parse().ok();
    number
        .filter(|hosts| (1..=HOSTS_MAX).contains(hosts))
        .ok_or_else(|| format!("{text:?} is not a number from 1 to {HOSTS_MAX}"))
}

fn faults(text: &str) -> Result<Faults, String> {
    let mut faults = Faults::NONE;
    for name in text.split(',') {
        match name {
            "all" => {
                faults = Faults {
                    damage: faults.damage,
                    ..Faults::ALL
                }
            }
            "none" => {}
            "crashes" => faults.crashes = true,
            "failed-syncs" => faults.failed_syncs = true,
            "full" => faults.full = true,
            "damage" => faults.damage = true,
            "clock" => faults.clock = true,
            "network" => faults.network = true,
            "pauses" => faults.pauses = true,
            "removals" => faults.removals = true,
            "staging" => faults.staging = true,
            "leases" => faults.leases = true,
            other => return Err(format!("unknown fault {other:?}")),
        }
    }
    Ok(faults)
}

fn mutant(text: &str) -> Result<Bug, String> {
    Bug::find(text).ok_or_else(|| {
        let names: Vec<&str> = Bug::all().into_iter().map(Bug::name).collect();
        format!("unknown mutant; expected one of {}", names.join(", "))
    })
}

/// Formats faults as a `--faults` value.
pub fn faults_text(faults: Faults) -> String {
    let all = [
        (faults.crashes, "crashes"),
        (faults.failed_syncs, "failed-syncs"),
        (faults.full, "full"),
        (faults.damage, "damage"),
        (faults.clock, "clock"),
        (faults.network, "network"),
        (faults.pauses, "pauses"),
        (faults.removals, "removals"),
        (faults.staging, "staging"),
        (faults.leases, "leases"),
    ];
    let names: Vec<&str> = all
        .into_iter()
        .filter(|(is_on, _)| *is_on)
        .map(|(_, name)| name)
        .collect();
    match names.is_empty() {
        true => "none".into(),
        false => names.join(","),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_a_range_or_one() {
        assert_eq!(seeds("3..7"), Ok(3..7));
        assert_eq!(seeds("12"), Ok(12..13));
        assert_eq!(seeds("3-7"), Err("\"3-7\" is not a number".into()));
    }

    #[test]
    fn faults_are_read_as_they_are_written() {
        for text in [
            "none",
            "crashes,network",
            "crashes,failed-syncs,full,clock,network,pauses",
        ] {
            assert_eq!(faults(text).map(faults_text), Ok(text.to_owned()));
        }
        assert_eq!(faults("all"), Ok(Faults::ALL));
        assert_eq!(faults("fire"), Err("unknown fault \"fire\"".into()));
    }

    #[test]
    fn mutants_are_found_by_their_names() {
        for known in Bug::all() {
            assert_eq!(mutant(known.name()), Ok(known));
        }
        assert!(mutant("none-such").is_err());
    }
}
