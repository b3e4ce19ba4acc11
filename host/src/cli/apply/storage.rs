//! Warns when a cluster file lowers `limits.storage` below the current usage of a service or store.

use crate::cli::admin::Admin;
use crate::cli::output;
use bookshop_config::{Config, GroupName, size};
use bookshop_control::registry::Value;
use bookshop_os::{Os, console};
use serde::Deserialize;
use std::time::Duration;

/// Request timeout. The host queries all peers, and one may be down.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// The storage usage fields of `/v1/status`.
#[derive(Deserialize)]
struct Status {
    services: Vec<Service>,
    #[serde(default)]
    groups: Vec<Group>,
}

#[derive(Deserialize)]
struct Service {
    name: String,
    storage: Option<StorageUsage>,
}

#[derive(Deserialize)]
struct StorageUsage {
    bytes: u64,
}

#[derive(Deserialize)]
struct Group {
    service: String,
    replicas: Vec<Replica>,
}

#[derive(Deserialize)]
struct Replica {
    data_bytes: Option<u64>,
}

impl Status {
    /// Returns a service's highest usage under a single limit: per partition, or per host if its
    /// storage is volatile.
    fn bytes(&self, service: &str) -> Option<u64> {
        let groups = self
            .groups
            .iter()
            .filter(|it| GroupName::service_of(&it.service) == service);
        let replicated = groups
            .flat_map(|it| &it.replicas)
            .filter_map(|it| it.data_bytes)
            .max();
        let volatile = || {
            Some(
                self.services
                    .iter()
                    .find(|it| it.name == service)?
                    .storage
                    .as_ref()?
                    .bytes,
            )
        };
        replicated.or_else(volatile)
    }
}

/// Prints a warning for each limit that `after` lowers below the current usage.
pub(super) async fn warn(active: &Value, after: &Config, admin: &Admin, os: &Os) {
    let Ok(before) = Config::parse(&after.path, &active.config) else {
        return;
    };
    let mut lowered = Vec::new();
    for service in &after.services {
        let (name, limit) = (service.name.as_str(), service.limits.storage_bytes);
        if before
            .service(name)
            .is_some_and(|it| limit < it.limits.storage_bytes)
        {
            lowered.push((name, limit));
        }
    }
    if lowered.is_empty() {
        return;
    }
    let Ok(status) = admin.get::<Status>(os, "/v1/status", ANSWER_WITHIN).await else {
        return console::line(
            "warning: limits.storage is being lowered, but the host did not report the current usage",
        );
    };
    for (name, limit) in lowered {
        if let Some(bytes) = status.bytes(name).filter(|bytes| *bytes > limit) {
            let (bytes, limit) = (output::size(bytes), size::format(limit));
            console::line(&format!(
                "warning: {name} stores {bytes}, more than its new limits.storage of {limit}; calls that need more space will fail until enough data is deleted or the limit is raised"
            ));
        }
    }
}
