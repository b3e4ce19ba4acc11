//! S1 sustained for minutes on one host, while the shop's state grows to hundreds of megabytes.

use crate::cluster::Cluster;
use crate::cluster_file::{Draft, HOSTS};
use crate::process::Memory;
use crate::report::Report;
use crate::scale::Scale;
use crate::shop_client::ShopClient;
use crate::wrk::{self, Request};
use crate::{Outcome, paths};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

const CLIENTS: usize = 64;
/// The order count at which to stop. The queue is never drained here, so `orders` retains all of
/// them, and the queue fills up soon after this count.
const ORDERS: f64 = 300_000.0;
/// Ends the benchmark on a machine that is too slow to reach [`ORDERS`].
const RUNS_MAX: u32 = 60;
/// Timeout for the first checkout.
const PATIENCE: Duration = Duration::from_secs(60);

/// Measures consecutive runs on the same host, with fresh instances.
///
/// # Errors
/// The host does not start, `wrk` is missing, or an order is not approved.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    wrk::check()?;
    paths::forget(&HOSTS)?;
    let client = ShopClient::new()?;
    let file = Draft::shop()?.one_host().write()?;
    let mut cluster = Cluster::start_one(&scale.program, &file)?;
    let http = file.hosts.first().ok_or("the file has no hosts")?.http;
    cluster.until(PATIENCE, || client.checkout(http))?;
    report.begin("sustained", "POST /checkout on one host, consecutive runs");
    let (url, pid) = (format!("http://{http}/checkout"), cluster.pid());
    let unbroken = Scale {
        warm_up: Duration::ZERO,
        ..scale.clone()
    };
    let (folder, mut orders) = (paths::data()?.join(HOSTS[0]), 0.0);
    for run in 1..=scale.amount(RUNS_MAX) {
        let load = wrk::measure(&[pid], &url, Request::Checkout, CLIENTS, &unbroken)?;
        orders += load.rate * scale.run.as_secs_f64();
        if let Some(row) = wrk::median_row(&format!("run {run}"), CLIENTS, vec![load]) {
            report.row(
                &row.number("orders", orders, 0)
                    .number("RSS MiB", Memory::of(pid)?.rss_mib, 0)
                    .count("disk MiB", usize::try_from(disk_bytes(&folder) >> 20)?),
            );
        }
        if orders >= ORDERS {
            break;
        }
    }
    // A rejection also returns 200, so the load generator would miss it.
    client.checkout(http)?;
    cluster.stop()?;
    paths::forget(&HOSTS)
}

/// Returns the disk usage of a directory or file. The state store's file is longer than its usage,
/// and a log segment may vanish during the count.
fn disk_bytes(path: &Path) -> u64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|it| disk_bytes(&it.path())).sum(),
        Err(_) => path.metadata().map_or(0, |it| it.blocks() * 512),
    }
}
