//! The console's `happenings` section: recent changes, one per line, newest first.

use super::groups::{Election, LeadershipHistory};
use super::hosts::ObservedHost;
use serde_json::{Value, json};

/// Maximum number of lines sent.
const LINES_MAX: usize = 8;
/// Elections won by one host within this interval are assumed to have the same cause.
const TOGETHER_MS: f64 = 2_000.0;

/// Returns the `happenings` section.
pub(super) fn show(hosts: &[ObservedHost], told: &LeadershipHistory, changes: &Value) -> Value {
    let mut lines: Vec<(f64, Value)> = hosts.iter().filter_map(host).collect();
    lines.extend(leaders(&told.elections));
    let revisions = changes["revisions"].as_array().into_iter().flatten();
    lines.extend(revisions.take(LINES_MAX).map(|revision| {
        let text = format!(
            "Revision {}: {}",
            revision["revision"],
            revision["summary"].as_str().unwrap_or_default()
        );
        let at_ms = revision["at_ms"].as_f64().unwrap_or_default();
        line(at_ms, "change", &text, "#/changes")
    }));
    lines.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    lines
        .into_iter()
        .take(LINES_MAX)
        .map(|(_, line)| line)
        .collect()
}

fn line(at_ms: f64, kind: &str, text: &str, link: &str) -> (f64, Value) {
    let at_ms = at_ms.round();
    let line = json!({ "at_ms": at_ms, "kind": kind, "text": text, "href": link });
    (at_ms, line)
}

fn host(seen: &ObservedHost) -> Option<(f64, Value)> {
    let name = &seen.name;
    let (kind, text) = match seen.state {
        "running" => ("quiet", format!("{name} started")),
        "starting" => ("warn", format!("{name} is starting")),
        "down" => (
            "bad",
            format!("{name} {}", seen.reason.unwrap_or("is down")),
        ),
        "stopped" => ("warn", format!("{name} was stopped")),
        _ => return None,
    };
    Some(line(seen.since_ms as f64, kind, &text, "#/cluster"))
}

/// Merges related elections into one line. When a host fails, another often takes over several of
/// its services.
fn leaders(elections: &[Election]) -> Vec<(f64, Value)> {
    let mut sorted: Vec<&Election> = elections.iter().collect();
    sorted.sort_by(|one, other| {
        (&one.leader, one.at_ms)
            .partial_cmp(&(&other.leader, other.at_ms))
            .unwrap_or(std::cmp::Ordering::Equal)
    });
    let is_same = |one: &&Election, other: &&Election| {
        one.leader == other.leader && other.at_ms - one.at_ms < TOGETHER_MS
    };
    let lines = sorted.chunk_by(is_same).map(|together| {
        let services: Vec<&str> = together.iter().map(|it| it.service.as_str()).collect();
        let text = format!("{} leads {}", together[0].leader, services.join(", "));
        let link = format!("#/replicas/{}", services[0]);
        line(together[0].at_ms, "warn", &text, &link)
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_that_get_a_leader_together_are_one_line() {
        let election = |service: &str, leader: &str, at_ms| Election {
            service: service.into(),
            term: 3,
            leader: leader.into(),
            at_ms,
            took_us: 1,
            points: Vec::new(),
        };
        let told = LeadershipHistory {
            elections: vec![
                election("audit", "beta", 1_000.0),
                election("database", "gamma", 1_001.0),
                election("orders", "beta", 1_500.0),
                election("payment", "beta", 9_000.0),
            ],
            ..LeadershipHistory::default()
        };
        let changes =
            json!({ "revisions": [{ "revision": 2, "at_ms": 5_000, "summary": "more" }] });
        let shown = show(&[], &told, &changes);
        let texts = shown.as_array().expect("a list").iter();
        let texts: Vec<&str> = texts.filter_map(|line| line["text"].as_str()).collect();
        assert_eq!(
            texts,
            [
                "beta leads payment",
                "Revision 2: more",
                "gamma leads database",
                "beta leads audit, orders"
            ]
        );
    }
}
