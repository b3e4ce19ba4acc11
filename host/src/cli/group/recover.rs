//! `bookshop-host group recover`: makes one replica the sole member after the permanent loss of a
//! majority.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output;
use crate::cli::storage::Place;
use bookshop_config::{Config, GroupName, HostName};
use bookshop_groups::offline::{ForcedRecovery, Survivor};
use bookshop_os::Os;
use bookshop_os::disk::DirectoryLock;
use bookshop_replica::founding::Founding;
use clap::Args;
use serde_json::{Value, json};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Timeout for checking whether another host is up.
const WITHIN: Duration = Duration::from_secs(2);

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The service, or one of its partitions as shown by `status`
    #[arg(value_name = "SERVICE", value_parser = str::parse::<GroupName>)]
    service: GroupName,
    #[command(flatten)]
    place: Place,
    /// The host whose replica survives
    #[arg(long, value_name = "NAME", value_parser = str::parse::<HostName>)]
    host: HostName,
    /// Accept losing data that only the other replicas had
    #[arg(long)]
    accept_data_loss: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs the recovery.
///
/// # Errors
/// The flag is missing, the host is running or has no data, or a majority responds.
pub(crate) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let config = arguments.place.config(os)?;
    let host = crate::cli::storage::host(&config, &arguments.host)?;
    let service = arguments.service.service.as_str();
    let groups: Vec<String> = match config.service(service) {
        None => {
            return Err(Failure::usage(format!(
                "{} has no service {service}",
                config.path.display()
            )));
        }
        Some(service) if arguments.service.partition.is_none() && service.replicated.is_some() => {
            service.groups().map(|group| group.to_string()).collect()
        }
        Some(_) => vec![arguments.service.to_string()],
    };
    if !arguments.accept_data_loss {
        return Err(Failure::usage(format!(
            "data that only other replicas of {service} have will be lost, including acknowledged commands; if their disks are permanently gone, pass --accept-data-loss"
        )));
    }
    let folder = config.cluster.data.join(host.as_str());
    let _lock = lock(&folder, host, os)?;
    let mut all = Vec::new();
    for group in &groups {
        let forced = force(&config, &folder, host, group, os).await?;
        if !arguments.json {
            output::line(&text(group, host, &forced))?;
        }
        all.push(as_json(group, host, &forced));
    }
    match all.as_slice() {
        _ if !arguments.json => Ok(()),
        [one] => Ok(output::json(one)?),
        all => Ok(output::json(&all)?),
    }
}

/// Makes this host's replica the sole member of one group.
async fn force(
    config: &Config,
    folder: &Path,
    host: &HostName,
    service: &str,
    os: &Os,
) -> Result<ForcedRecovery, Failure> {
    let survivor = Survivor::open(folder, host, service, os);
    let survivor = survivor.map_err(|error| Failure::operation(&error))?;
    let voters = survivor.voters();
    let others = voters.iter().filter(|voter| *voter != host);
    let answering = answering(config, service, others, os).await;
    let majority = voters.len() / 2 + 1;
    if answering.len() >= majority {
        return Err(Failure::failed(format!(
            "{} of {} replicas of {service} respond ({}), which is a majority, so nothing is lost yet; start {host} instead of recovering",
            answering.len(),
            voters.len(),
            answering.join(", ")
        )));
    }
    Ok(survivor.force(Founding::draw(os.entropy.next()))?)
}

/// Locks a host's data directory so that the host cannot start during the operation.
pub(in crate::cli) fn lock(
    folder: &Path,
    host: &HostName,
    os: &Os,
) -> Result<DirectoryLock, Failure> {
    os.disk.lock(folder).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => Failure::failed(format!(
            "host {host} is running: its data directory {} is in use; stop it first (`bookshop-host stop-host {host}`)",
            folder.display()
        )),
        io::ErrorKind::NotFound => {
            let folder: PathBuf = folder.to_path_buf();
            Failure::failed(format!("host {host} has no data: {} does not exist", folder.display()))
        }
        _ => Failure::failed(format!("cannot lock {}: {error}", folder.display())),
    })
}

/// Returns the hosts that respond and have a participating replica of the service.
pub(in crate::cli) async fn answering(
    config: &Config,
    service: &str,
    hosts: impl Iterator<Item = &HostName>,
    os: &Os,
) -> Vec<String> {
    let mut answering = Vec::new();
    for host in hosts.filter_map(|host| config.host(host.as_str())) {
        let path = "/v1/status?scope=host";
        let asked: Result<Value, Failure> = Admin::of(config, host).get(os, path, WITHIN).await;
        let Ok(status) = asked else { continue };
        let groups = status["groups"].as_array().cloned().unwrap_or_default();
        let takes_part = |group: &Value| {
            group["service"] == service
                && group["role"] != "removed"
                && group["host"] == host.name.as_str()
        };
        if groups.iter().any(takes_part) {
            answering.push(host.name.to_string());
        }
    }
    answering
}

fn as_json(service: &str, host: &HostName, forced: &ForcedRecovery) -> Value {
    let hosts = forced.hosts.iter().filter(|it| *it != host);
    json!({
        "service": service,
        "host": host.to_string(),
        "was_replica": forced.was,
        "replica": forced.id,
        "last_entry": forced.last,
        "term": forced.term,
        "known_committed": forced.known,
        "others": hosts.map(ToString::to_string).collect::<Vec<_>>(),
    })
}

fn text(service: &str, host: &HostName, forced: &ForcedRecovery) -> String {
    let others: Vec<&str> = forced
        .hosts
        .iter()
        .filter(|it| *it != host)
        .map(HostName::as_str)
        .collect();
    let mut lines = vec![
        format!(
            "{service} continues with the data on {host}: everything up to entry {} of term {}. Replica {} is now replica {} and the only member.",
            forced.last, forced.term, forced.was, forced.id
        ),
        format!(
            "Anything committed after entry {} is lost: {host} never received it.",
            forced.last
        ),
    ];
    if forced.known < forced.last {
        lines.push(format!(
            "It was unknown whether entries {} to {} were committed; they are now, even if a caller received an error or no response.",
            forced.known + 1,
            forced.last
        ));
    }
    if !others.is_empty() {
        lines.push(format!(
            "Start {host} first, then {}: they discard their data for {service} and join as new replicas.",
            others.join(" and ")
        ));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    #[test]
    fn it_says_what_may_be_lost() {
        let host = |name: &str| name.parse::<HostName>().expect("a name");
        let forced = ForcedRecovery {
            was: 2,
            id: 1_000_001,
            known: 118,
            last: 120,
            term: 3,
            hosts: vec![host("alpha"), host("beta"), host("gamma")],
        };
        expect![[r#"
            orders continues with the data on beta: everything up to entry 120 of term 3. Replica 2 is now replica 1000001 and the only member.
            Anything committed after entry 120 is lost: beta never received it.
            It was unknown whether entries 119 to 120 were committed; they are now, even if a caller received an error or no response.
            Start beta first, then alpha and gamma: they discard their data for orders and join as new replicas."#]]
        .assert_eq(&text("orders", &host("beta"), &forced));
    }
}
