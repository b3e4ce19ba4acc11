//! `GET /v1/data`: which groups exist and which hosts store their state. `apply` and `backup` rely
//! on this instead of the cluster file.

use crate::{Admin, control, status};
use bookshop_config::{Config, GroupName, HostName};
use bookshop_control::difference::StoredService;
use bookshop_control::registry::{Outcome, RegistryError};
use bookshop_groups::discovery::LocalReplica;
use bookshop_replica::discovery::Layout;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The replicated state of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Data {
    /// The services that have a founded group.
    pub services: Vec<StoredService>,
    /// Removed services that a reachable host has not deleted yet.
    pub deleting: BTreeSet<String>,
    /// Services whose state is stored on a host although no revision lists or removes them.
    pub unlisted: BTreeSet<String>,
}

/// The replicas of each reachable host.
type Replicas = BTreeMap<String, Vec<LocalReplica>>;

/// The registry's information about where state may be stored.
struct History {
    /// The cluster files that hosts may be running, starting with the active one.
    configs: Vec<Config>,
    /// The revision that last removed each service.
    removals: BTreeMap<String, u64>,
    /// The revision and cluster file that each unreachable host last ran, if known.
    last_run: BTreeMap<String, (u64, Config)>,
}

/// Queries all hosts, and the registry if there is one.
pub async fn show(admin: &Admin) -> Data {
    // Admin addresses may be unreachable from this host, and older versions do not list their
    // replicas there.
    let mut replicas = admin.replicas.elsewhere();
    for part in status::parts(admin).await {
        let host = part.host.name.clone();
        replicas.extend(part.replicas.map(|own| (host, own)));
    }
    for own in replicas.values_mut() {
        own.retain(|replica| replica.founding.is_some());
    }
    let history = history(admin, &replicas).await.ok().flatten();
    let history = history.unwrap_or_else(|| History {
        configs: vec![Config::clone(&admin.config)],
        removals: BTreeMap::new(),
        last_run: BTreeMap::new(),
    });
    let mut listed: BTreeMap<String, StoredService> = BTreeMap::new();
    for (age, config) in history.configs.iter().enumerate() {
        for mut service in StoredService::assumed(config) {
            service.is_being_removed = age > 0;
            let groups = service.groups.clone();
            let known = listed.entry(service.name.clone()).or_insert(service);
            for (group, hosts) in groups {
                known.groups.entry(group).or_default().extend(hosts);
            }
        }
    }
    let mut data = Data::default();
    for replica in replicas.values().flatten() {
        let service = GroupName::service_of(&replica.group);
        if listed.contains_key(service) {
            continue;
        }
        match history.removals.contains_key(service) {
            true => data.deleting.insert(service.into()),
            false => data.unlisted.insert(service.into()),
        };
    }
    for mut service in listed.into_values() {
        let groups = std::mem::take(&mut service.groups).into_iter();
        let found = groups.filter_map(|(group, hosts)| {
            let holders = holders(&group, &hosts, &replicas, &history)?;
            Some((group, holders))
        });
        service.groups = found.collect();
        data.services
            .extend((!service.groups.is_empty()).then_some(service));
    }
    data
}

/// Returns `None` if there is no revision.
async fn history(admin: &Admin, replicas: &Replicas) -> Result<Option<History>, RegistryError> {
    let (registry, path) = (control::registry(admin), &admin.config.path);
    let is_down = |host: &HostName| admin.peers.is_down(host);
    // A script may apply the next file as soon as the last host runs the previous one.
    let lifecycle = registry.settle_if_due(&admin.host, path, is_down).await?;
    let configs = registry.unsettled(&lifecycle, path).await?;
    let mut last_run = BTreeMap::new();
    for standing in registry.standings().await? {
        if standing.outcome == Outcome::Running
            && !replicas.contains_key(&standing.host)
            && let Some(config) = registry.config_at(standing.revision, path).await?
        {
            last_run.insert(standing.host, (standing.revision, config));
        }
    }
    Ok((!configs.is_empty()).then(|| History {
        configs,
        removals: lifecycle.removals(),
        last_run,
    }))
}

/// Returns the hosts that store or may store the state of a group placed on `hosts`. Returns `None`
/// if the group was never founded.
fn holders(
    group: &str,
    hosts: &BTreeSet<String>,
    replicas: &Replicas,
    history: &History,
) -> Option<BTreeSet<String>> {
    let silent = hosts.iter().filter(|host| !replicas.contains_key(*host));
    let found = replicas.iter().filter_map(|(host, own)| {
        let replica = own.iter().find(|replica| replica.group == group)?;
        Some((host.clone(), replica.has_state))
    });
    let replicas: Vec<(String, bool)> = found.collect();
    let removed_in = history.removals.get(GroupName::service_of(group));
    let may_have = |host: &&String| match history.last_run.get(*host) {
        Some((revision, config)) => {
            let was_placed = Layout::of(config, group).is_some_and(|it| it.hosts.contains(host));
            was_placed && removed_in.is_none_or(|removed_in| removed_in <= revision)
        }
        // The host never reported a revision. A majority of hosts with no replica is then the best
        // evidence that the group does not exist.
        None => !replicas.is_empty() || 2 * silent.clone().count() >= hosts.len(),
    };
    let mut holders: BTreeSet<String> = silent.clone().filter(may_have).cloned().collect();
    let exists = !replicas.is_empty() || !holders.is_empty();
    holders.extend(
        replicas
            .iter()
            .filter(|(_, has_state)| *has_state)
            .map(|(host, _)| host.clone()),
    );
    exists.then_some(holders)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_without_replicas_outweighs_a_host_that_never_reported() {
        let hosts = ["alpha", "beta", "gamma"].map(String::from).into();
        let history = History {
            configs: Vec::new(),
            removals: BTreeMap::new(),
            last_run: BTreeMap::new(),
        };
        let holders = |reachable: &[&str]| {
            let replicas = reachable
                .iter()
                .map(|host| ((*host).to_owned(), Vec::new()));
            holders("carts", &hosts, &replicas.collect(), &history)
        };
        assert_eq!(holders(&["alpha", "beta"]), None);
        assert_eq!(
            holders(&["alpha"]),
            Some(["beta", "gamma"].map(String::from).into())
        );
    }
}
