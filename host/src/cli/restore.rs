//! `bookshop-host restore`: restores a backup into empty hosts.
//!
//! The target cluster may differ from the original in name, hosts and addresses. The cluster file
//! determines what runs, so the old cluster's control state (`control`) is not restored and the
//! hosts' recorded revisions are discarded.

use crate::cli::backup::BackupSummary;
use crate::cli::failure::Failure;
use crate::cli::group::recover::{answering, lock};
use crate::cli::output;
use crate::cli::progress::{Console, Progress};
use crate::cli::storage::{self, Place};
use bookshop_config::builtin::CONTROL;
use bookshop_config::{Config, GroupName, HostName, ServiceName};
use bookshop_control::host_revision;
use bookshop_groups::backup::{Reader, Section, Total};
use bookshop_groups::offline::{self, OfflineError, RestoreTarget};
use bookshop_os::Os;
use clap::Args;
use serde_json::json;
use spool::SpoolFile;
use std::path::PathBuf;

mod spool;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// The backup file; `-` for standard input
    #[arg(value_name = "BACKUP")]
    backup: PathBuf,
    #[command(flatten)]
    place: Place,
    /// Restore only this host, which starts alone; the others join it
    #[arg(long, value_name = "NAME", value_parser = str::parse::<HostName>)]
    host: Option<HostName>,
    /// Restore only this service; repeatable. Defaults to all services in the backup
    #[arg(long = "service", value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    services: Vec<ServiceName>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

impl From<OfflineError> for Failure {
    fn from(error: OfflineError) -> Self {
        Self::operation(&error)
    }
}

/// Restores the backup.
///
/// # Errors
/// The backup is invalid or corrupt, a host is running or has data, or a disk operation fails.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let config = arguments.place.config(os)?;
    let console = Console::default();
    let received = SpoolFile::of(&arguments.backup, &config.cluster.data, os)?;
    let backup = received
        .as_ref()
        .map_or(&*arguments.backup, SpoolFile::path);
    let open = || Reader::open(os.blocks.as_ref(), backup);
    let reader = open()?;
    let cluster = reader.header().cluster.clone();
    console.say(&format!("verifying {}", arguments.backup.display()));
    let sections = reader.check()?;
    let names: Vec<&str> = sections
        .iter()
        .map(|(section, _)| section.service.as_str())
        .collect();
    let services = chosen(arguments, &config, &names)?;
    if cluster != config.cluster.name.as_str() {
        let name = &config.cluster.name;
        console.say(&format!(
            "the backup is from cluster {cluster}; restoring its services into {name}"
        ));
    }
    let beginners = beginners(arguments, &config, &services)?;
    refuse_others(&config, &services, &beginners, os).await?;
    for beginner in &beginners {
        beginner.check(os)?;
    }
    let mut locks = Vec::new();
    for beginner in &beginners {
        let made = os.disk.create_folder(&beginner.folder);
        made.map_err(|error| {
            let folder = beginner.folder.display();
            Failure::failed(format!("cannot create {folder}: {error}"))
        })?;
        locks.push(lock(&beginner.folder, &beginner.host, os)?);
        // Do this before writing anything: a host must never start with restored data and an
        // earlier cluster file.
        host_revision::forget(&beginner.folder, os).map_err(|error| Failure::operation(&error))?;
    }
    let mut written = Vec::new();
    let mut tell = |section: &Section, total: &Total| {
        console.say(&format!(
            "{}: {} keys and values as of entry {}",
            section.service, total.pairs, section.index
        ));
        written.push(BackupSummary {
            section: section.clone(),
            total: total.clone(),
        });
    };
    offline::restore(open()?, &beginners, os, &mut tell)?;
    let hosts: Vec<&str> = beginners.iter().map(|it| it.host.as_str()).collect();
    if arguments.json {
        let done = json!({ "hosts": hosts, "services": written });
        return Ok(output::json(&done)?);
    }
    Ok(output::line(&format!(
        "restored {} to {}; start {}",
        services.join(", "),
        hosts.join(", "),
        if hosts.len() == 1 { "it" } else { "them" }
    ))?)
}

