//! `bookshop-host move`: moves a service to other hosts without downtime.

use crate::cli::admin::Admin;
use crate::cli::apply::{self, Proposal, Waiting};
use crate::cli::cluster_state::{active, no_service};
use crate::cli::failure::Failure;
use crate::cli::output;
use crate::cli::pack::text::table;
use bookshop_config::{HostName, ServiceConfig, ServiceName};
use bookshop_control::difference::DataLossPolicy;
use bookshop_control::registry::Value;
use bookshop_os::Os;
use clap::Args;
use serde::Serialize;
use std::path::Path;
use toml_edit::{Array, DocumentMut, value};

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// The service, store or database
    #[arg(value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    service: ServiceName,
    /// Comma-separated destination hosts
    #[arg(long, value_name = "HOSTS", value_delimiter = ',', required = true, value_parser = str::parse::<HostName>)]
    to: Vec<HostName>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

/// The command's JSON output.
#[derive(Debug, Serialize)]
struct MoveOutput<'a> {
    service: &'a str,
    before: &'a [HostName],
    after: &'a [HostName],
    /// The new revision. `None` if the service was already on these hosts.
    revision: Option<u64>,
}

/// Applies the new placement and waits until the service has moved.
///
/// # Errors
/// The service is unknown, the placement is invalid, the host does not respond, or a host cannot
/// run the service. The service then remains on its old hosts, or on both old and new.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let (name, admin) = (arguments.service.as_str(), &arguments.admin);
    let (mut state, mut current) = active(admin, os).await?;
    let config = Proposal::again(current.clone())?.config;
    let known = config.own_services().map(|it| it.name.as_str());
    let service = config.service(name);
    let service = service.ok_or_else(|| no_service(name, known))?;
    let to = each_once(&arguments.to);
    let mut revision = None;
    for hosts in steps(service, &to) {
        if revision.is_some() {
            (state, current) = active(admin, os).await?;
        }
        let kept_in = state.data.as_deref();
        revision = Some(place(service, &hosts, &current, kept_in, admin, os).await?);
    }
    if arguments.json {
        return Ok(output::json(&MoveOutput {
            service: name,
            before: &service.hosts,
            after: &to,
            revision,
        })?);
    }
    let to = listed(&to);
    Ok(output::line(&match revision {
        Some(revision) => format!("{name} is on {to}, revision {revision} is active"),
        None => format!("{name} is already on {to}"),
    })?)
}

/// Returns the successive placements of a move. The service runs on both old and new hosts in
/// between, so that it is always reachable. A replicated service needs one step, because its state
/// reaches the new hosts before the old ones release it.
fn steps(service: &ServiceConfig, to: &[HostName]) -> Vec<Vec<HostName>> {
    let is_there = |host: &HostName| service.hosts.contains(host);
    if to.iter().all(is_there) && to.len() == service.hosts.len() {
        return Vec::new();
    }
    if service.replicated.is_some() || to.iter().all(is_there) {
        return vec![to.to_vec()];
    }
    let new = to.iter().filter(|host| !is_there(host));
    let both: Vec<HostName> = service.hosts.iter().chain(new).cloned().collect();
    match service.hosts.iter().all(|host| to.contains(host)) {
        true => vec![both],
        false => vec![both, to.to_vec()],
    }
}

/// Places the service on `hosts` in a revision based on `current`, and returns that revision once
/// all hosts run it. `kept_in` is the hosts' data directory.
async fn place(
    service: &ServiceConfig,
    hosts: &[HostName],
    current: &Value,
    kept_in: Option<&Path>,
    admin: &Admin,
    os: &Os,
) -> Result<u64, Failure> {
    let proposal = Proposal::again(Value {
        config: placed(&current.config, service, hosts)?,
        ..current.clone()
    })?;
    let changes = proposal.changes(current, DataLossPolicy::Refused, kept_in)?;
    let config = proposal.config.clone();
    let put = proposal.put_in_force(
        current.revision,
        &changes,
        DataLossPolicy::Refused,
        admin,
        os,
    );
    let revision = put.await?;
    let waiting = Waiting::default();
    apply::settle(Some(current), &config, revision, &waiting, admin, os).await?;
    Ok(revision)
}

