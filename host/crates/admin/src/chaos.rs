//! `/v1/chaos`: fault injection on the links of the whole cluster, through any host.
//!
//! This module has the request and response types and the handlers for this host (`?scope=host`).
//! Each link is owned by its sending host. [`fan_out`] distributes the links to their owners.

use crate::{Admin, AdminError};
use bookshop_config::Config;
use bookshop_transport::chaos::{ChaosError, Delay, Fault, Percent, Rule, milliseconds};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(crate) mod fan_out;
pub(crate) mod kill;

#[cfg(test)]
mod tests;

/// A one-way link between two hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// Name of the sending host.
    pub from: String,
    /// Name of the receiving host.
    pub to: String,
}

/// Body of `POST /v1/chaos`. Omitted fault kinds stay unchanged on the given links.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Injection {
    /// The affected links.
    pub links: Vec<Link>,
    /// Percentage of messages to drop. 0 removes the fault.
    #[serde(default)]
    pub drop_percent: Option<Percent>,
    /// Message delay. 0 removes the fault.
    #[serde(default)]
    pub delay_ms: Option<u64>,
    /// Maximum deviation from `delay_ms` in either direction.
    #[serde(default)]
    pub jitter_ms: Option<u64>,
    /// Time until the fault expires. `None` means that it lasts until healed.
    #[serde(default)]
    pub for_ms: Option<u64>,
}

/// Body of `POST /v1/chaos/heal`: the links to remove all faults from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HealRequest {
    /// `None` means all links.
    #[serde(default)]
    pub links: Option<Vec<Link>>,
}

/// Body of `POST /v1/chaos/services/NAME/stop|start`: the target host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TargetHost {
    /// Name of the host.
    pub host: String,
}

/// A link with at least one fault, as returned by `GET /v1/chaos`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FaultyLink {
    /// Name of the sending host.
    pub from: String,
    /// Name of the receiving host.
    pub to: String,
    /// Percentage of messages dropped.
    pub drop_percent: Option<Percent>,
    /// Time until the drop fault expires.
    pub drop_for_ms: Option<u64>,
    /// Message delay.
    pub delay_ms: Option<u64>,
    /// Maximum deviation from the delay in either direction.
    pub jitter_ms: Option<u64>,
    /// Time until the delay fault expires.
    pub delay_for_ms: Option<u64>,
}

/// A host whose data is missing from a response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingHost {
    /// Name of the host.
    pub host: String,
    /// The reason why its data is missing.
    pub reason: String,
}

/// Response of `GET /v1/chaos`: the faults of the cluster or of one host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Faults {
    /// Links with a fault.
    pub links: Vec<FaultyLink>,
    /// Hosts that did not report their faults.
    pub missing: Vec<MissingHost>,
}

/// Changes made by one host, one line per link.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct FaultChanges {
    lines: Vec<String>,
}

/// Indices of the receiving hosts, keyed by the index of the sending host.
type Plan = BTreeMap<usize, BTreeSet<usize>>;

/// Returns the faults on this host's outgoing links.
///
/// # Errors
/// [`AdminError::Refused`]: chaos is not enabled.
pub fn faults(admin: &Admin) -> Result<Faults, AdminError> {
    admin.chaos.check_enabled()?;
    let now = admin.chaos.now();
    let left = |expires: Option<Duration>| Some(milliseconds(expires?.saturating_sub(now)));
    let link = |(to, rule): (usize, Rule)| FaultyLink {
        from: admin.host.to_string(),
        to: admin.config.hosts[to].name.to_string(),
        drop_percent: rule.drop.map(|drop| drop.value),
        drop_for_ms: rule.drop.and_then(|drop| left(drop.expires)),
        delay_ms: rule.delay.map(|delay| milliseconds(delay.value.mean())),
        jitter_ms: rule.delay.map(|delay| milliseconds(delay.value.jitter())),
        delay_for_ms: rule.delay.and_then(|delay| left(delay.expires)),
    };
    Ok(Faults {
        links: admin.chaos.rules().into_iter().map(link).collect(),
        missing: Vec::new(),
    })
}

/// Injects faults into this host's outgoing links.
///
/// # Errors
/// - [`AdminError::Invalid`]: a link starts at another host, or the fault is invalid.
/// - [`AdminError::Refused`]: chaos is not enabled.
pub(crate) fn inject(admin: &Admin, injection: &Injection) -> Result<FaultChanges, AdminError> {
    admin.chaos.check_enabled()?;
    let fault = injection.fault()?;
    let mut done = FaultChanges::default();
    for to in own_links(admin, &injection.links)? {
        let rule = admin.chaos.set(to, fault)?;
        let is = rule.describe(admin.chaos.now());
        done.lines.push(format!("{}: {is}", arrow(admin, to)));
    }
    Ok(done)
}

/// Removes all faults from this host's outgoing links.
///
/// # Errors
/// See [`inject`].
pub fn heal(admin: &Admin, healing: &HealRequest) -> Result<FaultChanges, AdminError> {
    admin.chaos.check_enabled()?;
    let links = match &healing.links {
        Some(links) => own_links(admin, links)?,
        None => admin.chaos.rules().into_iter().map(|(to, _)| to).collect(),
    };
    let mut done = FaultChanges::default();
    for to in links {
        if admin.chaos.heal(to)? {
            done.lines.push(format!("{}: healed", arrow(admin, to)));
        }
    }
    Ok(done)
}

impl Injection {
    fn fault(&self) -> Result<Fault, ChaosError> {
        if self.jitter_ms.is_some() && self.delay_ms.is_none() {
            return Err(ChaosError::Invalid(
                "jitter requires a delay; specify the delay too".into(),
            ));
        }
        let time = Duration::from_millis;
        let jitter = time(self.jitter_ms.unwrap_or(0));
        let delay = self.delay_ms.map(|mean| Delay::new(time(mean), jitter));
        Fault::new(self.drop_percent, delay.transpose()?, self.for_ms.map(time))
    }
}

impl From<ChaosError> for AdminError {
    fn from(error: ChaosError) -> Self {
        match error {
            ChaosError::Disabled { .. } => Self::Refused(error.to_string()),
            ChaosError::Invalid(message) => Self::Invalid(message),
        }
    }
}

/// Groups the links by sending host and removes duplicates.
fn plan(config: &Config, links: &[Link]) -> Result<Plan, AdminError> {
    let mut plan = Plan::new();
    for Link { from, to } in links {
        let index = |name| {
            config
                .host_index(name)
                .map_err(|error| AdminError::Invalid(error.to_string()))
        };
        let (from_index, to_index) = (index(from)?, index(to)?);
        if from_index == to_index {
            return Err(AdminError::Invalid(format!(
                "{from} has no link to itself; specify two different hosts"
            )));
        }
        plan.entry(from_index).or_default().insert(to_index);
    }
    Ok(plan)
}

/// Returns the indices of the receiving hosts. All links must start at this host.
fn own_links(admin: &Admin, links: &[Link]) -> Result<BTreeSet<usize>, AdminError> {
    if let Some(link) = links.iter().find(|link| link.from != admin.host.as_str()) {
        return Err(AdminError::Invalid(format!(
            "the link from {} to {} is owned by {}, but this host is {}; send the request without ?scope=host",
            link.from, link.to, link.from, admin.host
        )));
    }
    let plan = plan(&admin.config, links)?;
    Ok(plan.into_values().flatten().collect())
}

fn arrow(admin: &Admin, to: usize) -> String {
    format!("{} → {}", admin.host, admin.config.hosts[to].name)
}
