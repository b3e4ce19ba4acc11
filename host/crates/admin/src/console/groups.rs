//! The console's `groups` section: replica positions, leadership history and recent elections.

use super::host_report::HostReport;
use super::role_history::RoleChange;
use super::window::{CounterKey, Window};
use crate::{Admin, groups};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of terms shown in a service's leadership history.
const REIGNS_MAX: usize = 12;

/// The leader of a service in one term.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct LeaderTerm {
    /// The term.
    pub term: u64,
    /// The leader's host.
    pub leader: String,
    /// Start of the leadership, in Unix milliseconds.
    pub from_ms: f64,
    /// Time at which a replica first lost this leader. `None` if it is still the leader.
    pub to_ms: Option<f64>,
}

/// A leader change in a service.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct Election {
    /// The service.
    pub service: String,
    /// The new term.
    pub term: u64,
    /// The new leader.
    pub leader: String,
    /// Time at which the previous leader was lost, in Unix milliseconds.
    pub at_ms: f64,
    /// Time until the new leader began serving.
    pub took_us: u64,
    /// Events on all hosts, in chronological order.
    pub points: Vec<ElectionEvent>,
}

/// An event in an election.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct ElectionEvent {
    /// The host.
    pub lane: String,
    /// Time since the start of the election.
    pub at_us: u64,
    /// Description of the event.
    pub text: String,
    /// `good` for the leader.
    pub kind: &'static str,
}

/// Leadership history derived from the steps of all hosts.
#[derive(Debug, Default)]
pub(super) struct LeadershipHistory {
    /// Leaders by service, oldest first.
    pub reigns: BTreeMap<String, Vec<LeaderTerm>>,
    /// The last election of each service.
    pub elections: Vec<Election>,
}

/// Reconstructs the leadership history from the steps that the hosts recorded.
pub(super) fn elections(shares: &[&HostReport]) -> LeadershipHistory {
    let steps = shares.iter().flat_map(|share| &share.steps);
    let services: BTreeSet<&str> = steps.clone().map(|step| step.service.as_str()).collect();
    let mut told = LeadershipHistory::default();
    for service in services {
        let of_service = steps.clone().filter(|step| step.service == service);
        let (reigns, election) = tell(service, &of_service.collect::<Vec<_>>());
        told.reigns.insert(service.to_owned(), reigns);
        told.elections.extend(election);
    }
    told
}

/// Returns a service's terms and its last election. Each host's steps must be in order.
fn tell(service: &str, steps: &[&RoleChange]) -> (Vec<LeaderTerm>, Option<Election>) {
    let mut began: BTreeMap<u64, (bool, u64, &str)> = BTreeMap::new();
    for step in steps {
        let Some(leader) = &step.leader else { continue };
        // Prefer the leader's own start time. If the leader's record is gone, use its followers'
        // records.
        let known = (!step.serves, step.at_us, leader.as_str());
        let first = began.entry(step.term).or_insert(known);
        *first = (*first).min(known);
    }
    let missed = missed(steps);
    let after = |from_us: u64| move |at_us: &&u64| **at_us > from_us;
    let mut terms = began.iter().peekable();
    let mut reigns = Vec::new();
    while let Some((term, (_, from_us, leader))) = terms.next() {
        let next_us = terms.peek().map(|(_, (_, at_us, _))| *at_us);
        let missed_us = missed.iter().filter(|((of, _), _)| of == term);
        let missed_us = missed_us.map(|(_, at_us)| at_us);
        let missed_us = missed_us.filter(after(*from_us)).min().copied();
        let to_us = match (missed_us, next_us) {
            (Some(missed_us), Some(next_us)) => Some(missed_us.min(next_us)),
            (missed_us, next_us) => next_us.or(missed_us),
        };
        reigns.push((*term, *leader, *from_us, to_us));
    }
    let election = match reigns.as_slice() {
        [.., (_, _, _, Some(lost_us)), (term, leader, from_us, _)] => {
            Some(election(service, steps, *term, leader, *lost_us, *from_us))
        }
        _ => None,
    };
    let reigns = reigns.split_off(reigns.len().saturating_sub(REIGNS_MAX));
    let shown = reigns
        .into_iter()
        .map(|(term, leader, from_us, to_us)| LeaderTerm {
            term,
            leader: leader.to_owned(),
            from_ms: milliseconds(from_us),
            to_ms: to_us.map(milliseconds),
        });
    (shown.collect(), election)
}

/// Returns the time at which each host lost the leader of a term, keyed by term and host.
fn missed<'a>(steps: &[&'a RoleChange]) -> BTreeMap<(u64, &'a str), u64> {
    let mut before: BTreeMap<&str, &RoleChange> = BTreeMap::new();
    let mut missed = BTreeMap::new();
    for step in steps {
        if step.leader.is_some() {
            // A busy host can lose contact with a healthy leader and then regain it.
            missed.remove(&(step.term, step.host.as_str()));
        }
        let last = before.insert(&step.host, step);
        let Some(last) = last.filter(|last| last.leader.is_some()) else {
            continue;
        };
        if step.term > last.term || step.leader.is_none() {
            let of = (last.term, step.host.as_str());
            missed.entry(of).or_insert(step.at_us);
        }
    }
    missed
}

