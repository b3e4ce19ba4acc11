//! P1: the per-thread cost of partitioning a service. P2: the impact on callers when a service with
//! a large state doubles its partitions.

use crate::cluster::{Cluster, operate};
use crate::cluster_file::{ClusterFile, Draft};
use crate::partitions_load::{Load, fill};
use crate::replicas_host::{HOSTS, PATIENCE};
use crate::report::{Report, Row};
use crate::scale::Scale;
use crate::{Outcome, paths, process};
use std::time::Duration;

const VARIANTS: [(&str, Option<u32>); 3] =
    [("undivided", None), ("one", Some(1)), ("six", Some(6))];
/// Thread name prefixes and their columns.
const THREADS: [(&str, &str); 3] = [
    ("state", "state µs"),
    ("serve", "serve µs"),
    ("log", "log µs"),
];
/// Each batch has 1,000 keys and totals one megabyte.
const BATCHES: u32 = 1_000;

/// Runs P1 and P2.
///
/// # Errors
/// The hosts do not start, or the cluster file is rejected.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    let (cluster, file) = start(scale, &VARIANTS)?;
    let mut rounds = VARIANTS.map(|_| Vec::new());
    for _ in 0..scale.rounds {
        for ((service, _), rounds) in VARIANTS.iter().zip(&mut rounds) {
            rounds.push(cost(&cluster, &file, service, scale)?);
        }
    }
    cluster.stop()?;
    report.begin(
        "partitions",
        "A command that writes one key, pooled, 64 clients across all three hosts; CPU per command, on the host where that thread type is busiest (P1)",
    );
    for mut rounds in rounds {
        rounds.sort_by(|one, other| one.0.total_cmp(&other.0));
        report.row(&rounds[rounds.len() / 2].1);
    }
    let doubled = double(scale)?;
    report.begin("doubling", "`apply` that doubles the partitions while 16 clients write; latencies exclude calls that waited for their own host to restart (P2)");
    report.row(&doubled);
    paths::forget(&HOSTS)
}

fn start(scale: &Scale, services: &[(&str, Option<u32>)]) -> Outcome<(Cluster, ClusterFile)> {
    let mut text = "[cluster]\nname = \"replicas\"\n".to_owned();
    for host in HOSTS {
        text += &format!("[[host]]\nname = {host:?}\n");
    }
    let (wasm, list) = (
        paths::guest("fixture-ledger")?,
        ["fixture:partitions/ledger.balances"],
    );
    for (name, partitions) in services {
        let divided = partitions
            .map(|count| format!(", partitions = {count}, by = \"account\", across = {list:?}"));
        text += &format!(
            "[service.{name}]\nwasm = {wasm:?}\nlimits = {{ storage = \"2GiB\" }}\nreplicated = {{ replicas = 3, queries = {list:?}{} }}\n",
            divided.unwrap_or_default()
        );
    }
    let file = Draft::of(&text)?
        .pooled()
        .controlled(services[0].0)?
        .write()?;
    paths::forget(&HOSTS)?;
    let mut cluster = Cluster::start(&scale.program, &file)?;
    cluster.until_running(PATIENCE)?;
    Ok((cluster, file))
}

/// Returns the rate and the table row.
fn cost(
    cluster: &Cluster,
    file: &ClusterFile,
    service: &str,
    scale: &Scale,
) -> Outcome<(f64, Row)> {
    let load = Load {
        hosts: &file.hosts,
        service,
        clients: 64,
        has_keys: false,
    };
    let pids = cluster.host_pids()?;
    let used = |name| -> Outcome<Vec<Duration>> {
        pids.iter()
            .map(|pid| process::threads_cpu(*pid, name))
            .collect()
    };
    load.during(|| std::thread::sleep(scale.warm_up))?;
    let before = THREADS.map(|(name, _)| used(name));
    let (felt, ()) = load.during(|| std::thread::sleep(scale.in_process_run))?;
    let count = f64::from(u32::try_from(felt.latencies_ms.count())?);
    let rate = count / felt.took.as_secs_f64();
    let mut row = Row::new(service)
        .number("per s", rate, 0)
        .number("p99 ms", felt.latencies_ms.sorted().percentile(99.0), 1)
        .count("failed", felt.failed);
    for ((name, column), before) in THREADS.into_iter().zip(before) {
        let spent = used(name)?
            .into_iter()
            .zip(before?)
            .map(|(after, before)| after - before);
        row = row.number(
            column,
            spent.max().unwrap_or_default().as_secs_f64() * 1e6 / count,
            0,
        );
    }
    Ok((rate, row))
}

fn double(scale: &Scale) -> Outcome<Row> {
    let (cluster, file) = start(scale, &[("ledger", Some(2))])?;
    // Scaled down twice, because even a twentieth is too much for `--glance`.
    let batches = scale.amount(scale.amount(BATCHES));
    fill(&file.hosts[0], "ledger", batches)?;
    let text = std::fs::read_to_string(&file.path)?;
    std::fs::write(&file.path, text.replace("partitions = 2", "partitions = 4"))?;
    let load = Load {
        hosts: &file.hosts,
        service: "ledger",
        clients: 16,
        has_keys: true,
    };
    let apply = ["apply", &file.path.to_string_lossy(), "--yes"];
    let (felt, applied) = load.during(|| operate(&scale.program, file.hosts[0].admin, &apply))?;
    applied?;
    let row = Row::new(format!("2 to 4, {batches} MB"))
        .number("takes s", felt.took.as_secs_f64(), 1)
        .count("calls", felt.latencies_ms.count())
        .count("failed", felt.failed);
    cluster.stop()?;
    let latencies = felt.latencies_ms.sorted();
    Ok(row
        .number("p99 ms", latencies.percentile(99.0), 0)
        .number("longest ms", latencies.max(), 0))
}
