//! Waits until the hosts have deleted the services that a revision removes.

use crate::cli::admin::Admin;
use bookshop_admin::data::Data;
use bookshop_config::Config;
use bookshop_control::difference::StoredService;
use bookshop_os::clock::sleep;
use bookshop_os::{Os, console};
use std::time::Duration;

const POLL: Duration = Duration::from_millis(100);
/// Deletion takes a few syncs. It takes longer only while a host of an older version leads
/// `control`.
const PATIENCE: Duration = Duration::from_secs(15);

/// Waits until no reachable host has a replica of a service that is in `before` but not in `after`.
/// Prints a notice on timeout.
pub(super) async fn wait(before: &Config, after: &Config, os: &Os) {
    let mut removed = StoredService::assumed(before);
    removed.retain(|it| {
        after
            .service(&it.name)
            .is_none_or(|it| it.replicated.is_none())
    });
    let mut left: Vec<String> = removed.into_iter().map(|it| it.name).collect();
    let until = os.clock.monotonic() + PATIENCE;
    for host in after.hosts.iter().cycle() {
        if left.is_empty() {
            return;
        }
        if os.clock.monotonic() >= until {
            break;
        }
        if let Ok(data) = Admin::of(after, host)
            .get::<Data>(os, "/v1/data", PATIENCE)
            .await
        {
            left.retain(|name| {
                data.deleting.contains(name) || data.services.iter().any(|it| it.name == *name)
            });
        }
        sleep(os.clock.as_ref(), POLL).await;
    }
    console::line(&format!(
        "the data of {} has not been deleted yet; hosts delete it once all reachable hosts run this revision and this version of bookshop-host",
        left.join(", ")
    ));
}