/// Returns the file with the service's `hosts` replaced, preserving all other formatting.
fn placed(config: &str, service: &ServiceConfig, hosts: &[HostName]) -> Result<String, Failure> {
    let mut document: DocumentMut = config.parse().map_err(|error| {
        Failure::failed(format!("cannot read the active cluster file: {error}"))
    })?;
    let sections = table(document.get_mut(service.noun()));
    let section = table(sections.and_then(|sections| sections.get_mut(service.name.as_str())));
    let section = section.ok_or_else(|| {
        let name = &service.name;
        Failure::usage(format!(
            "{name} has no section in the active cluster file; the cluster places it automatically"
        ))
    })?;
    let names: Array = hosts.iter().map(|host| host.as_str()).collect();
    section.insert("hosts", value(names));
    Ok(document.to_string())
}

/// Removes duplicate hosts, preserving order.
fn each_once(hosts: &[HostName]) -> Vec<HostName> {
    let mut once: Vec<HostName> = Vec::new();
    for host in hosts {
        if !once.contains(host) {
            once.push(host.clone());
        }
    }
    once
}

fn listed(hosts: &[HostName]) -> String {
    let names: Vec<&str> = hosts.iter().map(|host| host.as_str()).collect();
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_config::Config;

    const HEAD: &str = "[cluster]\nname = \"shop\"\n";

    fn config(section: &str) -> String {
        let hosts = ["a", "b", "c"].map(|name| {
            let port = 10 * usize::from(name.as_bytes()[0]);
            let key = |key: &str, at: usize| format!("{key} = \"127.0.0.1:{}\"\n", port + at);
            let keys = [
                key("http", 1),
                key("peer", 2),
                key("api", 3),
                key("admin", 4),
            ];
            format!("[[host]]\nname = \"{name}\"\n{}", keys.concat())
        });
        format!("{HEAD}{}{section}", hosts.concat())
    }

    #[track_caller]
    fn check(section: &str, to: &str, expected: &[&str]) {
        let text = config(section);
        let read = Config::parse(Path::new("shop.toml"), &text).expect("a valid cluster file");
        let service = read.service("s").expect("the service exists");
        let to: Vec<HostName> = to
            .split(',')
            .map(|it| it.parse().expect("a name"))
            .collect();
        let steps: Vec<String> = steps(service, &each_once(&to))
            .iter()
            .map(|it| listed(it))
            .collect();
        assert_eq!(steps, expected);
        for step in &steps {
            let hosts: Vec<HostName> = step.split(", ").map(|it| it.parse().expect("it")).collect();
            let placed = placed(&text, service, &hosts).expect("the service has a section");
            assert!(placed.contains("wasm = \"s.wasm\" # ours\n"), "{placed}");
            let read =
                Config::parse(Path::new("shop.toml"), &placed).expect("a valid cluster file");
            assert_eq!(
                listed(&read.service("s").expect("the service exists").hosts),
                *step
            );
        }
    }

    #[test]
    fn a_service_is_in_both_places_while_it_moves() {
        let on = |hosts: &str| format!("[service.s]\nwasm = \"s.wasm\" # ours\n{hosts}\n");
        check(&on("hosts = [\"a\"]"), "b", &["a, b", "b"]);
        check(&on("hosts = [\"a\", \"b\"]"), "b,c", &["a, b, c", "b, c"]);
        check(&on("hosts = [\"a\"]"), "a,b", &["a, b"]);
        check(&on(""), "c", &["c"]);
        check(&on(""), "a,b,c", &[]);
        check(&on("hosts = [\"a\", \"b\"]"), "b,a", &[]);
        check(&on("hosts = [\"a\", \"b\"]"), "a,a", &["a"]);
        let replicated = on("hosts = [\"a\"]\nreplicated = { replicas = 1 }");
        check(&replicated, "b", &["b"]);
    }
}
