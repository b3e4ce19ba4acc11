//! Decides when the removal of a service becomes final.
//!
//! A revision is *settled* once every reachable host runs it. Only then does the registry record
//! the services that it lacks, and only then do hosts delete their data. A revision that no host
//! can run therefore deletes nothing.

use super::{Outcome, Registry, RegistryError};
use bookshop_config::{Config, HostName, ServiceConfig};
use serde::Deserialize;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The active revision, the settled one, and all final removals.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct Lifecycle {
    /// The active revision, or 0.
    pub revision: u64,
    /// The newest settled revision, or 0.
    pub settled: u64,
    removals: Vec<Removal>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
struct Removal {
    service: String,
    revision: u64,
}

impl Lifecycle {
    /// Returns the revision that last removed each service.
    #[must_use]
    pub fn removals(&self) -> BTreeMap<String, u64> {
        let removals = self.removals.iter();
        removals
            .map(|it| (it.service.clone(), it.revision))
            .collect()
    }
}

impl Registry {
    /// Returns the active revision, the settled one, and all final removals.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn lifecycle(&self) -> Result<Lifecycle, RegistryError> {
        match self.call("lifecycle", json!([])).await {
            Err(error) if error.is_of_earlier_version() => Ok(Lifecycle {
                revision: self.history(1).await?.first().map_or(0, |it| it.revision),
                ..Lifecycle::default()
            }),
            answered => answered,
        }
    }

    /// Returns the cluster file of a revision, parsed as if it were at `path`. Returns `None` if
    /// the file is not stored or this version cannot parse it.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn config_at(
        &self,
        revision: u64,
        path: &Path,
    ) -> Result<Option<Config>, RegistryError> {
        let value = self.at(revision).await?;
        Ok(value.and_then(|value| Config::parse(path, &value.config).ok()))
    }

    /// Returns the cluster files that hosts may still run, from the active revision back to the
    /// settled one.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn unsettled(
        &self,
        lifecycle: &Lifecycle,
        path: &Path,
    ) -> Result<Vec<Config>, RegistryError> {
        let mut configs = Vec::new();
        for revision in (lifecycle.settled.max(1)..=lifecycle.revision).rev() {
            match self.config_at(revision, path).await? {
                Some(config) => configs.push(config),
                None => break,
            }
        }
        Ok(configs)
    }

    /// Settles the active revision if `host` and all other hosts run it, apart from those that are
    /// down.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn settle_if_due(
        &self,
        host: &HostName,
        path: &Path,
        is_down: impl Fn(&HostName) -> bool,
    ) -> Result<Lifecycle, RegistryError> {
        let lifecycle = self.lifecycle().await?;
        let revision = lifecycle.revision;
        if lifecycle.settled == revision {
            return Ok(lifecycle);
        }
        let standings = self.standings().await?;
        let runs_it = |host: &HostName| {
            let mut own = standings.iter().filter(|it| it.host == host.as_str());
            own.any(|it| it.revision == revision && it.outcome == Outcome::Running)
        };
        // A host that is restarting during its turn appears to be down.
        if !runs_it(host) || self.current_turn().await?.is_some() {
            return Ok(lifecycle);
        }
        let Some(active) = self.config_at(revision, path).await? else {
            return Ok(lifecycle);
        };
        if !active
            .hosts
            .iter()
            .all(|it| runs_it(&it.name) || is_down(&it.name))
        {
            return Ok(lifecycle);
        }
        let configs = self.unsettled(&lifecycle, path).await?;
        self.settle(revision, &removed(&configs, &active)).await?;
        self.lifecycle().await
    }

    /// Makes the removal of these services final, if `revision` is still the active one.
    ///
    /// # Errors
    /// See [`RegistryError`].
    pub async fn settle(
        &self,
        revision: u64,
        removed: &BTreeSet<String>,
    ) -> Result<bool, RegistryError> {
        match self.call("settle", json!([revision, removed])).await {
            // The revision settles once an upgraded host leads the registry.
            Err(error) if error.is_of_earlier_version() => Ok(false),
            answered => answered,
        }
    }
}

/// Returns the services that are replicated in any of the `before` files but not in `active`.
fn removed(before: &[Config], active: &Config) -> BTreeSet<String> {
    let is_replicated = |service: &ServiceConfig| service.replicated.is_some();
    let services = before.iter().flat_map(|config| &config.services);
    let removed = services.filter(|it| {
        is_replicated(it) && !active.service(it.name.as_str()).is_some_and(is_replicated)
    });
    removed.map(|it| it.name.to_string()).collect()
}
