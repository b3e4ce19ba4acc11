//! The rate at which the shop executes approved orders, and its effect on concurrent checkouts.
//!
//! Simulated processing takes no time here, and stock never runs out. That leaves each order's
//! queueing, payment, stock update and shipping.

use crate::cluster::{Cluster, operate};
use crate::cluster_file::{Draft, HOSTS};
use crate::report::{Report, Row};
use crate::scale::Scale;
use crate::shop_client::ShopClient;
use crate::statistics::Samples;
use crate::wrk::{self, Load, Request};
use crate::{Outcome, paths};
use bookshop_host::client::{CallOptions, Client};
use bookshop_os::Os;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;

/// The service that executes orders.
const EXECUTOR: &str = "order-executor";
/// The number of concurrent customers.
const CLIENTS: usize = 16;
/// More copies than any run sells.
const COPIES: u64 = 1 << 40;
/// Timeout for the shop to start, and for each order that remains after the load stops.
const PATIENCE: Duration = Duration::from_secs(60);

/// Measures checkouts with the executor stopped and then running, and the rate at which the backlog
/// drains.
///
/// # Errors
/// A host does not start, `wrk` is missing, or orders are not executed.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    wrk::check()?;
    paths::forget(&HOSTS)?;
    let draft = || Draft::spread()?.configured(EXECUTOR, "processing-seconds", "0");
    Cluster::prepare(&scale.program, &draft()?.write()?)?;
    let mut loads: BTreeMap<&str, Vec<Load>> = BTreeMap::new();
    let mut rates = Samples::default();
    for _ in 0..scale.rounds {
        let file = draft()?.write()?;
        let mut cluster = Cluster::start(&scale.program, &file)?;
        cluster.until_running(PATIENCE)?;
        let host = file.hosts.first().ok_or("the file has no hosts")?;
        let shop = Shop::open(host.api)?;
        cluster.until(PATIENCE, || shop.fill())?;
        let client = ShopClient::new()?;
        cluster.until(PATIENCE, || client.checkout(host.http))?;
        let hosts = cluster.host_pids()?;
        let url = format!("http://{}/checkout", host.http);
        let mut load = |what| -> Outcome {
            let load = wrk::measure(&hosts, &url, Request::Checkout, CLIENTS, scale)?;
            loads.entry(what).or_default().push(load);
            Ok(())
        };
        operate(&scale.program, host.admin, &["stop", EXECUTOR])?;
        load("checkouts while orders wait")?;
        operate(&scale.program, host.admin, &["start", EXECUTOR])?;
        load("checkouts while orders are executed")?;
        let (begun, before) = (Instant::now(), shop.waiting()?);
        cluster.until(PATIENCE * 10, || match shop.waiting()? {
            0 => Ok(()),
            left => Err(format!("{left} orders are left").into()),
        })?;
        rates.add(before as f64 / begun.elapsed().as_secs_f64());
        cluster.stop()?;
    }
    report.begin(
        "orders",
        "Orders on three hosts with no simulated processing time: the effect of execution on checkouts, and the execution rate without checkouts",
    );
    for (what, loads) in loads {
        if let Some(row) = wrk::median_row(what, CLIENTS, loads) {
            report.row(&row);
        }
    }
    let rates = rates.sorted();
    let row = Row::new("orders executed");
    report.row(&row.number("orders/s", rates.median(), 0));
    Ok(())
}

/// An API client for the shop's services.
struct Shop {
    runtime: Runtime,
    client: Client,
}

impl Shop {
    fn open(api: SocketAddr) -> Outcome<Self> {
        let runtime = bookshop_os::task::runtime()?;
        let client = runtime.block_on(Client::connect(api, &Os::real()))?;
        Ok(Self { runtime, client })
    }

    fn call(&self, service: &str, function: &str, arguments: &Value) -> Outcome<Value> {
        let options = CallOptions::default();
        let called = self
            .client
            .call_json(service, function, arguments, &options);
        Ok(self.runtime.block_on(called)?)
    }

    /// Stocks enough copies of the ordered book.
    fn fill(&self) -> Outcome {
        let copies = COPIES.to_le_bytes();
        let set = self.call("database", "set", &json!(["stock/learning-python", copies]))?;
        match set.get("ok") {
            Some(_) => Ok(()),
            None => Err(format!("database.set: {set}").into()),
        }
    }

    /// Returns the number of orders not yet executed.
    fn waiting(&self) -> Outcome<u64> {
        let depths = self.call("order-queue", "depth", &json!([]))?;
        let total = depths["ok"]["total"].as_u64();
        total.ok_or_else(|| format!("order-queue.depth: {depths}").into())
    }
}