/// Returns the services to restore: the named ones, or all except the old cluster's control state.
fn chosen<'a>(
    arguments: &Arguments,
    config: &Config,
    names: &[&'a str],
) -> Result<Vec<&'a str>, Failure> {
    let backup = arguments.backup.display();
    let service_of = |name: &str| name.parse::<GroupName>().map(|name| name.service);
    for service in &arguments.services {
        let is_its = |name: &&str| service_of(name).is_ok_and(|it| it == *service);
        if !names.iter().any(is_its) {
            let known = names.join(", ");
            return Err(Failure::usage(format!(
                "{backup} has no service {service}; it has {known}"
            )));
        }
    }
    // Without a control state, the file may define an ordinary service with that name.
    let is_own = |name: &str| {
        let service = config.service(name);
        name == CONTROL && service.is_none_or(|service| config.is_builtin(service))
    };
    let is_named = |name: &str| {
        let mut named = arguments.services.iter();
        let service = service_of(name);
        arguments.services.is_empty() || named.any(|it| service.as_ref() == Ok(it))
    };
    let chosen: Vec<&str> = names
        .iter()
        .copied()
        .filter(|name| is_named(name) && !is_own(name))
        .collect();
    if chosen.is_empty() {
        return Err(Failure::usage(format!(
            "{backup} contains only its cluster's control state, which cannot be restored into another cluster; start the hosts with {}",
            config.path.display()
        )));
    }
    Ok(chosen)
}

/// Returns the hosts to restore, each with its services.
fn beginners(
    arguments: &Arguments,
    config: &Config,
    services: &[&str],
) -> Result<Vec<RestoreTarget>, Failure> {
    let service_of = |name: &str| {
        let service = config.service(GroupName::service_of(name));
        service.filter(|service| service.replicated.is_some())
    };
    if let Some((_, reason)) = config.misdivided(services.iter().copied()).pop_first() {
        let file = config.path.display();
        return Err(Failure::usage(format!(
            "{file} does not match the backup: {reason}"
        )));
    }
    for name in services {
        if service_of(name).is_none() {
            return Err(Failure::usage(format!(
                "the backup contains {name}, which is not a replicated service in {}; add it there, or select the services to restore with --service",
                config.path.display()
            )));
        }
    }
    let hosts: Vec<&HostName> = match &arguments.host {
        Some(host) => vec![storage::host(config, host)?],
        None => config.hosts.iter().map(|host| &host.name).collect(),
    };
    let mut beginners = Vec::new();
    for host in hosts {
        let is_placed = |name: &&&str| {
            let service = service_of(name);
            service.is_some_and(|service| service.is_placed_on(host))
        };
        let services = services.iter().filter(is_placed);
        let services: Vec<String> = services.map(|name| (*name).to_owned()).collect();
        // Include every host if there is a control state. A host with the old one would bring back
        // the old cluster file.
        if !services.is_empty() || config.cluster.control {
            beginners.push(RestoreTarget {
                host: host.clone(),
                folder: config.cluster.data.join(host.as_str()),
                services,
            });
        }
    }
    if beginners
        .iter()
        .all(|beginner| beginner.services.is_empty())
    {
        return Err(Failure::usage(
            "no service of the backup is placed on these hosts",
        ));
    }
    Ok(beginners)
}

/// Fails if another host has replicas of a restored service. Either their data or the backup's
/// would be lost.
async fn refuse_others(
    config: &Config,
    services: &[&str],
    beginners: &[RestoreTarget],
    os: &Os,
) -> Result<(), Failure> {
    let own = config.cluster.control.then_some(CONTROL);
    for service in services.iter().copied().chain(own) {
        let begins = |host: &&HostName| beginners.iter().any(|beginner| beginner.host == **host);
        let hosts = config.hosts.iter().map(|host| &host.name);
        let others = hosts.filter(|host| !begins(host));
        let answering = answering(config, service, others, os).await;
        if !answering.is_empty() {
            return Err(Failure::failed(format!(
                "{service} still has replicas with their own data on {}; first stop all hosts and move their data away",
                answering.join(", ")
            )));
        }
    }
    Ok(())
}
