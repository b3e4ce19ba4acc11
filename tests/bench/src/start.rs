//! S5: the time from starting `run` to the first approved checkout, with compiled code cached.

use crate::cluster::Cluster;
use crate::cluster_file::{Draft, HOSTS};
use crate::report::{Report, Row};
use crate::scale::Scale;
use crate::shop_client::ShopClient;
use crate::statistics::{Samples, Sorted};
use crate::{Outcome, paths};
use std::time::Duration;

/// Timeout for the first checkout.
const PATIENCE: Duration = Duration::from_secs(30);

/// A case's name, title and cluster file.
type Case = (&'static str, &'static str, fn() -> Outcome<Draft>);

/// Repeatedly starts the shop on three hosts.
///
/// # Errors
/// The shop does not start or does not stop.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    let drafts: [Case; 2] = [
        (
            "start",
            "Cold start of `run` on three hosts, compiled code cached (S5)",
            Draft::spread,
        ),
        (
            "start-replicated",
            "The same, with three replicas of every stateful service",
            || Ok(Draft::spread()?.replicated()),
        ),
    ];
    for (name, title, draft) in drafts {
        starts(name, title, draft, scale, report)?;
    }
    Ok(())
}

fn starts(
    name: &'static str,
    title: &str,
    draft: fn() -> Outcome<Draft>,
    scale: &Scale,
    report: &mut Report,
) -> Outcome {
    let client = ShopClient::new()?;
    paths::forget(&HOSTS)?;
    let (mut first, mut all, mut stops) =
        (Samples::default(), Samples::default(), Samples::default());
    Cluster::prepare(&scale.program, &draft()?.write()?)?;
    for _ in 0..scale.starts {
        // Use new ports each time, because the previous ones may still be in TIME_WAIT.
        let file = draft()?.write()?;
        let mut cluster = Cluster::start(&scale.program, &file)?;
        let hosts = cluster.hosts.clone();
        for (place, host) in hosts.iter().enumerate() {
            cluster.until(PATIENCE, || client.checkout(host.http))?;
            if place == 0 {
                first.add(cluster.started.elapsed().as_secs_f64() * 1e3);
            }
        }
        all.add(cluster.started.elapsed().as_secs_f64() * 1e3);
        let stop = std::time::Instant::now();
        cluster.stop()?;
        stops.add(stop.elapsed().as_secs_f64() * 1e3);
    }
    paths::forget(&HOSTS)?;
    report.begin(name, title);
    report.row(&row(
        "first approved checkout, first host",
        scale.starts,
        &first.sorted(),
    ));
    report.row(&row(
        "approved checkouts on all three hosts",
        scale.starts,
        &all.sorted(),
    ));
    report.row(&row(
        "SIGTERM until all processes have exited",
        scale.starts,
        &stops.sorted(),
    ));
    Ok(())
}

fn row(what: &str, starts: usize, times: &Sorted) -> Row {
    let row = Row::new(what)
        .count("starts", starts)
        .number("median ms", times.median(), 0);
    row.number("p90 ms", times.percentile(90.0), 0)
        .number("max ms", times.max(), 0)
}
