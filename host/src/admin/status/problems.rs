//! The one list of what is wrong in a cluster. `status`, `top`, the console and the metric `bookshop_problems` all show this list.

use super::{HostPart, host_status};
use crate::admin::Admin;
use crate::admin::console::queue;
use crate::admin::groups::GroupPart;
use crate::admin::parent::HostStatus;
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
    /// The cluster serves, but needs attention.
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

/// Something that an operator should do something about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The host, service or group that has it, or `cluster`.
    pub about: String,
    /// What is wrong.
    pub message: String,
    /// What to do.
    pub remedy: String,
    /// A stable name for programs and alert rules. `docs/observe.md` lists them.
    #[serde(default)]
    pub kind: String,
    /// How urgent it is.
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

/// What is known about the cluster at one moment.
#[derive(Default)]
struct Facts<'a> {
    /// Every host of the cluster file.
    hosts: Vec<HostStatus>,
    /// The reports of the hosts that answered.
    parts: Vec<&'a HostPart>,
    groups: Vec<GroupPart>,
    /// Each service with the hosts that it is placed on.
    placements: Vec<(&'a str, Vec<&'a str>)>,
    /// Each queue with its number of dead entries.
    dead: Vec<(String, u64)>,
}

impl Facts<'_> {
    fn part(&self, host: &str) -> Option<&HostPart> {
        self.parts.iter().copied().find(|it| it.host.name == host)
    }

    /// Whether a host answers probes but sent no report. That is normal where admin addresses are on loopback of separate machines.
    fn is_unreported(&self, host: &str) -> bool {
        let mut links = self.parts.iter().flat_map(|part| &part.links);
        self.part(host).is_none() && links.any(|link| link.to == host && link.state == "up")
    }

    /// All problems: critical ones first, and causes before their effects.
    fn problems(&self) -> Vec<Problem> {
        let mut problems = hosts::find(self);
        problems.extend(revisions::find(self));
        problems.extend(groups::find(self));
        problems.extend(services::find(self));
        problems.sort_by_key(|problem| problem.severity);
        problems
    }
}

/// The problems of the cluster, given the reports of the hosts that answered.
pub async fn of(admin: &Admin, parts: Vec<&HostPart>) -> Vec<Problem> {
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
    let facts = Facts {
        hosts: hosts.collect(),
        groups: crate::admin::groups::all(&config.services, replicas),
        placements: placements.collect(),
        parts,
        dead,
    };
    facts.problems()
}

#[cfg(test)]
mod tests;
