//! S1 for minutes on one host: until the shop's storage is full, and each new order takes the place of an old one.

use crate::cluster::Cluster;
use crate::cluster_file::{Draft, HOSTS};
use crate::process::Memory;
use crate::report::Report;
use crate::scale::Scale;
use crate::shop_client::ShopClient;
use crate::wrk::{self, Request};
use crate::{Outcome, paths};
use std::time::Duration;

const CLIENTS: usize = 64;
/// At a thousand checkouts a second `orders` is full within a third of them.
const RUNS: u32 = 20;
/// Longest wait for the first checkout.
const PATIENCE: Duration = Duration::from_secs(60);

/// Measures one run after another on the same host, with fresh instances.
///
/// # Errors
/// The host does not come up, `wrk` is missing, or an order is not approved.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    wrk::check()?;
    paths::forget(&HOSTS)?;
    let client = ShopClient::new()?;
    let file = Draft::shop()?.one_host().write()?;
    let mut cluster = Cluster::start_one(&scale.program, &file)?;
    let http = file.hosts.first().ok_or("the file has no hosts")?.http;
    cluster.until(PATIENCE, || client.checkout(http))?;
    report.begin("sustained", "POST /checkout on one host, run after run");
    let (url, pid) = (format!("http://{http}/checkout"), cluster.pid());
    let unbroken = Scale {
        warm_up: Duration::ZERO,
        ..scale.clone()
    };
    for run in 1..=scale.amount(RUNS) {
        let load = wrk::measure(&[pid], &url, Request::Checkout, CLIENTS, &unbroken)?;
        if let Some(row) = wrk::median_row(&format!("run {run}"), CLIENTS, vec![load]) {
            report.row(&row.number("RSS MiB", Memory::of(pid)?.rss_mib, 0));
        }
    }
    // A rejection is a 200 as well, so the load generator would not have noticed.
    client.checkout(http)?;
    cluster.stop()?;
    paths::forget(&HOSTS)
}
