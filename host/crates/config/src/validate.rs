//! Checks that span several parts of the file: names must exist or be unique, and addresses and
//! prefixes must not conflict.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::callers::API;
use super::capabilities::CAPABILITIES;
use super::error::{LocatedValue, Report};
use super::grant::Grant;
use super::host::RawHost;
use super::name::HostName;
use super::service::{NOUN, RawHosts, RawService};
use super::suggestion::nearest;

/// Reports all inconsistencies. A partially parsed host or service still counts as defined, so that
/// its mistake is not reported again at every reference to it.
pub(super) fn check(hosts: &[RawHost], services: &[RawService], report: &Report<'_>) {
    host_names_are_unique(hosts, report);
    addresses_do_not_meet(hosts, report);
    for service in services {
        service_hosts_exist(service, hosts, report);
        replicas_have_hosts(service, hosts, report);
        callers_exist(service, services, report);
        links_lead_somewhere(service, services, report);
    }
    for capability in CAPABILITIES {
        (capability.validate)(hosts, services, report);
    }
    prefixes_do_not_meet(services, hosts, report);
}

fn host_names_are_unique(hosts: &[RawHost], report: &Report<'_>) {
    let names: Vec<&LocatedValue<HostName>> =
        hosts.iter().filter_map(|host| host.name.as_ref()).collect();
    for (index, name) in names.iter().enumerate() {
        if let Some(first) = names[..index]
            .iter()
            .find(|first| first.value == name.value)
        {
            let line = report.line(&first.place);
            report.add(
                &name.place,
                format!("the host on line {line} has the same name; give each host a unique name"),
            );
        }
    }
}

fn addresses_do_not_meet(hosts: &[RawHost], report: &Report<'_>) {
    let of_host = |host| RawHost::addresses(host).map(move |address| (host, address));
    let addresses: Vec<(&RawHost, &LocatedValue<SocketAddr>)> =
        hosts.iter().flat_map(of_host).collect();
    for (index, (host, address)) in addresses.iter().enumerate() {
        let meets = |(other, taken): &&(&RawHost, &LocatedValue<SocketAddr>)| {
            // Different machine names mean different machines. Admin addresses must still differ,
            // because the CLI on one machine looks for all of them locally.
            let is_here = std::ptr::eq(*other, *host) || other.machine == host.machine;
            let are_admin = other.is_admin(taken) && host.is_admin(address);
            (is_here || are_admin) && meet(taken.value, address.value)
        };
        if let Some((_, first)) = addresses[..index].iter().find(meets) {
            let (first, line) = (&first.place.key, report.line(&first.place));
            let message = format!(
                "{} is already used by {first} on line {line}; use a different port for each",
                address.value
            );
            report.add(&address.place, message);
        }
    }
}

/// Returns whether two listen addresses conflict on one machine. The same port on different IP
/// addresses does not conflict, because the hosts may be on different machines. Port 0 never
/// conflicts.
fn meet(one: SocketAddr, other: SocketAddr) -> bool {
    let same_ip =
        one.ip() == other.ip() || one.ip().is_unspecified() || other.ip().is_unspecified();
    one.port() == other.port() && one.port() != 0 && same_ip
}

fn service_hosts_exist(service: &RawService, hosts: &[RawHost], report: &Report<'_>) {
    let RawHosts::Named(names) = &service.hosts else {
        return;
    };
    let known: Vec<&str> = hosts
        .iter()
        .filter_map(|host| Some(host.name.as_ref()?.value.as_str()))
        .collect();
    for (index, name) in names.iter().enumerate() {
        if names[..index].iter().any(|first| first.value == name.value) {
            report.add(
                &name.place,
                format!("\"{}\" is listed twice; remove one", name.value),
            );
        } else if !known.contains(&name.value.as_str()) {
            report.add(
                &name.place,
                unknown("host", name.value.as_str(), &known, "this file"),
            );
        }
    }
}

/// Checks for exactly one host per replica. The placement must be unambiguous, because any other
/// host would lack the state.
fn replicas_have_hosts(service: &RawService, hosts: &[RawHost], report: &Report<'_>) {
    let Some(replicated) = &service.replicated else {
        return;
    };
    let Some(replicas) = replicated.replicas.map(|replicas| replicas as usize) else {
        return;
    };
    let placed = match &service.hosts {
        RawHosts::All => hosts.len(),
        RawHosts::Named(names) => names.len(),
    };
    if placed == replicas {
        return;
    }
    let (place, verb) = match &service.hosts_place {
        Some(place) => (place, "write"),
        None => (&replicated.place, "add"),
    };
    let names = hosts
        .iter()
        .filter_map(|host| Some(&host.name.as_ref()?.value));
    // Prefer the hosts that the service already has.
    let (here, elsewhere): (Vec<_>, Vec<_>) = names.partition(|name| runs_on(service, name));
    let chosen: Vec<String> = here
        .into_iter()
        .chain(elsewhere)
        .take(replicas)
        .map(|name| format!("\"{name}\""))
        .collect();
    if chosen.len() < replicas {
        // An invalid host name is reported separately.
        if hosts.len() < replicas {
            let message = format!(
                "{replicas} replicas need {replicas} hosts, but this file has {}; add hosts, or write replicas = {}",
                hosts.len(),
                fewer(hosts.len())
            );
            report.add(&replicated.place, message);
        }
        return;
    }
    let hosts = chosen.join(", ");
    let noun = service.noun();
    let message = if replicas == 1 {
        format!(
            "one replica needs exactly one host, but this {noun} has several; {verb} hosts = [{hosts}]"
        )
    } else {
        format!(
            "{replicas} replicas need exactly {replicas} hosts, but this {noun} has {placed}; {verb} hosts = [{hosts}]"
        )
    };
    report.add(place, message);
}

