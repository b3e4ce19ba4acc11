//! S1: the whole shop over HTTP on one host, alternating with the same checkout as native
//! processes.

use crate::cluster::Cluster;
use crate::cluster_file::{Draft, HOSTS};
use crate::native::{self, VARIANTS};
use crate::report::Report;
use crate::scale::Scale;
use crate::shop_client::ShopClient;
use crate::wrk::{self, Load, Request};
use crate::{Outcome, paths};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

/// Timeout for the first checkout.
const PATIENCE: Duration = Duration::from_secs(30);

/// Measures the shop with fresh and pooled instances, and the native baselines if they are built.
///
/// # Errors
/// A server does not start, `wrk` is missing, or an order is not approved.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    wrk::check()?;
    Cluster::prepare(&scale.program, &Draft::shop()?.one_host().write()?)?;
    let peers = native::check();
    let client = ShopClient::new()?;
    let mut loads: BTreeMap<(usize, &str), Vec<Load>> = BTreeMap::new();
    let mut load = |what, servers: &[u32], http: SocketAddr| -> Outcome {
        for &clients in &scale.connections {
            let url = format!("http://{http}/checkout");
            let load = wrk::measure(servers, &url, Request::Checkout, clients, scale)?;
            loads.entry((clients, what)).or_default().push(load);
        }
        // A rejection also returns 200, so the load generator would miss it. Try twice, because a
        // native baseline may still be busy with the calls that `wrk` aborted.
        client.checkout(http).or_else(|_| client.checkout(http))
    };
    for _ in 0..scale.rounds {
        for (what, draft) in [
            ("host, fresh instances", Draft::shop()?),
            ("host, pooled", Draft::shop()?.pooled()),
        ] {
            paths::forget(&HOSTS)?;
            let file = draft.one_host().write()?;
            let mut cluster = Cluster::start_one(&scale.program, &file)?;
            let http = file.hosts.first().ok_or("the file has no hosts")?.http;
            cluster.until(PATIENCE, || client.checkout(http))?;
            load(what, &[cluster.pid()], http)?;
            cluster.stop()?;
        }
        if peers.is_err() {
            continue;
        }
        for (what, start) in VARIANTS {
            let native = start()?;
            client.checkout(native.http)?;
            load(what, &native.pids(), native.http)?;
        }
    }
    report.begin(
        "checkout",
        "POST /checkout on one host: fifteen calls of six services (S1)",
    );
    for ((clients, what), loads) in loads {
        if let Some(row) = wrk::median_row(what, clients, loads) {
            report.row(&row);
        }
    }
    if let Err(reason) = peers {
        report.note(&format!("The native baselines were skipped: {reason}"));
    }
    Ok(())
}
