//! Waits until services have their state on the hosts that a file adds. A file that specifies three
//! replicas is not fully in effect while only one exists.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use bookshop_admin::groups::{GroupSummary, unsettled};
use bookshop_admin::parent::HostStatus;
use bookshop_config::{Config, GroupName, Host, ServiceConfig};
use bookshop_os::clock::sleep;
use bookshop_os::{Os, console};
use serde::Deserialize;
use std::time::Duration;

/// Polling interval.
const POLL: Duration = Duration::from_millis(250);
/// Minimum interval between progress messages.
const SAY_EVERY: Duration = Duration::from_secs(5);
/// Request timeout. Hosts query each other, and one that has just restarted may not respond yet.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

#[derive(Default, Deserialize)]
struct Status {
    hosts: Vec<HostStatus>,
    #[serde(default)]
    groups: Vec<GroupSummary>,
}

impl Status {
    /// Returns whether some hosts are unreachable because their admin addresses are local to their
    /// machines. Their replicas cannot be observed from here.
    fn is_blind(&self, config: &Config) -> bool {
        self.hosts.iter().any(|host| {
            let known = config.host(&host.name);
            host.state == "unknown" && known.is_some_and(Host::is_secluded)
        })
    }
}

/// Returns the groups of services that gain hosts or partitions.
pub(super) fn grown(before: &Config, after: &Config) -> Vec<String> {
    let has_more = |service: &&ServiceConfig| {
        let before = before.service(service.name.as_str());
        let before = before.filter(|before| before.replicated.is_some());
        let is_new = |before: &ServiceConfig| {
            let mut hosts = service.hosts.iter();
            hosts.any(|host| !before.hosts.contains(host))
                || service.groups().count() > before.groups().count()
        };
        service.replicated.is_some() && before.is_some_and(is_new)
    };
    let services = after.services.iter().filter(has_more);
    let groups = services.flat_map(ServiceConfig::groups);
    groups.map(|group| group.to_string()).collect()
}

/// Waits until these services have all their replicas, printing progress to standard error.
///
/// # Errors
/// Replicas are still being created at `until`. This is no reason to roll back, so it has a
/// dedicated exit code.
pub(super) async fn wait(
    mut services: Vec<String>,
    until: Duration,
    config: &Config,
    admin: &Admin,
    os: &Os,
) -> Result<(), Failure> {
    let (mut said, mut say_at) = (Vec::new(), Duration::ZERO);
    while !services.is_empty() {
        let now = os.clock.monotonic();
        let mut lines = Vec::new();
        let status = status(config, admin, os).await;
        if status.is_blind(config) {
            console::line(&format!(
                "replicas of {} are created automatically; to see progress, run `bookshop-host group members SERVICE` on a machine that has a replica",
                services.join(", ")
            ));
            return Ok(());
        }
        let moving = unsettled(&status.groups);
        for group in &status.groups {
            if !services.contains(&group.service) {
                continue;
            }
            let whole = GroupName::service_of(&group.service);
            if let Some(progress) = moving.get(whole) {
                lines.push(format!("{whole}: {progress}"));
                lines.dedup();
                continue;
            }
            let (service, wanted) = (&group.service, group.copies_wanted);
            if wanted > 0 && group.is_complete() {
                console::line(&format!("{service} has all {wanted} replicas"));
                services.retain(|other| other != service);
                continue;
            }
            let missing = group.missing().join("; ");
            let copies = group.copies;
            lines.push(format!(
                "{service} has {copies} of {wanted} replicas: {missing}"
            ));
        }
        if !lines.is_empty() && lines != said && now >= say_at {
            lines.iter().for_each(|line| console::line(line));
            said.clone_from(&lines);
            say_at = now + SAY_EVERY;
        }
        if services.is_empty() {
            break;
        }
        if now >= until {
            let missing = match lines.is_empty() {
                true => format!("no host reports the progress of {}", services.join(", ")),
                false => lines.join("\n"),
            };
            return Err(Failure::under_way(format!(
                "all hosts run the revision, but some replicas are still missing; they are created automatically, and `bookshop-host group members SERVICE` shows their progress\n{missing}"
            )));
        }
        sleep(os.clock.as_ref(), POLL).await;
    }
    Ok(())
}

/// Returns the status from the first host that responds, or an empty status if none does.
async fn status(config: &Config, admin: &Admin, os: &Os) -> Status {
    let own = config.hosts.iter().map(|host| Admin::of(config, host));
    for admin in std::iter::once(admin.clone()).chain(own) {
        let status: Result<Status, Failure> = admin.get(os, "/v1/status", ANSWER_WITHIN).await;
        if let Ok(status) = status {
            return status;
        }
    }
    Status::default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    fn config(services: &str) -> Config {
        let hosts = ["a", "b", "c"].map(|name| {
            let ports: [usize; 4] =
                std::array::from_fn(|port| port + 1 + 4 * usize::from(name.as_bytes()[0]));
            format!("[[host]]\nname = \"{name}\"\nhttp = \"127.0.0.1:{}\"\npeer = \"127.0.0.1:{}\"\napi = \"127.0.0.1:{}\"\nadmin = \"127.0.0.1:{}\"\n", ports[0], ports[1], ports[2], ports[3])
        });
        let text = format!("[cluster]\nname = \"shop\"\n{}{services}", hosts.concat());
        Config::parse(Path::new("shop.toml"), &text).expect("a valid cluster file")
    }

    #[test]
    fn only_services_that_get_further_copies_are_waited_for() {
        let service = |name: &str, hosts: &[&str]| {
            let replicas = hosts.len();
            format!(
                "[service.{name}]\nwasm = \"{name}.wasm\"\nhosts = {hosts:?}\nreplicated = {{ replicas = {replicas} }}\n"
            )
        };
        let all = ["a", "b", "c"];
        let before = config(&[service("orders", &["a"]), service("queue", &all)].concat());
        let new = service("new", &all);
        let after = config(&[service("orders", &all), service("queue", &["b"]), new].concat());
        assert_eq!(grown(&before, &after), ["orders"]);
        assert_eq!(grown(&after, &before), ["queue"]);
        assert_eq!(grown(&after, &after), [] as [&str; 0]);
    }
}
