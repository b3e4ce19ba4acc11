//! The replicated state that hosts actually have. A new cluster file is compared with this, because
//! the previous file may never have run on any host.

use bookshop_config::{Config, ServiceConfig};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A service, store or database that has state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredService {
    /// Its name.
    pub name: String,
    /// `service`, `store` or `database`.
    pub kind: String,
    /// The partition key.
    pub by: Option<String>,
    /// Its founded groups, each with the hosts that have or may have the state.
    pub groups: BTreeMap<String, BTreeSet<String>>,
    /// Whether an operator has accepted its removal, which is not final yet.
    pub is_being_removed: bool,
}

impl StoredService {
    /// The state that hosts have if they all run `config`.
    #[must_use]
    pub fn assumed(config: &Config) -> Vec<Self> {
        let replicated = config.services.iter().filter(|it| it.replicated.is_some());
        replicated.map(Self::of).collect()
    }

    fn of(service: &ServiceConfig) -> Self {
        let hosts: BTreeSet<String> = service.hosts.iter().map(ToString::to_string).collect();
        Self {
            name: service.name.to_string(),
            kind: service.noun().into(),
            by: service.partitions().map(|it| it.by.clone()),
            groups: service
                .groups()
                .map(|it| (it.to_string(), hosts.clone()))
                .collect(),
            is_being_removed: false,
        }
    }

    /// Returns the section of `config` that inherits this state.
    #[must_use]
    pub fn heir<'a>(&self, config: &'a Config) -> Option<&'a ServiceConfig> {
        let service = config.service(&self.name);
        service.filter(|it| it.replicated.is_some() && it.noun() == self.kind)
    }
}
