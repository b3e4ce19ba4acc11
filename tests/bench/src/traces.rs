//! T1: the tracing overhead per checkout. Two hosts, one with tracing off, alternate in short runs
//! because the difference is smaller than the machine's drift.

use crate::cluster::Cluster;
use crate::cluster_file::{Draft, HOSTS};
use crate::report::{Report, Row};
use crate::scale::Scale;
use crate::shop_client::ShopClient;
use crate::statistics::Samples;
use crate::wrk::{self, Request};
use crate::{Outcome, paths};
use std::time::Duration;

const CLIENTS: usize = 64;
const TURNS: u32 = 12;
/// Timeout for the first checkout.
const PATIENCE: Duration = Duration::from_secs(60);

/// Compares the default sampling with `traces-per-second = 0`.
///
/// # Errors
/// A host does not start, `wrk` is missing, or an order is not approved.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    wrk::check()?;
    paths::forget(&HOSTS)?;
    let client = ShopClient::new()?;
    let start = |draft: Draft| {
        let file = draft.write()?;
        let mut cluster = Cluster::start_one(&scale.program, &file)?;
        cluster.until(PATIENCE, || client.checkout(file.hosts[0].http))?;
        Outcome::Ok((cluster, file))
    };
    let hosts = [
        start(Draft::shop()?.only(0))?,
        start(Draft::shop()?.only(1).untraced())?,
    ];
    let turn = Scale {
        run: scale.run / 5,
        warm_up: scale.warm_up / 2,
        ..scale.clone()
    };
    let mut costs = Samples::default();
    for (_, order) in (0..scale.amount(TURNS)).zip([[0, 1], [1, 0]].into_iter().cycle()) {
        let mut rates = [0.0; 2];
        for side in order {
            let (cluster, file) = &hosts[side];
            let url = format!("http://{}/checkout", file.hosts[0].http);
            rates[side] =
                wrk::measure(&[cluster.pid()], &url, Request::Checkout, CLIENTS, &turn)?.rate;
        }
        costs.add(100.0 * (1.0 - rates[0] / rates[1]));
    }
    for (cluster, file) in hosts {
        client.checkout(file.hosts[0].http)?;
        cluster.stop()?;
    }
    let costs = costs.sorted();
    report.begin("traces", "Checkout throughput lost to tracing (T1)");
    report.row(
        &Row::new("default sampling")
            .number("median %", costs.median(), 1)
            .number("p25 %", costs.percentile(25.0), 1)
            .number("p75 %", costs.percentile(75.0), 1),
    );
    paths::forget(&HOSTS)
}