fn election(
    service: &str,
    steps: &[&RoleChange],
    term: u64,
    leader: &str,
    lost_us: u64,
    from_us: u64,
) -> Election {
    let is_of_it = |step: &&&RoleChange| step.at_us >= lost_us && step.term <= term;
    let mut steps: Vec<&RoleChange> = steps.iter().filter(is_of_it).copied().collect();
    steps.sort_by_key(|step| step.at_us);
    let point = |step: &RoleChange| ElectionEvent {
        lane: step.host.clone(),
        at_us: step.at_us - lost_us,
        text: match (step.role.as_str(), step.serves, &step.leader) {
            ("leader", true, _) => "accepts writes".into(),
            ("leader", false, _) => format!("leads term {}", step.term),
            ("candidate", _, _) => format!("campaigns for term {}", step.term),
            (_, _, Some(leader)) => format!("follows {leader}"),
            (_, _, None) if step.term == term => format!("in term {term}"),
            (_, _, None) => "lost its leader".into(),
        },
        kind: if step.role == "leader" { "good" } else { "" },
    };
    Election {
        service: service.to_owned(),
        term,
        leader: leader.to_owned(),
        at_ms: milliseconds(lost_us),
        took_us: from_us.saturating_sub(lost_us),
        points: steps.into_iter().map(point).collect(),
    }
}

fn milliseconds(microseconds: u64) -> f64 {
    microseconds as f64 / 1000.0
}

/// Returns the `groups` section.
pub(super) fn show(
    admin: &Admin,
    shares: &[&HostReport],
    window: &Window,
    told: &LeadershipHistory,
) -> Value {
    let said = shares.iter().flat_map(|share| share.part.groups());
    let groups = groups::all(&admin.config.services, said);
    let shown = groups.iter().map(|group| {
        let service = &group.service;
        let replicas = group.replicas.iter().map(|replica| {
            let share = shares.iter().find(|it| it.part.host.name == replica.host);
            let applied = replica.applied.unwrap_or(0);
            let logged = share.and_then(|share| share.logged.get(service)).copied();
            let role = match replica.role.as_str() {
                "unreachable" => "absent",
                role => role,
            };
            json!({ "host": replica.host, "role": role, "applied": applied, "log": logged.unwrap_or(0).max(applied), "fetching": replica.fetching })
        });
        let writes = |counted: &CounterKey| matches!(counted, CounterKey::Writes { service: written } if written == service);
        json!({
            "service": service, "term": group.term, "leader": group.leader, "writes_per_s": window.lately(writes).calls_per_s,
            "replicas": replicas.collect::<Vec<_>>(), "reigns": told.reigns.get(service),
        })
    });
    json!({ "groups": shown.collect::<Vec<_>>(), "elections": told.elections })
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    /// Steps have the form `host at_us role term leader` and are in order per host. `!` marks a
    /// leader that is serving.
    #[track_caller]
    fn check(steps: &[&str], expected: Expect) {
        let step = |text: &&str| {
            let [host, at, role, term, leader] = text.split(' ').collect::<Vec<_>>()[..] else {
                panic!("{text}");
            };
            RoleChange {
                service: "orders".into(),
                host: host.into(),
                at_us: at.parse().expect("a time"),
                role: role.trim_end_matches('!').into(),
                serves: role.ends_with('!'),
                term: term.parse().expect("a term"),
                leader: Some(leader.into()).filter(|it| it != "-"),
            }
        };
        let steps: Vec<RoleChange> = steps.iter().map(step).collect();
        let (reigns, election) = tell("orders", &steps.iter().collect::<Vec<_>>());
        let reign = |it: &LeaderTerm| {
            let to = it.to_ms.map_or_else(|| "now".into(), |to| to.to_string());
            format!(
                "term {}: {} from {} to {to}",
                it.term, it.leader, it.from_ms
            )
        };
        let mut lines: Vec<String> = reigns.iter().map(reign).collect();
        if let Some(it) = election {
            lines.push(format!(
                "{} won term {} in {} us",
                it.leader, it.term, it.took_us
            ));
            let point = |it: ElectionEvent| format!("{:>6} {}: {}", it.at_us, it.lane, it.text);
            lines.extend(it.points.into_iter().map(point));
        }
        expected.assert_eq(&lines.join("\n"));
    }

    #[test]
    fn a_leader_that_was_never_missed_leads_until_now() {
        check(
            &[
                "alpha 1000 follower 1 -",
                "alpha 3000 leader 2 alpha",
                "alpha 4000 leader! 2 alpha",
                "beta 1500 follower 1 -",
                "beta 3500 follower 2 alpha",
            ],
            expect!["term 2: alpha from 4 to now"],
        );
    }

    #[test]
    fn an_election_is_told_though_the_leader_before_is_gone_with_its_record() {
        check(
            &[
                "beta 3500 follower 2 alpha",
                "beta 900000 follower 2 -",
                "beta 901000 candidate 3 -",
                "beta 904000 leader 3 beta",
                "beta 906000 leader! 3 beta",
                "gamma 3600 follower 2 alpha",
                "gamma 902000 follower 3 -",
                "gamma 905000 follower 3 beta",
            ],
            expect![[r#"
                term 2: alpha from 3.5 to 900
                term 3: beta from 906 to now
                beta won term 3 in 6000 us
                     0 beta: lost its leader
                  1000 beta: campaigns for term 3
                  2000 gamma: in term 3
                  4000 beta: leads term 3
                  5000 gamma: follows beta
                  6000 beta: accepts writes"#]],
        );
    }

    #[test]
    fn a_leader_that_a_host_missed_and_found_again_leads_on() {
        check(
            &[
                "alpha 4000 leader! 2 alpha",
                "beta 4500 follower 2 alpha",
                "beta 900000 follower 2 -",
                "beta 901000 candidate 3 -",
                "beta 904000 follower 2 alpha",
            ],
            expect!["term 2: alpha from 4 to now"],
        );
    }

    #[test]
    fn without_a_majority_the_last_reign_has_ended() {
        check(
            &["beta 3500 follower 2 alpha", "beta 900000 candidate 3 -"],
            expect!["term 2: alpha from 3.5 to 900"],
        );
    }
}