/// Returns the largest valid replica count for a number of hosts.
pub(super) fn fewer(hosts: usize) -> usize {
    hosts.saturating_sub(1) / 2 * 2 + 1
}

/// Rejects grants for an admin interface. Components run as the same user as the operator, so the
/// interface would accept them as operators. Hosts also block such connections at run time,
/// whatever name resolves to the address.
pub(super) fn check_grants(hosts: &[RawHost], services: &[RawService], report: &Report<'_>) {
    for grant in services.iter().flat_map(|service| &service.grants) {
        let (ip, port) = match &grant.value {
            Grant::Http { host, port } | Grant::Tcp { host, port } => (this_machine(host), *port),
            Grant::Listen { address } => (Some(address.ip()), address.port()),
            // A wildcard names no address, so only the check at run time applies.
            Grant::HttpWildcard { .. } => continue,
            // The admin interface accepts only TCP connections.
            Grant::Udp { .. } | Grant::ListenUdp { .. } | Grant::Env { .. } => continue,
        };
        let Some(ip) = ip else { continue };
        let is_admin = |host: &&RawHost| {
            let admin = host.admin.as_ref();
            admin.is_some_and(|admin| meet(admin.value, SocketAddr::new(ip, port)))
        };
        if let Some(host) = hosts.iter().find(is_admin) {
            let name = host
                .name
                .as_ref()
                .map_or("a host", |name| name.value.as_str());
            let message = format!(
                "\"{}\" points to the admin interface of {name}, which gives full control of the cluster; components may not access it, so remove this grant",
                grant.value
            );
            report.add(&grant.place, message);
        }
    }
}

/// Returns a grant's IP address if it is known without a DNS lookup.
fn this_machine(host: &str) -> Option<IpAddr> {
    match host.trim_matches(['[', ']']) {
        "localhost" => Some(IpAddr::V4(Ipv4Addr::LOCALHOST)),
        address => address.parse().ok(),
    }
}

fn callers_exist(service: &RawService, services: &[RawService], report: &Report<'_>) {
    let known: Vec<&str> = named(services, NOUN).chain([API]).collect();
    for caller in service.callers.iter().flatten() {
        if !known.contains(&caller.value.as_str()) {
            report.add(
                &caller.place,
                unknown("service", caller.value.as_str(), &known, "this file"),
            );
        }
    }
}

fn links_lead_somewhere(service: &RawService, services: &[RawService], report: &Report<'_>) {
    let known: Vec<&str> = named(services, NOUN).collect();
    for (_, to) in &service.links {
        if !known.contains(&to.value.as_str()) {
            report.add(
                &to.place,
                unknown("service", to.value.as_str(), &known, "this file"),
            );
        }
    }
}

/// Returns the names of the sections of the kind `noun`.
pub(super) fn named<'a>(services: &'a [RawService], noun: &str) -> impl Iterator<Item = &'a str> {
    services
        .iter()
        .filter(move |service| service.noun() == noun)
        .filter_map(|service| Some(service.name.as_ref()?.as_str()))
}

fn prefixes_do_not_meet(services: &[RawService], hosts: &[RawHost], report: &Report<'_>) {
    for (index, service) in services.iter().enumerate() {
        let Some(prefix) = &service.http else {
            continue;
        };
        let same = |other: &&RawService| {
            other
                .http
                .as_ref()
                .is_some_and(|http| http.value.path == prefix.value.path)
        };
        let meeting = services[..index].iter().filter(same).find_map(|other| {
            let mut names = hosts
                .iter()
                .filter_map(|host| Some(&host.name.as_ref()?.value));
            Some((
                other.name.as_ref()?,
                names.find(|name| runs_on(service, name) && runs_on(other, name))?,
            ))
        });
        if let Some((other, host)) = meeting {
            let prefix_text = &prefix.value.path;
            let message = format!(
                "{other} also serves {prefix_text} on host {host}; give one of them a different path or different hosts"
            );
            report.add(&prefix.place, message);
        }
    }
}

fn runs_on(service: &RawService, host: &HostName) -> bool {
    match &service.hosts {
        RawHosts::All => true,
        RawHosts::Named(names) => names.iter().any(|name| name.value == *host),
    }
}

/// Builds the error for an unknown name, with a suggestion and all names in `whole`.
pub(super) fn unknown(noun: &str, name: &str, known: &[&str], whole: &str) -> String {
    let meant =
        nearest(name, known.iter().copied()).map(|meant| format!("did you mean \"{meant}\"? "));
    format!(
        "there is no {noun} \"{name}\"; {}{noun}s of {whole}: {}",
        meant.unwrap_or_default(),
        known.join(", ")
    )
}
