//! The shop on three hosts, alternating between services spread over the hosts and all services on
//! every host.

use crate::cluster::Cluster;
use crate::cluster_file::{Draft, HOSTS};
use crate::report::Report;
use crate::scale::Scale;
use crate::shop_client::ShopClient;
use crate::wrk::{self, Load, Request};
use crate::{Outcome, paths};
use std::collections::BTreeMap;
use std::time::Duration;

/// Timeout for the first checkout.
const PATIENCE: Duration = Duration::from_secs(30);

/// Measures checkouts sent to the first host, with fresh and pooled instances.
///
/// # Errors
/// A host does not start, `wrk` is missing, or an order is not approved.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    wrk::check()?;
    Cluster::prepare(&scale.program, &Draft::spread()?.write()?)?;
    let client = ShopClient::new()?;
    let mut loads: BTreeMap<(usize, &str), Vec<Load>> = BTreeMap::new();
    for _ in 0..scale.rounds {
        for (what, draft) in [
            (
                "all services on every host, fresh",
                Draft::spread()?.everywhere(),
            ),
            (
                "all services on every host, pooled",
                Draft::spread()?.everywhere().pooled(),
            ),
            ("services spread over three hosts, fresh", Draft::spread()?),
            (
                "services spread over three hosts, pooled",
                Draft::spread()?.pooled(),
            ),
        ] {
            paths::forget(&HOSTS)?;
            let file = draft.orders_waiting().write()?;
            let mut cluster = Cluster::start(&scale.program, &file)?;
            // The other hosts are part of the measurement too.
            cluster.until_running(PATIENCE)?;
            let http = file.hosts.first().ok_or("the file has no hosts")?.http;
            cluster.until(PATIENCE, || client.checkout(http))?;
            let hosts = cluster.host_pids()?;
            for &clients in &scale.connections {
                let url = format!("http://{http}/checkout");
                let load = wrk::measure(&hosts, &url, Request::Checkout, clients, scale)?;
                loads.entry((clients, what)).or_default().push(load);
            }
            // A rejection also returns 200, so the load generator would miss it.
            client.checkout(http)?;
            cluster.stop()?;
        }
    }
    report.begin(
        "spread",
        "POST /checkout to the first of three hosts: all services on every host, and spread over the hosts",
    );
    for ((clients, what), loads) in loads {
        if let Some(row) = wrk::median_row(what, clients, loads) {
            report.row(&row);
        }
    }
    Ok(())
}
