//! Shrinks a failing run and prints the events that led to the violation.

use crate::options::{Options, faults_text};
use crate::range::{Failure, simulate};
use crate::workloads::Kind;
use bookshop_simulator::{Guests, Plan, Violation};

/// Number of event lines printed for a violation.
const LINES: usize = 60;
/// Line limit for a full event log: more than any run produces, and about 100 MB.
const ALL_LINES: usize = 1_000_000;
/// Fractions of the current run length to try when shrinking.
const STEPS: [(u64, u64); 5] = [(1, 4), (1, 2), (3, 4), (7, 8), (19, 20)];

/// Searches for a shorter failing run with fewer clients, then prints its events and the command to
/// reproduce it.
pub fn tell(guests: &Guests, options: &Options, failure: &Failure) {
    let lines = if options.story { ALL_LINES } else { LINES };
    let (plan, violation) = shorten(guests, failure, lines);
    println!("\nVIOLATION, {violation}");
    print_story(&violation.story);
    let mutant = options.mutant.map_or(String::new(), |mutant| {
        format!(" --mutant {}", mutant.name())
    });
    println!(
        "to reproduce: cargo xtask simulate --config {} --seeds {} --hosts {} --workload {} --faults {} --calls {} --clients {}{mutant}",
        options.config.display(),
        plan.seed,
        plan.hosts,
        failure.kind.name(),
        faults_text(plan.faults),
        plan.calls,
        plan.clients,
    );
    if let Some(action) = plan.crash_at {
        println!("with the host crashing before action {action}: --every-action");
    }
}

fn print_story(story: &[String]) {
    for line in story.iter().rev() {
        println!("  {line}");
    }
}

/// Returns the shortest failing plan found, and its violation with up to `lines` event lines.
fn shorten(guests: &Guests, failure: &Failure, lines: usize) -> (Plan, Violation) {
    let mut best = (failure.plan.clone(), failure.violation.clone());
    let mut is_better = true;
    while is_better && best.0.crash_at.is_none() {
        is_better = false;
        let calls = best.0.calls;
        let fewer = STEPS
            .iter()
            .map(|(part, of)| (calls * part / of, best.0.clients));
        let alone = [
            (calls, best.0.clients.div_ceil(2)),
            (calls, best.0.clients - 1),
        ];
        let tries: Vec<(u64, usize)> = fewer.chain(alone).collect();
        for (calls, clients) in tries {
            if calls == 0 || clients == 0 || (calls, clients) == (best.0.calls, best.0.clients) {
                continue;
            }
            let plan = Plan {
                calls,
                clients,
                ..best.0.clone()
            };
            if let Err(violation) = simulate(guests, &plan, failure.kind, false) {
                best = (plan, *violation);
                is_better = true;
                break;
            }
        }
    }
    let told = Plan {
        story_lines_max: lines,
        ..best.0.clone()
    };
    match simulate(guests, &told, failure.kind, false) {
        Err(violation) => (best.0, *violation),
        // The rerun passed, so the violation is that two runs differ.
        Ok(_) => best,
    }
}

/// Prints the event logs of runs that passed.
pub fn tell_all(guests: &Guests, plans: &[(Plan, Kind, bool)]) {
    for (plan, kind, _) in plans {
        let told = Plan {
            story_lines_max: ALL_LINES,
            ..plan.clone()
        };
        println!(
            "\nseed {}, {}, {} hosts",
            plan.seed,
            kind.name(),
            plan.hosts
        );
        match simulate(guests, &told, *kind, false) {
            Ok(report) => print_story(&report.story),
            Err(violation) => {
                print_story(&violation.story);
                println!("{violation}");
            }
        }
    }
}
