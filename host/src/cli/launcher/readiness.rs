//! Waits until a new cluster is up: its hosts run their services, its replicated services accept
//! writes, and its control state has a revision.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use bookshop_admin::control::ControlStatus;
use bookshop_admin::status::HostStatusReport;
use bookshop_config::{Config, Host};
use bookshop_os::clock::sleep;
use bookshop_os::{Os, console};
use std::collections::BTreeSet;
use std::time::Duration;

/// Polling interval. A start takes a few tenths of a second.
const POLL: Duration = Duration::from_millis(50);
/// Timeout for a host's status response.
const WITHIN: Duration = Duration::from_secs(5);
/// If startup takes longer than this, the reason is printed, and printed again whenever it changes.
const SILENT: Duration = Duration::from_secs(5);

/// Waits, without a timeout, until the cluster of these hosts is up.
pub(crate) async fn until_up(config: &Config, hosts: &[Host], os: &Os) {
    let clock = os.clock.as_ref();
    let (began, mut said) = (clock.monotonic(), String::new());
    loop {
        let missing = missing(config, hosts, os).await;
        if missing.is_empty() {
            return;
        }
        let missing = missing.into_iter().collect::<Vec<_>>().join("; ");
        if clock.monotonic().saturating_sub(began) >= SILENT && missing != said {
            console::line(&format!(
                "all hosts are running but not ready yet: {missing}"
            ));
            said = missing;
        }
        sleep(clock, POLL).await;
    }
}

/// Returns the reasons why the cluster is not up yet.
async fn missing(config: &Config, hosts: &[Host], os: &Os) -> BTreeSet<String> {
    let mut missing = BTreeSet::new();
    for host in hosts {
        let admin = Admin::of(config, host);
        let part: Result<HostStatusReport, Failure> =
            admin.get(os, "/v1/status?scope=host", WITHIN).await;
        match part {
            Ok(part) => missing.extend(part.waits),
            Err(_) => drop(missing.insert(format!("{} is not responding", host.name))),
        }
    }
    let Some(host) = hosts
        .first()
        .filter(|_| config.cluster.control && missing.is_empty())
    else {
        return missing;
    };
    let state: Result<ControlStatus, Failure> =
        Admin::of(config, host).get(os, "/v1/control", WITHIN).await;
    if !state.is_ok_and(|state| state.current.is_some()) {
        missing.insert("the cluster's control state has no revision yet".into());
    }
    missing
}
