//! The single list of cluster problems, shown by `status`, `top`, the console and the
//! `bookshop_problems` metric.

use super::{HostStatusReport, host_status};
use crate::Admin;
use crate::console::queue;
use crate::groups::GroupSummary;
use crate::parent::HostStatus;
use serde::{Deserialize, Serialize};

mod groups;
mod hosts;
mod revisions;
mod services;

/// How urgent a problem is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Calls fail, or a host or data is at risk.
    Critical,
    /// The cluster is serving but needs attention.
    #[default]
    Warning,
}

impl Severity {
    /// The name in JSON and in metrics.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
        }
    }
}

/// A condition that needs an operator's attention.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The affected host, service or group, or `cluster`.
    pub about: String,
    /// Description of the problem.
    pub message: String,
    /// Suggested action.
    pub remedy: String,
    /// A stable name for programs and alert rules. `docs/observe.md` lists them.
    #[serde(default)]
    pub kind: String,
    /// Urgency of the problem.
    #[serde(default)]
    pub severity: Severity,
}

fn warning(
    kind: &str,
    about: &str,
    message: impl Into<String>,
    remedy: impl Into<String>,
) -> Problem {
    Problem {
        about: about.to_owned(),
        message: message.into(),
        remedy: remedy.into(),
        kind: kind.to_owned(),
        severity: Severity::Warning,
    }
}

fn critical(
    kind: &str,
    about: &str,
    message: impl Into<String>,
    remedy: impl Into<String>,
) -> Problem {
    Problem {
        severity: Severity::Critical,
        ..warning(kind, about, message, remedy)
    }
}

/// A snapshot of the known cluster state.
#[derive(Default)]
struct ClusterSnapshot<'a> {
    /// Every host of the cluster file.
    hosts: Vec<HostStatus>,
    /// Reports from the hosts that responded.
    parts: Vec<&'a HostStatusReport>,
    groups: Vec<GroupSummary>,
    /// Each service with the hosts that it is placed on.
    placements: Vec<(&'a str, Vec<&'a str>)>,
    /// Each queue with its dead letter count.
    dead: Vec<(String, u64)>,
}

impl ClusterSnapshot<'_> {
    fn part(&self, host: &str) -> Option<&HostStatusReport> {
        self.parts.iter().copied().find(|it| it.host.name == host)
    }

    /// Returns whether a host responds to probes but sent no report. This is normal when hosts on
    /// separate machines have loopback admin addresses.
    fn is_unreported(&self, host: &str) -> bool {
        let mut links = self.parts.iter().flat_map(|part| &part.links);
        self.part(host).is_none() && links.any(|link| link.to == host && link.state == "up")
    }

    /// Returns all problems: critical ones first, and causes before their effects.
    fn problems(&self) -> Vec<Problem> {
        let mut problems = hosts::find(self);
        problems.extend(revisions::find(self));
        problems.extend(groups::find(self));
        problems.extend(services::find(self));
        problems.sort_by_key(|problem| problem.severity);
        problems
    }
}

/// Returns the cluster's problems, given the reports from the hosts that responded.
pub(crate) async fn of(admin: &Admin, parts: Vec<&HostStatusReport>) -> Vec<Problem> {
    let dead = queue::dead(admin).await;
    let config = &admin.config;
    let hosts = config.hosts.iter().map(|host| {
        let name = host.name.as_str();
        let part = parts.iter().find(|part| part.host.name == name);
        host_status(admin, name, part.map(|part| part.host.clone()))
    });
    let placements = config.services.iter().map(|service| {
        let hosts = service.hosts.iter().map(|host| host.as_str());
        (service.name.as_str(), hosts.collect())
    });
    let replicas = parts.iter().flat_map(|part| &part.groups);
    let facts = ClusterSnapshot {
        hosts: hosts.collect(),
        groups: crate::groups::all(&config.services, replicas),
        placements: placements.collect(),
        parts,
        dead,
    };
    facts.problems()
}

#[cfg(test)]
mod tests;
